// Decides when a leaderless replica starts an election. Voters time out one after another in preferred order, so split votes are rare
// (architecture, "Liveness belongs to nodes"). A failed election is retried after a random delay.
//
// The replicas of a new group are not all created at once. The first voter should lead from the start, because otherwise clients have
// to switch leaders soon after. The other voters therefore wait for it and for the results of its elections, as long as its node is
// up and eligible to lead.

import type { NodeId } from '../base/brand.ts'
import type { RaftTiming } from './timing.ts'

export interface ElectionTimerOptions {
  readonly self: NodeId
  /** Returns the current voters, in preferred order. */
  readonly voters: () => readonly NodeId[]
  readonly timing: RaftTiming
  /** Uniform in [0, 1). */
  readonly random: () => number
  /** Whether the group has never had a leader, as far as this replica knows. */
  readonly isNew: () => boolean
  /** Whether a voter is up and eligible to lead. */
  readonly isExpected: (voter: NodeId) => boolean
}

const DOUBLINGS_MAX = 4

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

  leaderLost(leader: NodeId, nowMs: number): void {
    this.stop()
    this.#lost = leader
    this.wait(nowMs)
  }

  /** Schedules an election after this voter's rank delay, unless one is due earlier. */
  wait(nowMs: number): void {
    this.#sinceMs ??= nowMs
    if (this.#isFirstAttempt) this.#deadlineMs = this.#sinceMs + this.#newRankMs
    else this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + this.#rankMs)
  }

  /** Recomputes the deadline of a new group, which does not wait for a voter that is down. */
  peerDown(nowMs: number): void {
    if (this.#isFirstAttempt) this.wait(nowMs)
    else if (this.#options.isNew()) {
      this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + this.#newRankMs)
    }
  }

  /** Schedules another attempt after a random delay, during which another voter may be elected. */
  retry(nowMs: number): void {
    this.#retryAfter(nowMs, this.#options.timing.retryMs)
  }

  /**
   * Counts an election attempt and schedules the next with exponential backoff. When many groups elect at once, CPUs and disks may be
   * slow, and a replica that restarts an election before all votes arrive prevents anyone from winning.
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

  /** Waits for a leader known only from a message to announce the group in its node's heartbeat (law R8). */
  expectClaim(nowMs: number): void {
    this.#deadlineMs = nowMs + this.#options.timing.claimMs
  }

  #retryAfter(nowMs: number, ms: number): void {
    const rankMs = this.#options.isNew() ? this.#newRankMs : this.#rankMs
    this.#deadlineMs = nowMs + ms * (0.5 + this.#options.random()) + rankMs
  }

  /** True in a new group, before this replica's first election attempt. */
  get #isFirstAttempt(): boolean {
    return this.#tries === 0 && this.#options.isNew()
  }

  /** This voter's rank delay: one step for each voter that precedes it in preferred order. */
  get #rankMs(): number {
    return this.#precedingVoters().length * this.#options.timing.rankStepMs
  }

  /** The rank delay in a new group, where each preceding voter that is up and eligible gets a longer step. */
  get #newRankMs(): number {
    const { timing, isExpected } = this.#options
    let ms = 0
    for (const voter of this.#precedingVoters()) {
      ms += isExpected(voter) ? timing.firstStepMs : timing.rankStepMs
    }
    return ms
  }

  #precedingVoters(): readonly NodeId[] {
    const { self } = this.#options
    const voters = this.#options.voters()
    const before = voters.includes(self) ? voters.slice(0, voters.indexOf(self)) : voters
    return before.filter((voter) => voter !== this.#lost)
  }
}
