// Counts a node's health incidents, such as crashes or disk stalls, and derives its back-off: how long it must stay
// healthy before it may lead again.

import { backoffMs } from '#foundation/env/retry.ts'

export const BACK_OFF = { firstMs: 30_000, maxMs: 300_000 }
/** The count starts again after this long without an incident. */
const MEMORY_MS = 900_000

export class Incidents {
  readonly #forgiven: number
  #count = 0
  #lastMs = -Infinity

  /** The first `forgiven` incidents cause no back-off. */
  constructor(forgiven: number) {
    this.#forgiven = forgiven
  }

  add(nowMs: number): void {
    this.#count = this.count(nowMs) + 1
    this.#lastMs = nowMs
  }

  /** The latest incident is still going on, so its back-off has not begun. */
  prolong(nowMs: number): void {
    this.#lastMs = nowMs
  }

  count(nowMs: number): number {
    return nowMs - this.#lastMs > MEMORY_MS ? 0 : this.#count
  }

  /** What remains of the back-off, which doubles with each incident. */
  backOffMs(nowMs: number): number {
    const counted = this.count(nowMs) - this.#forgiven
    return counted <= 0 ? 0 : Math.max(0, this.#lastMs + backoffMs(BACK_OFF, counted) - nowMs)
  }
}
