import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import { assembleBatchWithCrc } from '#foundation/records/build.ts'
import { expectedDecompressedBytes, SMALL_BATCH_BYTES_MAX } from '#foundation/records/expected-size.ts'
import { batchOf, fetchValues, openBrokerRigForTest, produce } from '../testing/requests.ts'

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

test('a batch that understates its size is not decompressed on the event loop, and its retry is stored', async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic')
  const client = await rig.connect()
  const payload = Buffer.concat([gzipped.subarray(BATCH_HEADER_BYTES), gzipSync('')])
  const batch = assembleBatchWithCrc(gzipped.subarray(0, BATCH_HEADER_BYTES), payload)
  assert.equal((await produce(client, 'topic', batch)).errorCode, ErrorCode.NOT_ENOUGH_REPLICAS)
  assert.equal((await produce(client, 'topic', batch)).baseOffset, 0)
})

test('a verdict does not outlast the configs that it was made for', async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic')
  const partition = rig.broker.partitions.get('topic', 0)!
  const { config } = partition
  const produced = t.mock.method(partition, 'produce')
  await produce(await rig.connect(), 'topic', gzipped)
  const [{ prepare, records }] = produced.mock.calls[0]!.arguments
  const kindWith = (configs: typeof config) => prepare!(records!, configs, { zstdAllowed: true }, 0).kind
  assert.deepEqual([config, { ...config, 'max.message.bytes': 100 }].map(kindWith), ['prepared', 'refused'])
})
