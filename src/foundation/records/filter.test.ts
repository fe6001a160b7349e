// Checks that filtering a batch leaves the remaining records unchanged, at the same offsets.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { crc32c } from '#foundation/base/crc32c.ts'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import * as header from './batch-header.ts'
import { buildBatch, type BatchOptions } from './build.ts'
import { fillerBatch, FILLER_BATCH_OFFSET_SPAN_MAX, isFillerAt } from './filler.ts'
import { deleteHorizonAt, emptiedBatch, filterBatch } from './filter.ts'
import { BadBatchError, recordsOf, type LogRecord } from './read.ts'
import { setTimestamps } from './rewrite.ts'

const key = fc.option(fc.uint8Array({ maxLength: 6 }), { nil: null })
const record = fc.record({ key, value: key, timestampMs: fc.integer({ min: 0, max: 100_000 }) })

function batchOf(
  records: readonly { key: Uint8Array | null; value: Uint8Array | null; timestampMs: number }[],
  options: BatchOptions = {},
): Uint8Array {
  const batch = buildBatch(records, options)
  header.setBatchOffsetAndEpoch(batch, 0, asOffset(500), asLeaderEpoch(3))
  return batch
}

/** Converts bytes to an array, so that Buffer and Uint8Array compare equal. */
const plain = (bytes: Uint8Array | null): number[] | null => (bytes === null ? null : [...bytes])

const plainRecord = (one: LogRecord) => ({ ...one, key: plain(one.key), value: plain(one.value) })

const crcIsRight = (batch: Uint8Array): boolean =>
  crc32c(batch.subarray(header.ATTRIBUTES_FIELD_POS)) === header.crcAt(batch, 0)

test('any subset of records that is kept is unchanged', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(record, fc.boolean()), { minLength: 1, maxLength: 12 }),
      fc.constantFrom('none' as const, 'gzip' as const, 'snappy' as const),
      fc.nat(30),
      (chosen, codec, before) => {
        const producer = { producerId: 7, producerEpoch: 2, baseSequence: 40 }
        const batch = batchOf(
          chosen.map(([one]) => one),
          { codec, producer },
        )
        const buffer = Buffer.concat([new Uint8Array(before), batch, new Uint8Array(5)])
        const all = [...recordsOf(batch, 0)]
        const kept = all.filter((_, i) => chosen[i]?.[1])
        const seen: unknown[] = []
        const result = filterBatch(buffer, before, (one) => {
          seen.push([one.offset, one.hasValue])
          return chosen[one.offset - 500]?.[1] === true
        })
        assert.deepEqual(
          seen,
          all.map((one) => [one.offset, one.value !== null]),
        )
        assert.deepEqual([result.records, result.kept], [all.length, kept.length])
        if (kept.length === 0) {
          assert.equal(result.batch, undefined)
          return
        }
        const left = result.batch!
        assert.deepEqual([...recordsOf(left, 0)].map(plainRecord), kept.map(plainRecord))
        assert.ok(crcIsRight(left))
        assert.equal(header.batchBytesAt(left, 0), left.length)
        assert.equal(header.lastOffsetAt(left, 0), header.lastOffsetAt(batch, 0))
        assert.equal(header.lastSequenceAt(left, 0), header.lastSequenceAt(batch, 0))
        assert.equal(header.leaderEpochAt(left, 0), 3)
        const max = Math.max(...kept.map((one) => one.timestampMs))
        assert.equal(header.maxTimestampAt(left, 0), max)
        if (kept.length === all.length) assert.deepEqual(Buffer.from(left), Buffer.from(batch))
      },
    ),
  )
})

test('a LogAppendTime batch keeps its timestamp', () => {
  const one = { key: Buffer.from('k'), value: null, timestampMs: 5 }
  const batch = batchOf([one, one])
  setTimestamps(batch, 0, { type: 'LogAppendTime', maxTimestampMs: 900 })
  const { batch: left } = filterBatch(batch, 0, ({ offset }) => offset === 501)
  assert.deepEqual(
    [...recordsOf(left!, 0)].map(({ offset, timestampMs }) => [offset, timestampMs]),
    [[501, 900]],
  )
})

test('a batch that is damaged is not filtered', () => {
  const batch = batchOf([{ key: Buffer.from('key'), value: null, timestampMs: 5 }])
  for (const at of [header.RECORD_COUNT_FIELD_POS + 3, header.BATCH_HEADER_BYTES, header.MAGIC_FIELD_POS]) {
    const bad = batch.slice()
    bad[at]! ^= 4
    assert.throws(() => filterBatch(bad, 0, () => true), BadBatchError)
  }
})

