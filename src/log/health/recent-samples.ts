// A sliding window of ten samples of a health measurement, such as disk latency, which is sampled once a second.

const WINDOW = 10
/**
 * A value counts once this many samples in the sample window have reached it, so that one stall of a few seconds does
 * not.
 */
const SUSTAINED = 4
/** How many of the newest samples describe the present. */
const CURRENT = 2

export class RecentSamples {
  readonly #samples: (number | undefined)[] = []

  /** `undefined` records a second in which there was nothing to measure. */
  add(sample: number | undefined): void {
    if (this.#samples.push(sample) > WINDOW) this.#samples.shift()
  }

  /** The highest value that was sustained or kept recurring. Undefined if there are too few samples. */
  get sustained(): number | undefined {
    return this.#measured.sort((a, b) => b - a)[SUSTAINED - 1]
  }

  /** Like `sustained`, but the newest samples must all have reached the value. */
  get uninterrupted(): number | undefined {
    const newest = this.#measured.slice(-SUSTAINED)
    return newest.length < SUSTAINED ? undefined : Math.min(...newest)
  }

  get current(): number {
    return Math.max(0, ...this.#samples.slice(-CURRENT).map((sample) => sample ?? 0))
  }

  get #measured(): number[] {
    return this.#samples.filter((sample) => sample !== undefined)
  }
}
