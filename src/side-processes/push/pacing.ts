// How many requests an endpoint gets at once. It begins with one, so that a dead endpoint uses up few attempts.

import { backoffMs } from '#foundation/env/retry.ts'

/** After this many failures in a row, the endpoint is *failing*: it gets one request at a time, with growing pauses. */
const FAILURES_MAX = 5
const PAUSES = { firstMs: 1_000, maxMs: 60_000 }
const ASKED_PAUSE_MS_MAX = 3_600_000

export class EndpointPacing {
  readonly #concurrency: number
  #slots = 1
  #failures = 0
  #resumeAtMs = 0

  constructor(concurrency: number) {
    this.#concurrency = concurrency
  }

  get isFailing(): boolean {
    return this.#failures >= FAILURES_MAX
  }

  /** The end of the latest pause. */
  get resumeAtMs(): number {
    return this.#resumeAtMs
  }

  slotsAt(nowMs: number): number {
    return nowMs < this.#resumeAtMs ? 0 : this.#slots
  }

  succeeded(): void {
    this.#failures = 0
    this.#slots = Math.min(this.#concurrency, this.#slots + 1)
  }

  /** `askedMs` is the pause that the endpoint has asked for. */
  failed(nowMs: number, askedMs?: number): void {
    // Requests that were already in flight when the pause began do not lengthen it.
    const isNews = nowMs >= this.#resumeAtMs
    if (isNews) this.#failures++
    if (askedMs === undefined && !(isNews && this.isFailing)) return
    const ownMs = this.isFailing ? backoffMs(PAUSES, this.#failures - FAILURES_MAX + 1) : 0
    this.#slots = 1
    this.#resumeAtMs = Math.max(this.#resumeAtMs, nowMs + Math.max(ownMs, Math.min(askedMs ?? 0, ASKED_PAUSE_MS_MAX)))
  }
}

/** The pause that a failed response asks for, if any. `nowMs` is the wall clock. */
export function askedPauseMsOf(status: number, retryAfter: string | undefined, nowMs: number): number | undefined {
  // oxlint-disable-next-line no-restricted-globals -- parsing reads no clock
  const askedMs = /^\d+$/.test(retryAfter ?? '') ? Number(retryAfter) * 1000 : Date.parse(retryAfter ?? '') - nowMs
  if (askedMs > 0) return askedMs
  return status === 429 ? PAUSES.firstMs : undefined
}
