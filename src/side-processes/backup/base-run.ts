// Keeps one base up to date. Fetched pieces collect in a draft, which is uploaded as a chunk every few seconds.
//
// Group offsets and cuts must not get ahead of the records. Each therefore waits in a gate until the records before it
// have been fetched. A `complete` cut is one for which every partition could be read.

import { messageOfError } from '#foundation/base/error-text.ts'
import { ClientError } from '#clients/client/client-error.ts'
import type { ClientEnv } from '#clients/client/client-env.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { isTopicIncludedInBackup } from '#kafka/controller/internal-topics.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import type { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import type { BackupCounters } from './backup-counts.ts'
import { BackupFollower } from './backup-follower.ts'
import { BackupIncomplete, type BackupProblem, LACKS_KEY } from './backup-problems.ts'
import { clusterOfBackup } from './bases.ts'
import { type ChainTail, openChainTail } from './chain.ts'
import { ChunkChainWriter } from './chain-writer.ts'
import { ChunkDraft } from './chunk-draft.ts'
import {
  type BackedUpClusterMetadata,
  MetadataTooNewError,
  metadataFromSnapshotParts,
  type MetadataSource,
  PendingClusterState,
  readBootIds,
} from './cluster-state.ts'
import { type Coverage, recordsUpToMsOf, shapeOf, stalePartitionsOf, toStaleTopics } from './coverage.ts'
import { CutGate } from './cuts/cut-gate.ts'
import { CutPoller } from './cuts/cut-poller.ts'
import { TopicDefaultsPoller } from './defaults-poller.ts'
import { readEarlierOffsets } from './earlier-runs.ts'
import { PointInTimeBackupView } from './open-backup.ts'
import { OffsetsGate } from './offsets-gate.ts'
import { GroupOffsetsPoller } from './offsets-poller.ts'
import { StoreRetrier } from './store-retrier.ts'
import { Condition } from '#foundation/env/condition.ts'
import { MetadataOrder } from './metadata-order.ts'
import { TopicCleanups } from './topic-cleanup.ts'

/** How often a chunk is written, provided there is new data. */
const INTERVAL_MS = 3_000
/** An idle backup writes an empty chunk this often, to record that it is still up to date. */
const IDLE_MS = 60_000
/** Limit on the fetched data buffered while the previous chunk uploads, not counting one fetch in flight per broker. */
const CHUNK_BYTES = 32 * 1024 * 1024
const METADATA_POLL_MS = 2_000
/**
 * A one-shot run can end only after a metadata read and a fetch that began `STALE_MS` after its start. It makes both
 * more often at first, so that a run with little to copy ends soon after that.
 */
const HURRY = { forMs: 4_000, pollMs: 250 }
/**
 * Boot ids reveal node restarts. They are read less often than the metadata, because the cluster status visits every
 * partition.
 */
const BOOT_IDS_POLL_MS = 10_000
/**
 * The safety margin subtracted from `upToMs`, because a deposed leader may wrongly report "no new records" for this
 * long.
 */
const STALE_MS = 2_000
const LOG_INTERVAL_MS = 60_000
/** On shutdown, the time allowed for uploading the data already fetched. */
const SHUTDOWN_GRACE_MS = 10_000

export interface BackupBaseOptions {
  readonly env: ClientEnv & Pick<Env, 'log'>
  readonly cluster: Cluster
  readonly store: ObjectStore
  readonly name: string
  readonly metadata: MetadataSource
  /** Encrypts the secrets. If absent, secrets are not backed up. */
  readonly sealer?: SecretSealer | undefined
  readonly counts: BackupCounters
  /**
   * A partition or the group offsets become a persistent problem after being unreadable for this long. If absent, they
   * never do.
   */
  readonly fetchTimeoutMs?: number
  /** True if someone waits for the run to end. */
  readonly isOneShot?: boolean
  /** For tests. */
  readonly cutIntervalMs?: number
}

