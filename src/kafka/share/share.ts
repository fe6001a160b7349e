// The data path of share groups (KIP-932) on one node: the share partitions that it leads, their consumers' sessions,
// and its share coordinator. Membership is handled by the group coordinator (`src/kafka/groups/share`).

import type { ShareConfigs } from '#foundation/base/config/topic/queue-configs.ts'
import type { MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { BoundLog } from '#foundation/env/bound-log.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import type { QueuePartitionView } from './abandoned-jobs.ts'
import { cancelJobInGroup, type CancelResponse, type JobCancellation } from './cancel-job.ts'
import { DeadLetterTopics } from './dead-letters/dead-letter-topics.ts'
import { ShareReadCache } from './delivery/read-cache.ts'
import { openRetryLimit } from './delivery/retry-limit.ts'
import { SharePartitions } from './delivery/share-partitions.ts'
import type { LongPollTimer } from './fetch/share-fetch-operation.ts'
import { ShareRequestHandler } from './fetch/share-requests.ts'
import { finishedJobsOf } from './finished-jobs.ts'
import { JobProgressReader } from './job-progress.ts'
import { describeWithFinished } from './lag-offsets.ts'
import { ShareLeaderRpc } from './leader-rpc.ts'
import { LimitGates } from './limits/limit-gates.ts'
import { JobEventTopics } from './outcomes/event-topics.ts'
import type { ShareCluster } from './ports.ts'
import { QueueRpc } from './queue-rpc.ts'
import { ReceiptLocks } from './receipts/receipt-locks.ts'
import { ReceiptRpc } from './receipts/receipt-rpc.ts'
import { sharePartitionStatsOf, type ShareGroupStats, type SharePartitionStats } from './share-stats.ts'
import {
  declareAcknowledgementMetric,
  declareShareMetrics,
  type ShareMetricSources,
  type ShareStartAndIsolation,
  shareStartAndIsolationOf,
} from './share-metrics.ts'
import { StartedJobs } from './started-jobs.ts'
import { ShareCoordinator, type SharePartitionLimit } from './state/share-coordinator.ts'
import { ShareStateAdmin } from './state/state-admin.ts'
import { ShareStateClient } from './state/state-client.ts'
import type { ShareStateReport, StateCommandResult } from './state/state-commands.ts'
import { WaitingCopies } from './waiting-copies.ts'

export interface ShareOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'host' | 'log'>
  readonly cluster: ShareCluster
  readonly partitionsMax: SharePartitionLimit
  readonly memory: MemoryBudget
  readonly longPoll: LongPollTimer
  readonly metrics: Metrics | undefined
}

/** How long a stopping node waits for its locks to be stored. It takes that long only without a majority. */
const HAND_OVER_MS_MAX = 3_000
const LISTING_REUSE_MS = 400
const HELD_WARNING_INTERVAL_MS = 3_600_000
const HELD_WARNING = 'retention keeps expired records of a queue, because they are not known to be finished'

export class ShareManager {
  readonly requests: ShareRequestHandler
  readonly state: ShareStateAdmin
  readonly coordinator: ShareCoordinator
  /** Reaches the leaders' locks for this node's HTTP callers. */
  readonly receipts: ReceiptRpc
  readonly queues: QueueRpc
  /** Tells a repeating scheduled job whether the record of its last run still waits for a consumer. */
  readonly waitingCopies: WaitingCopies
  readonly jobProgress: JobProgressReader
  readonly startedJobs: StartedJobs
  readonly #env: ShareOptions['env']
  /** The ids of the queues whose retention was reported as held in the current interval. */
  #held = { topicIds: new Set<string>(), untilMs: 0 }
  readonly #receiptLocks: ReceiptLocks
  readonly #cluster: ShareCluster
  readonly #client: ShareStateClient
  readonly #leaders: ShareLeaderRpc
  readonly #jobEvents: JobEventTopics
  readonly #cache: ShareReadCache
  readonly #partitions: SharePartitions
  #listing:
    | { readonly topicId: string; readonly untilMs: number; readonly readers: Promise<StateCommandResult> }
    | undefined

