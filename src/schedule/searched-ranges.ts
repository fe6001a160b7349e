// What long searches have learned about a target: the due times of the copies in each range that they have read. A backlog is delivered
// in due order, so without this, each of its batches would read the copies of all earlier ones again.

export interface DueRange {
  earliestMs: number
  latestMs: number
}

interface SearchedRange extends DueRange {
  readonly from: number
  readonly to: number
}

/** Of a whole node. A range is one read, so they cover a GiB. */
const RANGES_MAX = 4096

export class SearchedRanges {
  /** By partition and leader epoch, in which a log only grows. */
  readonly #ranges = new Map<string, SearchedRange[]>()
  #count = 0

  add(log: string, range: SearchedRange): void {
    if (++this.#count > RANGES_MAX) {
      this.#ranges.clear()
      this.#count = 1
    }
    const ranges = this.#ranges.get(log) ?? []
    ranges.splice(ranges.findLastIndex(({ from }) => from <= range.from) + 1, 0, range)
    this.#ranges.set(log, ranges)
  }

  /** The first offset from `from` on that may hold a copy which is due within `wanted`. */
  skip(log: string, from: number, wanted: DueRange): number {
    let next = from
    for (const range of this.#ranges.get(log) ?? []) {
      if (range.from > next) break
      if (range.latestMs < wanted.earliestMs || range.earliestMs > wanted.latestMs) next = Math.max(next, range.to)
    }
    return next
  }
}
