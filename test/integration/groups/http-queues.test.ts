// Tests receiving and acknowledging through different nodes of a simulated cluster.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findGroup } from '#clients/client/admin/groups.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { produce } from '#kafka/broker/testing/requests.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { BATCH_RECORDS_AND_HEADERS_MAX } from '#foundation/records/batch-header.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { ReceiptLocks } from '#kafka/share/receipts/receipt-locks.ts'
import { MEMBERSHIPS_MAX, RECEIVES_MAX } from '#node/admin/queues/limits.ts'
import { decodeReceipt } from '#node/admin/queues/receipt.ts'
import type { ReceivedRecord, ReceiveRequest, ReceiveResult } from '#node/admin/queues/receive.ts'

const { ACCEPT, RELEASE, RENEW } = AcknowledgeType
const LOCK_MS = 2_000

async function start(nodes = 3, partitions = 1, config: Readonly<Record<string, string>> = {}) {
  const cluster = await SimCluster.start({
    nodes,
    config: {
      'share.coordinator.state.topic.num.partitions': '1',
      'group.share.min.record.lock.duration.ms': '1000',
      'group.share.record.lock.duration.ms': String(LOCK_MS),
      ...config,
    },
  })
  await cluster.create('jobs', { partitions })
  const client = cluster.client()
  const producer = new Producer(client, { codec: 'gzip', batchBytes: 16 << 20 })
  const add = (values: readonly string[], partition = 0) =>
    cluster.settle(
      Promise.all(values.map((one) => producer.send({ topic: 'jobs', partition, key: null, value: Buffer.from(one) }))),
    )
  const begin = async (node: number, request: Partial<ReceiveRequest> = {}): Promise<ReceiveResult> => {
    const exchange = new AbortController()
    const defaults = {
      groupId: 'g',
      topic: 'jobs',
      limit: 100,
      waitMs: 0,
      signal: exchange.signal,
      admit: () => undefined,
    }
    return (await cluster.node(node).queues()).receive({ ...defaults, ...request }).finally(() => exchange.abort())
  }
  const receive = async (node: number, request: Partial<ReceiveRequest> = {}) =>
    (await cluster.settle(begin(node, request), 30_000)).records
  const acknowledge = async (node: number, type: number, records: readonly ReceivedRecord[], group = 'g') => {
    const receipts = records.map(({ receipt }) => ({ ...decodeReceipt(receipt)!, type }))
    const sent = cluster
      .node(node)
      .queues()
      .then((queues) => queues.acknowledge(group, receipts))
    return (await cluster.settle(sent)).map(({ status }) => status)
  }
  return { cluster, client, add, begin, receive, acknowledge }
}

const deliveries = (records: readonly ReceivedRecord[]): string[] =>
  records.map(({ offset, deliveryCount }) => `${offset}#${deliveryCount}`)

test('any node takes any receipt, and refuses a stale one', async () => {
  const { cluster, add, receive, acknowledge } = await start()
  await add(['a', 'b', 'c', 'd'])
  const [a, b, c] = await receive(1, { limit: 3 })
  assert.deepEqual(a?.value, { text: 'a' }, 'a new group starts at the earliest record')
  assert.deepEqual(await acknowledge(2, ACCEPT, [a!], 'other'), ['stale'])
  assert.deepEqual(await acknowledge(2, ACCEPT, [a!]), ['done'])
  await cluster.pass(LOCK_MS * 0.75)
  assert.deepEqual(await acknowledge(3, RENEW, [a!, b!]), ['stale', 'done'])
  await cluster.pass(LOCK_MS * 0.5)
  const later = await receive(3)
  assert.deepEqual(deliveries(later), ['2#2', '3#1'])
  assert.deepEqual(await acknowledge(1, ACCEPT, [b!, c!, later[0]!]), ['done', 'stale', 'done'])
  assert.deepEqual(await acknowledge(1, ACCEPT, [c!]), ['stale'], 'also below the start offset')
  const leader = cluster.leaderOf('jobs')!
  cluster.kill(leader)
  await cluster.pass(3_000)
  assert.deepEqual(await acknowledge(cluster.up[0]!, ACCEPT, [later[1]!]), ['stale'])
  assert.deepEqual(deliveries(await receive(cluster.up[1]!, { waitMs: 10_000 })), ['3#1'])
})

test('a long poll gets a record at once, and a caller that disconnects costs no attempt', async (t) => {
  const { cluster, add, begin, receive, acknowledge } = await start(3, 3)
  const gone = new AbortController()
  const abandoned = begin(1, { waitMs: 20_000, signal: gone.signal })
  await cluster.pass(3_000)
  const waiting = [1, 1, 2].map((node) => begin(node, { waitMs: 20_000, limit: 1 }))
  await cluster.pass(3_100)
  gone.abort()
  await add(['a', 'b', 'c'], 2)
  const records = (await cluster.settle(Promise.all([abandoned, ...waiting]), 200)).flatMap((one) => one.records)
  assert.deepEqual(deliveries(records).toSorted(), ['0#1', '1#1', '2#1'])
  await acknowledge(3, RELEASE, records)

  const late = new AbortController()
  const acquire = Reflect.get(ReceiptLocks.prototype, 'acquire')
  const mock = t.mock.method(
    ReceiptLocks.prototype,
    'acquire',
    async function (this: ReceiptLocks, ...args: Parameters<typeof acquire>) {
      const response = await acquire.apply(this, args)
      if (response.acquired.length > 0) late.abort()
      return response
    },
  )
  assert.deepEqual(await receive(1, { signal: late.signal }), [])
  mock.mock.restore()
  assert.deepEqual(deliveries(await receive(2)), ['0#2', '1#2', '2#2'])
})

