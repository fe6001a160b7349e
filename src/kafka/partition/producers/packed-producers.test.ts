// Packed entries and evicted ranges, compared with plain collections.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { NOW_MS } from '../testing/fixture.ts'
import { EvictedProducers } from './evicted-producers.ts'
import { PackedProducers } from './packed-producers.ts'
import type { ProducerEntry } from './producer-entry.ts'

const ONCE = { noNullPrototype: true } as const
const safe = fc.oneof(fc.nat(200), fc.maxSafeNat())
const sequence = fc.oneof(fc.nat(3), fc.nat())
const batch = fc
  .tuple(sequence, sequence, safe, fc.nat(), fc.integer(), fc.constantFrom(undefined, NOW_MS, 2 ** 63))
  .map(([firstSequence, lastSequence, last, delta, epoch, logAppendTimeMs]) => ({
    firstSequence,
    lastSequence,
    baseOffset: asOffset(Math.max(0, last - delta)),
    lastOffset: asOffset(last),
    leaderEpoch: asLeaderEpoch(epoch),
    ...(logAppendTimeMs === undefined ? {} : { logAppendTimeMs }),
  }))
const anyEntry = fc.record(
  {
    producerId: safe,
    producerEpoch: fc.integer({ min: -1, max: 0x7fff }),
    batches: fc.array(batch, { maxLength: 5 }),
    lastSeenMs: safe,
    earlierRecords: sequence,
    marker: fc.record(
      { offset: safe.map(asOffset), coordinatorEpoch: fc.integer(), isSequenceUnknown: fc.boolean() },
      ONCE,
    ),
  },
  { ...ONCE, requiredKeys: ['producerId', 'producerEpoch', 'batches', 'lastSeenMs', 'earlierRecords'] },
)

function shortLived(producerId: number, lastSeenMs = NOW_MS): ProducerEntry {
  const offset = asOffset(producerId)
  const batches = [
    { firstSequence: 0, lastSequence: 0, baseOffset: offset, lastOffset: offset, leaderEpoch: asLeaderEpoch(1) },
  ]
  return { producerId, producerEpoch: 0, batches, lastSeenMs, earlierRecords: 0 }
}

test('packing loses nothing of any entry', async () => {
  const entries = fc.uniqueArray(anyEntry, { selector: ({ producerId }) => producerId })
  await fc.assert(
    fc.property(entries, (all) => {
      const packed = new PackedProducers()
      for (const entry of all) packed.add(entry)
      for (const entry of all) assert.deepEqual(packed.take(entry.producerId), entry)
      assert.deepEqual([packed.size, packed.bytes], [0, 0])
    }),
  )
})

test('entries are found across splits, removals and joins of pages', () => {
  const packed = new PackedProducers()
  const model = new Map<number, ProducerEntry>()
  for (let i = 0; i < 6_000; i++) {
    const id = i % 3 === 0 ? 2_000 + i : (i * 7_919) % 1_999
    assert.deepEqual(packed.take(id), model.get(id))
    if (!model.delete(id)) packed.add(model.set(id, shortLived(id, NOW_MS + i)).get(id)!)
    if (i % 2_500 !== 2_499) continue
    packed.rewrite(
      (entry) => (entry.producerId % 8 === 0 ? entry : undefined),
      () => true,
    )
    for (const key of model.keys()) if (key % 8 !== 0) model.delete(key)
  }
  assert.ok(packed.pages.length > 3)
  assert.equal(packed.size, model.size)
  assert.deepEqual(
    [...packed.entries()],
    [...model.values()].sort((a, b) => a.producerId - b.producerId),
  )
})

test('a short-lived producer takes at most 13 bytes, and the longest idle ones are removed first', () => {
  const packed = new PackedProducers()
  for (let id = 0; id < 5_000; id++) packed.add(shortLived(id, id === 1 ? NOW_MS + 9_000 : NOW_MS + id))
  assert.ok(packed.bytes <= 13 * 5_000, `${packed.bytes} bytes`)
  const removed = packed.removeIdlest(packed.bytes / 10, 'oneBatch', Infinity, ({ producerId }) => producerId !== 2)
  assert.deepEqual([removed[0]?.producerId, removed[1]?.producerId, removed.length], [0, 3, 500])
  assert.equal(packed.removeIdlest(packed.bytes, 'oneBatch', NOW_MS + 600, () => true).length, 100)
})

test('the evicted ranges stay few, include every evicted producer, and keep the widest gap', () => {
  const evicted = new EvictedProducers()
  const ids = Array.from({ length: 600 }, (_, i) => ((i * 7_919) % 5_003) + (i % 2) * 10_000)
  for (let at = 0; at < ids.length; at += 100) {
    evicted.add(
      ids.slice(at, at + 100).map((id) => shortLived(id)),
      NOW_MS,
      64,
    )
  }
  assert.ok(evicted.ranges.length <= 64)
  assert.ok(ids.every((id) => evicted.mayHaveWritten(id, 0, 0) && !evicted.mayHaveWritten(id, 1, 0)))
  assert.deepEqual([evicted.mayInclude(7_000), evicted.mayInclude(20_000)], [false, false])
})

test('evicted ranges of different periods or kinds stay apart, so that old ids expire during a flood', () => {
  const evicted = new EvictedProducers()
  const sparse = (first: number) => Array.from({ length: 100 }, (_, i) => shortLived(first + i * 3))
  evicted.add(sparse(0), NOW_MS, 8)
  evicted.add(sparse(299), NOW_MS + 86_400_000, 8)
  evicted.add([{ ...shortLived(597), earlierRecords: 1 }], NOW_MS + 86_400_000, 8)
  evicted.expire(NOW_MS)
  assert.deepEqual([evicted.mayInclude(297), evicted.mayInclude(299)], [false, true])
  assert.deepEqual([evicted.mayHaveWritten(596, 0, 1), evicted.mayHaveWritten(597, 0, 1)], [false, true])
})
