// The two ways in which the feeds of one leader are filled. A long poll follows the ends of all its partitions on one
// connection, and a backlog fetcher serves the tails that are behind on another, so that neither delays the other.

import type { ConnectionPoolKey } from '#clients/client/cluster.ts'
import type { Isolation } from '#clients/client/consumer/consumer-options.ts'
import { fetchPositionKey, FetchSession, type SessionFetchPosition } from '#clients/client/consumer/fetch-session.ts'
import type { Timer } from '#foundation/env/env.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { LocalKafkaClient } from '../api/context.ts'
import { FetchPlan, fetchPositionOf, fetchSlices } from './fetch-slices.ts'
import type { Demand, PartitionFeed, SliceCache } from './partition-feed.ts'

export interface FetcherParts {
  readonly kafka: LocalKafkaClient
  readonly cache: SliceCache
  readonly leader: number
  readonly node: NetAddress
  readonly isolation: Isolation
}

const POLL_WAIT_MS = 2_000
/** A waiting request lacks the partitions that were added since, so it is given up after this time. */
const RESTART_MS = 25
/** A request costs time for each partition, so more partitions are asked for less often. */
const PAUSE = { msPerPartition: 0.1, msMin: 2, msMax: 15 }
/** A fetch session spares the leader the quiet partitions. It takes a slot from the consumers, so only a wide and lasting poll has one. */
const SESSION = { partitionsMin: 16, pollsMin: 20 }
const NOT_READY_PAUSE_MS = 20
/** A partition is no longer followed when its fastest tail is this far behind. */
const UNREAD_BYTES_MAX = 1024 * 1024

export class LiveFetcher {
  readonly #parts: FetcherParts
  readonly #lane: ConnectionPoolKey
  readonly #plan = new FetchPlan()
  readonly #session: FetchSession
  /** Both by `fetchPositionKey`. A partition that got records moves to the back, because a response is filled in this order. */
  readonly #feeds = new Map<string, PartitionFeed>()
  readonly #positions = new Map<string, SessionFetchPosition>()
  #polls = 0
  #request: { isAbandoned: boolean; restart?: Timer } | undefined

  constructor(parts: FetcherParts) {
    this.#parts = parts
    this.#lane = parts.kafka.cluster.openLane()
    this.#session = new FetchSession(parts.kafka.cluster, { node: parts.node, lane: this.#lane })
  }

