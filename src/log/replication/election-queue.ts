// Decides which of a node's due elections start now (decision 0098). Only a bounded number are under way at once, so
// the messages that a heartbeat can wait behind are bounded too, and a slow peer slows the elections down instead of
// being declared dead. A *burst* is many claims from peers in a short time.

import type { Clock } from '#foundation/env/env.ts'

export const ELECTION_LIMITS = {
  underWay: 512,
  /** A peer that wins this many elections within `BURST_MS` probably has more in its queue. */
  burstClaims: 64,
}
/** An election that nobody answers gives up its slot after this long. */
const UNANSWERED_MS = 2_000
const BURST_MS = 500
/** The longest that elections wait for the bursts of other nodes. */
const YIELD_MS_MAX = 30_000

/**
 * The queues, in the order in which they are served.
 * - `wanted`: a client is waiting for the group's leader.
 * - `preferred`: the first attempt of the voter that should lead.
 * - `other`: another voter should lead, or an attempt has failed.
 */
export type ElectionPriority = 'wanted' | 'preferred' | 'other'

export class ElectionQueue<Group> {
  readonly #clock: Clock
  readonly #waiting: Record<ElectionPriority, Set<Group>> = {
    wanted: new Set(),
    preferred: new Set(),
    other: new Set(),
  }
  /** When each election began, oldest first. */
  readonly #underWay = new Map<Group, number>()
  #isHeld = false
  #claims = 0
  #claimsSinceMs = -Infinity
  #burstUntilMs = -Infinity
  #yieldingSinceMs: number | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get isEmpty(): boolean {
    const { wanted, preferred, other } = this.#waiting
    return wanted.size + preferred.size + other.size === 0
  }

  add(group: Group, priority: ElectionPriority): void {
    this.#waiting[priority].add(group)
  }

  remove(group: Group): void {
    const { wanted, preferred, other } = this.#waiting
    if (!other.delete(group) && !preferred.delete(group)) wanted.delete(group)
  }

  /** Moves the group to that queue if it is waiting in a later one. */
  promote(group: Group, to: 'wanted' | 'preferred'): void {
    const { preferred, other } = this.#waiting
    if (other.delete(group) || (to === 'wanted' && preferred.delete(group))) this.add(group, to)
  }

  /** Starts no election until the returned function is called. */
  hold(): () => void {
    this.#isHeld = true
    return () => (this.#isHeld = false)
  }

  /** Frees the slot of an election that has ended, whatever its outcome. */
  ended(group: Group): void {
    this.#underWay.delete(group)
  }

  /** Called for each leadership that a peer announces. */
  peerElected(): void {
    if (++this.#claims < ELECTION_LIMITS.burstClaims) return
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#claimsSinceMs <= BURST_MS) this.#burstUntilMs = nowMs + BURST_MS
    this.#claims = 0
    this.#claimsSinceMs = nowMs
  }

  /**
   * Calls `start` for up to `count` waiting groups, while slots are free. It returns true if the group has begun an
   * election.
   */
  startSome(count: number, start: (group: Group) => boolean): void {
    if (this.#isHeld) return
    const nowMs = this.#clock.monotonicMs()
    for (const [group, sinceMs] of this.#underWay) {
      if (nowMs - sinceMs < UNANSWERED_MS) break
      this.#underWay.delete(group)
    }
    const { wanted, preferred, other } = this.#waiting
    let left = count
    for (const queue of this.#yields(nowMs) ? [wanted, preferred] : [wanted, preferred, other]) {
      for (const group of queue) {
        if (left-- === 0 || this.#underWay.size >= ELECTION_LIMITS.underWay) return
        queue.delete(group)
        this.#underWay.delete(group)
        if (start(group)) this.#underWay.set(group, nowMs)
      }
    }
  }

  /**
   * Whether to leave a long `other` queue to a peer that is working through its own. Competing would split votes, and
   * each leadership won would have to be transferred later.
   */
  #yields(nowMs: number): boolean {
    if (this.#waiting.other.size <= ELECTION_LIMITS.burstClaims) {
      this.#yieldingSinceMs = undefined
      return false
    }
    if (nowMs >= this.#burstUntilMs) return false
    this.#yieldingSinceMs ??= nowMs
    return nowMs - this.#yieldingSinceMs < YIELD_MS_MAX
  }
}
