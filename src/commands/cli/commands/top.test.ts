// Tests `chronik top` on three simulated nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import displayWidth from 'fast-string-width'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { batchOf, fetchRequest } from '#kafka/broker/testing/requests.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { consumeFromShareGroup } from '#node/server/testing/transaction-script.ts'
import { httpSender } from '../testing/sim-cluster-command.ts'
import { topLines, type TopReport, topScreen } from '../top/top-lines.ts'
import { command, type TopContext } from './top.ts'

const HOSTILE_ID = `\x1b[2J\n${'日本'.repeat(50)}-7`
const [SMALL, LARGE] = [['a', 'b', 'c'], ['v'.repeat(1000)]]

async function openCluster() {
  const cluster = SimCluster.off({
    nodes: 3,
    config: { 'offsets.topic.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' },
  })
  await cluster.boot(...cluster.ids)
  await cluster.create('clicks', { assignments: [[2, 1, 3]] })
  await cluster.create('images', { assignments: [[3]] })
  const env = cluster.simulation.host('operator').boot()
  const operator = { hidden: '', written: '', interrupt: () => {} }
  const write = (text: string | Uint8Array): void => void (operator.written = String(text))
  const context: TopContext = {
    env,
    callHttp: httpSender({
      cluster,
      env,
      may: (_operation, _resource, name) => name !== operator.hidden,
      contextOf: (id) => ({ traffic: cluster.node(id).traffic }),
    }),
    environment: {},
    workingDirectory: '/',
    output: { isClosed: false, write: (text) => Promise.resolve(write(text)) },
    terminal: { redraws: true, colour: false, size: () => ({ columns: 80, rows: 24 }), write },
    onStop: (listener) => {
      operator.interrupt = listener
      return () => {}
    },
    say: () => {},
    readFile: () => assert.fail('no file is read'),
    readSecret: () => assert.fail('no secret is read'),
  }
  const run = (...flags: string[]) =>
    command(() => context).parseAsync(['--http', 'node-1:6092', ...flags], { from: 'user' })
  const top = async (...flags: string[]): Promise<TopReport> => {
    await cluster.settle(run('--once', '--json', ...flags))
    return JSON.parse(operator.written) as TopReport
  }
  return { cluster, operator, run, top }
}

const clientsOf = (clients: TopReport['producers']) =>
  clients.map(({ clientId, topic, topicCount, recordsPerSecond }) => [clientId, topic, topicCount, recordsPerSecond])

test('ranks the traffic of all nodes without replication, within the ACLs, until it leaves the window', async () => {
  const { cluster, operator, top } = await openCluster()
  const toClicks = await cluster.connect(cluster.leaderOf('clicks')!, 'shop')
  const toImages = await cluster.connect(3, 'shop')
  const reader = await cluster.connect(cluster.leaderOf('clicks')!, HOSTILE_ID)
  for (let i = 0; i < 10; i++) {
    await cluster.write(toClicks, 'clicks', SMALL)
    await cluster.write(toImages, 'images', LARGE)
    await cluster.pass(500)
  }
  await cluster.settle(reader.send(APIS.Fetch, 12, fetchRequest('clicks', 0)))
  await assert.rejects(cluster.write(toImages, 'clicks', SMALL), 'a follower refuses the batch')

  const report = await top()
  const [small, large] = [batchOf(SMALL).length, batchOf(LARGE).length]
  assert.deepEqual(report.topics.map(Object.values), [
    ['images', large, 1, 0, 0],
    ['clicks', small, 3, small, 3],
  ])
  assert.deepEqual(
    report.partitions,
    report.topics.map((row) => ({ ...row, partition: 0 })),
  )
  assert.deepEqual(clientsOf(report.producers), [['shop', 'images', 2, 4]])
  assert.deepEqual(clientsOf(report.consumers), [[HOSTILE_ID, 'clicks', 1, 3]])
  assert.deepEqual((await top('--sort', 'records', '--limit', '1')).topics, [report.topics[1]])
  assert.deepEqual(clientsOf((await top('--topic', 'images')).producers), [['shop', 'images', 1, 1]])
  await assert.rejects(top('--topic', 'absent'), /absent/)

  const screen = topScreen(report, { colour: false, size: () => ({ columns: 80, rows: 15 }) })
  assert.ok(screen.length < 15 && screen.every((line) => displayWidth(line) < 80 && !/\p{Cc}/u.test(line)))
  assert.match(screen.at(-1)!, /^\\u001b\[2J.*….*-7 +User:ANONYMOUS +clicks +\d+ B +3$/)
  assert.equal(Math.max(...topLines(report).map((line) => displayWidth(line))), 120)

  operator.hidden = 'images'
  const filtered = await top()
  assert.doesNotMatch(operator.written, /images/)
  assert.deepEqual([filtered.total.bytesInPerSecond, filtered.producers[0]?.bytesPerSecond], [small, small])
  await assert.rejects(top('--topic', 'images'), /describe/i)

  await cluster.pass(12_000)
  const idle = await top()
  assert.deepEqual([...idle.topics, ...idle.partitions, ...idle.producers, ...idle.consumers], [])

  const worker = cluster.client()
  await cluster.settle(
    alterConfig(worker, { type: 'group', name: 'workers' }, { 'share.auto.offset.reset': 'earliest' }),
  )
  await cluster.settle(consumeFromShareGroup(worker, { groupId: 'workers', topics: ['clicks'] }, 30), 30_000)
  const shared = await top()
  assert.deepEqual(clientsOf(shared.consumers), [['chronik', 'clicks', 1, 3]])
  assert.deepEqual(shared.topics.map(Object.values), [['clicks', 0, 0, small, 3]])
})

test('the live view names a node that is down, outlasts an outage, and restores the cursor', async () => {
  const { cluster, operator, run } = await openCluster()
  const shows = (text: string) => cluster.until(text, () => operator.written.includes(text), 20_000)
  const running = run()
  await shows('No traffic')
  await cluster.writeEach('images', LARGE)
  await shows('images-0')
  cluster.kill(3)
  await shows('Node 3 is not counted: it is down')
  cluster.kill(1)
  await shows('No node responds')
  await cluster.boot(1)
  await shows('No traffic')
  operator.interrupt()
  await cluster.settle(running)
  assert.ok(operator.written.endsWith('\x1b[?25h'))
})
