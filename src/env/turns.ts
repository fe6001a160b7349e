// Spreads long work over many event loop turns, so that client requests, heartbeats and votes are handled in between.

import type { Timers } from './env.ts'

/**
 * The work budget of one event loop turn, which adds up to less than a millisecond. A step is a few microseconds of work, such as
 * describing one partition.
 */
export const STEPS_PER_TURN = 100
/** The number of bytes of text or records that can be read or written in one step. */
export const STEP_BYTES = 512

export class Turns {
  readonly #timers: Pick<Timers, 'soon'>
  #left = STEPS_PER_TURN

  constructor(timers: Pick<Timers, 'soon'>) {
    this.#timers = timers
  }

  /**
   * Deducts `steps` from the budget, first yielding to the event loop if the budget is used up. Call this before doing the work, or
   * afterwards if the amount is not known in advance.
   */
  async take(steps = 1): Promise<void> {
    if (this.#left <= 0) {
      await new Promise<void>((resolve) => void this.#timers.soon(resolve))
      this.#left = STEPS_PER_TURN
    }
    this.#left -= steps
  }

  /** Yields the items, charging one step each, so that lazily produced items are spread over turns too. */
  async *each<T>(items: Iterable<T>): AsyncGenerator<T, void, undefined> {
    for (const item of items) {
      await this.take()
      yield item
    }
  }
}