test('an emptied batch keeps offsets, epoch, producer and sequence', () => {
  const producer = { producerId: 7, producerEpoch: 2, baseSequence: 40 }
  const records = Array.from({ length: 5 }, () => ({ key: null, value: null, timestampMs: 9 }))
  const batch = batchOf(records, { producer, codec: 'gzip' })
  const empty = emptiedBatch(Buffer.concat([new Uint8Array(3), batch]), 3)
  assert.equal(empty.length, header.BATCH_HEADER_BYTES)
  assert.ok(crcIsRight(empty))
  assert.deepEqual([...recordsOf(empty, 0)], [])
  assert.equal(header.lastOffsetAt(empty, 0), 504)
  assert.equal(header.lastSequenceAt(empty, 0), 44)
  assert.equal(header.producerEpochAt(empty, 0), 2)
  assert.equal(header.codecIdAt(empty, 0), 0)
  assert.equal(header.leaderEpochAt(empty, 0), 3)
  assert.ok(!isFillerAt(empty, 0))
  assert.equal(filterBatch(empty, 0, () => true).batch, undefined)
})

test('a filler covers its offsets and contains nothing else', () => {
  const filler = fillerBatch(asOffset(10), asOffset(5000), asLeaderEpoch(4))
  assert.equal(filler.length, header.BATCH_HEADER_BYTES)
  assert.ok(crcIsRight(filler) && isFillerAt(filler, 0))
  assert.deepEqual([...recordsOf(filler, 0)], [])
  assert.deepEqual([header.baseOffsetAt(filler, 0), header.lastOffsetAt(filler, 0)], [10, 5000])
  assert.deepEqual([header.leaderEpochAt(filler, 0), header.maxTimestampAt(filler, 0)], [4, -1])
  assert.equal(header.producerIdAt(filler, 0), -1)
  assert.throws(() => fillerBatch(asOffset(3), asOffset(2), asLeaderEpoch(4)), /a filler from 3/)
  assert.throws(() => fillerBatch(asOffset(0), asOffset(FILLER_BATCH_OFFSET_SPAN_MAX), asLeaderEpoch(4)), /a filler/)
  assert.ok(!isFillerAt(batchOf([{ key: null, value: null, timestampMs: 1 }]), 0))
})

test("setting a delete horizon keeps a batch's records, and happens only once", async () => {
  const horizon = fc.integer({ min: 0, max: 2 ** 45 })
  const records = fc.array(record, { minLength: 1, maxLength: 12 })
  const codecs = fc.constantFrom('none' as const, 'lz4' as const)
  await fc.assert(
    fc.property(records, codecs, horizon, (chosen, codec, horizonMs) => {
      const batch = batchOf(chosen, { codec })
      const { batch: told } = filterBatch(batch, 0, () => true, horizonMs)
      assert.ok(told !== undefined)
      const hasTombstone = chosen.some(({ value }) => value === null)
      assert.equal(deleteHorizonAt(told, 0), hasTombstone ? horizonMs : undefined)
      assert.ok(crcIsRight(told))
      const read = (bytes: Uint8Array) => [...recordsOf(bytes, 0)].map(plainRecord)
      assert.deepEqual(read(told), read(batch))
      const again = filterBatch(told, 0, () => true, horizonMs + 1)
      assert.deepEqual(again.batch, told)
    }),
  )
})

/** A batch with a delete horizon, in the on-disk format of feature level 2. These bytes must never change. */
const TOLD =
  '00000000000001f40000004f000000030265ec7545004000000001000001941f297c00000000000000000affffffffffffff' +
  'ffffffffffffff000000021800f7efcbf2836500026101002000ebefcbf28365020262087465787400'

test('the stored format of a delete horizon does not change', () => {
  const records = [
    { key: Buffer.from('a'), value: null, timestampMs: 4 },
    { key: Buffer.from('b'), value: Buffer.from('text'), timestampMs: 10 },
  ]
  const { batch } = filterBatch(batchOf(records), 0, () => true, Date.UTC(2025, 0, 1))
  assert.equal(Buffer.from(batch!).toString('hex'), TOLD)
  const read = [...recordsOf(Buffer.from(TOLD, 'hex'), 0)]
  assert.deepEqual(read.map(plainRecord), [...recordsOf(batchOf(records), 0)].map(plainRecord))
})
