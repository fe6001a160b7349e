// Carries the results of compaction's key scan to the step that rewrites segments. A mark is a flag on one offset, such
// as "this record is superseded". Marks arrive in any order and are read in offset order. They are grouped by offset
// range and can spill to disk, so only one range is sorted in memory at a time.

import { assert } from '#foundation/base/assert.ts'
import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { SpillList, type SpillLists } from './spill-lists.ts'

export const Mark = {
  /** A record that has no key, or whose key has a later record. */
  SUPERSEDED: 0,
  /** The base offset of a batch with a tombstone. */
  HAS_TOMBSTONE: 1,
  /** The base offset of a batch that is not among the last of its producer. */
  OLD_SEQUENCE: 2,
} as const
export type Mark = (typeof Mark)[keyof typeof Mark]

/** Sorting this many marks takes a few milliseconds. */
const RANGE_RECORDS = 65_536
/** A mark is stored as a 32-bit distance from the start of its range. */
const RANGE_OFFSETS_MAX = 2 ** 32

interface Range {
  readonly from: number
  /** Exclusive. */
  to: number
  records: number
  /** Indexed by `Mark`. */
  readonly lists: readonly SpillList[]
}

export class OffsetMarks {
  readonly #lists: SpillLists
  /** Ascending and disjoint. */
  readonly #ranges: Range[] = []
  #growing: Range | undefined
  #lastMarked: Range | undefined
  #loadedTo = 0
  #loaded: MarkCursor[] = []

  constructor(lists: SpillLists) {
    this.#lists = lists
  }

  /** Call once for each batch, before any of its offsets is marked. */
  cover(from: number, to: number, records: number): void {
    let range = this.#growing
    if (range?.to !== from || range.records >= RANGE_RECORDS || to - range.from > RANGE_OFFSETS_MAX) {
      range = this.#growing = { from, to, records: 0, lists: Object.values(Mark).map(() => new SpillList()) }
      this.#ranges.splice(this.#indexOf(from), 0, range)
    }
    range.to = to
    range.records += Math.max(1, records)
  }

  add(mark: Mark, offset: number): void {
    let range = this.#lastMarked
    if (range === undefined || offset < range.from || offset >= range.to) {
      range = this.#lastMarked = this.#ranges[this.#indexOf(offset)]
      assert(range !== undefined && range.from <= offset, 'a marked offset was scanned')
    }
    const list = range.lists[mark]!
    const at = this.#lists.reserve(list, 1)
    list.words[at] = offset - range.from
  }

  /**
   * Call with the last offset of each batch, ascending, before asking for its marks. Returns a promise only if it has
   * to load them.
   */
  seek(offset: number): Promise<void> | undefined {
    return offset < this.#loadedTo ? undefined : this.#load(this.#ranges[this.#indexOf(offset)])
  }

  /**
   * The number of marked offsets from `first` to `last`, inclusive. For each kind of mark, `first` must never decrease.
   */
  count(mark: Mark, first: number, last = first): number {
    return this.#loaded[mark]?.count(first, last) ?? 0
  }

  async #load(range: Range | undefined): Promise<void> {
    this.#loadedTo = range?.to ?? Infinity
    this.#loaded = []
    if (range === undefined) return
    for (const list of range.lists) {
      const distances = new Uint32Array(list.length)
      let at = 0
      for await (const block of this.#lists.drain(list)) {
        distances.set(block, at)
        at += block.length
      }
      assert(at === distances.length, 'a range is loaded once')
      this.#loaded.push(new MarkCursor(range.from, distances.sort()))
    }
  }

  #indexOf(offset: number): number {
    return binarySearchBoundary(this.#ranges.length, (index) => this.#ranges[index]!.to <= offset)
  }
}

class MarkCursor {
  readonly #from: number
  /** Ascending, with duplicates. */
  readonly #distances: Uint32Array
  #at = 0

  constructor(from: number, distances: Uint32Array) {
    this.#from = from
    this.#distances = distances
  }

  count(first: number, last: number): number {
    const distances = this.#distances
    while (this.#at < distances.length && this.#from + distances[this.#at]! < first) this.#at++
    let count = 0
    for (let at = this.#at; at < distances.length && this.#from + distances[at]! <= last; at++) {
      if (at === this.#at || distances[at] !== distances[at - 1]) count++
    }
    return count
  }
}
