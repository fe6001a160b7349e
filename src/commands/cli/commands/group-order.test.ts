// Follows an operator from a blocked key to its release, in a topic that is ordered by key.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '#clients/client/producer/producer.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { KeyScanner } from '#kafka/share/delivery/key-scanner.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { SimulatedCliRunner } from '../testing/sim-commands.ts'

test('a blocked key is named, makes the group stuck while nothing finishes, and can be released', async (t) => {
  t.mock.method(KeyScanner.prototype, 'blockedMax', () => 5)
  const cluster = await SimCluster.start({ nodes: 1, config: SMALL_INTERNAL_TOPICS })
  const chronik = new SimulatedCliRunner(cluster)
  const queue = { 'chronik.queue.enable': 'true', 'chronik.queue.backoff.ms': '3600000' }
  await cluster.create('jobs', { configs: { ...queue, 'chronik.share.ordering': 'key' } })
  const client = cluster.client(cluster.simulation.host('program').boot())
  const producer = new Producer(client, {})
  const add = (keys: string) =>
    cluster.settle(
      Promise.all(Array.from(keys, (key) => producer.send({ topic: 'jobs', key: Buffer.from(key), value: null }))),
    )
  const consumer = new ShareConsumer(client, { groupId: 'g', topics: ['jobs'] })
  const accepted: number[] = []
  const work = async (ms: number): Promise<void> => {
    for (const untilMs = cluster.simulation.nowMs + ms; cluster.simulation.nowMs < untilMs;) {
      for (const record of await cluster.settle(consumer.poll(5_000), 10_000)) {
        if (record.offset !== 1) accepted.push(record.offset)
        await cluster.settle(consumer.acknowledge(record, record.offset === 1 ? 'release' : 'accept'))
      }
    }
  }
  const described = async () => JSON.parse(await chronik.out('group describe g --json'))
  const { metrics } = cluster.node(1)
  const gauges = (): number[] => [
    metrics.sum('chronik_share_blocking_offset', { reason: 'retrying' }),
    ...['blocked_records', 'read_ahead_stopped'].map((name) => metrics.sum(`chronik_share_${name}`)),
  ]

  await add('baaab')
  await work(120_000)
  const orderBlock = { offset: 1, reason: 'retrying', behind: 2, total: 2, stopsPartition: false }
  assert.partialDeepStrictEqual(await described(), {
    status: 'stuck',
    cause: { kind: 'key-order' },
    progress: [{ orderBlock }],
  })
  assert.deepEqual(
    [accepted, gauges()],
    [
      [0, 4],
      [1, 2, 0],
    ],
  )

  await add('aaab')
  await work(120_000)
  assert.partialDeepStrictEqual(await described(), { status: 'stuck', cause: { kind: 'key-order' } })
  assert.deepEqual(
    [accepted, gauges()],
    [
      [0, 4],
      [1, 4, 1],
    ],
  )
  const text = await chronik.out('group describe g')
  assert.match(
    text,
    /jobs-0: offset 1 waits for a retry, and 4 records wait behind it, as do the later records of all keys/,
  )
  const suggested = /"chronik (consume .*?)( --bootstrap \S+)?" shows the first/.exec(text)![1]!
  assert.match(await chronik.out(suggested), /^a\t/)

  await chronik.out(
    'topic alter jobs --config chronik.queue.backoff.ms=10 --config chronik.queue.backoff.max.ms=10 --config chronik.queue.attempts=2',
  )
  await work(60_000)
  assert.deepEqual(
    [accepted.toSorted((a, b) => a - b), gauges()],
    [
      [0, 2, 3, 4, 5, 6, 7, 8],
      [0, 0, 0],
    ],
  )
  assert.partialDeepStrictEqual(await described(), { status: 'ok', cause: null })
  assert.match(
    (await chronik.run('group redrive g')).said,
    /jobs, which is ordered by key, a redriven record comes after/,
  )
})
