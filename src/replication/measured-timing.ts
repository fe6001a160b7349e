// Scales election timeouts with the node's measured sync latency. A vote needs a journal sync, so a candidate that waits less than
// that never gets any votes and keeps others from being elected. On a machine with an overloaded disk or CPU, elections take longer
// but still finish. Otherwise the configured timeouts apply.

import type { RaftTiming } from '../raft/raft.ts'

/** Longer than the healthy voters need to elect one of them, even in a new group or after a split vote. */
const DEMOTED_HANDICAP_MS = 2_000

/** Bounds how often all leaders together retry deferred followers, such as those on a node that is still opening its replicas. */
export const DEFER_LIMITS = { retriesPerSecond: 2_000 }
const DEFER_MS_MAX = 10_000

export class AdaptiveRaftTiming implements RaftTiming {
  readonly #least: RaftTiming
  readonly #syncMs: () => number
  readonly #isDemoted: () => boolean
  readonly #timerCount: () => number

  /**
   * `least` has the minimum timeouts. `syncMs` returns the current sync latency, including any wait for the CPU, and `timerCount` the
   * number of groups that wait for a deadline.
   */
  constructor(least: RaftTiming, syncMs: () => number, isDemoted = (): boolean => false, timerCount = (): number => 0) {
    this.#timerCount = timerCount
    this.#isDemoted = isDemoted
    this.#least = least
    this.#syncMs = syncMs
  }

  /** Allows for the candidate's sync, a voter's sync, and the messages between them. */
  get rankStepMs(): number {
    return Math.max(this.#least.rankStepMs, 2.5 * this.#syncMs())
  }

  get firstStepMs(): number {
    return this.#least.firstStepMs
  }

  get retryMs(): number {
    return Math.max(this.#least.retryMs, 5 * this.#syncMs())
  }

  get claimMs(): number {
    return Math.max(this.#least.claimMs, 5 * this.#syncMs())
  }

  get transferMs(): number {
    return Math.max(this.#least.transferMs, 5 * this.#syncMs())
  }

  get handicapMs(): number {
    return this.#isDemoted() ? DEMOTED_HANDICAP_MS : 0
  }

  get quorumMs(): number {
    return this.#least.quorumMs
  }

  get deferMs(): number {
    return Math.max(
      this.#least.deferMs,
      Math.min(DEFER_MS_MAX, (1000 * this.#timerCount()) / DEFER_LIMITS.retriesPerSecond),
    )
  }
}
