// How fast a node copies: all its partitions share one budget of bytes a second, and make room where clients wait for their records to be
// written.

import { type Clock, type Timer, TIMER_MS_MAX, type Timers } from '../../env/env.ts'

/**
 * Before each piece, while clients wait. Copying never gets slower than that: where old records don't leave a disk, it fills up, and then
 * clients wait for good.
 */
const BUSY_PAUSE_MS = 25

export interface PaceOptions {
  readonly env: { readonly clock: Clock; readonly timers: Timers }
  readonly bytesPerSecond: () => number
  /** Whether requests to write wait at this moment. */
  readonly isBusy: () => boolean
}

export class CopyPace {
  readonly #options: PaceOptions
  /** By the monotonic clock: what was read before has had its time by then. */
  #freeAtMs = -Infinity
  readonly #waiting = new Map<() => void, Timer>()

  constructor(options: PaceOptions) {
    this.#options = options
  }

  /** So many were read: resolves when more may be. */
  async take(bytes: number): Promise<void> {
    const { env, bytesPerSecond, isBusy } = this.#options
    const nowMs = env.clock.monotonicMs()
    const waitMs = Math.max(this.#freeAtMs - nowMs, isBusy() ? BUSY_PAUSE_MS : 0)
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + (bytes / bytesPerSecond()) * 1000
    if (waitMs <= 0) return
    await new Promise<void>((resolve) => {
      const timer = env.timers.after(Math.min(waitMs, TIMER_MS_MAX), () => {
        this.#waiting.delete(resolve)
        resolve()
      })
      this.#waiting.set(resolve, timer)
    })
  }

  /** Nobody waits any longer: who does sees that copying has ended. */
  close(): void {
    for (const [resolve, timer] of this.#waiting) {
      timer.cancel()
      resolve()
    }
    this.#waiting.clear()
  }
}