test('a last attempt is alone in its response, and pauses no other caller', async () => {
  const { add, receive, acknowledge } = await start(1, 2, { 'group.share.delivery.count.limit': '2' })
  await add(['poison'])
  await acknowledge(1, RELEASE, await receive(1))
  await add(['a', 'b'])
  await add(['c'], 1)
  const responses = [await receive(1), await receive(1), await receive(1)].map(deliveries)
  assert.ok(
    responses.some((one) => one.join() === '0#2'),
    String(responses),
  )
  assert.equal(responses.flat().length, 4)
})

test('a response holds 4 MiB and fits the memory budget; other records keep their attempts', async () => {
  const { add, receive } = await start(1, 1, {
    'chronik.memory.bytes': String(512 << 20),
    'group.share.record.lock.duration.ms': '30000',
  })
  await add([...'abcdefghi'].map((letter) => letter.repeat(1 << 20)))
  const unsent = new AbortController()
  assert.deepEqual(deliveries(await receive(1, { signal: unsent.signal })), ['0#1', '1#1', '2#1', '3#1'])
  assert.deepEqual(deliveries(await receive(1, { signal: unsent.signal })), ['4#1'])
  await assert.rejects(receive(1), /too many large responses/)
  unsent.abort()
  assert.deepEqual(deliveries(await receive(1)), ['5#1', '6#1', '7#1', '8#1'])
})

test('a record with too many headers costs one attempt for each receive, and its neighbours none', async () => {
  const { cluster, begin } = await start(1)
  const headers = Array(BATCH_RECORDS_AND_HEADERS_MAX).fill({ key: new Uint8Array(0), value: null })
  const records = [[], headers, []].map((own) => ({ key: null, value: null, timestampMs: 1, headers: own }))
  await cluster.settle(produce(await cluster.connect(1), 'jobs', buildBatch(records, { codec: 'gzip' })))
  const receive = () => cluster.settle(begin(1, { waitMs: 20_000 }), 30_000)
  const [first, second, third] = [await receive(), await receive(), await receive()]
  assert.deepEqual(deliveries(first.records), ['0#1', '2#1'])
  for (const { warnings } of [first, second, third])
    assert.match(warnings.join('|'), /^[^|]*offset 1 was released[^|]*$/)
})

test('a node is a member while it has callers, takes no partition from others, and sees a reset', async () => {
  const { cluster, client, add, receive, acknowledge } = await start(1, 2)
  await add(['a'])
  await acknowledge(1, ACCEPT, await receive(1))
  const reset = () => cluster.settle(resetShareOffsets(client, 'g', [{ topic: 'jobs', partition: 0, offset: 0 }]))
  await assert.rejects(reset(), /NON_EMPTY_GROUP/)
  await cluster.pass(LOCK_MS + 1_100)
  await reset()
  assert.deepEqual(deliveries(await receive(1)), ['0#1'])
  const consumer = new ShareConsumer(client, { groupId: 'g', topics: ['jobs'] })
  await cluster.settle(consumer.poll(1_500))
  const group = await cluster.settle(findGroup(client, 'g'))
  assert.deepEqual(
    group?.members.map(({ assignment }) => assignment.length),
    [2, 2],
  )
  consumer.abort()
})

test('receives and memberships are limited, and a stopping node ends its long polls', async () => {
  const { cluster, client, begin, receive } = await start(1, 1, { 'group.share.record.lock.duration.ms': '60000' })
  const groups = Array.from({ length: MEMBERSHIPS_MAX + 1 }, (_, i) => `g${i}`)
  await receive(1, { groupId: 'g0' })
  for (const some of [groups.slice(1, 150), groups.slice(150)]) {
    await cluster.settle(Promise.all(some.map((groupId) => begin(1, { groupId }))), 30_000)
  }
  assert.equal((await cluster.settle(findGroup(client, 'g0')))?.members.length, 0)
  assert.equal((await cluster.settle(findGroup(client, 'g1')))?.members.length, 1)
  const waiting = Array.from({ length: RECEIVES_MAX }, () => begin(1, { groupId: 'g1', waitMs: 20_000 }))
  await assert.rejects(receive(1), { code: 'TOO_MANY_RECEIVES' })
  await cluster.stop(1)
  assert.deepEqual(
    (await Promise.all(waiting)).flatMap(({ records }) => records),
    [],
  )
})