export class BackupBaseRun {
  readonly #options: BackupBaseOptions
  readonly #writer: ChunkChainWriter
  readonly #follower: BackupFollower
  readonly #defaults: TopicDefaultsPoller
  readonly #offsets: GroupOffsetsPoller
  readonly #retrier: StoreRetrier
  readonly #parts: PendingClusterState
  readonly #gate: OffsetsGate
  readonly #cutGate: CutGate
  readonly #cuts: CutPoller
  /** Rate-limits warnings about transient failures, which repeat while the failure lasts. */
  readonly #quietLog: QuietLog
  readonly #failure = Promise.withResolvers<never>()
  /** `#bufferSpace` is woken when the buffer has space again, and `#due` when there is something to write. */
  readonly #bufferSpace = new Condition()
  readonly #due = new Condition()
  readonly #ending = new Condition()
  readonly #written = new Condition()
  readonly #hurriesUntilMs: number
  #draft = new ChunkDraft()
  #metadataOffset: number
  /** Every topic that existed at this monotonic time is being followed. */
  #topicsUpToMs: number
  /** Topic ids by topic name. */
  #topicIds: ReadonlyMap<string, string> = new Map()
  /** The topics that a restore or a cluster link has filled, whose logs may begin at any offset. */
  #importedTopicIds: ReadonlySet<string> = new Set()
  readonly #cleanups = new TopicCleanups()
  /**
   * True once offsets that this run read are in the store. Those of an earlier run may lack groups that it was not
   * authorized to read.
   */
  #hasStoredOwnOffsets = false
  #storedCoverage: Coverage | null
  /**
   * When this run's last stored cut of all partitions was taken. Before it has one: when it first wrote to a complete
   * base.
   */
  #storedCutMs: number | undefined
  #storedRecordsMs = -Infinity
  /** Why the last read of the metadata failed. */
  #metadataFailure: string | undefined
  /** True if the cluster got its first user after this run began. The records are still backed up. */
  #lacksKey = false
  #hasDefaults: boolean
  #isEnding = false

