// Tests batches copied from another system, with boundary values in every field: which are rejected, and how the rest are read and
// compacted.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import * as header from './batch-header.ts'
import { copiedBatchesProblem, copiedBatchHeaderProblem, withClampedMaxTimestamp } from './copied-batches.ts'
import { filterBatch } from './filter.ts'
import { BadBatchError, recordsOf } from './read.ts'
import {
  BOUNDARY_VALUES,
  BOUNDARY_BATCH_CHOICE_COUNT,
  type UncheckedBatchSpec,
  buildUncheckedBatch,
  clampToSafeInteger,
  boundaryValueBatch,
} from './testing/boundary-values.ts'

const SEEDED = { seed: 53, numRuns: process.env['EXHAUSTIVE_TESTS'] === undefined ? 300 : 20_000 }
const boundaryValue = fc.constantFrom(...BOUNDARY_VALUES)
const oddBatches = fc.array(fc.noBias(fc.nat()), BOUNDARY_BATCH_CHOICE_COUNT).map(boundaryValueBatch)
const RECORD = { timestamp: 5n, key: 0, valueBytes: 1 }

const readBack = (batch: Uint8Array) =>
  Array.from(recordsOf(batch, 0), ({ offset, timestampMs, exactTimestamp, value }) => ({
    offset,
    timestamp: exactTimestamp ?? BigInt(timestampMs),
    valueBytes: value?.length ?? -1,
  }))

test('records keep their exact timestamps and their places in the batch, also through compaction', async () => {
  const property = fc.property(oddBatches, fc.nat(3), boundaryValue, (given, removed, horizon) => {
    const batch = buildUncheckedBatch(given)
    const isAppendTime = header.isLogAppendTimeAt(batch, 0)
    const expected = given.records.map(({ timestamp, valueBytes }, offset) => ({
      offset,
      timestamp: isAppendTime ? header.bigInt64At(batch, header.MAX_TIMESTAMP_FIELD_POS) : timestamp,
      valueBytes: Math.max(valueBytes, -1),
    }))
    assert.equal(copiedBatchesProblem(batch, 0), undefined)
    assert.deepEqual(readBack(batch), expected)
    const isKept = ({ offset }: { readonly offset: number }): boolean => offset !== removed
    const left = filterBatch(batch, 0, isKept, clampToSafeInteger(horizon)).batch
    assert.deepEqual(left === undefined ? [] : readBack(left), expected.filter(isKept))
  })
  await fc.assert(property, SEEDED)
})

test('a maximum timestamp is clamped to what storage can hold, and no other field changes', async () => {
  const property = fc.property(oddBatches, boundaryValue, (given, maxTimestamp) => {
    const batch = buildUncheckedBatch({ ...given, maxTimestamp })
    const clamped = Math.max(-1, clampToSafeInteger(maxTimestamp))
    assert.equal(header.maxTimestampAt(batch, 0), clamped)
    const expected = buildUncheckedBatch({ ...given, maxTimestamp: BigInt(clamped) })
    assert.deepEqual(withClampedMaxTimestamp(batch), expected)
    assert.equal(header.bigInt64At(batch, header.MAX_TIMESTAMP_FIELD_POS), maxTimestamp)
  })
  await fc.assert(property, SEEDED)
})

test('a batch that no log can hold is rejected, and the error shows its exact values', () => {
  const transactional = header.TRANSACTIONAL_BIT
  const cases: readonly (readonly [Partial<UncheckedBatchSpec>, RegExp])[] = [
    [{ baseOffset: 2n ** 63n - 1n }, /offset 9223372036854775807 lies outside/],
    [{ baseOffset: 2n ** 52n }, /lies outside/],
    [{ baseOffset: -1n }, /lies outside/],
    [{ lastOffsetDelta: -1 }, /negative last offset delta/],
    [{ recordCount: -1 }, /negative record count/],
    [{ records: [RECORD, RECORD], lastOffsetDelta: 0 }, /more records \(2\) than offsets \(1\)/],
    [{ attributes: transactional, producerId: 2n ** 53n + 1n }, /producer id 9007199254740993/],
    [{ attributes: transactional }, /producer id -1/],
    [{ attributes: header.CONTROL_BIT, producerId: 1n }, /nor its marker/],
  ]
  for (const [fields, reason] of cases) {
    assert.match(copiedBatchHeaderProblem(buildUncheckedBatch({ records: [RECORD], ...fields }), 0) ?? '', reason)
  }
  const last = buildUncheckedBatch({ records: [RECORD], baseOffset: 2n ** 52n - 1n })
  assert.equal(copiedBatchHeaderProblem(last, 0), undefined)
})

test('a record is never read at a rounded offset', () => {
  const batch = buildUncheckedBatch({ records: [RECORD], baseOffset: 2n ** 53n + 1n })
  assert.throws(() => readBack(batch), BadBatchError)
})

test('records in a batch with gaps get ascending offsets despite bad deltas, and keep them through compaction', async () => {
  const deltas = fc.array(fc.integer({ min: -2, max: 9 }), { minLength: 1, maxLength: 5 })
  const property = fc.property(deltas, fc.integer({ min: 4, max: 7 }), fc.nat(7), (given, lastOffsetDelta, removed) => {
    const records = given.map((offsetDelta) => ({ ...RECORD, offsetDelta }))
    const batch = buildUncheckedBatch({ records, lastOffsetDelta })
    const offsetsOf = (bytes: Uint8Array): number[] => readBack(bytes).map(({ offset }) => offset)
    const isAscending = (offsets: readonly number[]): boolean =>
      offsets.every((offset, i) => offset > (offsets[i - 1] ?? -1) && offset <= lastOffsetDelta)
    const offsets = offsetsOf(batch)
    assert.ok(isAscending(offsets), offsets.join())
    if (isAscending(given)) assert.deepEqual(offsets, given)
    const left = filterBatch(batch, 0, ({ offset }) => offset !== removed).batch
    assert.deepEqual(
      left === undefined ? [] : offsetsOf(left),
      offsets.filter((offset) => offset !== removed),
    )
  })
  await fc.assert(property, SEEDED)
})
