// Producer state: sequences, epochs, the window of five, expiry, snapshots.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { crcAt, putInt32, setBatchOffsetAndEpoch } from '#foundation/records/batch-header.ts'
import { fillerBatch } from '#foundation/records/filler.ts'
import { filterBatch } from '#foundation/records/filter.ts'
import { batchOf, NOW_MS, withoutCrcs } from '../testing/fixture.ts'
import { dataBatch, markerBatch } from '../testing/transactional.ts'
import { entriesOf } from './entry-page.ts'
import { decodeProducerSnapshot, encodeProducerSnapshot } from './producer-snapshot.ts'
import { endOfBatch, ProducerState } from './producer-state.ts'

const batch = (baseSequence: number, count = 1, producerEpoch = 0, producerId = 7): Uint8Array =>
  batchOf(
    Array.from({ length: count }, (_, i) => `v${i}`),
    { producer: { producerId, producerEpoch, baseSequence } },
  )

const asStored = (state: ProducerState) =>
  Array.from(state.entries(), (entry) => ({ ...withoutCrcs(entry), earlierRecords: 0 }))

function appender(state: ProducerState) {
  let next = 0
  return (bytes: Uint8Array, count = 1, leaderEpoch = 1): void => {
    setBatchOffsetAndEpoch(bytes, 0, asOffset(next), asLeaderEpoch(leaderEpoch))
    state.observe(bytes, 0, NOW_MS)
    next += count
  }
}

test('sequences are consecutive, and a retry of one of the last five batches is a duplicate', () => {
  const state = new ProducerState()
  const append = appender(state)
  for (let i = 0; i < 6; i++) {
    assert.equal(state.check(batch(i * 2, 2), 0).kind, 'next')
    append(batch(i * 2, 2), 2, 3)
  }
  const again = state.check(batch(2, 2), 0)
  assert.ok(again.kind === 'duplicate')
  assert.equal(again.original.baseOffset, 2)
  assert.deepEqual(endOfBatch(again.original), { epoch: 3, offset: 4 })
  // The sixth-last batch is still known to be stored. A part of a batch is no duplicate, and a gap is out of order.
  assert.equal(state.check(batch(0, 2), 0).kind, 'old-duplicate')
  assert.equal(state.check(batch(2, 1), 0).kind, 'out-of-order')
  assert.equal(state.check(batch(13, 1), 0).kind, 'out-of-order')
  assert.equal(state.check(batch(12, 1), 0).kind, 'next')
})

test('an unknown producer may start anywhere, a new epoch only at 0, an old epoch not at all', () => {
  const state = new ProducerState()
  const append = appender(state)
  assert.equal(state.check(batch(41), 0).kind, 'next')
  append(batch(41))
  assert.equal(state.check(batch(42, 1, 1), 0).kind, 'out-of-order')
  assert.equal(state.check(batch(0, 1, 1), 0).kind, 'next')
  append(batch(0, 1, 1))
  assert.equal(state.check(batch(42), 0).kind, 'stale-epoch')
  assert.equal(state.check(batch(1, 1, 1), 0).kind, 'next')
})

test('a batch older than the last five is a duplicate only if all batches since were seen', () => {
  const state = new ProducerState()
  const append = appender(state)
  const kindOf = (sequence: number, count = 1): string => state.check(batch(sequence, count), 0).kind
  // This producer starts at sequence 41, so the partition cannot assume that it has stored earlier sequences.
  for (let sequence = 41; sequence < 53; sequence += 2) append(batch(sequence, 2), 2)
  assert.deepEqual([kindOf(41, 2), kindOf(39, 2), kindOf(40, 2)], ['old-duplicate', 'out-of-order', 'out-of-order'])
  // This batch overlaps the cached batches.
  assert.equal(kindOf(41, 3), 'out-of-order')
  const found = state.check(batch(41, 2), 0)
  assert.ok(found.kind === 'old-duplicate')
  assert.equal(found.oldest.firstSequence, 43)
  // Leave a gap in the sequences, as compaction can.
  append(batch(55))
  for (let sequence = 56; sequence < 61; sequence++) append(batch(sequence))
  assert.deepEqual([kindOf(55), kindOf(51, 2), kindOf(41, 2)], ['old-duplicate', 'out-of-order', 'out-of-order'])
  for (let sequence = 0; sequence < 6; sequence++) append(batch(sequence, 1, 1))
  assert.equal(state.check(batch(0, 1, 1), 0).kind, 'old-duplicate')
  assert.equal(kindOf(55), 'stale-epoch')
  state.expire(NOW_MS + 1000, 1000)
  for (let sequence = 6; sequence < 11; sequence++) append(batch(sequence, 1, 1))
  assert.equal(state.check(batch(5, 1, 1), 0).kind, 'out-of-order')
})

