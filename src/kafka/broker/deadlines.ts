// Timeouts for waiting requests, nearly all of which complete long before they expire. They share one coarse timer that
// runs only while a deadline is pending. A timeout fires up to one step late, never early.

import type { Clock, Timer, Timers } from '#foundation/env/env.ts'

const STEP_MS = 20

export interface PendingDeadline {
  readonly atMs: number
  /** Undefined once the deadline has fired or been cancelled. */
  callback: (() => void) | undefined
}

/** The minimum number of fired or cancelled deadlines before a cancellation sweeps them out. */
const SWEEP_THRESHOLD = 256

export class RequestDeadlineTimer {
  readonly #clock: Clock
  readonly #timers: Timers
  /**
   * In insertion order, including fired and cancelled deadlines. Sweeping those out in bulk costs less per request than
   * a Set.
   */
  #all: PendingDeadline[] = []
  #waiting = 0
  #timer: Timer | undefined
  #timerAtMs = Infinity

  constructor(options: { readonly clock: Clock; readonly timers: Timers }) {
    this.#clock = options.clock
    this.#timers = options.timers
  }

  get size(): number {
    return this.#waiting
  }

  /** Calls `callback` once after `delayMs`, unless cancelled. It must not throw. */
  after(delayMs: number, callback: () => void): PendingDeadline {
    const deadline = { atMs: this.#clock.monotonicMs() + delayMs, callback }
    this.#all.push(deadline)
    this.#waiting++
    this.#schedule(deadline.atMs)
    return deadline
  }

  cancel(deadline: PendingDeadline): void {
    if (deadline.callback === undefined) return
    deadline.callback = undefined
    this.#waiting--
    if (this.#all.length >= SWEEP_THRESHOLD + 2 * this.#waiting) this.#sweep()
  }

  /** Fires all pending deadlines now. */
  expire(): void {
    for (const deadline of this.#all.slice()) this.#call(deadline)
  }

  close(): void {
    for (const deadline of this.#all) deadline.callback = undefined
    this.#all = []
    this.#waiting = 0
    this.#timer?.cancel()
    this.#timer = undefined
    this.#timerAtMs = Infinity
  }

  #schedule(atMs: number): void {
    if (atMs >= this.#timerAtMs) return
    this.#timer?.cancel()
    this.#timerAtMs = atMs
    const delayMs = Math.max(atMs - this.#clock.monotonicMs(), STEP_MS)
    this.#timer = this.#timers.after(Math.ceil(delayMs), () => this.#fire())
  }

  #fire(): void {
    this.#timer = undefined
    this.#timerAtMs = Infinity
    const nowMs = this.#clock.monotonicMs()
    let nextMs = Infinity
    this.#sweep()
    for (const deadline of this.#all) {
      if (deadline.atMs <= nowMs) this.#call(deadline)
      else if (deadline.callback !== undefined) nextMs = Math.min(nextMs, deadline.atMs)
    }
    if (nextMs < Infinity) this.#schedule(nextMs)
  }

  #call(deadline: PendingDeadline): void {
    const { callback } = deadline
    if (callback === undefined) return
    this.cancel(deadline)
    callback()
  }

  #sweep(): void {
    this.#all = this.#all.filter(({ callback }) => callback !== undefined)
  }
}
