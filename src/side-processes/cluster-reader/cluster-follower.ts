// Fetches a set of partitions from their leaders, with one fetcher for each broker, and follows leader changes. It is a
// client, not a Raft follower. Backups, cluster links and the Iceberg writer use it.

import type { Cluster, ClusterInfo, NodeInfo, TopicInfo } from '#clients/client/cluster.ts'
import type { Logger, Timer } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import {
  type FetchablePartition,
  BrokerPartitionFetcher,
  type BrokerPartitionFetcherOptions,
} from './broker-partition-fetcher.ts'

/** The delay between metadata refreshes while a partition has no known leader. */
const LEADER_REFRESH_MS = 200
/** How long partitions may be leaderless before a warning is logged. Longer than an election takes. */
const LEADERLESS_WARN_MS = 10_000
const LOG_INTERVAL_MS = 60_000
/** With more topics than this, the Metadata request asks for all topics instead of naming them. */
const NAMES_MAX = 500

type FollowerOptions<P extends FetchablePartition> = Omit<BrokerPartitionFetcherOptions<P>, 'quietLog' | 'lost'> & {
  readonly log: Logger
  /** Called after each metadata refresh for every partition that is new, has no leader, or whose last fetch failed. */
  readonly unassigned?: (partition: P) => void
}

export class ClusterFollower<P extends FetchablePartition> {
  readonly #cluster: Cluster
  readonly #host: BrokerPartitionFetcherOptions<P>
  readonly #unassigned: FollowerOptions<P>['unassigned']
  readonly #partitions = new Map<string, P>()
  readonly #readers = new Map<number, BrokerPartitionFetcher<P>>()
  #leaderless = new Set<P>()
  readonly #quietLog: QuietLog
  /** Since when at least one partition has continuously been without a leader. */
  #waitSinceMs: number | undefined
  #refreshTimer: Timer | undefined
  #isRefreshing = false
  #isClosed = false

  constructor(options: FollowerOptions<P>) {
    this.#cluster = options.cluster
    this.#unassigned = options.unassigned
    const { clock } = options.cluster.env
    this.#quietLog = new QuietLog({ clock, log: options.log, intervalMs: LOG_INTERVAL_MS })
    this.#host = {
      ...options,
      quietLog: this.#quietLog,
      lost: (partitions) => this.#markLeaderless(partitions, LEADER_REFRESH_MS),
    }
  }

  /** By `fetchPositionKey`. */
  get partitions(): ReadonlyMap<string, P> {
    return this.#partitions
  }

  /** Whether the response to a slow fetch is still arriving. */
  get isReceivingSlowly(): boolean {
    return [...this.#readers.values()].some((reader) => reader.isReceivingSlowly)
  }

  add(partition: P): void {
    this.#partitions.set(fetchPositionKey(partition), partition)
    this.#markLeaderless([partition], 0)
  }

  remove(partition: P): void {
    const key = fetchPositionKey(partition)
    if (this.#partitions.get(key) !== partition) return
    this.#partitions.delete(key)
    this.#leaderless.delete(partition)
    for (const reader of this.#readers.values()) reader.drop(partition)
  }

  close(): void {
    this.#isClosed = true
    this.#refreshTimer?.cancel()
    for (const reader of this.#readers.values()) reader.close()
  }

  #markLeaderless(partitions: readonly P[], lookInMs: number): void {
    for (const partition of partitions) {
      if (this.#partitions.get(fetchPositionKey(partition)) === partition) this.#leaderless.add(partition)
    }
    this.#scheduleRefresh(lookInMs)
  }

  #scheduleRefresh(delayMs: number): void {
    if (this.#leaderless.size === 0 || this.#isRefreshing || this.#isClosed) return
    this.#isRefreshing = true
    this.#refreshTimer = this.#cluster.env.timers.after(delayMs, () => {
      const names = [...new Set([...this.#leaderless].map(({ topic }) => topic))]
      const looked = (found?: ClusterInfo): void => {
        this.#isRefreshing = false
        if (this.#isClosed) return
        this.#reportUnauthorized(found?.topics ?? [])
        this.#assign()
        if (found !== undefined) this.#warnIfRackIsEmpty()
        this.#warnIfLeaderless()
        this.#scheduleRefresh(LEADER_REFRESH_MS)
      }
      // If no broker responds, the leaders stay unknown and the refresh is retried.
      this.#cluster.refresh(names.length > NAMES_MAX ? 'all' : names).then(looked, () => looked())
    })
  }

  #reportUnauthorized(topics: readonly TopicInfo[]): void {
    for (const { name, errorCode } of topics) {
      if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) this.#host.unauthorized(name)
    }
  }

  #warnIfRackIsEmpty(): void {
    const { rack, nodesInRack } = this.#cluster
    if (rack === undefined || nodesInRack.length > 0) return
    this.#quietLog.warn(`no running node is in the rack of the ${this.#host.job}, so it reads from the leaders`, {
      rack,
    })
  }

  #warnIfLeaderless(): void {
    // `waitingFor` is set if the partition can't be read for a reason that its owner already reports.
    const waiting = [...this.#leaderless].filter(({ waitingFor }) => waitingFor === undefined)
    const [first] = waiting
    const nowMs = this.#cluster.env.clock.monotonicMs()
    if (first === undefined) this.#waitSinceMs = undefined
    else if (nowMs - (this.#waitSinceMs ??= nowMs) >= LEADERLESS_WARN_MS) {
      const partitions = waiting.length
      const reason = this.#cluster.refreshFailure?.message
      const problem =
        reason === undefined
          ? 'is waiting for partitions that have no leader'
          : 'can not find the leaders of partitions'
      this.#quietLog.warn(`the ${this.#host.job} ${problem}`, {
        partitions,
        first: first.name,
        ...(reason !== undefined && { reason }),
      })
    }
  }

  #assign(): void {
    for (const partition of this.#leaderless) {
      this.#unassigned?.(partition)
      // Skip the partition if its topic was deleted and re-created under the same name.
      if (this.#cluster.topic(partition.topic)?.topicId !== partition.topicId) continue
      const leader = this.#cluster.leaderOf(partition.topic, partition.partition)
      if (leader === undefined) continue
      this.#leaderless.delete(partition)
      this.#readerOf(leader.node).leads(partition, leader.epoch)
    }
  }

  /** Returns the node's reader. Replaces it if the node has restarted with another address. */
  #readerOf(node: NodeInfo): BrokerPartitionFetcher<P> {
    const known = this.#readers.get(node.id)
    if (known?.isAt(node) === true) return known
    known?.close()
    const reader = new BrokerPartitionFetcher(this.#host, node)
    this.#readers.set(node.id, reader)
    return reader
  }
}
