// What a restore may append and at which offsets, and who else may write meanwhile.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  ATTRIBUTES_FIELD_POS,
  BASE_TIMESTAMP_FIELD_POS,
  putInt64,
  setBatchOffsetAndEpoch,
} from '#foundation/records/batch-header.ts'
import { updateBatchCrc } from '#foundation/records/rewrite.ts'
import {
  fetchRequestAt as readAt,
  awaitCommitErrorCode,
  idempotentProducerFields,
  expectAccepted,
  produceExpectingError,
  fetchedRecordValues,
} from './testing/partition-requests.ts'
import { batchOf, createPartitionFixture } from './testing/fixture.ts'

const RESTORING = { 'chronik.restoring': true }
const DAY_MS = 86_400_000

function batchAt(offset: number, count: number, options = {}): Uint8Array {
  const bytes = batchOf(
    Array.from({ length: count }, (_, i) => `record ${offset + i}`),
    options,
  )
  setBatchOffsetAndEpoch(bytes, 0, asOffset(offset), asLeaderEpoch(900))
  return bytes
}

test('batches are restored unchanged at their original offsets, and only at the log end', async () => {
  const { partition } = createPartitionFixture({ config: RESTORING })
  const batches = [batchAt(0, 2), batchAt(2, 3)]
  const before = batches.map((batch) => Buffer.from(batch.subarray(ATTRIBUTES_FIELD_POS)))
  const first = partition.restore({ records: Buffer.concat(batches), at: 0 })
  assert.ok(first.kind === 'accepted' && first.baseOffset === 0)
  assert.equal(await awaitCommitErrorCode(partition, first), ErrorCode.NONE)
  const { records } = await partition.fetch(readAt(0))
  const read = Buffer.concat(records?.chunks ?? [])
  assert.ok(before.every((content) => read.includes(content)))

  const again = partition.restore({ records: batchAt(2, 3), at: 2 })
  assert.deepEqual([again.kind, 'baseOffset' in again && again.baseOffset], ['accepted', undefined])
  const later = partition.restore({ records: batchAt(9, 1), at: 9 })
  assert.deepEqual([later.kind, 'error' in later && later.error], ['refused', ErrorCode.OFFSET_OUT_OF_RANGE])
})

test('input that is not a contiguous sequence of complete batches is rejected entirely', () => {
  const { partition } = createPartitionFixture({ config: RESTORING })
  const damagedBatch = batchAt(0, 2)
  damagedBatch[ATTRIBUTES_FIELD_POS + 45]! ^= 1
  const bad: readonly (Uint8Array | null)[] = [
    null,
    new Uint8Array(0),
    batchAt(0, 2).subarray(0, 70),
    damagedBatch,
    batchAt(1, 2),
    Buffer.concat([batchAt(0, 2), batchAt(3, 1)]),
  ]
  for (const records of bad) {
    const result = partition.restore({ records, at: 0 })
    assert.deepEqual([result.kind, 'error' in result && result.error], ['refused', ErrorCode.CORRUPT_MESSAGE])
  }
  assert.equal(partition.log.logEnd.offset, 0)
})

test('a restore blocks producers and retention; afterwards no batch counts as a duplicate of a restored one', async () => {
  const { partition, clock } = createPartitionFixture({ config: { ...RESTORING, 'retention.ms': DAY_MS } })
  assert.equal(produceExpectingError(partition, batchOf(['new'])), ErrorCode.NOT_ENOUGH_REPLICAS)
  const last = batchAt(0, 1, idempotentProducerFields(7))
  partition.restore({ records: last.slice(), at: 0 })
  clock.jump(10 * DAY_MS)
  assert.equal(await partition.applyRetention(), false)
  partition.config = { ...partition.config, 'chronik.restoring': false }
  const stranger = partition.restore({ records: batchAt(1, 1), at: 1 })
  assert.deepEqual([stranger.kind, 'error' in stranger && stranger.error], ['refused', ErrorCode.INVALID_REQUEST])
  clock.jump(-10 * DAY_MS)
  const next = expectAccepted(partition, batchOf(['next'], idempotentProducerFields(7)))
  assert.deepEqual([next.baseOffset, await next.completed], [1, ErrorCode.NONE])
  assert.deepEqual(await fetchedRecordValues(partition.fetch(readAt(0))), ['0:record 0', '1:next'])
})

test('timestamps beyond 2^53 are restored', () => {
  const { partition } = createPartitionFixture({ config: RESTORING })
  const records = batchAt(0, 1)
  putInt64(records, BASE_TIMESTAMP_FIELD_POS, 2 ** 60)
  updateBatchCrc(records, 0)
  assert.equal(partition.restore({ records, at: 0 }).kind, 'accepted')
})
