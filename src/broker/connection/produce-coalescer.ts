// Briefly holds a producer's requests, so that two or three start in one event loop turn. They then share fsyncs, replication
// messages and consumer fetches, which cost far more than their few small batches.
//
// This helps only a client that keeps sending without waiting for responses. The protocol does not reveal whether a client does, so
// the connection tries holding requests, and backs off exponentially if no further request arrives.

import type { Clock, Timer, Timers } from '../../env/env.ts'
import { isProduce } from './request-queue.ts'

/** An idempotent producer has at most five requests in flight. Fewer are held, so that it can keep sending while they commit. */
const CLIENT_WINDOW = 5
const GROUP_REQUESTS_MAX = 3
const GROUP_BYTES_MAX = 64 << 10
/** Requests that arrive closer together than this are paced by responses, not by `linger.ms`, so holding them would cost throughput. */
const SPACING_MS_MIN = 1
/**
 * The cap on credit. Holding requests earns one credit when it helps and costs credit when it does not; below zero, coalescing backs
 * off.
 */
const CREDIT_MAX = 24
const LONE_REQUEST_COST = 3
/** The minimum number of multi-partition produce requests to let through before trying to coalesce again. */
const BACKOFF_MIN = 32
const BACKOFF_MAX = 4096

export interface CoalescerOptions {
  readonly clock: Clock
  readonly timers: Timers
  /** `chronik.produce.coalesce.ms` */
  readonly holdMsMax: number
  readonly onTimeout: () => void
}

export class ProduceCoalescer {
  readonly #options: CoalescerOptions
  #wasKeyed = false
  #credit = 0
  #backoff = BACKOFF_MIN
  #requestsUntilAttempt = BACKOFF_MIN
  /** Runs while requests are held. */
  #timer: Timer | undefined
  #heldSinceMs = 0
  #heldRequests = 0
  #heldBytes = 0

  constructor(options: CoalescerOptions) {
    this.#options = options
  }

  get isHolding(): boolean {
    return this.#timer !== undefined
  }

  onRequestStarting(): void {
    this.#wasKeyed = false
  }

  /** See `RequestContext.onKeyedProduce`. */
  readonly onKeyedProduce = (): void => {
    this.#wasKeyed = true
    if (this.#requestsUntilAttempt > 0) this.#requestsUntilAttempt--
  }

  /** Called when `bytes` have arrived. `queue` holds the complete requests that have not started; `inFlight` counts the started ones. */
  onData(bytes: number, queue: { readonly queued: readonly Uint8Array[] }, inFlight: number): void {
    const { clock, timers, holdMsMax } = this.#options
    if (!this.#wasKeyed || this.#requestsUntilAttempt > 0 || holdMsMax === 0) return
    const { queued } = queue
    const isClientBlocked = inFlight + queued.length >= CLIENT_WINDOW
    if (isClientBlocked || !queued.every(isProduce)) return this.release()
    this.#heldRequests = queued.length
    if (this.isHolding) {
      this.#heldBytes += bytes
      this.#releaseIfComplete(clock.monotonicMs() - this.#heldSinceMs)
    } else if (queued.length === 1) {
      this.#heldBytes = Math.max(bytes, queued[0]!.length)
      if (2 * this.#heldBytes > GROUP_BYTES_MAX) return
      this.#heldSinceMs = clock.monotonicMs()
      this.#timer = timers.after(holdMsMax, this.#timeOut)
    }
  }

  release(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #releaseIfComplete(heldMs: number): void {
    const count = this.#heldRequests
    const spacingMs = count > 1 ? heldMs / (count - 1) : 0
    const isNextTooLate = heldMs + spacingMs > this.#options.holdMsMax
    const isFull = count >= GROUP_REQUESTS_MAX || this.#heldBytes >= GROUP_BYTES_MAX
    if (isFull || isNextTooLate) this.#endGroup(spacingMs >= SPACING_MS_MIN ? 1 : -1)
  }

  readonly #timeOut = (): void => {
    this.#endGroup(this.#heldRequests > 1 ? -1 : -LONE_REQUEST_COST)
    this.#options.onTimeout()
  }

  #endGroup(credit: number): void {
    this.release()
    this.#credit = Math.min(CREDIT_MAX, this.#credit + credit)
    if (this.#credit === CREDIT_MAX) this.#backoff = BACKOFF_MIN
    if (this.#credit >= 0) return
    this.#credit = 0
    this.#backoff = Math.min(BACKOFF_MAX, 2 * this.#backoff)
    this.#requestsUntilAttempt = this.#backoff
  }
}
