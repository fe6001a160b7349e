// When a replica without a leader tries for an election: the voters take turns in preferred order, so that two candidates
// rarely meet (architecture, "Liveness belongs to nodes"); an election that got nowhere is tried again after a random time.
//
// The replicas of a new group are not created all at once. The first voter is to lead it from the start, since clients that begin
// with another leader have to find the new one a little later; so the others wait for it, as long as its node is up and fit, and for
// what comes of its elections.

import type { NodeId } from '../base/brand.ts'
import type { RaftTiming } from './timing.ts'

export interface ElectionTimerOptions {
  readonly self: NodeId
  /** The present voters, in preferred order. */
  readonly voters: () => readonly NodeId[]
  readonly timing: RaftTiming
  /** Uniform in [0, 1). */
  readonly random: () => number
  /** Nobody has led yet, as far as this replica knows. */
  readonly isNew: () => boolean
  /** It is up, and may lead. */
  readonly isExpected: (voter: NodeId) => boolean
}

const DOUBLINGS_MAX = 4

export class ElectionTimer {
  readonly #options: ElectionTimerOptions
  /** Of the last leader that was lost: its rank is not waited for. */
  #lost: NodeId | undefined
  #deadlineMs = Infinity
  /** Elections that this replica began, or voted in, since there was a leader. */
  #tries = 0
  /** When this replica began to wait for its first turn. */
  #sinceMs: number | undefined

  constructor(options: ElectionTimerOptions) {
    this.#options = options
  }

  /** Infinity while there is a leader. */
  get deadlineMs(): number {
    return this.#deadlineMs
  }

  /** There is a leader: nothing to wait for. */
  rest(): void {
    this.#deadlineMs = Infinity
    this.#lost = undefined
    this.#tries = 0
    this.#sinceMs = undefined
  }

  leaderLost(leader: NodeId, nowMs: number): void {
    this.rest()
    this.#lost = leader
    this.wait(nowMs)
  }

  /** Until its turn, unless it is due earlier anyway. */
  wait(nowMs: number): void {
    this.#sinceMs ??= nowMs
    if (this.#isFirst) this.#deadlineMs = this.#sinceMs + this.#newRankMs
    else this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + this.#rankMs)
  }

  /** Who is gone is not waited for in a new group either. */
  peerDown(nowMs: number): void {
    if (this.#isFirst) this.wait(nowMs)
    else if (this.#options.isNew()) {
      this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + this.#newRankMs)
    }
  }

  /** Someone else may be elected meanwhile. */
  retry(nowMs: number): void {
    this.#retryAfter(nowMs, this.#options.timing.retryMs)
  }

  /**
   * An election begins, or goes on: the more of them got nowhere, the longer until the next. Many groups may ask at once, and
   * processors and disks may be slow: whoever begins anew before all votes are there keeps everyone from being elected.
   */
  again(nowMs: number): void {
    this.#retryAfter(nowMs, this.#patienceMs)
    this.#tries++
  }

  /** A vote is durable, and has left: what comes of it takes a while. */
  voted(nowMs: number): void {
    this.#retryAfter(nowMs, this.#patienceMs)
  }

  get #patienceMs(): number {
    return this.#options.timing.retryMs * 2 ** Math.min(this.#tries, DOUBLINGS_MAX)
  }

  /** A leader made itself known; its node is yet to list the group (law R8). */
  expectClaim(nowMs: number): void {
    this.#deadlineMs = nowMs + this.#options.timing.claimMs
  }

  #retryAfter(nowMs: number, ms: number): void {
    const rankMs = this.#options.isNew() ? this.#newRankMs : this.#rankMs
    this.#deadlineMs = nowMs + ms * (0.5 + this.#options.random()) + rankMs
  }

  /** It has not tried yet in a new group. */
  get #isFirst(): boolean {
    return this.#tries === 0 && this.#options.isNew()
  }

  /** This voter's place among those that may campaign, 0 first, as a time. */
  get #rankMs(): number {
    return this.#before().length * this.#options.timing.rankStepMs
  }

  /** The same in a new group. */
  get #newRankMs(): number {
    const { timing, isExpected } = this.#options
    let ms = 0
    for (const voter of this.#before()) {
      ms += isExpected(voter) ? timing.firstStepMs : timing.rankStepMs
    }
    return ms
  }

  #before(): readonly NodeId[] {
    const { self } = this.#options
    const voters = this.#options.voters()
    const before = voters.includes(self) ? voters.slice(0, voters.indexOf(self)) : voters
    return before.filter((voter) => voter !== this.#lost)
  }
}