  /** Returns false if the feed needs another poll. */
  add(feed: PartitionFeed, offset: number): boolean {
    if (!this.#plan.add(feed.place)) return false
    const key = fetchPositionKey(feed.place)
    this.#feeds.set(key, feed)
    this.#positions.set(key, fetchPositionOf(feed.place, offset))
    feed.live = { offset, unreadBytes: 0, leader: this.#parts.leader, stop: () => this.#remove(key, feed) }
    const request = this.#request
    if (request !== undefined)
      request.restart ??= this.#parts.kafka.cluster.env.timers.after(RESTART_MS, () => this.#abandon())
    return true
  }

  /** Polls until no feed is left, and then calls `onEnd` in the same step. */
  async run(onEnd: () => void): Promise<void> {
    const { cache, kafka } = this.#parts
    try {
      while (this.#feeds.size > 0) {
        if (cache.makeRoom('live')) await this.#fetch()
        const pauseMs = Math.min(PAUSE.msMax, Math.max(PAUSE.msMin, this.#feeds.size * PAUSE.msPerPartition))
        await sleepFor(kafka.cluster.env.timers, pauseMs)
      }
    } finally {
      onEnd()
      kafka.cluster.closeLane(this.#lane)
    }
  }

  async #fetch(): Promise<void> {
    const { cache, isolation } = this.#parts
    const asked = new Map(this.#positions)
    const isSessionless = asked.size < SESSION.partitionsMin || this.#polls < SESSION.pollsMin
    const request: { isAbandoned: boolean; restart?: Timer } = (this.#request = { isAbandoned: false })
    const slices = await fetchSlices({ session: this.#session, isSessionless, isolation, waitMs: POLL_WAIT_MS }, asked)
    request.restart?.cancel()
    this.#request = undefined
    if (request.isAbandoned) return this.#session.restart()
    this.#polls++
    for (const [key, slice] of slices) {
      if (this.#positions.get(key) !== asked.get(key)) continue
      const feed = this.#feeds.get(key)!
      const live = feed.live!
      if (slice?.to === live.offset) continue
      // The tails then fetch for themselves, and so learn of the error.
      if (slice === undefined) {
        this.#remove(key, feed)
        continue
      }
      cache.add(feed, slice)
      live.offset = slice.to
      live.unreadBytes += slice.bytes.length
      this.#positions.delete(key)
      this.#positions.set(key, fetchPositionOf(feed.place, slice.to))
      if (live.unreadBytes > UNREAD_BYTES_MAX) this.#remove(key, feed)
      feed.changed.wake()
    }
  }

  #remove(key: string, feed: PartitionFeed): void {
    this.#feeds.delete(key)
    this.#positions.delete(key)
    this.#plan.delete(feed.place)
    feed.live = undefined
    feed.changed.wake()
    if (this.#feeds.size === 0) this.#abandon()
  }

  #abandon(): void {
    if (this.#request === undefined) return
    this.#request.isAbandoned = true
    this.#parts.kafka.cluster.closeLane(this.#lane)
  }
}

export class BacklogFetcher {
  /** In the order in which they are served. */
  readonly demands = new Set<Demand>()
  readonly #parts: FetcherParts
  readonly #lane: ConnectionPoolKey
  readonly #onEndReached: (feed: PartitionFeed, offset: number) => void

  constructor(
    parts: FetcherParts,
    lane: ConnectionPoolKey,
    onEndReached: (feed: PartitionFeed, offset: number) => void,
  ) {
    this.#parts = parts
    this.#lane = lane
    this.#onEndReached = onEndReached
  }

  /** Fetches until no demand is left, and then calls `onEnd` in the same step. */
  async run(onEnd: () => void): Promise<void> {
    const { cache, kafka } = this.#parts
    try {
      // A tail asks for all its partitions in one step.
      await Promise.resolve()
      while (this.demands.size > 0) {
        const hasProgressed = cache.makeRoom('backlog') && (await this.#fetch())
        if (!hasProgressed) await sleepFor(kafka.cluster.env.timers, NOT_READY_PAUSE_MS)
      }
    } finally {
      onEnd()
    }
  }

  async #fetch(): Promise<boolean> {
    const { kafka, cache, node, isolation } = this.#parts
    const plan = new FetchPlan()
    // A demand is void if an earlier response has served it, or if its tails are gone.
    for (const demand of this.demands) {
      const { feed, offset } = demand
      const isServed = feed.live?.offset === offset || feed.sliceAt(offset) !== undefined
      if (isServed || feed.demands.get(offset) !== demand) this.#settle(demand)
    }
    const asked = [...this.demands].filter(({ feed }) => plan.add(feed.place))
    if (asked.length === 0) return true
    const positions = new Map(
      asked.map(({ feed, offset }) => [fetchPositionKey(feed.place), fetchPositionOf(feed.place, offset)]),
    )
    const session = new FetchSession(kafka.cluster, { node, lane: this.#lane })
    const slices = await fetchSlices({ session, isSessionless: true, isolation, waitMs: 0 }, positions)
    let hasProgressed = false
    for (const demand of asked) {
      const key = fetchPositionKey(demand.feed.place)
      const slice = slices.get(key)
      if (!slices.has(key) || (slice?.to === demand.offset && !slice.isLast)) continue
      hasProgressed = true
      if (slice === undefined) for (const failed of demand.failures) failed.add(demand.feed.place.partition)
      else if (slice.to > slice.from) cache.add(demand.feed, slice)
      if (slice?.isLast === true && demand.feed.demands.get(demand.offset) === demand)
        this.#onEndReached(demand.feed, slice.to)
      this.#settle(demand)
    }
    return hasProgressed
  }

  #settle(demand: Demand): void {
    const { feed, offset } = demand
    this.demands.delete(demand)
    if (feed.demands.get(offset) === demand) feed.demands.delete(offset)
    feed.changed.wake()
  }
}
