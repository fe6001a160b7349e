// Repeats a write for the records of one share partition that wait for it, until none is left. A failed attempt is
// retried indefinitely.

import type { Timer, Timers } from '#foundation/env/env.ts'
import { backoffMs } from '#foundation/env/retry.ts'
import type { DeliveryRange } from './delivery/delivery-ranges.ts'

export interface PendingWrite {
  pending(): readonly DeliveryRange[]
  /** Ends the wait of some of the ranges. Resolves with null on success, or with an error message. */
  attempt(ranges: readonly DeliveryRange[], isClosed: () => boolean): Promise<string | null>
  warn(error: string): void
}

const BACKOFF = { firstMs: 100, maxMs: 5000 }

export class PendingWriteLoop {
  readonly #timers: Timers
  readonly #write: PendingWrite
  readonly #onWritten: () => void
  #isRunning = false
  #retry: Timer | undefined
  #failures = 0
  #error: string | null = null
  #closed = false

  /** `onWritten` must call `start`. */
  constructor(timers: Timers, write: PendingWrite, onWritten: () => void) {
    this.#timers = timers
    this.#write = write
    this.#onWritten = onWritten
  }

  get isIdle(): boolean {
    return !this.#isRunning
  }

  /** Why the latest attempt failed. */
  get error(): string | null {
    return this.#error
  }

  /** Does nothing if it is already running, or if no record waits. */
  start(): void {
    if (this.#isRunning || this.#closed) return
    const ranges = this.#write.pending()
    if (ranges.length === 0) return
    this.#isRunning = true
    void this.#write.attempt(ranges, () => this.#closed).then((error) => this.#onAttemptFinished(error))
  }

  close(): void {
    this.#closed = true
    this.#retry?.cancel()
  }

  #onAttemptFinished(error: string | null): void {
    if (this.#closed) return
    this.#error = error
    if (error === null) {
      this.#failures = 0
      this.#isRunning = false
      return this.#onWritten()
    }
    const delayMs = backoffMs(BACKOFF, ++this.#failures)
    // Don't warn about the first failures, which are normal during a leader election.
    if (this.#failures > 3) this.#write.warn(error)
    this.#retry = this.#timers.after(delayMs, () => {
      this.#isRunning = false
      this.start()
    })
  }
}
