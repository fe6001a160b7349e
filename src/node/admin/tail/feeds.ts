// The reads of all tails of a node. However many tails follow a partition, the node fetches its new records once.

import type { ConnectionPoolKey } from '#clients/client/cluster.ts'
import { Condition } from '#foundation/env/condition.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { ApiContext } from '../api/context.ts'
import { BacklogFetcher, type FetcherParts, LiveFetcher } from './fetchers.ts'
import { PartitionFeed, SliceCache } from './partition-feed.ts'
import type { TailSource } from './position.ts'

/** A waiting tail uses its feeds at every sweep. */
const UNUSED_MS_MAX = 3_000
const EPOCHS = 2 ** 31

export class TopicFeeds {
  readonly changed = new Condition()
  /** By partition and leader epoch. */
  readonly feeds = new Map<number, PartitionFeed>()
  readonly #source: TailSource
  readonly #topicId: string
  usedMs = 0

  constructor(source: TailSource, topicId: string) {
    this.#source = source
    this.#topicId = topicId
  }

  feedOf(partition: number, leaderEpoch: number): PartitionFeed {
    const feed = this.feeds.getOrInsertComputed(partition * EPOCHS + leaderEpoch, () => {
      const { topic, isolation } = this.#source
      return new PartitionFeed({ topic, topicId: this.#topicId, partition, leaderEpoch }, isolation, this.changed)
    })
    feed.usedMs = this.usedMs
    return feed
  }
}

export class Feeds {
  readonly cache: SliceCache
  readonly #context: ApiContext
  readonly #clock: Clock
  readonly #run: (work: Promise<void>) => void
  readonly #topics = new Map<string, TopicFeeds>()
  /** Both by leader and isolation level. */
  readonly #polls = new Map<string, Set<LiveFetcher>>()
  readonly #backlogs = new Map<string, BacklogFetcher>()
  readonly #backlogLane: ConnectionPoolKey

  /** `run` watches background work, which rejects only on a defect. */
  constructor(context: ApiContext, bytesMax: number, run: (work: Promise<void>) => void) {
    this.#context = context
    this.#clock = context.kafka.cluster.env.clock
    this.#run = run
    this.#backlogLane = context.kafka.cluster.openLane()
    this.cache = new SliceCache(this.#clock, bytesMax)
  }

  /** Do not keep the result across a wait, because unused feeds are dropped. */
  of(source: TailSource, topicId: string): TopicFeeds {
    const topic = this.#topics.getOrInsertComputed(
      `${topicId} ${source.isolation}`,
      () => new TopicFeeds(source, topicId),
    )
    topic.usedMs = this.#clock.monotonicMs()
    return topic
  }

  /** Has the records at `offset` fetched, which no slice holds. If that fails, now or later, the partition is added to `failed`. */
  want(feed: PartitionFeed, offset: number, failed: Set<number>): void {
    if (feed.live !== undefined && feed.live.offset <= offset) return
    const known = feed.demands.get(offset)
    if (known !== undefined) return void known.failures.add(failed)
    const leader = this.#leaderOf(feed)
    const key = `${leader} ${feed.isolation}`
    let fetcher = this.#backlogs.get(key)
    if (fetcher === undefined) {
      const node = this.#context.kafka.addressOf(leader)
      if (node === undefined) return void failed.add(feed.place.partition)
      const parts = { kafka: this.#context.kafka, cache: this.cache, leader, node, isolation: feed.isolation }
      fetcher = new BacklogFetcher(parts, this.#backlogLane, (feed, end) => this.#follow(key, parts, feed, end))
      this.#backlogs.set(key, fetcher)
      this.#run(fetcher.run(() => this.#backlogs.delete(key)))
    }
    const demand = { feed, offset, failures: new Set([failed]) }
    feed.demands.set(offset, demand)
    fetcher.demands.add(demand)
  }

  /** Drops the unused feeds, and wakes all waiting tails. */
  sweep(): void {
    const unusedMs = this.#clock.monotonicMs() - UNUSED_MS_MAX
    for (const [key, topic] of this.#topics) {
      for (const [at, feed] of topic.feeds) {
        if (feed.usedMs < unusedMs) {
          topic.feeds.delete(at)
          stop(feed)
        } else if (feed.live !== undefined && feed.live.leader !== this.#leaderOf(feed)) {
          // A leader that is frozen or cut off does not end its long poll.
          feed.live.stop()
        }
      }
      topic.changed.wake()
      if (topic.usedMs < unusedMs) this.#topics.delete(key)
    }
    this.cache.makeRoom('live')
  }

  clear(): void {
    for (const topic of this.#topics.values()) {
      for (const feed of topic.feeds.values()) stop(feed)
      topic.changed.wake()
    }
    this.#topics.clear()
    this.cache.clear()
  }

  #follow(key: string, parts: FetcherParts, feed: PartitionFeed, offset: number): void {
    if (feed.live !== undefined) return
    const polls = this.#polls.getOrInsertComputed(key, () => new Set<LiveFetcher>())
    for (const poll of polls) if (poll.add(feed, offset)) return
    const poll = new LiveFetcher(parts)
    poll.add(feed, offset)
    polls.add(poll)
    this.#run(poll.run(() => polls.delete(poll)))
  }

  #leaderOf({ place }: PartitionFeed): number {
    const [view] = this.#context.admin.eachPartition(place.topic, place.partition)
    return view?.leader ?? -1
  }
}

function stop(feed: PartitionFeed): void {
  feed.live?.stop()
  feed.demands.clear()
}
