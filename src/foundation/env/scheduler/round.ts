// Decides when a round of the event loop scheduler must end. A round is a period during which the appends of bulk
// clients (the connections that keep the node busy) are collected, so that they share disk writes and replication
// messages. An item is a log or a Raft group whose work waits for the end of the round.

/** A round ends when bulk clients have had this much of the CPU, or else when it has lasted `ROUND_MS_MAX`. */
export const ROUND_MS = 50
const ROUND_MS_MAX = 3 * ROUND_MS
/**
 * A round also ends after `ms` of requests if it has `bytesPerItem` for each log. Larger appends would save nothing,
 * and the core would then idle during one long fsync, instead of working on the next round.
 */
const FULL_ROUND = { ms: 2, bytesPerItem: 16 * 1024 }

/** One object serves all rounds, because it is updated for every request. */
export class SchedulerRound {
  /** Empty between two rounds. */
  #callbacks: (() => void)[] = []
  #endsMs = 0
  #spentMs = 0
  #bytes = 0
  #items = 0
  /** The items of the running request, including those that were already waiting. */
  #requestItems = 0
  #isLong = false

  /**
   * Calls back at the end of the round. Returns true if there is no round yet, and the caller must then `begin` one.
   */
  addCallback(callback: () => void): boolean {
    return this.#callbacks.push(callback) === 1
  }

  begin(nowMs: number): void {
    this.#endsMs = nowMs + ROUND_MS_MAX
    this.#spentMs = 0
    this.#bytes = 0
    this.#items = 0
    this.#isLong = false
  }

  countItem(isNew: boolean): void {
    this.#requestItems++
    if (isNew) this.#items++
  }

  charge(ms: number, requestBytes: number): void {
    this.#spentMs += ms
    // One huge batch must not end the round for another tenant's small ones.
    this.#bytes += Math.min(requestBytes, 2 * this.#requestItems * FULL_ROUND.bytesPerItem)
    this.#requestItems = 0
  }

  chargeTime(ms: number): void {
    this.#spentMs += ms
  }

  /** Keeps large appends from ending this round early. */
  keepLong(): void {
    this.#isLong = true
  }

  /** Whether the round must end although clients are waiting. */
  isDue(nowMs: number): boolean {
    const hasLargeAppends = this.#bytes >= this.#items * FULL_ROUND.bytesPerItem
    return this.#spentMs >= (hasLargeAppends && !this.#isLong ? FULL_ROUND.ms : ROUND_MS) || nowMs >= this.#endsMs
  }

  end(): void {
    const callbacks = this.#callbacks
    if (callbacks.length === 0) return
    this.#callbacks = []
    for (const callback of callbacks) callback()
  }
}