  constructor({ env, cluster, partitionsMax, memory, longPoll, metrics }: ShareOptions) {
    this.#env = env
    this.#cluster = cluster
    this.coordinator = new ShareCoordinator(env, cluster, partitionsMax, (ids) => this.#leaders.resumeDeadLetters(ids))
    this.#client = new ShareStateClient(env, cluster, this.coordinator)
    this.state = new ShareStateAdmin(cluster, this.#client)
    this.#leaders = new ShareLeaderRpc(cluster, () => this.#partitions)
    this.#jobEvents = new JobEventTopics(env, cluster, this.#leaders)
    this.#cache = new ShareReadCache(cluster.brokerConfigs()['chronik.share.read.cache.bytes'])
    const warnings = new QuietLog({ ...env, intervalMs: 10_000 })
    this.#partitions = new SharePartitions({
      env,
      cluster,
      client: this.#client,
      cache: this.#cache,
      deadLetters: new DeadLetterTopics(env, cluster, this.#leaders, this.state),
      jobEvents: this.#jobEvents,
      warnings,
      gates: new LimitGates({
        env,
        cluster,
        client: this.#client,
        warnings,
        wake: (id) => this.#partitions.reportLimits(id),
      }),
      waitingMax: openRetryLimit(env.clock, memory, () => this.#partitions.all()),
      // A new leader waits until earlier leaders have stored their record locks.
      awaitHandOver: (id, leaderEpoch) => this.queues.awaitHandOver(id, leaderEpoch),
    })
    memory.track('shareState', () =>
      [...this.#partitions.all()].reduce((sum, { waitingBytes }) => sum + waitingBytes, this.coordinator.batchBytes),
    )
    this.queues = new QueueRpc(env, cluster, this.#partitions)
    const readersOf = (topicId: string) => this.#readersOf(topicId)
    this.waitingCopies = new WaitingCopies({ env, cluster, partitions: this.#partitions, readersOf })
    this.jobProgress = new JobProgressReader({ env, cluster, partitions: this.#partitions, state: this.state })
    this.startedJobs = new StartedJobs({ env, cluster, partitions: this.#partitions, state: this.state })
    const onAcknowledged = metrics === undefined ? () => undefined : declareAcknowledgementMetric(metrics)
    this.requests = new ShareRequestHandler({
      env,
      cluster,
      longPoll,
      partitions: this.#partitions,
      leaders: this.queues,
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
    return { errorCode, partitions: await this.#statsOf(states.map((state) => ({ ...state, groupId }))) }
  }

  /**
   * Returns where all groups stand in each partition of a queue, or undefined if a share coordinator is unavailable.
   */
  async viewQueue(groupId: string, topicId: string): Promise<QueuePartitionView[] | undefined> {
    const { errorCode, states } = await this.state.listReaders(topicId)
    if (errorCode !== ErrorCode.NONE) return undefined
    const length = this.#cluster.topicById(topicId)?.partitionCount ?? 0
    const wholeLogs = Array.from({ length }, (_, partition) => ({ groupId, topicId, partition, startOffset: 0 }))
    const [logs, stats] = await Promise.all([this.#leaders.describe(wholeLogs), this.#statsOf(states)])
    const readers = Map.groupBy(stats, ({ partition }) => partition)
    return logs.map(({ logStartOffset, endOffset, skipped }, partition) => ({
      log: endOffset < 0 ? undefined : { startOffset: logStartOffset, endOffset, jobCount: endOffset - skipped },
      own: readers.get(partition)?.find((reader) => reader.groupId === groupId),
      others: readers.get(partition)?.filter((reader) => reader.groupId !== groupId) ?? [],
    }))
  }

  /** This node must lead the partition. */
  async cancelJob(request: JobCancellation): Promise<CancelResponse> {
    const response = await cancelJobInGroup(
      { cluster: this.#cluster, partitions: this.#partitions, state: this.state },
      request,
    )
    if (response === 'cancelled') await this.#jobEvents.announceRemoval(request, request.offset)
    return response
  }

  /** The group's effective configs in the topic. The group need not exist. */
  configsOf(id: { readonly groupId: string; readonly topicId: string }): ShareConfigs {
    return this.#cluster.shareConfigs(id)
  }

  /** Empty if there is none. The group need not exist. */
  deadLetterTopicOf(id: { readonly groupId: string; readonly topicId: string }): string {
    return this.configsOf(id)['errors.deadletterqueue.topic.name']
  }

  /** Like `describe` for a whole group, with the state that a backup or a cluster link copies. */
  async export(groupId: string): Promise<ShareGroupStats> {
    const listed = await this.state.list(groupId)
    const { errorCode, states } = listed.states.length === 0 ? listed : await this.state.export(groupId, listed.states)
    return { errorCode, partitions: await this.#statsOf(states.map((state) => ({ ...state, groupId }))) }
  }

  /** Like `describe`, for all groups of all queues. */
  async describeQueues(): Promise<ShareGroupStats> {
    const { errorCode, states } = await this.state.listReaders()
    return { errorCode, partitions: await this.#statsOf(states) }
  }

  /**
   * Returns how far retention may delete the records below `expired` from a queue's partition that this node leads (law
   * R10.25 in docs/laws.md).
   */
  async finishedBelow(of: ShareTopicPartition, expired: number): Promise<number> {
    const { errorCode, states } = await this.#readersOf(of.topicId)
    const source = this.#cluster.source(of)
    if (source === undefined) return 0
    const { below, reason } =
      errorCode === ErrorCode.NONE
        ? finishedJobsOf(states, of.partition, source)
        : { below: 0, reason: 'a share coordinator is not available' }
    if (below < expired && this.#isHeldWarningDue(of.topicId)) {
      this.#env.log.warn(HELD_WARNING, { topic: source.topic, partition: of.partition, reason })
    }
    return Math.min(below, expired)
  }

  #isHeldWarningDue(topicId: string): boolean {
    const nowMs = this.#env.clock.monotonicMs()
    if (nowMs >= this.#held.untilMs) this.#held = { topicIds: new Set(), untilMs: nowMs + HELD_WARNING_INTERVAL_MS }
    if (this.#held.topicIds.has(topicId)) return false
    this.#held.topicIds.add(topicId)
    return true
  }

  /** The partitions of a topic are checked one after another, and share one listing. */
  #readersOf(topicId: string): Promise<StateCommandResult> {
    const nowMs = this.#env.clock.monotonicMs()
    if (this.#listing?.topicId !== topicId || nowMs >= this.#listing.untilMs) {
      this.#listing = { topicId, untilMs: nowMs + LISTING_REUSE_MS, readers: this.state.listReaders(topicId) }
    }
    return this.#listing.readers
  }

  async #statsOf(states: readonly ShareStateReport[]): Promise<SharePartitionStats[]> {
    const leaders = await describeWithFinished({ leaders: this.#leaders, coordinators: this.state }, states)
    const figures = states.flatMap((state, i) => {
      const topic = this.#cluster.topicById(state.topicId)?.name
      const { 'errors.deadletterqueue.topic.name': deadLetterTopic, queue } = this.configsOf(state)
      const isPaused = queue?.isPaused === true
      return topic === undefined
        ? []
        : [sharePartitionStatsOf({ topic, deadLetterTopic, isPaused }, state, leaders[i]!)]
    })
    return figures.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1))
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

  /** Without `topicIds`, the configs of any share partition may have changed. */
  onConfigsChanged(topicIds?: ReadonlySet<string>): void {
    for (const partition of [...this.#partitions.all()]) {
      if (topicIds?.has(partition.id.topicId) !== false) partition.onConfigsChanged()
    }
  }

  /**
   * Stops delivering, and stores the locks. Call this before the client connections are closed, which would release
   * them.
   */
  async handOver(): Promise<void> {
    await raceTimeout(this.#env.timers, this.#partitions.close(), HAND_OVER_MS_MAX)
  }

  /** Call this after `handOver`, once the client connections are closed. */
  close(): void {
    this.requests.close()
    this.#receiptLocks.close()
    this.#client.close()
    this.coordinator.close()
  }
}
