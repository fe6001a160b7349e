// Measures how late this node's heartbeat timer has recently fired. A node that stalls itself can't tell a failed peer
// from one that is as slow as it is, and would be no better a leader (decision 0180).

/** A stall is remembered for the rest of its period and for the whole next period. */
const PERIOD_MS = 30_000

/** As of the last tick. */
export interface RecentStalls {
  readonly longestMs: number
  /** The second longest. A node that is short of CPU stalls again and again, and one that was paused only once. */
  readonly repeatedMs: number
}

export class OwnStalls implements RecentStalls {
  readonly #intervalMs: number
  #lastTickMs: number | undefined
  #periodEndMs = -Infinity
  #current = { longestMs: 0, repeatedMs: 0 }
  #previous: RecentStalls = { longestMs: 0, repeatedMs: 0 }
  #latest = { lateMs: 0, endMs: -Infinity }

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  get longestMs(): number {
    return Math.max(this.#current.longestMs, this.#previous.longestMs)
  }

  get repeatedMs(): number {
    const inBothMs = Math.min(this.#current.longestMs, this.#previous.longestMs)
    return Math.max(inBothMs, this.#current.repeatedMs, this.#previous.repeatedMs)
  }

  /** The length of a stall that has ended within the last `withinMs`, even if no tick has followed it yet. */
  justEndedMs(nowMs: number, withinMs: number): number {
    return Math.max(this.#lateMs(nowMs), nowMs - this.#latest.endMs < withinMs ? this.#latest.lateMs : 0)
  }

  #lateMs(nowMs: number): number {
    return nowMs - (this.#lastTickMs ?? nowMs) - this.#intervalMs
  }

  tick(nowMs: number): void {
    const lateMs = this.#lateMs(nowMs)
    if (lateMs > this.#intervalMs) this.#latest = { lateMs, endMs: nowMs }
    if (nowMs >= this.#periodEndMs) {
      this.#previous = this.#current
      this.#current = { longestMs: 0, repeatedMs: 0 }
      this.#periodEndMs = nowMs + PERIOD_MS
    }
    const current = this.#current
    current.repeatedMs = Math.max(current.repeatedMs, Math.min(current.longestMs, lateMs))
    current.longestMs = Math.max(current.longestMs, lateMs)
    this.#lastTickMs = nowMs
  }
}
