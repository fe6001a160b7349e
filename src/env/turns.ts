// Spreads long work over many event loop turns, so that client requests, heartbeats and votes are handled in between.

import type { Timers } from './env.ts'

/**
 * A step is a few microseconds of work, such as describing a partition or half a kilobyte of JSON. A turn's steps take less than a
 * millisecond.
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
   * Charges `steps` to this turn, after waiting for the next turn if the budget is used up. Call it before the work, or after it if
   * the count is known only then.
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
