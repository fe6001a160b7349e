// The producers whose entries a partition evicted although they may still retry (law R12). It keeps a bounded number of id ranges,
// so it may include producers that were never evicted, but never omits one that was.

import { binarySearchBoundary } from '../../base/binary-search.ts'
import type { ProducerEntry } from './producer-entry.ts'

const RANGES_MAX = 64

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

  /** False only if no evicted entry had this id and at least this epoch. */
  mayInclude(producerId: number, producerEpoch = -Infinity): boolean {
    const ranges = this.#ranges
    const range = ranges[binarySearchBoundary(ranges.length, (index) => ranges[index]!.lastId < producerId)]
    return range !== undefined && range.firstId <= producerId && producerEpoch <= range.producerEpochMax
  }

  add(entries: readonly ProducerEntry[], nowMs: number): void {
    const evictedMs = Math.ceil(nowMs)
    const added = entries.map(({ producerId: id, producerEpoch: producerEpochMax }) => {
      return { firstId: id, lastId: id, producerEpochMax, evictedMs }
    })
    const ranges = joinWithin(
      [...this.#ranges, ...added].sort((a, b) => a.firstId - b.firstId),
      0,
    )
    // Close the narrowest gaps. The widest are typically the unused rest of a node's block of ids, which new producers will get.
    const gaps = ranges.slice(1).map(({ firstId }, i) => firstId - ranges[i]!.lastId)
    const widestClosed = gaps.sort((a, b) => b - a)[RANGES_MAX - 1]
    this.#ranges = widestClosed === undefined ? ranges : joinWithin(ranges, widestClosed)
  }

  /** Forgets the ranges without an eviction after `upToMs`. */
  expire(upToMs: number): void {
    if (!this.isEmpty) this.#ranges = this.#ranges.filter(({ evictedMs }) => evictedMs > upToMs)
  }
}

/** Joins each range with its predecessor if it begins at most `distance` after that one's last id. */
function joinWithin(sorted: readonly EvictedRange[], distance: number): EvictedRange[] {
  const joined: EvictedRange[] = []
  for (const range of sorted) {
    const last = joined.at(-1)
    if (last === undefined || range.firstId - last.lastId > distance) {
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
