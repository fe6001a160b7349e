import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import {
  assignBatchOffsetsAndEpoch,
  ATTRIBUTES_FIELD_POS,
  MAGIC_FIELD_POS,
  summarizeBatches,
} from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { buildMarker } from '#foundation/records/markers.ts'
import { type RangeCursor, takeCommittedBatches } from './committed-batches.ts'
import { UNCOMMITTED_TRANSACTIONS_MAX, UnstableTail } from './unstable-tail.ts'

/** Offsets 0-1 and 5-8 are committed, 2-3 are aborted, and 4 is the marker. */
function log(): Uint8Array {
  const records = [0, 1].map(() => ({ key: null, value: null, timestampMs: 1 }))
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
  const bytes = Buffer.concat([
    buildBatch(records),
    buildBatch(records, { producer, transactional: true }),
    buildMarker({ ...producer, committed: false, coordinatorEpoch: 0 }, 1),
    buildBatch(records, { producer, transactional: true }),
    buildBatch(records),
  ])
  assignBatchOffsetsAndEpoch(bytes, asOffset(0), asLeaderEpoch(0))
  return bytes
}

function take(next: number, end: number, bytes = log(), budget?: RangeCursor['budget']) {
  const cursor = { partition: 0, next, end, budget }
  const aborted = [{ producerId: 7, firstOffset: 2 }]
  const piece = takeCommittedBatches('t', cursor, {
    errorCode: 0,
    highWatermark: 9,
    lastStableOffset: 9,
    aborted,
    bytes,
  })
  const batches = piece && summarizeBatches(Buffer.concat(piece.batches)).map(({ baseOffset }) => baseOffset)
  return { batches, next: cursor.next }
}

test('only committed data batches that overlap the range are relayed', () => {
  assert.deepEqual(take(0, 9), { batches: [0, 5, 7], next: 9 })
  assert.deepEqual(take(1, 6), { batches: [0, 5], next: 6 })
  assert.deepEqual(take(2, 5), { batches: [], next: 5 })
})

test('a truncated batch is fetched again, and an empty response does not end the range', () => {
  assert.deepEqual(take(0, 9, log().subarray(0, -1)), { batches: [0, 5], next: 7 })
  assert.deepEqual(take(3, 9, new Uint8Array(0)), { batches: undefined, next: 3 })
})

test("aborted records do not use up a sample's budget", () => {
  assert.deepEqual(take(0, 9, log(), { records: 3, bytes: 1000 }), { batches: [0, 5], next: 9 })
})

test('a damaged batch that looks like a marker is an error', () => {
  const bytes = log()
  bytes[ATTRIBUTES_FIELD_POS + 1]! ^= 0x20
  assert.throws(() => take(0, 2, bytes), { code: 'query-failed', message: /CRC/ })
})

test('an old message format is an error', () => {
  const bytes = log()
  bytes[MAGIC_FIELD_POS] = 1
  assert.throws(() => take(0, 9, bytes), { code: 'query-failed', message: /before Kafka 0\.11/ })
})

test("a fetch from below a tail ends at it, because the tail's markers may be unread", () => {
  const cursor = { partition: 0, next: 0, end: 9, budget: undefined, tail: new UnstableTail(2, 9) }
  const fetched = { errorCode: 0, highWatermark: 9, lastStableOffset: 9, aborted: [], bytes: log() }
  assert.equal(takeCommittedBatches('t', cursor, fetched)?.run.to, 2)
})

test('the transactions behind an open one are limited', () => {
  const tail = new UnstableTail(2, 5)
  const bytes = log()
  const [plain, data] = summarizeBatches(bytes).map((batch) => batch.bytes) as [number, number]
  for (let i = 0; i < UNCOMMITTED_TRANSACTIONS_MAX; i++) for (const at of [plain, plain + data]) tail.add(bytes, at)
  assert.equal(tail.uncommittedFrom(4).length, UNCOMMITTED_TRANSACTIONS_MAX)
  assert.equal(tail.uncommittedFrom(5).length, 0)
  assert.throws(() => tail.add(bytes, plain), /open or aborted transactions follow the open transaction at offset 2/)
})