test('a batch older than the last five is also recognised across a sequence wraparound', () => {
  const state = new ProducerState()
  const append = appender(state)
  append(batch(0x7ffffffe, 4), 4)
  for (let sequence = 2; sequence < 7; sequence++) append(batch(sequence))
  assert.equal(state.check(batch(0x7ffffffe, 4), 0).kind, 'old-duplicate')
  assert.equal(state.check(batch(0x7ffffffd, 4), 0).kind, 'out-of-order')
})

test('sequences wrap from 2^31-1 to 0, also inside a batch', () => {
  const state = new ProducerState()
  const append = appender(state)
  append(batch(0x7fffffff))
  assert.equal(state.check(batch(0), 0).kind, 'next')
  const other = new ProducerState()
  const appendOther = appender(other)
  appendOther(batch(0x7ffffffe, 4), 4)
  assert.equal(other.check(batch(2), 0).kind, 'next')
  assert.equal(other.check(batch(0), 0).kind, 'out-of-order')
  assert.equal(other.check(batch(0x7ffffffe, 4), 0).kind, 'duplicate')
})

test('idle producers expire', () => {
  const state = new ProducerState()
  appender(state)(batch(5))
  state.expire(NOW_MS + 999, 1000)
  assert.equal(state.size, 1)
  state.expire(NOW_MS + 1000, 1000)
  assert.equal(state.size, 0)
  assert.equal(state.check(batch(9), 0).kind, 'next')
})

test('a packed producer expires too, although its page began with a more recent one', () => {
  const state = new ProducerState()
  state.observe(batch(0, 1, 0, 6), 0, NOW_MS + 500)
  state.observe(batch(5), 0, NOW_MS)
  state.pack(2)
  state.expire(NOW_MS + 999, 1000)
  assert.equal(state.size, 2)
  state.expire(NOW_MS + 1000, 1000)
  assert.deepEqual([state.size, state.get(7)], [1, undefined])
})

test('a marker that begins an epoch fixes its first sequence, and frees earlier batches once it is committed', () => {
  const state = new ProducerState()
  const append = appender(state)
  const neededFrom = (producerId: number, committedTo: number) =>
    state.sequencesNeededFrom(producerId, asOffset(0), asOffset(committedTo))
  for (const bytes of [dataBatch(7, 'v'), markerBatch(7, false, 1), markerBatch(8, false, 1)]) append(bytes)
  assert.deepEqual([neededFrom(7, 1), neededFrom(7, 2), neededFrom(8, 3)], [0, 1, 0])
  append(markerBatch(7, false, 1))
  assert.deepEqual([state.check(batch(3, 1, 1), 0).kind, state.check(batch(0, 1, 1), 0).kind], ['out-of-order', 'next'])
})

test('an expiry filler expires the producers before it, but one with an open transaction loses only its sequences', () => {
  const state = new ProducerState()
  const append = appender(state)
  for (let sequence = 0; sequence < 7; sequence++) append(dataBatch(1, 'open', sequence))
  append(batch(0))
  append(fillerBatch(asOffset(8), asOffset(8), asLeaderEpoch(1), true))
  assert.equal(state.get(7), undefined)
  assert.deepEqual([state.get(1)?.batches, state.get(1)?.earlierRecords], [[], 0])
  append(markerBatch(1, true))
  assert.equal(state.knowsSequence(1, 0), false)
  append(batch(0, 1, 0, 8))
  state.expireBelow(asOffset(10))
  assert.deepEqual([state.get(1), state.check(batch(0, 1, 0, 8), 0).kind], [undefined, 'duplicate'])
})

