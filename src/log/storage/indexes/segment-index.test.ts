import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asOffset } from '#foundation/base/brand.ts'
import type { BatchSummary } from '#foundation/records/batch-header.ts'
import { OFFSET_ENTRY_BYTES, SegmentIndex, TIME_ENTRY_BYTES } from './segment-index.ts'

const BASE = asOffset(1000)

const batches = fc
  .array(fc.tuple(fc.integer({ min: 1, max: 5 }), fc.integer({ min: 61, max: 900 }), fc.nat(50)), {
    minLength: 1,
    maxLength: 60,
  })
  .map((parts) => {
    let next: number = BASE
    return parts.map(([count, bytes, timestamp]): BatchSummary => {
      const baseOffset = asOffset(next)
      next += count
      return { baseOffset, lastOffset: asOffset(next - 1), bytes, maxTimestampMs: timestamp }
    })
  })

function fill(index: SegmentIndex, list: readonly BatchSummary[], from = 0): number {
  let position = 0
  for (const [i, batch] of list.entries()) {
    if (i >= from) index.add(batch, position)
    position += batch.bytes
  }
  return position
}

function positions(list: readonly BatchSummary[]): number[] {
  let at = 0
  return list.map((batch) => (at += batch.bytes) - batch.bytes)
}

/** Checks that a scan from the indexed position finds the same batch as a scan from the start. */
function check(index: SegmentIndex, list: readonly BatchSummary[]): void {
  const at = positions(list)
  for (const [i, batch] of list.entries()) {
    const start = index.lookup(batch.baseOffset).position
    assert.ok(at.includes(start) && start <= at[i]!, `offset ${batch.baseOffset}`)
  }
  for (let ms = -1; ms <= 51; ms++) {
    const wanted = list.findIndex((batch) => batch.maxTimestampMs >= ms)
    const start = index.lookupTimestamp(ms).position
    assert.ok(at.includes(start), `timestamp ${ms}`)
    if (wanted >= 0) assert.ok(start <= at[wanted]!, `timestamp ${ms} starts behind its batch`)
  }
}

test('a scan from where the index points misses nothing', async () => {
  await fc.assert(
    fc.property(batches, fc.nat(2000), (list, interval) => {
      const index = new SegmentIndex(BASE, interval)
      fill(index, list)
      check(index, list)
      index.seal()
      check(index, list)
    }),
  )
})

test('an index that forgets its saved entries saves the same files', async () => {
  const steps = fc.array(fc.constantFrom('save', 'copy', 'forget'), { minLength: 1 })
  await fc.assert(
    fc.property(batches, steps, fc.nat(900), (list, plan, interval) => {
      let index = new SegmentIndex(BASE, interval)
      const offsets: number[] = []
      const times: number[] = []
      const save = () => {
        assert.equal(index.writtenOffsets * OFFSET_ENTRY_BYTES, offsets.length)
        assert.equal(index.writtenTimes * TIME_ENTRY_BYTES, times.length)
        offsets.push(...index.pendingOffsets())
        times.push(...index.pendingTimes())
        index.writtenOffsets = index.entries
        index.writtenTimes = index.timeEntries
      }
      for (const [i, batch] of list.entries()) {
        index.add(batch, index.coveredTo)
        const step = plan[i % plan.length]
        if (step === 'save') save()
        else if (step === 'copy') index = index.unsaved()
        else index.forgetSaved()
      }
      save()
      const whole = new SegmentIndex(BASE, interval)
      fill(whole, list)
      assert.deepEqual([offsets, times], [[...whole.pendingOffsets()], [...whole.pendingTimes()]])
    }),
  )
})

test('an index loaded from any prefix of its two files is correct once it has caught up', async () => {
  await fc.assert(
    fc.property(batches, fc.nat(900), fc.nat(60), fc.nat(60), (list, interval, cutA, cutB) => {
      const written = new SegmentIndex(BASE, interval)
      const bytes = fill(written, list)
      const offsets = written.pendingOffsets()
      const times = written.pendingTimes()
      const index = new SegmentIndex(BASE, interval)
      index.load(
        offsets.subarray(0, Math.min(offsets.length, cutA * OFFSET_ENTRY_BYTES)),
        times.subarray(0, Math.min(times.length, cutB * TIME_ENTRY_BYTES)),
        bytes,
      )
      const from = positions(list).indexOf(index.coveredTo)
      assert.ok(from >= 0)
      fill(index, list, from)
      check(index, list)
    }),
  )
})

test('entries match Kafka: last offset and position of a batch; max timestamp and its last offset', () => {
  const index = new SegmentIndex(BASE, 100)
  const batch = (first: number, last: number, maxTimestampMs: number): BatchSummary => ({
    baseOffset: asOffset(first),
    lastOffset: asOffset(last),
    bytes: 101,
    maxTimestampMs,
  })
  fill(index, [batch(1000, 1004, 9), batch(1005, 1009, 7), batch(1010, 1010, 12)])
  const view = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset)
  const offsets = view(index.pendingOffsets())
  assert.deepEqual(
    [0, 4, 8, 12].map((at) => offsets.getInt32(at)),
    [9, 101, 10, 202],
  )
  const times = view(index.pendingTimes())
  assert.deepEqual([times.getBigInt64(0), times.getInt32(8)], [9n, 4])
  assert.deepEqual([times.getBigInt64(12), times.getInt32(20)], [12n, 10])
})

test('a batch more than 2^31 offsets above the base gets no entry', () => {
  const index = new SegmentIndex(BASE, 0)
  const list = [0, 1, 2 ** 31, 2 ** 32 + 2].map((relative, i): BatchSummary => {
    const offset = asOffset(BASE + relative)
    return { baseOffset: offset, lastOffset: offset, bytes: 100, maxTimestampMs: i }
  })
  fill(index, list)
  index.seal()
  assert.deepEqual([index.entries, index.timeEntries], [1, 1])
  assert.deepEqual(index.lookup(list[3]!.baseOffset), { position: 100, lastOffset: BASE + 1 })
})
