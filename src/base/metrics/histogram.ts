// A histogram of durations or sizes. An observation costs a binary search over about 70 bounds and two additions, without allocation.
// Subtracting two snapshots gives the observations between them.

import { bucketOf, type Buckets, sameBuckets } from './buckets.ts'

export class Histogram {
  readonly #buckets: Buckets
  /** The count of each bucket. The last entry is the overflow bucket. */
  readonly #counts: Float64Array
  #sum = 0

  constructor(buckets: Buckets) {
    this.#buckets = buckets
    this.#counts = new Float64Array(buckets.bounds.length + 1)
  }

  observe(value: number): void {
    this.#counts[bucketOf(this.#buckets, value)]!++
    this.#sum += value
  }

  snapshot(): Observations {
    return new Observations(this.#buckets, this.#counts.slice(), this.#sum)
  }
}

/** A snapshot of a histogram, or the difference between two snapshots. */
export class Observations {
  readonly buckets: Buckets
  readonly counts: Float64Array
  readonly sum: number

  constructor(buckets: Buckets, counts: Float64Array, sum: number) {
    this.buckets = buckets
    this.counts = counts
    this.sum = sum
  }

  get count(): number {
    return this.counts.reduce((sum, count) => sum + count, 0)
  }

  /** Returns the observations made after `earlier`, a snapshot of the same histogram. */
  since(earlier: Observations): Observations {
    return this.#with(earlier, -1)
  }

  plus(other: Observations): Observations {
    return this.#with(other, 1)
  }

  #with(other: Observations, sign: 1 | -1): Observations {
    sameBuckets(this.buckets, other.buckets)
    const counts = this.counts.map((count, i) => count + sign * other.counts[i]!)
    return new Observations(this.buckets, counts, this.sum + sign * other.sum)
  }

  /**
   * Returns a quantile, e.g. `quantile(0.99)` for p99 or `quantile(1)` for the maximum. The result is the upper bound of the bucket,
   * so it is up to about 25% too high. It is Infinity for the overflow bucket and undefined if there are no observations.
   */
  quantile(share: number): number | undefined {
    const { count } = this
    if (count === 0) return undefined
    const rank = Math.max(1, Math.ceil(share * count))
    let below = 0
    const bucket = this.counts.findIndex((inside) => (below += inside) >= rank)
    return this.buckets.bounds[bucket] ?? Infinity
  }
}
