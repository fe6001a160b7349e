// The data path of share groups (KIP-932) on one node: the share partitions that it leads, their consumers' sessions, and its share
// coordinator. Membership is handled by the group coordinator (`src/groups/share`).

import type { Metrics } from '../base/metrics/registry.ts'
import { BoundLog } from '../env/bound-log.ts'
import type { Env } from '../env/env.ts'
import { QuietLog } from '../env/quiet-log.ts'
import type { ShareTopicPartition } from '../protocol/share-state-port.ts'
import { DeadLetterTopics } from './dead-letters/dead-letter-topics.ts'
import { ShareReadCache } from './delivery/read-cache.ts'
import { SharePartitions } from './delivery/share-partitions.ts'
import type { LongPollTimer } from './fetch/share-fetch-operation.ts'
import { ShareRequestHandler } from './fetch/share-requests.ts'
import { ShareLeaderRpc } from './leader-rpc.ts'
import type { ShareCluster } from './ports.ts'
import { ReceiptLocks } from './receipts/receipt-locks.ts'
import { ReceiptRpc } from './receipts/receipt-rpc.ts'
import { sharePartitionStatsOf, type ShareGroupStats } from './share-stats.ts'
import {
  declareAcknowledgementMetric,
  declareShareMetrics,
  type ShareMetricSources,
  type ShareStartAndIsolation,
  shareStartAndIsolationOf,
} from './share-metrics.ts'
import { ShareCoordinator, type SharePartitionLimit } from './state/share-coordinator.ts'
import { ShareStateAdmin } from './state/state-admin.ts'
import { ShareStateClient } from './state/state-client.ts'

export interface ShareOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'host' | 'log'>
  readonly cluster: ShareCluster
  readonly partitionsMax: SharePartitionLimit
  readonly longPoll: LongPollTimer
  readonly metrics: Metrics | undefined
}

export class ShareManager {
  readonly requests: ShareRequestHandler
  /** The group coordinator's interface to share state. */
  readonly state: ShareStateAdmin
  readonly coordinator: ShareCoordinator
  /** Reaches the leaders' locks for this node's HTTP callers. */
  readonly receipts: ReceiptRpc
  readonly #receiptLocks: ReceiptLocks
  readonly #cluster: ShareCluster
  readonly #client: ShareStateClient
  readonly #leaders: ShareLeaderRpc
  readonly #cache: ShareReadCache
  readonly #partitions: SharePartitions

  constructor({ env, cluster, partitionsMax, longPoll, metrics }: ShareOptions) {
    this.#cluster = cluster
    this.coordinator = new ShareCoordinator(env, cluster, partitionsMax, (ids) => this.#leaders.resumeDeadLetters(ids))
    this.#client = new ShareStateClient(env, cluster, this.coordinator)
    this.state = new ShareStateAdmin(cluster, this.#client)
    this.#leaders = new ShareLeaderRpc(cluster, () => this.#partitions)
    this.#cache = new ShareReadCache(cluster.brokerConfigs()['chronik.share.read.cache.bytes'])
    const deadLetters = new DeadLetterTopics(env, cluster, this.#leaders)
    const warnings = new QuietLog({ ...env, intervalMs: 10_000 })
    this.#partitions = new SharePartitions({
      env,
      cluster,
      client: this.#client,
      cache: this.#cache,
      deadLetters,
      warnings,
    })
    const onAcknowledged = metrics === undefined ? () => undefined : declareAcknowledgementMetric(metrics)
    this.requests = new ShareRequestHandler({
      env,
      cluster,
      longPoll,
      partitions: this.#partitions,
      bounds: new BoundLog(env),
      onAcknowledged,
    })
    this.#receiptLocks = new ReceiptLocks({
      env,
      cluster,
      partitions: this.#partitions,
      announceRecords: (to, queue) => this.receipts.announceRecords(to, queue),
      onAcknowledged,
    })
    this.receipts = new ReceiptRpc(cluster, this.#receiptLocks)
  }

  get readCacheBytes(): number {
    return this.#cache.bytes
  }

  /** Returns statistics for the given partitions, or for all of the group's. Works from any node. */
  async describe(groupId: string, partitions?: readonly ShareTopicPartition[]): Promise<ShareGroupStats> {
    const { errorCode, states } = await this.state.list(groupId, partitions)
    const leaders = await this.#leaders.describe(
      states.map(({ topicId, partition, startOffset }) => ({ groupId, topicId, partition, startOffset })),
    )
    const figures = states.flatMap((state, i) => {
      const topic = this.#cluster.topicById(state.topicId)
      return topic === undefined ? [] : [sharePartitionStatsOf(topic.name, state, leaders[i]!)]
    })
    figures.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
    return { errorCode, partitions: figures }
  }

  /** The topics whose high watermarks the lag metric needs. */
  coordinatedTopics(): Set<string> {
    const topicIds = new Set(Array.from(this.coordinator.coordinated(), ({ id }) => id.topicId))
    return new Set([...topicIds].flatMap((topicId) => this.#cluster.topicById(topicId)?.name ?? []))
  }

  *coordinatedPositions(): Iterable<ShareStartAndIsolation> {
    for (const { id, state } of this.coordinator.coordinated()) {
      const topic = this.#cluster.topicById(id.topicId)
      if (topic === undefined || state.startOffset < 0) continue
      yield shareStartAndIsolationOf(this.#cluster, id, topic.name, state.startOffset)
    }
  }

  declareMetrics(metrics: Metrics, ends: Pick<ShareMetricSources, 'endOf' | 'skippedFrom'>): void {
    declareShareMetrics(metrics, {
      cluster: this.#cluster,
      coordinator: this.coordinator,
      partitions: this.#partitions,
      ...ends,
      sessionCount: () => this.requests.sessions.size,
      cacheBytes: () => this.#cache.bytes,
    })
  }

  onConfigsChanged(): void {
    for (const partition of [...this.#partitions.all()]) partition.onConfigsChanged()
  }

  /** Call this after the client connections are closed. */
  close(): void {
    this.requests.close()
    this.#receiptLocks.close()
    this.#partitions.close()
    this.#client.close()
    this.coordinator.close()
  }
}
