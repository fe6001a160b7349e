// Tests that the status, what-if, top and the events speak of machines, on a made-up cluster of 16 machines of 16 shards.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { HANG_MS } from '#foundation/env/node/testing/event-loop.ts'
import { Failure } from '#foundation/base/failure.ts'
import { FakeMachines } from '#node/admin/testing/fake-machines.ts'
import { parseEventCursor } from '#node/admin/watch/feed.ts'
import { realAdminCliContext } from '../real-admin-context.ts'
import { command as clusterCommand } from './cluster.ts'
import { command as topCommand, type TopContext } from './top.ts'

async function machines(t: TestContext) {
  const real = realAdminCliContext()
  const cluster = new FakeMachines(real.env, { machines: 16, shards: 16 })
  const listener = await cluster.serve()
  t.after(() => listener.close())
  const run = async (line: string): Promise<string> => {
    let text = ''
    const context = {
      ...real,
      environment: {},
      output: { isClosed: false, write: (piece: unknown) => Promise.resolve(void (text += String(piece))) },
      say: (said: string) => void (text += `${said}\n`),
      terminal: { redraws: false } as TopContext['terminal'],
    }
    const [name, ...rest] = line.split(' ')
    await (name === 'top' ? topCommand(() => context) : clusterCommand(() => context))
      .parseAsync([...rest, '--timeout', `${HANG_MS / 1000}`, '--http', `127.0.0.1:${listener.address.port}`], {
        from: 'user',
      })
      .catch((error: unknown) => context.say(error instanceof Failure ? error.message : assert.fail(error as Error)))
    return text
  }
  return { cluster, run }
}

test('the status has a row for each machine, and one finding for each that is in trouble', async (t) => {
  const { cluster, run } = await machines(t)
  cluster.kill([...cluster.shardsOf(3), 23])
  const causes = [{ cause: 'slow-disk', detail: 'an fsync takes 900 ms' }] as const
  cluster.change(cluster.shardsOf(9).slice(0, 5), { health: { isDemoted: true, isBackingOff: false, causes } })
  for (const nodeId of cluster.shardsOf(12)) cluster.reports.set(nodeId, { faults: ['full'] })
  cluster.addSpreadTopic('orders', 256)
  const text = await run('cluster status')
  assert.deepEqual(text.match(/^(missing|demoted|\d+ replicas).*/gm), [
    'missing     machine 3: its Raft port does not answer',
    'missing     node 23: its Raft port does not answer',
    'demoted     machine 9 (5 of 16 shards), slow-disk: an fsync takes 900 ms',
    '48 replicas on machine 12 do not count: the disk is full.',
  ])
  assert.match(
    text,
    /^1 +16 +up +16 +48 +a +m1.invalid:9092-9107 +m1.invalid:9192-9207 +m1.invalid:6092 +0.8.0 +voter$/m,
  )
  assert.match(text, /^3 +16 +down +0 +48 /m)
  assert.match(text, /^7 +16 +15 up, 1 down /m)
  assert.equal(text.match(/\.invalid:9092/g)?.length, 16)
  const shards = await run('cluster status --shards')
  assert.match(shards, /^7 +23 +down +0 +3 +a +m7.invalid:9093 /m)
  assert.equal(shards.match(/^\d+ +\d+ +(up|down|demoted) /gm)?.length, 256)
  assert.match(await run('cluster wait --wait-seconds 0.01'), /^down: machine 3 and node 23;/)
})

test('what-if names whole machines, and single shards beside them', async (t) => {
  const { cluster, run } = await machines(t)
  cluster.kill(cluster.shardsOf(3))
  cluster.addSpreadTopic('orders', 256)
  assert.match(await run('cluster what-if --node 26'), /^Without node 26, and with machine 3 still down:\n {2}Nothing/)
  assert.match(await run('cluster what-if --node 26'), /add --machine/)
  const text = await run('cluster what-if --node 20 --node 10 --machine')
  assert.doesNotMatch(text, /add --machine/)
  assert.match(text, /^Without machines 4, 10, and with machine 3 still down:\n {2}32 partitions would go offline/)
  assert.match(text, /does not survive the loss of machines 4, 10$/m)
})

test('what-if counts a broken link only for the partitions that span it', async (t) => {
  const { cluster, run } = await machines(t)
  cluster.addSpreadTopic('orders', 256)
  for (const nodeId of cluster.shardsOf(9)) cluster.reports.set(nodeId, { unreachable: cluster.shardsOf(10) as never })
  assert.match(await run('cluster what-if --node 8 --machine'), /^ {2}16 partitions would go offline/m)
})

test('top ranks the machines, or the shards', async (t) => {
  const { cluster, run } = await machines(t)
  cluster.addSpreadTopic('orders', 256)
  // Machine 16 leads one partition on each of nodes 16, 32, … 256.
  assert.match(await run('top'), /\n\nMACHINE +BUSIEST SHARD +BYTES IN.*\n16 +node 256 +2.2 MB /)
  assert.match(
    await run('top --shards --limit 2'),
    /\nSHARD +MACHINE .*\nnode 256 +16 +256.0 kB .*\nnode 255 +15 .*\n\nTOPIC/,
  )
  cluster.kill(cluster.shardsOf(3))
  assert.deepEqual((await run('top')).match(/^warning.*/gm), ['warning: Machine 3 is not counted: it is down'])
})

test("the newest events are found without fetching every node's, and older ones never follow", async (t) => {
  const { cluster } = await machines(t)
  const logMany = (nodeId: number, name: string, count: number): void => {
    for (let i = 0; i < count; i++) cluster.logOf(nodeId).info(`${name} ${i}`)
  }
  for (const { nodeId } of cluster.nodes) logMany(nodeId, 'old', 50)
  logMany(256, 'new', 200)
  const { events, next } = await cluster.watch.events(200, new Map())
  assert.deepEqual(new Set(events.map(({ message }) => message.slice(0, 3))), new Set(['new']))
  assert.ok(events.length === 200 && cluster.sentEvents < 4_000, `${cluster.sentEvents} were sent`)
  logMany(7, 'later', 150)
  const later = await cluster.watch.events(200, parseEventCursor(next))
  assert.deepEqual(
    later.events.map(({ message }) => message),
    Array.from({ length: 150 }, (_, i) => `later ${i}`),
  )
})
