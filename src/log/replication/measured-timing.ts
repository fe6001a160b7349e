// Scales election timeouts with the node's measured sync latency. A vote needs a journal sync, so a candidate that
// waits less than that never gets any votes and keeps others from being elected. On a machine with an overloaded disk
// or CPU, elections take longer but still finish. Timeouts also allow for the round trips to distant peers. Otherwise
// the configured ones apply.
//
// Voters campaign in order of preference, `rankStepMs` apart.

import type { NodeId } from '#foundation/base/brand.ts'
import type { RaftTiming } from '#log/raft/raft.ts'
import type { PeerDistances } from './peer-distances.ts'

/**
 * The extra election delay of a demoted node. It is longer than the healthy voters need to elect a leader, even in a
 * new group or after a split vote.
 */
const DEMOTED_HANDICAP_MS = 2_000

/**
 * Bounds how often all leaders together retry deferred followers, such as those on a node that is still opening its
 * replicas.
 */
export const DEFER_LIMITS = { retriesPerSecond: 2_000 }
const DEFER_MS_MAX = 10_000

export interface TimingMeasurements {
  /** The current sync latency, including any wait for the CPU. */
  readonly syncMs: () => number
  readonly isDemoted: () => boolean
  /** The number of groups that wait for a deadline. */
  readonly timerCount: () => number
  readonly distances: Pick<PeerDistances, 'msTo' | 'farthestMs'>
}

export class AdaptiveRaftTiming implements RaftTiming {
  readonly #least: RaftTiming
  readonly #syncMs: () => number
  readonly #isDemoted: () => boolean
  readonly #timerCount: () => number
  readonly #distances: TimingMeasurements['distances']

  /** `least` has the minimum timeouts. */
  constructor(least: RaftTiming, { syncMs, isDemoted, timerCount, distances }: TimingMeasurements) {
    this.#timerCount = timerCount
    this.#isDemoted = isDemoted
    this.#least = least
    this.#syncMs = syncMs
    this.#distances = distances
  }

  distanceMsTo(voter: NodeId): number {
    return this.#distances.msTo(voter)
  }

  /** Allows for the candidate's sync, a voter's sync, and the messages between them. */
  get rankStepMs(): number {
    return Math.max(this.#least.rankStepMs, 2.5 * this.#syncMs())
  }

  /** Replaces `rankStepMs` in a new group, whose replicas are not all created at once. */
  get firstStepMs(): number {
    return Math.max(this.#least.firstStepMs, 4 * this.#distances.farthestMs)
  }

  get retryMs(): number {
    return Math.max(this.#least.retryMs, 5 * this.#syncMs())
  }

  /** How long a follower waits for a new leader to list the group in its node's heartbeat. */
  get claimMs(): number {
    return Math.max(this.#least.claimMs, 5 * this.#syncMs() + 3 * this.#distances.farthestMs)
  }

  /**
   * The target catches up, is told to campaign, collects its votes and announces the result: up to four round trips.
   */
  get transferMs(): number {
    return Math.max(this.#least.transferMs, 5 * (this.#syncMs() + this.#distances.farthestMs))
  }

  get handicapMs(): number {
    return this.#isDemoted() ? DEMOTED_HANDICAP_MS : 0
  }

  get quorumMs(): number {
    return this.#least.quorumMs
  }

  /** The delay before a leader retries a follower that has deferred an append. */
  get deferMs(): number {
    return Math.max(
      this.#least.deferMs,
      Math.min(DEFER_MS_MAX, (1000 * this.#timerCount()) / DEFER_LIMITS.retriesPerSecond),
    )
  }
}