test('the batches of an unknown producer count as expired exactly below the highest offset that is proven so', () => {
  const state = new ProducerState()
  const neededFrom = () => [8, 9].map((base) => state.sequencesNeededFrom(7, asOffset(base), asOffset(20)))
  assert.deepEqual(neededFrom(), [0, 0])
  state.expireBelow(asOffset(9))
  assert.deepEqual(neededFrom(), [undefined, 0])
  state.expireBelow(asOffset(3))
  state.expire(NOW_MS, 1000)
  assert.deepEqual(neededFrom(), [undefined, 0])
})

test('forgetting below an offset drops the batches and markers there, and keeps the later ones', () => {
  const state = new ProducerState()
  const append = appender(state)
  append(markerBatch(1, true))
  for (let sequence = 0; sequence < 7; sequence++) append(batch(sequence))
  append(markerBatch(2, true))
  const kinds = () => [1, 2, 3].map((sequence) => state.check(batch(sequence), 0).kind)
  state.forgetBelow(1)
  assert.deepEqual(kinds(), ['old-duplicate', 'duplicate', 'duplicate'])
  state.forgetBelow(4)
  assert.deepEqual(kinds(), ['out-of-order', 'out-of-order', 'duplicate'])
  assert.deepEqual([state.get(1), state.get(2)?.marker?.offset], [undefined, 8])
})

test('the CRC of a batch is remembered only if compaction has not changed it', () => {
  const state = new ProducerState()
  const append = appender(state)
  const whole = batch(0, 2)
  append(whole, 2)
  append(filterBatch(batch(2, 2), 0, ({ offset }) => offset === 1).batch!, 2)
  assert.deepEqual(
    state.get(7)?.batches.map(({ crc }) => crc),
    [crcAt(whole, 0) | 0, undefined],
  )
})

test('evicted producers alone need a snapshot, in a format that can hold them', () => {
  const state = new ProducerState()
  assert.equal(state.isEmpty, true)
  state.evicted.restore([{ firstId: 1, lastId: 1, producerEpochMax: 0, evictedMs: NOW_MS }])
  assert.equal(state.isEmpty, false)
  const stored = decodeProducerSnapshot(encodeProducerSnapshot(state))
  assert.deepEqual(stored?.packed?.evicted, state.evicted.ranges)
})

test('a snapshot with more entries than it counts is rejected, although its CRC is right', () => {
  const state = new ProducerState()
  appender(state)(batch(0))
  const bytes = encodeProducerSnapshot(state)
  const withCount = (count: number) => {
    putInt32(bytes, 1, count)
    putInt32(bytes, bytes.length - 4, crc32c(bytes.subarray(0, -4)))
    return decodeProducerSnapshot(bytes)
  }
  assert.notEqual(withCount(1), undefined)
  assert.equal(withCount(0), undefined)
})

test('a snapshot round-trips the state, and any corruption is detected', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.integer({ min: 0, max: 20 }), fc.integer({ min: 0, max: 3 })), { maxLength: 60 }),
      fc.nat(),
      (appends, damageAt) => {
        const state = new ProducerState()
        const append = appender(state)
        const sequences = new Map<string, number>()
        for (const [producerId, epoch] of appends) {
          const key = `${producerId}/${epoch}`
          const sequence = sequences.get(key) ?? 0
          append(batch(sequence, 1, epoch, producerId))
          sequences.set(key, sequence + 1)
        }
        const bytes = encodeProducerSnapshot(state)
        assert.deepEqual([...decodeProducerSnapshot(bytes)!.entries], asStored(state))
        bytes[damageAt % bytes.length]! ^= 0x10
        assert.equal(decodeProducerSnapshot(bytes), undefined)
        assert.equal(decodeProducerSnapshot(bytes.subarray(0, damageAt % bytes.length)), undefined)
      },
    ),
  )
})

const FIXTURES = [
  { name: 'producer-snapshot-v1', logAppendTimeMs: undefined },
  { name: 'producer-snapshot-v2', logAppendTimeMs: NOW_MS },
] as const

const fileOf = (name: string): string => join(import.meta.dirname, '..', 'fixtures', `${name}.bin`)

