// Aborted transactions in tiered storage: what a range read returns, and what a replica checks before it deletes its local copy.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asOffset } from '#foundation/base/brand.ts'
import type { AbortedRange } from '#log/replicated-log/remote-log.ts'
import { abortedTransactionsBetween, encodeAbortedIndex } from './aborted-index.ts'
import { findDamagedObjects } from './damage-check.ts'
import { decodeSegmentExtras, encodeSegmentExtras } from './segment-extras.ts'
import { TierReadHarness } from './testing/read-harness.ts'

const aborted = (producerId: number, first: number, last: number): AbortedRange => ({
  producerId,
  firstOffset: asOffset(first),
  lastOffset: asOffset(last),
})

test('a search finds exactly the transactions that overlap a range', async () => {
  const offset = fc.nat(60)
  const ranges = fc.uniqueArray(fc.tuple(offset, offset), { selector: ([last]) => last })
  const property = fc.property(ranges, offset, fc.nat(20), (pairs, from, length) => {
    const all = pairs.map(([last, first], i) => aborted(2 ** 52 + i, Math.min(first, last), last))
    const to = from + length + 1
    const expected = all
      .filter(({ firstOffset, lastOffset }) => lastOffset >= from && firstOffset < to)
      .toSorted((a, b) => a.lastOffset - b.lastOffset)
    assert.deepEqual(abortedTransactionsBetween(encodeAbortedIndex(all), asOffset(from), asOffset(to)), expected)
  })
  await fc.assert(property, { numRuns: 300 })
})

const SHORT = aborted(1, 12, 14)
/** A transaction whose marker is not in the bucket. */
const LONG = aborted(2, 15, 35)

/** Three segments of ten offsets; the first has no aborted transaction. */
function tiered() {
  const world = new TierReadHarness()
  for (const overlapping of [[], [SHORT, LONG], [LONG]]) {
    world.log.append({ records: 10, valueBytes: 10, timestampMs: 1 })
    world.log.copy(overlapping)
  }
  const abortedIn = (from: number, to: number) => world.do(world.older.abortedIn(asOffset(from), asOffset(to)))
  const verifiedUpTo = () => world.do(world.older.verifiedUpTo(asOffset(0), asOffset(30)))
  return { world, abortedIn, verifiedUpTo }
}

test('a range read returns each overlapping transaction once, wherever its marker is', async () => {
  const { world, abortedIn } = tiered()
  assert.deepEqual(await abortedIn(0, 10), [])
  assert.equal(world.requests, 1, 'the manifest says that there is none')
  assert.deepEqual(await abortedIn(10, 15), [SHORT])
  assert.deepEqual(await abortedIn(22, 23), [LONG])
  assert.deepEqual(await abortedIn(0, 30), [SHORT, LONG])
})

test('a range that the bucket does not have is an error, never an empty list', async () => {
  const { world, abortedIn } = tiered()
  await assert.rejects(abortedIn(25, 31), { code: 'not-local' })
  world.log.decide(world.log.segments.slice(2))
  await assert.rejects(abortedIn(10, 31), { code: 'not-local' })
  await assert.rejects(world.do(world.recordsOf(world.log).abortedIn(asOffset(10), asOffset(20))), {
    code: 'not-local',
  })
})

test('a damaged aborted-transaction index fails reads, and keeps the local segment', async () => {
  const damages: readonly ((bytes: Uint8Array) => Uint8Array)[] = [
    (bytes) => bytes.map((byte, i) => (i === bytes.length - 20 ? byte ^ 1 : byte)),
    (bytes) => bytes.subarray(0, -34),
    (bytes) => encodeSegmentExtras({ ...decodeSegmentExtras(bytes, 'x'), abortedIndex: new Uint8Array(0) }),
  ]
  for (const damage of damages) {
    const { world, abortedIn, verifiedUpTo } = tiered()
    assert.equal(await verifiedUpTo(), 30)
    const { extras } = world.log.segments[1]!
    world.objects.objects.set(extras, damage(world.objects.objects.get(extras)!))
    assert.equal(await verifiedUpTo(), 10)
    await assert.rejects(abortedIn(10, 20), { code: 'corrupt' })
  }
})

test('a check of the bucket reports a truncated aborted-transaction index', async () => {
  const { world } = tiered()
  const { extras, aborted: listed } = world.log.segments[1]!
  world.objects.objects.set(extras, world.objects.objects.get(extras)!.subarray(0, -1))
  const tiers = new Map([[world.log.id, world.log.state!]])
  const metadata = { tiers, catchUp: () => Promise.resolve(true) }
  const { objects } = await world.do(findDamagedObjects(world.objects, metadata, world.log.id))
  const problem = `is shorter than ${listed?.extrasBytes} bytes`
  assert.deepEqual(objects, [{ name: extras, problem, from: 10, to: 20 }])
})
