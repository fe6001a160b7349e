// Takes a tail through what the seeds lack: a partition without a leader, a frozen leader, tiered records and a quiet topic.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { Producer } from '#clients/client/producer/producer.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { FetchSessions } from '#kafka/broker/fetch/fetch-sessions.ts'
import { ApiError } from '#node/admin/errors.ts'
import { TAIL_HEARTBEAT_MS } from '#node/admin/tail/limits.ts'
import { type TailEvent, TailEventParser } from '#node/admin/testing/tail-events.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { TieredStorageSimulation } from '#node/server/testing/tiered-cluster.ts'
import { NodeApis } from './drivers/node-apis.ts'
import { TOPIC } from './fetch.ts'

/** Call it before the nodes start. */
function tailsOf(t: TestContext, cluster: SimCluster) {
  const { timers } = cluster.simulation.host('timers').boot()
  const apis = new NodeApis({ instrument: (undo) => t.after(undo), sleep: (ms) => sleepFor(timers, ms) })
  return async (nodeId: number, query: Record<string, string> = {}, topic = TOPIC): Promise<TailEvent[]> => {
    const stream = await cluster.settle(apis.tail(cluster.host(nodeId), { topic, query, headers: {} }))
    if (stream instanceof ApiError) throw stream
    const [events, parser] = [[] as TailEvent[], new TailEventParser()]
    void (async () => {
      for (let bytes; (bytes = await stream.next()) !== undefined;) events.push(...parser.push(bytes))
    })()
    return events
  }
}

const summaryOf = (events: readonly TailEvent[]): string =>
  events
    .filter(({ type }) => type !== 'none' && type !== 'position')
    .map((event) => (event.type === 'message' ? `${event.data.partition}:${event.data.offset}` : event.type))
    .join(' ')

function writerOf(cluster: SimCluster) {
  const producer = new Producer(cluster.client(), { lingerMs: 0 })
  return (partition: number) =>
    cluster.settle(producer.send({ topic: TOPIC, partition, key: null, value: null }), 60_000)
}

test('a partition without a leader is reported, and stops no other', async (t) => {
  const cluster = SimCluster.off({ nodes: 3 })
  const tail = tailsOf(t, cluster)
  await cluster.boot(...cluster.ids)
  await cluster.create(TOPIC, { assignments: [[3], [2]] })
  const write = writerOf(cluster)
  await write(0)
  await write(1)
  const events = await tail(1)
  cluster.kill(3)
  await cluster.until('it is reported', () => summaryOf(events) === 'ready problem')
  await write(1)
  await cluster.until('the other is read', () => summaryOf(events) === 'ready problem 1:1')
  await assert.rejects(tail(2), { code: 'LEADER_NOT_AVAILABLE', status: 503 })
  await cluster.boot(3)
  await write(0)
  await cluster.until('both are read', () => summaryOf(events) === 'ready problem 1:1 ready 0:1')
})

test('a tail leaves a frozen leader, and gets heartbeats while nothing happens', async (t) => {
  const cluster = SimCluster.off({ nodes: 3 })
  const tail = tailsOf(t, cluster)
  await cluster.boot(...cluster.ids)
  await cluster.create(TOPIC, { assignments: [[3, 2, 1]] })
  const write = writerOf(cluster)
  await write(0)
  const events = await tail(1)
  await cluster.pass(2.5 * TAIL_HEARTBEAT_MS)
  assert.deepEqual(
    events.map(({ type }) => type),
    ['ready', 'none', 'none'],
  )
  cluster.host(3).pause()
  await cluster.until('another node leads', () => [1, 2].includes(cluster.partition(1, TOPIC).leader ?? 3))
  await write(0)
  await cluster.pass(2_000)
  assert.match(summaryOf(events), /^ready (problem ready )?0:1$/)
})

test('a tail reads from tiered storage into the local log, and on from there', async (t) => {
  const cluster = new TieredStorageSimulation().cluster('node', 1)
  const tail = tailsOf(t, cluster.sim)
  await cluster.begin(10)
  assert.ok(cluster.localStart > 5)
  const events = await tail(1, { offset: '0' }, 't')
  await cluster.write(2)
  assert.equal(summaryOf(events), ['ready', ...Array.from({ length: 12 }, (_, offset) => `0:${offset}`)].join(' '))
})

test('a tail that starts at a future time waits for it, and shows no earlier record', async (t) => {
  const cluster = SimCluster.off({ nodes: 1 })
  const tail = tailsOf(t, cluster)
  await cluster.boot(...cluster.ids)
  await cluster.create(TOPIC, { assignments: [[1]] })
  const write = writerOf(cluster)
  const events = await tail(1, {
    time: String(Math.ceil(cluster.simulation.host('clock').boot().clock.nowMs()) + 3 * TAIL_HEARTBEAT_MS),
  })
  await write(0)
  await cluster.pass(2.5 * TAIL_HEARTBEAT_MS)
  await write(0)
  assert.deepEqual(events, Array(3).fill({ type: 'none', id: undefined, data: undefined }))
  await cluster.pass(TAIL_HEARTBEAT_MS)
  await write(0)
  await cluster.pass(1_000)
  assert.equal(summaryOf(events), 'ready 0:2')
})

test('a wide tail keeps one fetch session while other tails come, and reads on after its leader restarts', async (t) => {
  const cluster = SimCluster.off({ nodes: 3 })
  const tail = tailsOf(t, cluster)
  await cluster.boot(...cluster.ids)
  await cluster.create(TOPIC, { assignments: Array.from({ length: 20 }, () => [2]) })
  await cluster.create('other', { assignments: [[2], [2], [2]] })
  const admit = t.mock.method(FetchSessions.prototype, 'admit')
  const write = writerOf(cluster)
  const events = await tail(1)
  const expected: string[] = []
  for (let i = 0; i < 60; i++) {
    // A new partition makes the node give up its waiting fetch. Right after a write, no fetch waits yet.
    if (i >= 40 && i < 43) {
      await cluster.pass(100)
      await tail(1, { partition: String(i - 40) }, 'other')
    }
    if (i === 50) {
      assert.ok(admit.mock.callCount() > 1)
      assert.equal((admit.mock.calls[0]!.this as FetchSessions).size, 1)
      cluster.kill(2)
      await cluster.boot(2)
    }
    await cluster.pass(100)
    const { partition, offset } = await write((i * 7) % 20)
    expected.push(`${partition}:${offset}`)
  }
  await cluster.pass(5_000)
  assert.deepEqual(
    summaryOf(events)
      .match(/\d+:\d+/g)
      ?.toSorted(),
    expected.toSorted(),
  )
})
