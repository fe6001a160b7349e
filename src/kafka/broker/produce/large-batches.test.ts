import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { gzipSync } from 'node:zlib'
import { ExclusiveTurns } from '#foundation/base/collections/exclusive-turns.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { WorkerQueue } from '#foundation/env/worker-queue.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import { assembleBatchWithCrc } from '#foundation/records/build.ts'
import { CHECKED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { expectedDecompressedBytes, SMALL_BATCH_BYTES_MAX } from '#foundation/records/expected-size.ts'
import { batchOf, fetchValues, openBrokerRigForTest, produce, produceRequest } from '../testing/requests.ts'
import { LargeBatches } from './large-batches.ts'
import type { ProduceEntry } from './produce-entry.ts'

const VALUE = 'x'.repeat(SMALL_BATCH_BYTES_MAX + 100_000)
const gzipped = batchOf([VALUE], { codec: 'gzip' })

test("a large batch is recognized in each codec, stored in its topic's codec, and not overtaken", async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic', { configs: { 'compression.type': 'zstd' } })
  const client = await rig.connect()
  for (const [i, codec] of (['gzip', 'snappy', 'lz4', 'zstd'] as const).entries()) {
    const [large, small] = [batchOf([VALUE], { codec }), batchOf(['small'], { codec })]
    assert.ok(expectedDecompressedBytes(large) > SMALL_BATCH_BYTES_MAX && expectedDecompressedBytes(small) < 100, codec)
    const responses = await Promise.all([large, small].map((batch) => produce(client, 'topic', batch)))
    assert.deepEqual(
      responses.map(({ baseOffset }) => baseOffset),
      [2 * i, 2 * i + 1],
    )
  }
  const values = await fetchValues(client, 'topic', 0)
  assert.ok(values.length === 8 && values.every((value, i) => value === `${i}:${i % 2 === 0 ? VALUE : 'small'}`))
})

test("a large batch is refused by its topic's rules, with the record at fault", async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic', { configs: { 'cleanup.policy': 'compact' } })
  const { errorCode, recordErrors } = await produce(await rig.connect(), 'topic', gzipped)
  assert.deepEqual([errorCode, recordErrors.map(({ batchIndex }) => batchIndex)], [ErrorCode.INVALID_RECORD, [0]])
})

/** A gzip stream's trailer has the size of its last member only. */
function understated(batch: Uint8Array, tail: Uint8Array = gzipSync('')): Uint8Array {
  return assembleBatchWithCrc(
    batch.subarray(0, BATCH_HEADER_BYTES),
    Buffer.concat([batch.subarray(BATCH_HEADER_BYTES), tail]),
  )
}

test('a batch that understates its size goes to the thread, and is stored without a retry', async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic', { configs: { 'compression.type': 'uncompressed', 'max.message.bytes': '9000000' } })
  const client = await rig.connect()
  const turns = t.mock.method(ExclusiveTurns.prototype, 'run')
  // The second is malformed, and only its repair finds its size.
  const batches = [understated(gzipped), understated(gzipped, Uint8Array.of(1, 0, 0, 0, 0)), batchOf(['small'])]
  const responses = await Promise.all(batches.map((batch) => produce(client, 'topic', batch)))
  assert.deepEqual([responses.map(({ baseOffset }) => baseOffset), turns.mock.callCount()], [[0, 1, 2], 2])
  assert.ok((await fetchValues(client, 'topic', 0))[0] === `0:${VALUE}`)
})

test("a request's batches count with their real sizes towards what the event loop decompresses", async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic')
  const records = understated(batchOf([VALUE.slice(200_000)], { codec: 'gzip' }))
  const target = rig.broker.partitions.get('topic', 0)!
  const batches = Array.from({ length: 6 }, () => ({ records, target, isLarge: false }) as ProduceEntry)
  new LargeBatches(nodeEnv()).mark(batches)
  assert.deepEqual(
    batches.map(({ isLarge }) => isLarge),
    [false, false, false, false, true, true],
  )
})

