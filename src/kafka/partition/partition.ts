// One partition as clients see it, on top of its replicated log: appends with producer state and transactions, reads
// below the high watermark, waiting readers and deletion. The log owns the data and the leadership. Every result that
// depends on leadership uses the log's role at the time of the result.

import { Bag, type BagHandle } from '#foundation/base/collections/bag.ts'
import { isRestoring, type TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { asLeaderEpoch, asOffset, type Offset } from '#foundation/base/brand.ts'
import type { RateCounter } from '#foundation/base/metrics/rate-counter.ts'
import type { Position } from '#foundation/base/position.ts'
import { isLinked, type TopicLink } from '#foundation/base/features/topic-link.ts'
import { staggerFactor } from '#foundation/base/stagger.ts'
import type { Env, Logger } from '#foundation/env/env.ts'
import type { Limiter } from '#foundation/env/limiter.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { AbortedRange, RemoteLog } from '#log/replicated-log/remote-log.ts'
import type { LogObserver, ReplicatedLog, Role } from '#log/replicated-log/replicated-log.ts'
import type { SegmentRange } from '#log/storage/store.ts'
import type { PartitionActivityObserver } from './activity-observer.ts'
import { appendRestoredBatches, type RestoredRecords } from './append-restored.ts'
import { endOfHistory } from './end-of-history.ts'
import { readBarrierErrorCode, commitErrorCode } from './errors.ts'
import { readForFetch, type PartitionFetchResult, type FetchRequest } from './fetch.ts'
import type { CompactionResult } from './compaction/compaction.ts'
import { Compactor } from './compaction/compactor.ts'
import { compactorStateOf } from './compaction/replica-state.ts'
import { checkLeader } from './leader-check.ts'
import { LinkedLog } from './linked-log.ts'
import { listOffset, type ListOffsetResult, type ListOffsetRequest } from './list-offsets.ts'
import { PartitionLogger } from './partition-logger.ts'
import type { EarlyRoll } from './retention/early-roll.ts'
import { type FinishedJobsSource, PartitionHolds, type TableProgress } from './retention/holds.ts'
import { PartitionRetention } from './retention/partition-retention.ts'
import { appendProducedBatch, type PartitionSchedules, type ProduceRequest, type ProduceResult } from './produce.ts'
import type { ProducerMemory } from './producers/producer-memory.ts'
import { ProducerTracker } from './producers/producer-tracker.ts'
import { AbortedTxnIndex } from './transactions/aborted-index.ts'
import { PartitionTransactions } from './transactions/participant.ts'
import { ReadCommittedView } from './transactions/read-committed-view.ts'
import { countMarkerAndAbortedOffsets } from './transactions/undelivered.ts'

/** A reader that waits for new data in a partition. */
export interface PartitionDataListener {
  /**
   * The high watermark, the last stable offset or the log start moved, leadership changed, or the partition closed.
   * Must not throw.
   */
  onProgress(): void
}

/** A topic's traffic through this node. All of its local partitions add to the same counters. */
export interface TopicTraffic {
  producedBytes: number
  producedRecords: number
  fetchedBytes: number
}

export interface PartitionOptions {
  readonly activity?: PartitionActivityObserver | undefined
  readonly topic: string
  /** 22 characters of URL-safe base64. */
  readonly topicId: string
  readonly index: number
  readonly log: ReplicatedLog
  readonly config: TopicConfigs
  readonly traffic: TopicTraffic
  readonly env: Pick<Env, 'clock' | 'log'>
  /** Limits concurrent producer state rebuilds across a node's partitions. */
  readonly rebuilds: Limiter
  readonly producerMemory: ProducerMemory
  /** The part of the log in tiered storage. Absent if this node has no object store. */
  readonly older?: RemoteLog
  /** The topic's cluster link, from this node's current metadata. */
  readonly link?: (topicId: string) => TopicLink | undefined
  /** How far the topic has been copied into its Iceberg table. Called only while Iceberg is enabled for the topic. */
  readonly table?: TableProgress
}

/** A node holds tens of thousands of partitions, so the components that few of them need are created on first use. */
export class Partition implements LogObserver {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly log: ReplicatedLog
  readonly older: RemoteLog | undefined
  config: TopicConfigs
  /**
   * Set before first use if this is a schedule topic, whose records are delivered to another topic when they are due.
   */
  schedules: PartitionSchedules | undefined
  /** Set for a coordinator's log, whose segments are rolled early so that compaction keeps it short. */
  earlyRoll: EarlyRoll | undefined
  /** The recent traffic through this replica. The broker's `TrafficMeter` creates and updates both. */
  producedRate: RateCounter | undefined
  fetchedRate: RateCounter | undefined
  readonly producers: ProducerTracker
  /** The last stable offset and the aborted transactions. */
  readonly stable: ReadCommittedView
  readonly traffic: TopicTraffic
  readonly #clock: Env['clock']
  readonly #abortedIndex: AbortedTxnIndex
  readonly logger: Logger
  readonly #link: PartitionOptions['link']
  #transactions: PartitionTransactions | undefined
  #linked: LinkedLog | undefined
  #compactor: Compactor | undefined
  /** Keeps expired records that an Iceberg table or a job queue still needs. */
  readonly #holds: PartitionHolds
  readonly #retention: PartitionRetention
  readonly #listeners = new Bag<PartitionDataListener>()
  readonly #stopObserving: () => void
  #closed = false
  /** On the monotonic clock. */
  readonly openedAtMs: number
  readonly activity: PartitionActivityObserver | undefined
  /** A commit beyond this offset is reported to `activity`. Undefined while no report is wanted. */
  #growthFrom: number | undefined

  constructor(options: PartitionOptions) {
    this.topic = options.topic
    this.topicId = options.topicId
    this.index = options.index
    this.log = options.log
    this.older = options.older
    this.config = options.config
    this.traffic = options.traffic
    this.#clock = options.env.clock
    this.openedAtMs = Math.round(this.#clock.monotonicMs())
    this.activity = options.activity
    this.#growthFrom = options.log.logEnd.offset
    const { log, older, rebuilds, table } = options
    const { clock } = options.env
    this.#holds = new PartitionHolds(this, clock, table)
    this.#retention = new PartitionRetention(this, clock, this.#holds)
    const logger = new PartitionLogger(options.env.log, options.topic, options.index)
    this.logger = logger
    this.#link = options.link
    const shared = { log, clock, logger, rebuilds, thresholdFactor: staggerFactor(options.index, 1 / 4) }
    const producers = new ProducerTracker({
      ...shared,
      memory: options.producerMemory,
      onLoaded: () => {
        void this.#abortedIndex.load()
        this.#wake()
      },
    })
    const index = new AbortedTxnIndex({
      ...shared,
      producers,
      memory: options.producerMemory.abortedIndexes,
      onLoaded: () => this.#wake(),
    })
    this.producers = producers
    this.#abortedIndex = index
    this.stable = new ReadCommittedView({ log, older, producers, index })
    this.#stopObserving = log.observe(this)
    void index.load()
  }

  /** The write path of a cluster link, which keeps the source's offsets. */
  get linked(): LinkedLog {
    return (this.#linked ??= new LinkedLog({
      topic: this.topic,
      index: this.index,
      log: this.log,
      clock: this.#clock,
      logger: this.logger,
      producers: this.producers,
      traffic: this.traffic,
      link: () => this.#link?.(this.topicId),
      advanceLogStart: (to) => this.#advanceLogStart(asOffset(to)),
    }))
  }

  get transactions(): PartitionTransactions {
    return (this.#transactions ??= new PartitionTransactions({
      log: this.log,
      clock: this.#clock,
      logger: this.logger,
      producers: this.producers,
      isReadOnly: () => this.isReadOnly,
      forgetCopiedProducers: () => this.#linkedIfEver?.forgetCopiedProducers(),
    }))
  }

  /** Undefined if the topic has never had a cluster link. */
  get #linkedIfEver(): LinkedLog | undefined {
    return this.#link?.(this.topicId) === undefined ? undefined : this.linked
  }

  /** See `ReadCommittedView.lastStableOffset`. Listeners are woken when it becomes known. */
  get lastStableOffset(): Offset | undefined {
    return this.stable.lastStableOffset
  }

  /** See `ReadCommittedView.abortedIn`. */
  abortedIn(from: Offset, to: Offset): readonly AbortedRange[] | Promise<readonly AbortedRange[]> {
    return this.stable.abortedIn(from, to)
  }

  /** A lower bound on the markers and aborted records in the range, which consumer lag excludes. */
  countUndelivered(from: Offset, to: Offset): Promise<number> {
    const { log, stable, producers } = this
    return countMarkerAndAbortedOffsets({ log, stable, transactionIndex: producers.state.transactionIndex }, from, to)
  }

  get role(): Role {
    return this.log.role
  }

  get isLeader(): boolean {
    return this.log.role.kind === 'leader'
  }

  /**
   * Appends one client batch. The append is synchronous, so calls keep their order in the log. For an accepted batch,
   * `onProduceCommitOutcome` reports the commit outcome.
   */
  produce(request: ProduceRequest): ProduceResult {
    const linked = this.#linkedIfEver
    linked?.forgetCopiedProducers()
    return linked?.refusal(request.records) ?? appendProducedBatch(this, request, this.#clock.nowMs())
  }

  /** Like `produce`, for batches from a restore. */
  restore(records: RestoredRecords): ProduceResult {
    const result = appendRestoredBatches(this, records)
    if (result.kind === 'accepted') this.activity?.onRestored(this)
    return result
  }

  fetch(request: FetchRequest): PartitionFetchResult | Promise<PartitionFetchResult> {
    this.earlyRoll?.noteRead()
    this.noteWantedOffset(request.fetchOffset)
    return readForFetch(this, request)
  }

  /** Call with the next offset that a consumer wants, which may have been deleted. */
  noteWantedOffset(offset: number): void {
    if (offset < this.log.logStart && !this.#closed) this.activity?.onSkipped(this, offset, this.log.logStart)
  }

  reportNextGrowth(): void {
    this.#growthFrom = this.log.highWatermark
  }

  listOffset(request: ListOffsetRequest): Promise<ListOffsetResult> {
    this.earlyRoll?.noteRead()
    return listOffset(this, request)
  }

  /**
   * KIP-320: the end offset of the largest epoch ≤ the requested one, or (-1, -1) if none is known, as in Kafka.
   * Clients reset their position on (-1, -1), and another leader may have started that epoch, so leadership is
   * confirmed first (law R9 in docs/laws.md).
   */
  async endOfEpoch(request: {
    readonly leaderEpoch: number
    readonly currentLeaderEpoch: number
    readonly reportsOnlyLosses?: boolean
  }): Promise<{ readonly error: ErrorCode; readonly leaderEpoch: number; readonly endOffset: number }> {
    const refused = checkLeader(this.log.role, request.currentLeaderEpoch)
    if (refused !== ErrorCode.NONE) return { error: refused, leaderEpoch: -1, endOffset: -1 }
    const [epoch, logEnd] = [asLeaderEpoch(request.leaderEpoch), this.log.logEnd.offset]
    const end = this.log.epochs.endOf(epoch, logEnd)
    if (end === undefined) return { error: await this.confirmLeadership(), leaderEpoch: -1, endOffset: -1 }
    const historyEnd = request.reportsOnlyLosses ? endOfHistory(this.log.epochs, epoch, logEnd) : undefined
    return { error: ErrorCode.NONE, leaderEpoch: end.epoch, endOffset: historyEnd ?? end.end }
  }

  /**
   * DeleteRecords. An `offset` of -1 means the high watermark. Returns the new log start offset once a majority has it.
   */
  async deleteRecords(offset: number): Promise<{ readonly error: ErrorCode; readonly logStart: number }> {
    const refused = checkLeader(this.log.role, -1)
    if (refused !== ErrorCode.NONE) return { error: refused, logStart: -1 }
    // Confirm leadership first, because the high watermark of a new or deposed leader may be below acknowledged
    // records.
    const unconfirmed = await this.confirmLeadership()
    if (unconfirmed !== ErrorCode.NONE) return { error: unconfirmed, logStart: -1 }
    const to = offset === -1 ? this.log.highWatermark : asOffset(offset)
    // As in Kafka, a compact-only topic rejects DeleteRecords. It is allowed without any cleanup policy, and for
    // records that are only in tiered storage because the topic used to be tiered.
    const policy = this.config['cleanup.policy']
    const isCompacted = policy.includes('compact') && !policy.includes('delete')
    const isKept = isCompacted && (to <= this.log.logStart || to > this.log.localStart)
    // Linked topics always reject DeleteRecords. A restore may use it on any other topic, to reproduce the original log
    // start offset.
    const isRefused = isKept || this.config['chronik.deletion.protection']
    if (isLinked(this.#link?.(this.topicId)) || (isRefused && !this.isRestoring)) {
      return { error: ErrorCode.POLICY_VIOLATION, logStart: -1 }
    }
    if (to < 0 || to > this.log.highWatermark) {
      return { error: ErrorCode.OFFSET_OUT_OF_RANGE, logStart: -1 }
    }
    const error = await this.#advanceLogStart(to)
    return { error, logStart: error === ErrorCode.NONE ? this.log.logStart : -1 }
  }

  async #advanceLogStart(to: Offset): Promise<ErrorCode> {
    // Wait even if this replica's log start is already there, because an earlier request may not have reached a
    // majority (law R10).
    if (to <= this.log.logStart) return commitErrorCode(await this.log.advanceLogStart(to))
    const areKept = await this.producers.ensureSnapshotCovers(to)
    // A closed partition saves no producer snapshot, so its log start must stay.
    const lost = this.#closed ? ErrorCode.NOT_LEADER_OR_FOLLOWER : checkLeader(this.log.role, -1)
    if (lost !== ErrorCode.NONE) return lost
    if (!areKept) return ErrorCode.KAFKA_STORAGE_ERROR
    return commitErrorCode(await this.log.advanceLogStart(to))
  }

  /** Confirms leadership with a majority, for responses that must not be stale (law R9). */
  async confirmLeadership(): Promise<ErrorCode> {
    return readBarrierErrorCode(await this.log.readBarrier())
  }

  /** See `PartitionRetention.apply`. */
  applyRetention(jobs?: FinishedJobsSource): Promise<boolean> {
    return this.#retention.apply(jobs)
  }

  /** How long retention or compaction has been waiting for the topic's Iceberg table. Undefined if neither waits. */
  get heldMs(): number | undefined {
    return this.#holds.heldMs
  }

  get isClosed(): boolean {
    return this.#closed
  }

  get isRestoring(): boolean {
    return isRestoring(this.config)
  }

  /** Only a restore or a cluster link appends to the log. */
  get isReadOnly(): boolean {
    return this.isRestoring || isLinked(this.#link?.(this.topicId))
  }

  get isTiered(): boolean {
    return this.config['remote.storage.enable']
  }

  /** Frees space on a full disk by compaction, or by deleting some local segments that are also in tiered storage. */
  async freeDiskSpace(): Promise<void> {
    if (this.isCompacted && this.earlyRoll === undefined) this.#compactor?.onDiskFull()
    await this.#retention.releaseForFullDisk()
  }

  get isCompacted(): boolean {
    return this.config['cleanup.policy'].includes('compact')
  }

  /** Compacts this replica's sealed segments, if the topic is compacted and enough of them is dirty. */
  async compact(pause: () => Promise<void>, memoryBytesMax?: number): Promise<CompactionResult | undefined> {
    const allow = (due: Offset): Offset => this.#holds.compactionEnd(due)
    return (await this.#readyCompactor())?.run(this.config, pause, () => this.isCompacted, allow, memoryBytesMax)
  }

  /** See `Compactor.dueBytes`. */
  async compactionDueBytes(): Promise<number> {
    return (await this.#readyCompactor())?.dueBytes(this.config, (due) => this.#holds.compactionEnd(due)) ?? 0
  }

  async #readyCompactor(): Promise<Compactor | undefined> {
    if (this.#closed || !this.isCompacted || this.isRestoring) return undefined
    if (this.lastStableOffset === undefined) await this.stable.load()
    const env = { clock: this.#clock, log: this.logger }
    this.#compactor ??= new Compactor(this.log, env, compactorStateOf(this, this.#abortedIndex))
    return this.#compactor
  }

  /**
   * Call periodically, so that a restart has little to replay even after a kill. Returns true if it began to write a
   * file.
   */
  checkpoint(): boolean {
    const savesSnapshot = this.producers.snapshotIfIdle()
    const savesIndex = this.#abortedIndex.maintain()
    return savesSnapshot || savesIndex
  }

  /** Wakes `listener` on every progress until it is removed. */
  addListener(listener: PartitionDataListener): BagHandle<PartitionDataListener> {
    return this.#listeners.add(listener)
  }

  removeListener(placed: BagHandle<PartitionDataListener>): void {
    this.#listeners.remove(placed)
  }

  /** Stops observing the log and wakes the waiters. Call it while the log is open, so that producer state is saved. */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.schedules?.close()
    this.activity?.onClosed(this)
    this.#abortedIndex.close()
    this.producers.close()
    this.#stopObserving()
    // Keep the log start from moving while the log outlives this partition, because no producer snapshot could be saved
    // first (law R10).
    this.log.observe({ beforeLogStart: () => new Promise<void>(() => {}) })
    this.#wake()
  }

  // ── As the log's observer ──────────────────────────────────────────────────────────────────────────────────────────

  onAppended(batches: Uint8Array): void {
    this.#abortedIndex.onAppended(batches)
    this.producers.onAppended(batches)
  }

  onReplicated(batches: Uint8Array): void {
    this.onAppended(batches)
  }

  onTruncated(to: Position): void {
    this.producers.onTruncated(to)
    this.#abortedIndex.onTruncated(to)
    this.#compactor?.onTruncated(to.offset)
    this.#growthFrom &&= Math.min(this.#growthFrom, to.offset)
  }

  onCommitted(): void {
    this.producers.onCommitted()
    this.#abortedIndex.onCommitted()
    const from = this.#growthFrom
    if (from !== undefined && this.log.highWatermark > from) {
      this.#growthFrom = undefined
      this.activity?.onGrowth(this, from)
    }
    this.#wake()
  }

  beforeLogStart(offset: Offset): Promise<void> | undefined {
    return this.producers.beforeLogStart(offset)
  }

  snapshotWanted(): boolean {
    return this.producers.snapshotWanted()
  }

  onSnapshot(): void {
    this.producers.onSnapshot()
  }

  onRoleChanged(): void {
    this.producers.onRoleChanged()
    this.#wake()
  }

  onLogStartChanged(): void {
    const { log, producers } = this
    const open = this.isLeader && producers.isLoaded ? producers.state.transactionIndex.oldestOpen : undefined
    if (open !== undefined && open.firstOffset < log.logStart) {
      const message = 'records of an open transaction were deleted; if it commits, consumers get only the rest of it'
      this.logger.warn(message, { firstOffset: open.firstOffset, logStartOffset: log.logStart })
    }
    this.#wake()
  }

  /** Whether local segments may be deleted once tiered storage has them. */
  allowsRelease(): boolean {
    return !this.isCompacted
  }

  remoteEnd(): Offset | undefined {
    return this.isCompacted ? undefined : this.#retention.remoteEnd()
  }

  verifyRemote({ from, to }: SegmentRange): Promise<Offset> {
    return this.older?.verifiedUpTo(from, to) ?? Promise.resolve(from)
  }

  onClosed(): void {
    this.close()
  }

  #wake(): void {
    if (this.#listeners.size > 0) this.#listeners.forEach((listener) => listener.onProgress())
  }
}
