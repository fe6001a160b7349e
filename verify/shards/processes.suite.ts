// `chronik start --shards` as real processes, operated through the command line.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { test, type TestContext } from 'node:test'
import { waitFor } from '../../harness/wait.ts'
import { createTestMachines, shardPids } from '../../harness/machines.ts'
import type { ClusterStatus } from '#node/admin/cluster-status.ts'
import { buildRelease, whyReleasesMissing } from '../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../harness/released/releases.ts'

const options = { timeout: 900_000 }
const RECORDS = ['a', 'b', 'c', 'd']

/** Sets up the machines of a test. CLI commands are sent to machine 1. */
async function shardedMachines(t: TestContext) {
  const { root, ports, at, launch, start, runOn } = await createTestMachines(t, '--stop-with-stdin')
  const run = (line: string, input?: string) => runOn(1, line, input)
  const get = async (path: string, headers = {}) =>
    (await fetch(`http://${at('http')}${path}`, { headers: { connection: 'close', ...headers } })).text()
  const status = async () => JSON.parse(await get('/api/v1/cluster')) as ClusterStatus
  const fill = async (): Promise<void> => {
    await run('topic create t --partitions 4')
    for (const [i, record] of RECORDS.entries()) await run(`produce t --partition ${i}`, `${record}\n`)
  }
  const checkRecords = async () =>
    assert.deepEqual((await run('consume t --until-end')).trim().split('\n').toSorted(), RECORDS)
  return { root, ports, at, launch, start, run, get, status, fill, checkRecords }
}

test('a single machine survives crashes, and goes back to one node', options, async (t) => {
  const { root, ports, at, start, run, get, fill, checkRecords } = await shardedMachines(t)
  const squatter = createServer()
    .listen(ports(1).kafka + 1, '127.0.0.1')
    .unref()
  await once(squatter, 'listening')
  assert.equal((await (await start(1, '--shards 2').says(/shard 1: .* is in use/)).ended).code, 1)
  squatter.close()

  let machine = await start(1, '--shards 2').ready()
  await fill()
  await assert.rejects(run('topic create wide --replication-factor 2'), /2 nodes on 1 machine/)
  for (const [index, signal] of [
    [0, 'SIGKILL'],
    [1, 'SIGTERM'],
  ] as const) {
    process.kill(shardPids(machine)[index]!, signal)
    await machine.says(new RegExp(`restarted shard=${index}[^]*serving shard=${index}`))
  }
  assert.match(await get('/metrics'), /chronik_shard_restarts_total\{shard="1"\} 1/)
  assert.match(await get('/metrics'), /process_cpu_seconds_total\{shard="1"\}/)
  process.kill(shardPids(machine)[1]!, 'SIGSTOP')
  await waitFor('not ready', 120_000, async () => /shard 1: it does not respond/.test(await get('/readyz')))
  await machine.kill()

  assert.equal((await (await start(1).says(/start with --shards 2/)).ended).code, 2)
  // Restart with a different Raft address for every shard, as happens when a single machine grows into a cluster.
  machine = await start(1, `--shards 2 --raft ${at('raft', 2)} --set chronik.stop.wait.ms=600000`).ready()
  await run('cluster wait')
  await run('cluster remove 2 --yes')
  assert.equal((await machine.stop()).code, 0, machine.output)
  machine = await start(1).ready()
  await checkRecords()
  await machine.stop()
  await start(1, '--reset --yes').ready()
  assert.ok(!readdirSync(`${root}/1`).includes('shard-1'))
})

test(
  'a node of the last release gets shards, and its backup is restored to new shards',
  { ...options, skip: whyReleasesMissing() },
  async (t) => {
    const { root, start, run, status, fill, checkRecords } = await shardedMachines(t)
    const old = await start(1, '', `${buildRelease(LAST_RELEASE)}/bin/chronik`).ready()
    await fill()
    await old.stop()
    const machine = await start(1, '--shards 2').ready()
    await run('cluster balance --execute')
    assert.deepEqual(
      (await status()).nodes.map(({ replicas }) => replicas),
      [2, 2],
    )
    mkdirSync(`${root}/backup`)
    await run(`backup --once --store ${root}/backup`)
    // Signal every shard process, as a terminal and systemd do.
    for (const pid of shardPids(machine)) process.kill(pid, 'SIGTERM')
    assert.equal((await machine.stop()).code, 0, machine.output)
    await start(1, '--shards 2 --reset --yes').ready()
    await run(`restore --store ${root}/backup`)
    await checkRecords()
  },
)

test('three machines form a cluster, and a fourth replaces one of them', options, async (t) => {
  const { at, start, run, status, fill, checkRecords } = await shardedMachines(t)
  const peers = [1, 2, 3].map((id) => `${id}@${at('raft', id)}`).join()
  const member = (id: number) =>
    start(id, `--shards 2 --raft ${at('raft', id)} --peers ${peers} --join ${at('raft')}`).ready()
  const [, , third] = await Promise.all([member(1), member(2), member(3)])
  const totals = async (of: 'leaders' | 'replicas') =>
    [...Map.groupBy((await status()).nodes, ({ machine }) => machine)].map(
      ([name, shards]) => `${name}: ${shards.reduce((sum, shard) => sum + shard[of], 0)} on ${shards.length}`,
    )
  await fill()
  await run('cluster wait')
  await run('cluster drain 3')
  assert.equal((await totals('leaders'))[2], '3: 0 on 2')
  await member(4)
  await run('cluster remove 3 --machine --yes')
  await checkRecords()
  assert.equal((await third.stop()).code, 0, third.output)
  await member(3)
  await run('cluster wait')
  assert.deepEqual(await totals('replicas'), ['1: 4 on 2', '2: 4 on 2', '7: 4 on 2', '9: 0 on 2'])
})

test('every shard has TLS, SASL, the audit log and tiered storage', options, async (t) => {
  const { root, ports, launch, run, get } = await shardedMachines(t)
  const { kafka, http } = ports(1)
  await run(`secure init --node 127.0.0.1 --kafka-port ${kafka} --http-port ${http}`)
  mkdirSync(`${root}/bucket`)
  const sets = `--set chronik.audit.topic=audit --set chronik.object.store=file://${root}/bucket`
  await launch(`--config ${root}/secure/node-1/chronik.toml --shards 2 ${sets}`).ready()
  const admin = (line: string, input?: string) => run(`${line} --command-config secure/admin.properties`, input)
  await admin('topic create t --partitions 2 --config remote.storage.enable=true --config segment.bytes=4096')
  for (const partition of [0, 1, 0, 1]) await admin(`produce t --partition ${partition}`, `${'x'.repeat(3_000)}\n`)
  const authorization = `Bearer ${readFileSync(`${root}/secure/node-1/http-token`, 'utf8').trim()}`
  assert.match(await get('/metrics'), /UNAUTHORIZED/)
  await waitFor('uploads by both shards', 120_000, async () => {
    const page = await get('/metrics', { authorization })
    return page.match(/^chronik_remote_copy_bytes_total.* [1-9]/gm)?.length === 2
  })
  await admin('tier check')
  await admin(`topic delete t --yes`)
  await waitFor('the audit log', 120_000, async () => /topic.delete/.test(await admin('consume audit --until-end')))
})
