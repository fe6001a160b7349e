// Throttles a node's uploads to tiered storage. All partitions share one byte rate, and uploads slow down while producers are waiting.

import { type Clock, type Timer, TIMER_MS_MAX, type Timers } from '../../env/env.ts'

/**
 * The pause after each read while producers are waiting. It is short, because uploads that fall behind would fill the disk and block
 * producers entirely.
 */
const BUSY_PAUSE_MS = 25

export interface TierUploadThrottleOptions {
  readonly env: { readonly clock: Clock; readonly timers: Timers }
  readonly bytesPerSecond: () => number
  /** Whether produce requests are waiting at the moment. */
  readonly isBusy: () => boolean
}

export class TierUploadThrottle {
  readonly #options: TierUploadThrottleOptions
  /** The monotonic time at which the bytes read so far are within the rate limit again. */
  #freeAtMs = -Infinity
  readonly #waiting = new Map<() => void, Timer>()

  constructor(options: TierUploadThrottleOptions) {
    this.#options = options
  }

  /** Charges `bytes` that were just read to the budget. Resolves when more may be read. */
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

  /** Releases all waiters, which then see that uploading has stopped. */
  close(): void {
    for (const [resolve, timer] of this.#waiting) {
      timer.cancel()
      resolve()
    }
    this.#waiting.clear()
  }
}
