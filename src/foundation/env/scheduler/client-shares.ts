// The event loop scheduler's queue of client connections. A client's share is the fraction of CPU time that it has used
// lately, and the higher it is, the further back the client is queued.
//
// This file also classifies clients. A quiet client uses much less than is typical, and its appends are written at
// once. All others are bulk clients, whose appends are collected for a short period, a round, and written together.

import { Heap } from '#foundation/base/collections/heap.ts'
import { RecentUsage } from './recent-usage.ts'

/** Longer than a bulk producer waits for its responses, so that it does not look quiet after each wait. */
const WINDOW_MS = 1_000
/** Differences well below this share of the CPU are noise, so such clients are served in the order of their arrival. */
export const NEGLIGIBLE_SHARE = 0.002
/** A client that has used e times as much as another is queued as if it had arrived this much later. */
const HANDICAP_MS = 100
/**
 * A client is quiet if it takes less than this fraction of a typical one's CPU time, or sends less than this of its
 * bytes. Bytes stand for the writes and the replication that follow a request, whose time is charged to nobody.
 */
const QUIET_FRACTION = { cpu: 1 / 2, bytes: 1 / 4 }
/** From this share of the CPU on, a client does not count as quiet merely because it sends few bytes. */
const QUIET_SHARE_MAX = 0.05
/** The CPU time over which the typical client is averaged. */
const TYPICAL_OVER_MS = 20
/**
 * The charge for a request is capped at the sum of this, the client's recent usage, and the duration of its previous
 * request. Otherwise one GC pause would make a quiet client look busy.
 */
const FIRST_CHARGE_MS_MAX = 0.5
/** About as many compressed bytes as a thread decompresses. */
export const THREAD_BYTES_PER_MS = 50_000

/** One connection's place in the scheduler. Only the scheduler changes its fields. */
export class ScheduledClient extends RecentUsage {
  readonly resume: () => void
  /** The bytes of its requests. */
  readonly sent = new RecentUsage(WINDOW_MS)
  isWaiting = false
  waitingSinceMs = 0
  rankMs = 0
  previousRequestMs = 0

  /**
   * `resume` is called when it is the client's turn, after `LoopScheduler.begin` has failed. It need not use the turn.
   */
  constructor(resume: () => void) {
    super(WINDOW_MS)
    this.resume = resume
  }

  /** Its place in the queue of another thread. That thread's time is not measured, so the bytes stand for it. */
  rankByBytes(nowMs: number): number {
    return rankOf(this.sent.share(nowMs) / THREAD_BYTES_PER_MS, nowMs)
  }
}

export class ClientShares {
  readonly #waiting = new Heap<ScheduledClient>((a, b) => a.rankMs < b.rankMs)
  /** The average share of the clients, weighted by the time that they take. */
  #typicalShare = 0
  /** Their average bytes per millisecond, weighted in the same way. */
  #typicalRate = 0

  get isEmpty(): boolean {
    return this.#waiting.size === 0
  }

  isQuiet(client: ScheduledClient, share: number, nowMs: number): boolean {
    if (this.#typicalShare <= NEGLIGIBLE_SHARE) return false
    if (share < QUIET_FRACTION.cpu * this.#typicalShare) return true
    return share < QUIET_SHARE_MAX && client.sent.share(nowMs) < QUIET_FRACTION.bytes * this.#typicalRate
  }

  /** Whether a client with this share that arrives now goes before all that wait. */
  isFirst(share: number, nowMs: number): boolean {
    const { first } = this.#waiting
    return first === undefined || rankOf(share, nowMs) < first.rankMs
  }

  add(client: ScheduledClient, nowMs: number): void {
    client.isWaiting = true
    client.waitingSinceMs = nowMs
    client.rankMs = rankOf(client.share(nowMs), nowMs)
    this.#waiting.push(client)
  }

  take(): ScheduledClient | undefined {
    const client = this.#waiting.pop()
    if (client !== undefined) client.isWaiting = false
    return client
  }

  charge(client: ScheduledClient, ms: number, bytes: number, nowMs: number): void {
    const share = client.share(nowMs)
    const chargedMs = Math.min(ms, FIRST_CHARGE_MS_MAX + share * WINDOW_MS + client.previousRequestMs)
    client.previousRequestMs = ms
    client.add(chargedMs, nowMs)
    client.sent.add(bytes, nowMs)
    const weight = Math.min(1, chargedMs / TYPICAL_OVER_MS)
    this.#typicalShare += (share - this.#typicalShare) * weight
    this.#typicalRate += (client.sent.share(nowMs) - this.#typicalRate) * weight
  }
}

/** The handicap is at most about 600 ms, so no stream of other clients can starve a busy one. */
const rankOf = (share: number, nowMs: number): number => nowMs + HANDICAP_MS * Math.log1p(share / NEGLIGIBLE_SHARE)
