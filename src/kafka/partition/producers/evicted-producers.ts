// Remembers which producers a partition has evicted. Their retries can't be recognized as duplicates any more, and so
// must be refused (law R12 in docs/laws.md). The set is a bounded number of id ranges. It may therefore include
// producers that were never evicted, but never omits one that was.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { kindOf, type ProducerEntry } from './producer-entry.ts'

/** As a range's `producerEpochMax`: its producers had written only their first batch, at sequence 0 of epoch 0. */
const FIRST_BATCH_ONLY = -1
/**
 * Ranges that were evicted in different periods of this length are kept apart if possible. A merged range expires with
 * its latest eviction, so continuous evictions would otherwise keep old ids from ever expiring.
 */
const PERIOD_MS = 3 * 3_600_000

export const EVICTED_RANGE_FIELDS = ['firstId', 'lastId', 'producerEpochMax', 'evictedMs'] as const

/** `lastId` is inclusive, and `evictedMs` is the wall-clock time of the range's latest eviction. */
export type EvictedRange = Readonly<Record<(typeof EVICTED_RANGE_FIELDS)[number], number>>

export class EvictedProducers {
  /** Ascending and disjoint. */
  #ranges: readonly EvictedRange[] = []

  get isEmpty(): boolean {
    return this.#ranges.length === 0
  }

  get ranges(): readonly EvictedRange[] {
    return this.#ranges
  }

  restore(ranges: readonly EvictedRange[]): void {
    this.#ranges = ranges
  }

  /** False only if no evicted entry had this id. */
  mayInclude(producerId: number): boolean {
    return this.#rangeOf(producerId) !== undefined
  }

  /** False only if no evicted producer can have written this batch, or one of a later epoch. */
  mayHaveWritten(producerId: number, producerEpoch: number, baseSequence: number): boolean {
    const range = this.#rangeOf(producerId)
    if (range === undefined) return false
    return producerEpoch <= range.producerEpochMax || (producerEpoch === 0 && baseSequence === 0)
  }

  #rangeOf(producerId: number): EvictedRange | undefined {
    const ranges = this.#ranges
    const range = ranges[binarySearchBoundary(ranges.length, (index) => ranges[index]!.lastId < producerId)]
    return range !== undefined && range.firstId <= producerId ? range : undefined
  }

  /** Leaves at most `rangesMax` ranges. */
  add(entries: readonly ProducerEntry[], nowMs: number, rangesMax: number): void {
    const evictedMs = Math.ceil(nowMs)
    const added = entries.map((entry) => {
      const producerEpochMax = kindOf(entry) === 'oneBatch' ? FIRST_BATCH_ONLY : Math.max(0, entry.producerEpoch)
      return { firstId: entry.producerId, lastId: entry.producerId, producerEpochMax, evictedMs }
    })
    const sorted = [...this.#ranges, ...added].sort((a, b) => a.firstId - b.firstId)
    const ranges = joinIf(sorted, (last, next) => next.firstId - last.lastId <= (isAlike(last, next) ? 1 : 0))
    const gaps = ranges
      .slice(1)
      .map((next, i) => ({ next, width: next.firstId - ranges[i]!.lastId, isBorder: !isAlike(ranges[i]!, next) }))
      .sort((a, b) => b.width - a.width)
    // Keep the widest gaps, which are typically the unused rest of a node's block of ids, and then those between unlike
    // ranges.
    const others = gaps.splice(rangesMax / 2).sort((a, b) => Number(b.isBorder) - Number(a.isBorder))
    const kept = new Set([...gaps, ...others].slice(0, rangesMax - 1).map(({ next }) => next))
    this.#ranges = joinIf(ranges, (_, next) => !kept.has(next))
  }

  /** Forgets the ranges without an eviction after `upToMs`. */
  expire(upToMs: number): void {
    if (!this.isEmpty) this.#ranges = this.#ranges.filter(({ evictedMs }) => evictedMs > upToMs)
  }
}

function isAlike(a: EvictedRange, b: EvictedRange): boolean {
  const isSamePeriod = Math.floor(a.evictedMs / PERIOD_MS) === Math.floor(b.evictedMs / PERIOD_MS)
  return isSamePeriod && a.producerEpochMax === b.producerEpochMax
}

/** Joins each range with its predecessor if `joins` says so. */
function joinIf(
  sorted: readonly EvictedRange[],
  joins: (last: EvictedRange, next: EvictedRange) => boolean,
): EvictedRange[] {
  const joined: EvictedRange[] = []
  for (const range of sorted) {
    const last = joined.at(-1)
    if (last === undefined || !joins(last, range)) {
      joined.push(range)
      continue
    }
    joined[joined.length - 1] = {
      firstId: last.firstId,
      lastId: Math.max(last.lastId, range.lastId),
      producerEpochMax: Math.max(last.producerEpochMax, range.producerEpochMax),
      evictedMs: Math.max(last.evictedMs, range.evictedMs),
    }
  }
  return joined
}
