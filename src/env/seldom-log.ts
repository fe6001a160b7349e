// A sampled log for audit events that clients can trigger at will, with names of their choice. Within an interval, an event is logged
// at its 1st, 10th, 100th, … occurrence, and the number of distinct events is bounded.

import type { Clock, LogFields, Logger } from './env.ts'

const INTERVAL_MS = 60_000
const DIFFERENT_MAX = 100

export class SeldomLog {
  readonly #env: { readonly clock: Clock; readonly log: Logger }
  /** How often each event has occurred in this interval. */
  readonly #occurrences = new Map<string, number>()
  #sinceMs = -Infinity
  /** The number of events dropped because of DIFFERENT_MAX since the last line that reported that count. */
  #untold = 0

  constructor(env: { readonly clock: Clock; readonly log: Logger }) {
    this.#env = env
  }

  /** `key` must be the same for repetitions of one event. */
  write(level: 'info' | 'warn', key: string, message: string, fields: LogFields): void {
    const nowMs = this.#env.clock.monotonicMs()
    if (nowMs - this.#sinceMs >= INTERVAL_MS) {
      this.#occurrences.clear()
      this.#sinceMs = nowMs
    }
    const occurrences = (this.#occurrences.get(key) ?? 0) + 1
    if (occurrences === 1 && this.#occurrences.size >= DIFFERENT_MAX) {
      this.#untold++
      return
    }
    this.#occurrences.set(key, occurrences)
    if (!Number.isInteger(Math.log10(occurrences))) return
    const untold = this.#untold
    this.#untold = 0
    this.#env.log[level](message, {
      ...fields,
      ...(occurrences === 1 ? {} : { occurrences }),
      ...(untold === 0 ? {} : { untold }),
    })
  }
}
