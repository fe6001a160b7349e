// Chooses which of a worker's retried failures are reported, so that an outage is visible but a change of leader is not
// an error.

import { RequestError } from '#clients/client/client-error.ts'
import type { Clock } from '#foundation/env/env.ts'

/** Failures that are further apart belong to different outages. */
const GAP_MS = 2000
/**
 * How long brokers may respond with retriable errors before that is reported. A failed connection is reported at once.
 */
const PATIENCE_MS = 5000
const REPORT_INTERVAL_MS = 10_000

export class OutageReports {
  readonly #clock: Clock
  #sinceMs = -Infinity
  #latestMs = -Infinity
  #reportedMs = -Infinity

  constructor(clock: Clock) {
    this.#clock = clock
  }

  isReportDue(error: unknown): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#latestMs > GAP_MS) this.#sinceMs = nowMs
    this.#latestMs = nowMs
    const isSerious = error instanceof RequestError || nowMs - this.#sinceMs >= PATIENCE_MS
    if (!isSerious || nowMs - this.#reportedMs < REPORT_INTERVAL_MS) return false
    this.#reportedMs = nowMs
    return true
  }
}
