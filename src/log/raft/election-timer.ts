// Decides when a leaderless replica starts an election. Voters time out one after another in preferred order, so split
// votes are rare. A failed election is retried after a random delay.
//
// In a new group, the replicas are not all created at once. The first voter should lead from the start, so that clients
// need not switch leaders soon after. The other voters therefore use a longer timeout as long as the first voter's node
// is up and eligible to lead.

import type { NodeId } from '#foundation/base/brand.ts'
import { majorityOf } from '#foundation/base/voter-set.ts'
import type { RaftTiming } from './timing.ts'

/** What the timer needs to know of its Raft group. */
export interface ElectingGroup {
  /** The current voters, in preferred order. */
  readonly voterIds: readonly NodeId[]
  /** Whether the group has never had a leader, as far as this replica knows. */
  readonly isNew: boolean
  /** Whether a voter is up and eligible to lead. */
  isExpected(voter: NodeId): boolean
}

export interface ElectionTimerOptions {
  readonly self: NodeId
  readonly group: ElectingGroup
  readonly timing: RaftTiming
  /** Uniform in [0, 1). */
  readonly random: () => number
}

const DOUBLINGS_MAX = 4
/** Votes take one round trip, and the random delay of a retry may be as short as half of its mean. */
const RETRY_ROUND_TRIPS = 3

export class ElectionTimer {
  readonly #options: ElectionTimerOptions
  /** The leader that was most recently lost. It is skipped in the election order. */
  #lost: NodeId | undefined
  #deadlineMs = Infinity
  /** The number of elections that this replica has started or voted in since it last had a leader. */
  #tries = 0
  /** When this replica started waiting for its first election attempt. */
  #sinceMs: number | undefined

  constructor(options: ElectionTimerOptions) {
    this.#options = options
  }

  /** When the next election is due. Infinity while there is a leader. */
  get deadlineMs(): number {
    return this.#deadlineMs
  }

  /** Stops the timer, because there is a leader. */
  stop(): void {
    this.#deadlineMs = Infinity
    this.#lost = undefined
    this.#tries = 0
    this.#sinceMs = undefined
  }

  /** Postpones the next election until `wait` or `retry` is called. */
  suspend(): void {
    this.#deadlineMs = Infinity
  }

  leaderLost(leader: NodeId, nowMs: number): void {
    this.stop()
    this.#lost = leader
    this.wait(nowMs)
  }

  /**
   * Schedules an election after a delay that depends on this voter's place in the preferred order, unless one is due
   * earlier.
   */
  wait(nowMs: number): void {
    this.#sinceMs ??= nowMs
    if (this.#isFirstAttempt) this.#deadlineMs = this.#sinceMs + this.#newRankMs
    else this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + this.#rankMs)
  }

  /**
   * Handles a peer going down. In a new group, this shortens the election timeout, because there is no point in waiting
   * for that peer.
   */
  peerDown(nowMs: number): void {
    if (this.#isFirstAttempt) this.wait(nowMs)
    else if (this.#options.group.isNew) {
      this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + this.#newRankMs)
    }
  }

  /** Schedules another attempt after a random delay, during which another voter may be elected. */
  retry(nowMs: number): void {
    this.#retryAfter(nowMs, this.#options.timing.retryMs)
  }

  /**
   * Counts an election attempt and schedules the next with exponential backoff. When many groups elect at once, CPUs
   * and disks may be slow, and a replica that restarts an election before all votes arrive prevents anyone from
   * winning.
   */
  backOff(nowMs: number): void {
    this.#retryAfter(nowMs, this.#backoffMs)
    this.#tries++
  }

  /** Restarts the timeout once a vote is durable and sent, to allow time for the result. */
  voted(nowMs: number): void {
    this.#retryAfter(nowMs, this.#backoffMs)
  }

  get #backoffMs(): number {
    return this.#options.timing.retryMs * 2 ** Math.min(this.#tries, DOUBLINGS_MAX)
  }

  /**
   * Sets a deadline by which the leader must list this group in its node heartbeat. Otherwise an election starts
   * (law R8 in docs/laws.md).
   */
  expectClaim(nowMs: number): void {
    this.#deadlineMs = nowMs + this.#options.timing.claimMs
  }

  #retryAfter(nowMs: number, ms: number): void {
    const rankMs = this.#options.group.isNew ? this.#newRankMs : this.#rankMs
    const farthestMs = Math.max(0, ...this.#options.group.voterIds.map((voter) => this.#distanceMsTo(voter)))
    this.#deadlineMs = nowMs + (ms + RETRY_ROUND_TRIPS * farthestMs) * (0.5 + this.#options.random()) + rankMs
  }

  get #isFirstAttempt(): boolean {
    return this.#tries === 0 && this.#options.group.isNew
  }

  get #rankMs(): number {
    return this.#precedingVoters().length * this.#options.timing.rankStepMs + this.#handicapMs + this.#headStartMs
  }

  /**
   * A round trip for each distant voter that precedes this one, so that its vote request arrives before this replica
   * campaigns. A near majority gives no head start, because it has elected a leader before a distant candidate could
   * split the vote.
   */
  get #headStartMs(): number {
    const { self, group } = this.#options
    const isNear = (voter: NodeId): boolean =>
      voter === self || (group.isExpected(voter) && this.#distanceMsTo(voter) === 0)
    if (group.voterIds.filter(isNear).length >= majorityOf(group.voterIds.length)) return 0
    return this.#precedingVoters()
      .filter((voter) => group.isExpected(voter))
      .reduce((ms, voter) => ms + this.#distanceMsTo(voter), 0)
  }

  #distanceMsTo(voter: NodeId): number {
    return this.#options.timing.distanceMsTo?.(voter) ?? 0
  }

  /** The extra delay of an unhealthy node, so that it is elected only if no other voter can be. */
  get #handicapMs(): number {
    const { timing, group } = this.#options
    return group.voterIds.length > 1 ? (timing.handicapMs ?? 0) : 0
  }

  /**
   * The election delay in a new group. Each preceding voter that is up and eligible to lead adds the longer
   * `firstStepMs`.
   */
  get #newRankMs(): number {
    const { timing, group } = this.#options
    let ms = this.#handicapMs
    for (const voter of this.#precedingVoters()) {
      ms += group.isExpected(voter) ? timing.firstStepMs : timing.rankStepMs
    }
    return ms
  }

  #precedingVoters(): readonly NodeId[] {
    const { self } = this.#options
    const voters = this.#options.group.voterIds
    const before = voters.includes(self) ? voters.slice(0, voters.indexOf(self)) : voters
    return before.filter((voter) => voter !== this.#lost)
  }
}