  private constructor(
    options: BackupBaseOptions,
    writer: ChunkChainWriter,
    first: BackedUpClusterMetadata,
    tail: ChainTail | undefined,
  ) {
    const { env, cluster, counts } = options
    this.#options = options
    this.#writer = writer
    this.#hurriesUntilMs = options.isOneShot === true ? env.clock.monotonicMs() + HURRY.forMs : -Infinity
    this.#quietLog = new QuietLog({ ...env, intervalMs: LOG_INTERVAL_MS })
    this.#parts = new PendingClusterState(options.sealer, env.random)
    this.#storedCoverage = tail?.head.index.coverage ?? null
    this.#gate = new OffsetsGate(this.#parts, this.#storedCoverage)
    this.#cutGate = new CutGate(writer.positions)
    this.#retrier = new StoreRetrier(env, () => counts.storeFailures.add())
    this.#metadataOffset = first.offset
    this.#failure.promise.catch(() => undefined)
    const storedDefaults = tail && new PointInTimeBackupView(options.store, tail).topicDefaults
    this.#follower = new BackupFollower({
      cleanupOf: (id) => this.#cleanups.of(id, this.#defaults.ofEarliestCleaner ?? storedDefaults),
      expectsEveryRecord: (id) => writer.upToMs >= 0 && !this.#importedTopicIds.has(id),
      cluster,
      log: env.log,
      fetchTimeoutMs: options.fetchTimeoutMs ?? Infinity,
      fetchWaitMs: () => this.#hurriedPollMs,
      room: () => this.#bufferSpace.until(() => this.#isEnding || this.#draft.bytes < CHUNK_BYTES),
      take: (piece, of, readUpToMs) => {
        counts.missed.add(piece.missed)
        this.#cutGate.take(of, { ...piece, ...this.#draft.take(piece) }, readUpToMs - STALE_MS)
        if (this.#draft.bytes >= CHUNK_BYTES) this.#due.wake()
      },
      failed: (error) => this.#failure.reject(error),
    })
    this.#hasDefaults = writer.hasTopicDefaults
    this.#defaults = new TopicDefaultsPoller({
      cluster,
      log: env.log,
      take: (defaults) => {
        this.#parts.takeTopicDefaults(defaults)
        this.#hasDefaults = true
      },
      failed: (error) => this.#failure.reject(error),
    })
    const { clock } = env
    this.#offsets = new GroupOffsetsPoller({
      cluster,
      quietLog: this.#quietLog,
      timeoutMs: options.fetchTimeoutMs ?? Infinity,
      topicIds: () => this.#topicIds,
      readStored: () => readEarlierOffsets(options.store, options.name, tail),
      take: (reading) => this.#gate.hold(reading, clock.monotonicMs()),
      failed: (error) => this.#failure.reject(error),
    })
    this.#cuts = new CutPoller({
      cluster,
      gate: this.#cutGate,
      intervalMs: options.cutIntervalMs,
      offsets: this.#offsets,
      fetchedUpToMs: () => this.#follower.progress().currentMs,
      failed: (error) => this.#failure.reject(error),
    })
    const sinceMsOf = (upToMs: number): number =>
      upToMs < 0 ? -Infinity : clock.monotonicMs() - Math.max(0, clock.nowMs() - upToMs - STALE_MS)
    const stale = stalePartitionsOf(this.#storedCoverage).map(
      (partition) => [fetchPositionKey(partition), sinceMsOf(partition.upToMs)] as const,
    )
    this.#topicsUpToMs = sinceMsOf(tail === undefined ? -1 : recordsUpToMsOf(tail.head.index))
    this.#takeMetadata(first, this.#topicsUpToMs, new Map(stale))
  }

  /**
   * Opens the new or existing base in `folder`. Throws ObjectStoreError, or ClientError if the backup belongs to
   * another cluster or needs a key.
   */
  static async open(options: BackupBaseOptions, folder: string): Promise<BackupBaseRun> {
    const { metadata, store, env, sealer } = options
    const secrets = sealer !== undefined
    const first = await metadata.read({ after: undefined, secrets })
    if (first === undefined) throw new Error('the cluster returned no metadata')
    if (first.lacksKey === true) throw new ClientError('invalid', LACKS_KEY.text)
    const { clusterId } = first
    const leavesOutSecrets = !secrets
    const tail = await openChainTail(store, folder)
    const writer = new ChunkChainWriter({ store, env, folder, clusterId, leavesOutSecrets }, tail)
    // Refuse to write into another cluster's backup. A restore uses the newest copy, so ours would hide the existing
    // ones.
    const owner = writer.clusterId === clusterId ? await clusterOfBackup(store, options.name) : writer.clusterId
    if (owner !== undefined && owner !== clusterId) {
      const message = `backup "${options.name}" belongs to cluster ${owner}, but this is cluster ${clusterId}: use another --name`
      throw new ClientError('invalid', message)
    }
    const run = new BackupBaseRun(options, writer, first, tail)
    await run.#readBootIds()
    return run
  }

  /** Every record acknowledged before this wall-clock time is in the store. -1 until the first copy is complete. */
  get upToMs(): number {
    const isIdle = this.#draft.isEmpty && this.#parts.isEmpty && this.#writer.upToMs >= 0
    return isIdle && !this.#writer.isWriting ? this.#takenUpToMs : this.#writer.upToMs
  }

  get partitions(): number {
    return this.#follower.size
  }

  /** What is not being backed up at the moment. */
  get problems(): readonly BackupProblem[] {
    const failure = this.#metadataFailure
    const text = `new topics and configs are not backed up, because the metadata can't be read: ${failure}`
    const metadata: BackupProblem[] = failure === undefined ? [] : [{ text, isLasting: false }]
    if (this.#lacksKey) metadata.push(LACKS_KEY)
    const groups = new Map([...this.#offsets.problems, ...this.#gate.skipped].map((problem) => [problem.text, problem]))
    return [...metadata, ...groups.values(), ...this.#follower.problems, ...this.#cuts.problems]
  }

  /**
   * How much older the last stored cut is than the last stored records. Undefined if this run needs no cut, or its copy
   * is new.
   */
  get cutAgeMs(): number | undefined {
    if (!this.#cuts.isNeeded || this.#storedCutMs === undefined) return undefined
    return Math.max(0, this.#storedRecordsMs - this.#storedCutMs)
  }

  /** How long reading the groups' offsets has been failing. */
  get offsetsFailingMs(): number {
    return this.#offsets.failingMs
  }

  /**
   * Runs until `end` is called or every record acknowledged before `untilMs` is in the store. Throws BackupIncomplete
   * if only persistent problems prevent that.
   */
  async run(untilMs = Infinity): Promise<void> {
    void this.#followMetadata()
    void this.#cuts.run()
    void this.#cuts.untilStarted().then(() => this.#offsets.run())
    this.#defaults.start()
    try {
      await Promise.race([this.#write(untilMs), this.#failure.promise])
    } finally {
      this.#stopReading()
    }
  }

  /**
   * Waits until the store has every record acknowledged before `upToMs` (by default, a complete copy) and group offsets
   * that this run has read, or until the run ends.
   */
  async complete(upToMs = 0): Promise<void> {
    const isThere = (): boolean => this.#isEnding || (this.#hasStoredOwnOffsets && this.upToMs >= upToMs)
    // Poll as well, because an idle run advances `upToMs` without writing.
    while (!isThere()) await this.#written.until(isThere, INTERVAL_MS, this.#options.env)
  }

  /**
   * Waits until a stale partition or unreadable offsets keep this copy from becoming complete. Returns false if the run
   * ends first.
   */
  async untilHeldBack(): Promise<boolean> {
    const isHeldBack = (): boolean => this.#writer.upToMs < 0 && (this.#storedCoverage?.recordsUpToMs ?? -1) >= 0
    await this.#written.until(() => this.#isEnding || isHeldBack())
    return isHeldBack()
  }

  /** Makes `run` return once the data already fetched has been written. */
  end(): void {
    this.#retrier.setDeadline(SHUTDOWN_GRACE_MS)
    this.#stopReading()
  }

  get #hurriedPollMs(): number | undefined {
    return this.#options.env.clock.monotonicMs() < this.#hurriesUntilMs ? HURRY.pollMs : undefined
  }

  #stopReading(): void {
    this.#isEnding = true
    this.#follower.close()
    this.#defaults.close()
    this.#offsets.close()
    this.#cuts.close()
    for (const condition of [this.#bufferSpace, this.#due, this.#ending, this.#written]) condition.wake()
  }

  async #write(untilMs: number): Promise<void> {
    const { clock } = this.#options.env
    let writtenMs = clock.monotonicMs()
    const isDone = (): boolean =>
      this.#gate.hasOwnSafe && this.#readUpToMs >= untilMs && !this.#cuts.isAwaited('complete')
    const isOver = (): boolean => this.#isEnding || isDone() || this.#isBlocked(untilMs)
    let lasting: readonly BackupProblem[] = []
    for (let isLast = false; !isLast;) {
      const isFull = (): boolean => this.#draft.bytes >= CHUNK_BYTES
      await this.#due.until(() => isOver() || isFull(), INTERVAL_MS, this.#options.env)
      this.#releaseOffsetsAndCuts()
      isLast = isOver()
      if (isLast && !this.#isEnding) lasting = this.problems.filter(({ isLasting }) => isLasting)
      const coverage = this.#coverage()
      const isReshaped = !this.#writer.isEmpty && shapeOf(coverage) !== shapeOf(this.#storedCoverage)
      const isNews = !this.#draft.isEmpty || !this.#parts.isEmpty || isReshaped || this.#cutGate.isNews
      if (!isNews && !isLast && clock.monotonicMs() - writtenMs < IDLE_MS) continue
      writtenMs = clock.monotonicMs()
      await this.#writeChunk(coverage)
    }
    if (lasting.length > 0) throw new BackupIncomplete(lasting)
  }

  /** Whether everything up to `untilMs` has been read, except data that a persistent problem blocks. */
  #isBlocked(untilMs: number): boolean {
    if (untilMs === Infinity) return false
    const { clock } = this.#options.env
    const { upToMs, readableUpToMs } = this.#follower
    const wantedMs = clock.monotonicMs() - (clock.nowMs() - untilMs) + STALE_MS
    if (Math.min(readableUpToMs, this.#topicsUpToMs) < wantedMs) return false
    return this.#offsets.isRefused || (upToMs < wantedMs && this.#gate.hasOwnLatest && !this.#cuts.isAwaited('any'))
  }

  async #writeChunk(coverage: Coverage): Promise<void> {
    const { counts, env } = this.#options
    const upToMs = this.#takenUpToMs
    const hasOwnOffsets = this.#gate.hasOwnSafe
    const draft = this.#draft
    this.#draft = new ChunkDraft()
    this.#bufferSpace.wake()
    // `persist` retries an upload while the object store is unavailable.
    const { persist } = this.#retrier
    const writtenBefore = this.#writer.written
    // The first chunk alone never completes a copy. If this process is killed and that upload lands late, a complete
    // copy would hide the older one, which the next process has continued meanwhile.
    const isSplit = this.#writer.isEmpty && Math.max(upToMs, coverage.recordsUpToMs) >= 0
    const whole = { upToMs, coverage, persist }
    const parts = { ...this.#parts.drain(), ...this.#cutGate.drain(), expectsCuts: true }
    const sealedMs = env.clock.nowMs()
    await this.#writer.write(draft, parts, isSplit ? { upToMs: -1, persist } : whole)
    if (isSplit) await this.#writer.write(new ChunkDraft(), {}, whole)
    this.#storedCoverage = coverage
    this.#hasStoredOwnOffsets = hasOwnOffsets
    if (parts.cut?.isPartial === false) this.#storedCutMs = parts.cut.atMs
    else if (this.#writer.upToMs >= 0) this.#storedCutMs ??= sealedMs
    if (draft.bytes > 0) this.#storedRecordsMs = sealedMs
    this.#written.wake()
    counts.chunks.add(this.#writer.written - writtenBefore)
    counts.recordBytes.add(draft.bytes)
  }

  /** Every record acknowledged before this wall-clock time has been fetched: it is buffered or already in the store. */
  get #takenUpToMs(): number {
    return Math.max(this.#writer.upToMs, this.#readUpToMs)
  }

  /**
   * Every record acknowledged before this wall-clock time has been fetched by this run; -1 if unknown. It ignores the
   * time stored by earlier runs, which is wrong if the clock was set back.
   */
  get #readUpToMs(): number {
    const hasOffsets = this.#gate.hasOwnSafe || this.#writer.state.offsets !== null
    // A restore prefers the newest complete base, so this one must not become complete before it has a cut.
    const lacksCut = this.#writer.upToMs < 0 && this.#cuts.isAwaited('complete')
    return hasOffsets && this.#hasDefaults && !lacksCut ? this.#wallMsOf(this.#followedUpTo(this.#follower.upToMs)) : -1
  }

  /**
   * Every record acknowledged before the returned monotonic time is buffered or in the store, for partitions read up to
   * `fetchedMs`.
   */
  #followedUpTo(fetchedMs: number): number {
    return Math.min(fetchedMs, this.#topicsUpToMs) - STALE_MS
  }

  #wallMsOf(monotonicMs: number): number {
    const { clock } = this.#options.env
    return monotonicMs === -Infinity ? -1 : Math.floor(clock.nowMs() - (clock.monotonicMs() - monotonicMs))
  }

  /** What the backup covers once the buffered data is written. */
  #coverage(): Coverage {
    const { stale, currentMs } = this.#follower.progress()
    const upToMsOf = (fetchedMs: number): number => this.#wallMsOf(this.#followedUpTo(fetchedMs))
    const { offsets, latestOffsets } = this.#writer.state
    const hasOffsets = this.#gate.hasOwnLatest || (latestOffsets ?? offsets) !== null
    const isRestorable = this.#hasDefaults && (hasOffsets || this.#offsets.isFailing) && !this.#cuts.isAwaited('any')
    const wasRestorable = (this.#storedCoverage?.recordsUpToMs ?? -1) >= 0
    return {
      recordsUpToMs: isRestorable || wasRestorable ? upToMsOf(currentMs) : -1,
      staleTopics: toStaleTopics(
        stale.map(({ topicId, partition, upToMs }) => ({ topicId, partition, upToMs: upToMsOf(upToMs) })),
      ),
      ...this.#gate.ages,
    }
  }

  #releaseOffsetsAndCuts(): void {
    const { currentMs } = this.#follower.progress()
    const progress = { allMs: this.#followedUpTo(this.#follower.upToMs), currentMs: this.#followedUpTo(currentMs) }
    this.#gate.release(progress)
    this.#cutGate.release(progress)
  }

  #takeMetadata(copied: BackedUpClusterMetadata, sinceMs: number, staleSinceMs?: ReadonlyMap<string, number>): void {
    const metadata = metadataFromSnapshotParts([copied.open])
    const topics = [...metadata.topics.values()]
    this.#cuts.takeMetadata(metadata)
    this.#metadataOffset = copied.offset
    this.#lacksKey = copied.lacksKey === true
    this.#parts.takeMetadata(copied)
    const followed = topics
      .filter(isTopicIncludedInBackup)
      .map(({ name, id, partitions }) => ({ name, id, partitions: partitions.length }))
    this.#topicIds = new Map(followed.map(({ name, id }) => [name, id]))
    const imported = topics.filter(({ id, configs }) => metadata.links.has(id) || configs.has('chronik.restored.from'))
    this.#importedTopicIds = new Set(imported.map(({ id }) => id))
    this.#cleanups.takeMetadata(metadata, this.#options.env.clock.monotonicMs())
    this.#writer.positions.keepOnly(new Set(followed.map(({ id }) => id)))
    this.#follower.follow(followed, this.#writer.positions, sinceMs, staleSinceMs)
  }

  async #readBootIds(): Promise<void> {
    try {
      this.#parts.takeBootIds(await readBootIds(this.#options.metadata))
    } catch (error) {
      this.#quietLog.warn('failed to read the cluster status, without which --keep may keep old copies', {
        reason: messageOfError(error),
      })
    }
  }

  async #followMetadata(): Promise<void> {
    const order = new MetadataOrder()
    const { env, metadata, sealer } = this.#options
    let bootIdsMs = env.clock.monotonicMs()
    while (!this.#isEnding) {
      const askedMs = env.clock.monotonicMs()
      try {
        const secrets = sealer !== undefined
        const copied = await metadata.read({ after: this.#metadataOffset, secrets })
        const known = this.#metadataOffset
        const isNewer = order.replaces({ offset: copied?.offset ?? known, known }, askedMs) && copied !== undefined
        if (isNewer && !this.#isEnding) this.#takeMetadata(copied, this.#topicsUpToMs)
        if (copied === undefined || isNewer) this.#topicsUpToMs = askedMs
        this.#metadataFailure = undefined
        this.#releaseOffsetsAndCuts()
        // Wake the writer, which may have been waiting only for this metadata read.
        this.#due.wake()
        if (askedMs - bootIdsMs >= BOOT_IDS_POLL_MS) {
          bootIdsMs = askedMs
          await this.#readBootIds()
        }
      } catch (error) {
        order.onFailure()
        // Stop if the metadata format is too new, because the backup would otherwise miss new topics while reporting no
        // lag.
        if (error instanceof MetadataTooNewError) return this.#failure.reject(error)
        const reason = messageOfError(error)
        this.#metadataFailure = reason
        this.#quietLog.warn('failed to read the cluster metadata over HTTP; retrying', { reason })
      }
      await this.#ending.until(() => this.#isEnding, this.#hurriedPollMs ?? METADATA_POLL_MS, env)
    }
  }
}