function fixtureState(logAppendTimeMs: number | undefined): ProducerState {
  const state = new ProducerState()
  const append = appender(state)
  for (let i = 0; i < 7; i++) append(batch(i * 2, 2), 2, 3)
  append(batch(0, 1, 4, 9), 1, 5)
  if (logAppendTimeMs === undefined) return state
  for (const entry of state.entries()) {
    // The first batch has no log append time, as if it were written before the topic used LogAppendTime.
    entry.batches = entry.batches.map((one, i) => (i === 0 ? one : { ...one, logAppendTimeMs }))
  }
  return state
}

for (const { name, logAppendTimeMs } of FIXTURES) {
  test(`${name} stays readable`, () => {
    const { entries } = decodeProducerSnapshot(readFileSync(fileOf(name)))!
    assert.deepEqual([...entries], asStored(fixtureState(logAppendTimeMs)))
  })
}

test('producer-snapshot-v2 matches what is written', () => {
  const written = encodeProducerSnapshot(fixtureState(NOW_MS))
  assert.deepEqual(Buffer.from(written), readFileSync(fileOf('producer-snapshot-v2')))
})

test('producer-snapshot-v4 stays readable, and matches what is written', () => {
  const state = fixtureState(NOW_MS)
  const append = appender(state)
  append(batch(0, 1, 2, 3))
  state.restore({ ...state.get(3)!, lastSeenMs: NOW_MS - 1 })
  state.pack(3)
  state.forgetIdlest(1, 'idempotent', { seenUpToMs: Infinity, nowMs: NOW_MS })
  append(batch(0, 1, 0, 11))
  const written = encodeProducerSnapshot(state)
  const file = fileOf('producer-snapshot-v4')
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'producer-snapshot-v4') writeFileSync(file, written, { flag: 'wx' })
  assert.deepEqual(Buffer.from(written), readFileSync(file))
  const { entries, packed } = decodeProducerSnapshot(readFileSync(file))!
  assert.deepEqual([...entries], [withoutCrcs(state.get(11)!)])
  assert.deepEqual(packed!.pages.flatMap(entriesOf), Array.from(fixtureState(NOW_MS).entries(), withoutCrcs))
  assert.deepEqual(packed!.evicted, [{ firstId: 3, lastId: 3, producerEpochMax: 2, evictedMs: NOW_MS }])
})

test('producer-snapshot-v4-transactions stays readable, and matches what is written', () => {
  const state = new ProducerState()
  const append = appender(state)
  // The first entry that is packed sets the page's base, so lower ids have negative differences.
  append(markerBatch(9, false, 3))
  for (let i = 0; i < 7; i++) append(batch((0x7fff_fffb + i * 2) % 2 ** 31, 2, 0x7fff, Number.MAX_SAFE_INTEGER), 2, 3)
  for (const bytes of [dataBatch(2, 'ended'), markerBatch(2, true), dataBatch(1, 'open')]) append(bytes, 1, 3)
  const expected = Array.from(state.entries(), withoutCrcs).sort((a, b) => a.producerId - b.producerId)
  assert.deepEqual(
    expected.map(({ marker, earlierRecords }) => [marker?.isSequenceUnknown, earlierRecords]),
    [
      [undefined, 0],
      [false, 0],
      [true, 0],
      [undefined, 4],
    ],
  )
  state.pack(4)
  for (const bytes of [dataBatch(5, 'unpacked'), markerBatch(5, false)]) append(bytes, 1, 3)
  const written = encodeProducerSnapshot(state)
  const name = 'producer-snapshot-v4-transactions'
  if (process.env['CHRONIK_WRITE_FIXTURE'] === name) writeFileSync(fileOf(name), written, { flag: 'wx' })
  const { entries, packed, transactionIndex } = decodeProducerSnapshot(readFileSync(fileOf(name)))!
  assert.deepEqual(packed!.pages.flatMap(entriesOf), expected)
  assert.deepEqual([...entries], [withoutCrcs(state.get(5)!)])
  assert.deepEqual(transactionIndex, state.transactionIndex.image())
  assert.deepEqual(Buffer.from(written), readFileSync(fileOf(name)))
})