test('a verdict does not outlast the configs that it was made for', async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic')
  const partition = rig.broker.partitions.get('topic', 0)!
  const produced = t.mock.method(partition, 'produce')
  await produce(await rig.connect(), 'topic', gzipped)
  const [{ prepare, records }] = produced.mock.calls[0]!.arguments
  const errorWith = (bytesMax: number) => {
    const result = prepare!(
      records!,
      { ...partition.config, 'max.message.bytes': bytesMax },
      { zstdAllowed: true },
      Date.now(),
    )
    return result.kind === 'refused' ? result.error : ErrorCode.NONE
  }
  assert.deepEqual([100, 100_000].map(errorWith), [ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.NONE])
})

/** Sends a request, whose large batch gets its turn only after a minute. */
async function withLateTurn<T>(t: TestContext, time: FakeClock, send: () => T): Promise<{ sent: T }> {
  const [asked, given] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const turns = t.mock.method(ExclusiveTurns.prototype, 'run', async (_: string, work: () => Promise<unknown>) => {
    asked.resolve()
    await given.promise
    return work()
  })
  const sent = send()
  await asked.promise
  turns.mock.restore()
  await time.advance(60_000)
  given.resolve()
  return { sent }
}

test('a large batch whose turn comes late is stored with acks=0, and otherwise retried in its order', async (t) => {
  const time = new FakeClock()
  const rig = await openBrokerRigForTest(t, { time })
  await rig.createTopic('topic')
  const client = await rig.connect()
  await withLateTurn(t, time, () => client.post(APIS.Produce, 9, produceRequest('topic', gzipped, { acks: 0 })))
  assert.equal((await produce(client, 'topic', batchOf(['small']))).baseOffset, 1)

  const batches = [VALUE, 'small'].map((value, baseSequence) =>
    batchOf([value], { codec: 'gzip', producer: { producerId: 7, producerEpoch: 0, baseSequence } }),
  )
  const sendBoth = () => Promise.all(batches.map((batch) => produce(client, 'topic', batch)))
  const { sent } = await withLateTurn(t, time, sendBoth)
  assert.deepEqual(
    (await sent).map(({ errorCode }) => errorCode),
    [ErrorCode.NOT_ENOUGH_REPLICAS, ErrorCode.NOT_ENOUGH_REPLICAS],
  )
  assert.deepEqual(
    (await sendBoth()).map(({ baseOffset }) => baseOffset),
    [2, 3],
  )
})

test('a large batch is validated and stored although its thread ends', async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic')
  await rig.createTopic('compacted', { configs: { 'cleanup.policy': 'compact' } })
  const client = await rig.connect()
  t.mock.method(WorkerQueue.prototype, 'run', async () => ({ kind: 'stopped' }))
  assert.equal((await produce(client, 'topic', gzipped)).baseOffset, 0)
  assert.equal((await produce(client, 'compacted', gzipped)).errorCode, ErrorCode.INVALID_RECORD)
})

for (const config of ['chronik.queue.enable', 'confluent.key.schema.validation']) {
  test(`with ${config}, no batch overtakes the parts of one that decompresses too far`, async (t) => {
    const rig = await openBrokerRigForTest(t)
    await rig.createTopic('topic', { configs: { [config]: 'true' } })
    const client = await rig.connect()
    const half = 'x'.repeat(CHECKED_UNCOMPRESSED_BYTES_MAX / 2)
    const send = (baseSequence: number, values: readonly string[]) => {
      const producer = { producerId: 7, producerEpoch: 0, baseSequence }
      return produce(client, 'topic', batchOf(values, { codec: 'zstd', producer }))
    }
    // The partition has no state of this producer, and so would accept any first sequence.
    const [whole, later] = await Promise.all([send(5, [half, half]), send(7, ['later'])])
    assert.equal(whole.errorCode, ErrorCode.MESSAGE_TOO_LARGE)
    assert.notEqual(later.errorCode, ErrorCode.NONE)
    const retried = await Promise.all([send(5, [half]), send(6, [half]), send(7, ['later'])])
    assert.deepEqual(
      retried.map(({ baseOffset }) => baseOffset),
      [0, 1, 2],
    )
  })
}
