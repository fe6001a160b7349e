// The aborted transactions that overlap one tiered segment, in the format of Kafka's `.txnindex`. Kafka files a transaction under the
// segment that holds its marker. Here it is listed with every segment that it overlaps, because the marker may be local, on a replica
// that never saw the records.

import { asOffset, type Offset } from '../base/brand.ts'
import { int64At, putInt64 } from '../records/batch-header.ts'
import type { AbortedRange } from '../replicated/older-records.ts'

/** An entry begins with an int16 version, which is 0. */
const PRODUCER_ID_AT = 2
const FIRST_OFFSET_AT = 10
const LAST_OFFSET_AT = 18
const STABLE_OFFSET_AT = 26
export const ABORTED_ENTRY_BYTES = 34

/** Entries are sorted by marker. An entry's stable offset bounds a search: no later entry begins below it. */
export function encodeAbortedIndex(aborted: readonly AbortedRange[]): Uint8Array {
  const sorted = aborted.toSorted((a, b) => a.lastOffset - b.lastOffset)
  const bytes = new Uint8Array(sorted.length * ABORTED_ENTRY_BYTES)
  let laterFirst = Infinity
  for (let i = sorted.length - 1; i >= 0; i--) {
    const { producerId, firstOffset, lastOffset } = sorted[i]!
    const at = i * ABORTED_ENTRY_BYTES
    putInt64(bytes, at + PRODUCER_ID_AT, producerId)
    putInt64(bytes, at + FIRST_OFFSET_AT, firstOffset)
    putInt64(bytes, at + LAST_OFFSET_AT, lastOffset)
    putInt64(bytes, at + STABLE_OFFSET_AT, Math.min(laterFirst, lastOffset + 1))
    laterFirst = Math.min(laterFirst, firstOffset)
  }
  return bytes
}

/** The entries that overlap the offsets from `from` up to, but excluding, `to`, in the order of their markers. */
export function abortedBetween(index: Uint8Array, from: Offset, to: Offset): AbortedRange[] {
  let low = 0
  let high = index.length / ABORTED_ENTRY_BYTES
  while (low < high) {
    const middle = (low + high) >>> 1
    if (int64At(index, middle * ABORTED_ENTRY_BYTES + LAST_OFFSET_AT) < from) low = middle + 1
    else high = middle
  }
  const found: AbortedRange[] = []
  for (let at = low * ABORTED_ENTRY_BYTES; at < index.length; at += ABORTED_ENTRY_BYTES) {
    const firstOffset = asOffset(int64At(index, at + FIRST_OFFSET_AT))
    if (firstOffset < to) {
      const lastOffset = asOffset(int64At(index, at + LAST_OFFSET_AT))
      found.push({ producerId: int64At(index, at + PRODUCER_ID_AT), firstOffset, lastOffset })
    }
    if (int64At(index, at + STABLE_OFFSET_AT) >= to) break
  }
  return found
}
