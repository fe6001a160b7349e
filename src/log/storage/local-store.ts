// Implements `Store` (`store.ts`) on a data directory. It owns the logs, and connects them to the components that they
// share, such as the journal, the tail cache and the accounting of disk space.

import { assert } from '#foundation/base/assert.ts'
import { InternPool } from '#foundation/base/collections/intern-pool.ts'
import type { LogId } from '#foundation/base/brand.ts'
import { originalDirectoryId } from '#foundation/base/directory-id.ts'
import { JournalCommitter } from './journal/committer.ts'
import { BulkWrites } from './segments/bulk-writes.ts'
import { FileCache } from './segments/file-cache.ts'
import { IdentityFile } from './directory/identity-file.ts'
import type { ScrubTarget } from './scrub/scrub-target.ts'
import { FlushBatcher } from './journal/flush-batcher.ts'
import { IndexStore } from './indexes/index-store.ts'
import { EMPTY_LOG_DESCRIPTOR } from './journal/journal-record.ts'
import type { JournalSlots } from './journal/journal-slots.ts'
import { JournalWriter } from './journal/journal-writer.ts'
import { Log } from './log/log.ts'
import type { LogStoreCallbacks } from './log/log-store-callbacks.ts'
import { LogFiles } from './segments/log-files.ts'
import { fitLogFolderName } from './segments/log-folder.ts'
import { LogReadPath } from './log/log-reads.ts'
import { JournaledLogState } from './journal/log-state.ts'
import { JournalMaintenance } from './journal/maintenance.ts'
import { ReadAheadCache } from './cache/read-ahead.ts'
import type { JournaledNodeState } from './journal/node-state.ts'
import { CLOSE_WRITEBACK_MS_MAX, type StoreEnv, type StoreOptions } from './options.ts'
import type { OpenedDirectory } from './recovery/recovery.ts'
import type { ReconciledFiles } from './recovery/match-files.ts'
import { SegmentRepairs } from './recovery/repair.ts'
import { CleanerCheckpoints } from './segments/cleaner-checkpoints.ts'
import { CompactionRewrites } from './segments/rewrites.ts'
import { SegmentReader } from './segments/segment-reader.ts'
import { SegmentRollScheduler } from './segments/segment-rolls.ts'
import { SegmentWriter } from './segments/segment-writer.ts'
import { SideFiles } from './log/side-files.ts'
import { DiskSpaceManager } from './directory/space.ts'
import {
  LOG_DESCRIPTOR_BYTES_MAX,
  StoreError,
  type CreateLogOptions,
  type LogPriority,
  type Store,
  type StoredHardState,
  type StoredLog,
  type StoreStats,
} from './store.ts'
import type { LatestLevelSupportTimer } from './directory/level-age.ts'
import type { ReplacedDirectories } from './directory/replaced-directories.ts'
import { journalMetrics } from './storage-metrics.ts'
import { writeDataLossMarker, clearDataLossMarker } from './recovery/data-loss-marker.ts'
import { LogTail } from './cache/log-tail.ts'
import { TailCache } from './cache/tail-cache.ts'
import { mergeReplicaTombstones } from './journal/tombstone.ts'
import { WritebackScheduler } from './cache/writebacks.ts'
import { logCallbacksOf } from './log-callbacks.ts'

export class LocalStore implements Store {
  readonly directoryId: string
  /** The id that other nodes see. It differs from `directoryId` if this directory has replaced a lost one. */
  readonly advertisedId: string
  readonly replacedDirectories: ReplacedDirectories
  readonly levelAge: LatestLevelSupportTimer
  readonly generation: number
  readonly recoveredLsn: number
  #suspect: boolean
  readonly #identity: IdentityFile
  readonly #env: StoreEnv
  readonly #options: StoreOptions
  readonly #directory: string
  readonly #lock: { release(): Promise<void> }
  readonly #state: JournaledNodeState
  readonly #slots: JournalSlots
  readonly #writer: JournalWriter
  readonly #files: FileCache
  readonly #indexes: IndexStore
  readonly #segments: SegmentWriter
  readonly #cache: TailCache
  readonly #reads: LogReadPath
  readonly #logFiles: LogFiles
  readonly #committer: JournalCommitter
  readonly #maintenance: JournalMaintenance
  readonly #writebacks: WritebackScheduler
  readonly #space: DiskSpaceManager
  readonly #rolls: SegmentRollScheduler
  readonly #repairs: SegmentRepairs
  readonly #rewrites: CompactionRewrites
  readonly #cleaned: CleanerCheckpoints
  readonly #host: LogStoreCallbacks
  readonly #logs = new Map<LogId, Log>()
  /** The current replica tombstones, including changes that are not journaled yet and so are missing from `#state`. */
  readonly #tombstones: Map<LogId, StoredHardState>
  /** Dropped logs whose drop is not durable yet. */
  readonly #dropping = new Set<Log>()
  readonly #sideFiles: SideFiles
  readonly #descriptors = new InternPool<Uint8Array>()
  #closed = false
  readonly #flushes = new FlushBatcher()

  constructor(env: StoreEnv, options: StoreOptions, opened: OpenedDirectory) {
    const { recovered } = opened
    const { disk, host, timers, clock } = env
    const onError = (error: unknown): unknown => host.fatal('storage failed', error)
    this.#env = env
    this.#options = options
    this.advertisedId = opened.identity.directoryId
    this.directoryId = originalDirectoryId(this.advertisedId)
    this.#identity = new IdentityFile(disk, options.directory, opened.identity)
    this.replacedDirectories = opened.replacedDirectories
    this.levelAge = opened.levelAge
    this.generation = recovered.generation.number
    this.recoveredLsn = recovered.nextLsn - 1
    this.#suspect = opened.suspect
    this.#directory = options.directory
    this.#lock = opened.lock
    this.#state = recovered.state
    this.#tombstones = new Map(recovered.state.tombstones)
    this.#slots = recovered.slots
    this.#writer = new JournalWriter(this.#slots, host, recovered, journalMetrics(options, clock))
    this.#files = new FileCache(disk, options.maxOpenFiles)
    this.#indexes = new IndexStore(disk, this.#files, env.log, options)
    const bulk = new BulkWrites(clock)
    this.#segments = new SegmentWriter(disk, this.#files, this.#logsDirectory, bulk)
    this.#cache = new TailCache(host, options.tailCacheBytes, options.bufferScale)
    this.#rewrites = new CompactionRewrites(disk, (bytes) => this.#space.admitRewrite(bytes, 'compaction'))
    this.#cleaned = new CleanerCheckpoints(env, options.directory, (incarnation) => this.#state.logs.has(incarnation))
    this.#repairs = new SegmentRepairs({
      disk,
      ensureDirectory: (path) => this.#segments.ensureDirectory(path),
      admit: (bytes) => this.#space.admitRewrite(bytes, 'repair'),
    })
    const reader = new SegmentReader(env, this.#files, this.#indexes, options.bufferScale)
    this.#reads = new LogReadPath(reader, new ReadAheadCache(timers, options.readAheadBytesMin, options.bufferScale))
    this.#space = new DiskSpaceManager({
      disk,
      timers,
      clock,
      logger: env.log,
      options,
      slots: this.#slots,
      cache: this.#cache,
      logs: this.#logs,
      measured: opened.space,
      retry: () => this.#retryFull(),
      onError,
    })
    this.#sideFiles = new SideFiles({
      env,
      isClosed: () => this.#closed,
      ready: (directory) => this.#segments.ensureDirectory(directory),
      freeSpace: () => this.#space.giveUpJournalFile(),
    })
    this.#logFiles = this.#newLogFiles(reader)
    this.#rolls = new SegmentRollScheduler({
      clock,
      timers,
      delayMsMin: options.rollDelayMsMin,
      writeBack: (log) => this.#writebacks.request(log),
    })
    const shared = {
      clock,
      timers,
      options,
      slots: this.#slots,
      files: this.#logFiles,
      space: this.#space,
      logs: () => this.#logs.values(),
      onError,
    }
    this.#writebacks = new WritebackScheduler({ ...shared, resumeAppends: () => this.#committer.retryStalled() })
    this.#maintenance = new JournalMaintenance({
      ...shared,
      disk,
      writer: this.#writer,
      state: this.#state,
      writebacks: this.#writebacks,
      rolls: this.#rolls,
      committer: () => this.#committer,
    })
    this.#committer = this.#newCommitter(options, bulk, onError)
    this.#host = this.#newLogCallbacks()
    for (const state of this.#state.logs.values()) this.#adopt(state, recovered)
    this.#space.check()
  }

  #newLogCallbacks(): LogStoreCallbacks {
    return logCallbacksOf({
      committer: this.#committer,
      space: this.#space,
      rolls: this.#rolls,
      repairs: this.#repairs,
      rewrites: this.#rewrites,
      cleaned: this.#cleaned,
    })
  }

  get #logsDirectory(): string {
    return `${this.#directory}/logs`
  }

  get suspect(): boolean {
    return this.#suspect
  }

  /** Makes this empty directory replace a lost one. The data loss marker goes first, so the new id never lacks it. */
  async replaceLostDirectory(advertisedId: string, known: readonly string[]): Promise<void> {
    assert(this.#logs.size === 0, 'only an empty directory replaces a lost one')
    await writeDataLossMarker(this.#env, this.#directory)
    await this.replacedDirectories.accept([...known, advertisedId])
    await this.#identity.replaceId(advertisedId)
  }

  get level(): number {
    return this.#identity.level
  }

  raiseLevel(level: number): Promise<void> {
    return this.#identity.raiseLevel(level)
  }

  get scrubTarget(): ScrubTarget {
    const onError = (error: unknown) => this.#env.host.fatal('storage failed', error)
    return {
      directory: this.#directory,
      logs: this.#logs,
      snapshotsOf: (log) => this.#sideFiles.snapshotsOf(log),
      indexes: this.#indexes,
      files: this.#logFiles,
      journal: this.#slots,
      checkpoint: async () => this.#closed || this.full || this.#maintenance.checkpoint().catch(onError),
      rewriteJournalHeader: (slot) => this.#writer.rewriteHeader(slot),
      checkedFiles: [this.#identity.checked, this.replacedDirectories.checked],
    }
  }

  get durableLsn(): number {
    return this.#writer.durableLsn
  }

  async distrust(): Promise<void> {
    await writeDataLossMarker(this.#env, this.#directory)
    this.#suspect = true
  }

  async trust(): Promise<void> {
    await this.flush()
    await clearDataLossMarker(this.#env, this.#directory)
    this.#suspect = false
  }

  logs(): Iterable<StoredLog> {
    return this.#logs.values()
  }

  get(id: LogId): StoredLog | undefined {
    return this.#logs.get(id)
  }

  create(id: LogId, options: CreateLogOptions): StoredLog {
    this.#checkOpen()
    const descriptor = (options.descriptor ?? EMPTY_LOG_DESCRIPTOR).slice()
    assert(descriptor.length <= LOG_DESCRIPTOR_BYTES_MAX, () => `descriptor of ${descriptor.length} bytes`)
    if (this.#logs.has(id)) throw new StoreError('exists', `log ${id} already exists`)
    const incarnation = this.#state.nextIncarnation
    const directory = fitLogFolderName(`${options.directory}.${incarnation}`)
    // Use the follower's more lenient disk space limit, because the controller has already assigned this replica.
    this.#space.admit(0, this.#options.priorityOf(directory), 'replicated')
    this.#state.nextIncarnation++
    const log = this.#newLog(
      new JournaledLogState({ incarnation, id, directory, config: options.config, descriptor }),
      false,
    )
    this.#logs.set(id, log)
    const last = [...this.#dropping].findLast((other) => other.id === id)
    const tombstone = mergeReplicaTombstones(this.#tombstones.get(id), options.tombstone)
    this.#tombstones.delete(id)
    log.enqueueCreate(last, tombstone)
    return log
  }

  drop(id: LogId, tombstone?: StoredHardState): void {
    this.#checkOpen()
    const log = this.#logs.get(id)
    assert(log !== undefined, () => `no log ${id} to drop`)
    this.#logs.delete(id)
    this.#dropping.add(log)
    this.#reads.forget(log)
    this.#rolls.forget(log)
    this.#writebacks.forget(log)
    log.enqueueDrop(tombstone)
    if (tombstone !== undefined) this.#tombstones.set(id, tombstone)
  }

  get tombstones(): ReadonlyMap<LogId, StoredHardState> {
    return this.#tombstones
  }

  removeTombstone(id: LogId): void {
    this.#checkOpen()
    // A tombstone that is only in `#state` belongs to a log whose creation is still queued. It must stay until that
    // creation is journaled.
    if (!this.#tombstones.delete(id)) return
    this.#state.tombstones.delete(id)
    for (const log of this.#dropping) if (log.id === id) log.queue.cancelTombstone()
  }

  writeBackTails(): void {
    for (const log of this.#logs.values()) this.#writebacks.request(log)
  }

  flush(): Promise<void> {
    return this.#flushes.flush()
  }

  probe(): Promise<void> {
    return this.#flushes.probe()
  }

  measureSpace(): Promise<void> {
    return this.#space.refreshed()
  }

  get nearlyFull(): boolean {
    return this.#space.nearlyFull
  }

  get full(): boolean {
    return this.#space.full
  }

  admits(bytes: number, priority: LogPriority): boolean {
    return this.#space.admits(bytes, priority, 'replicated')
  }

  stats(): StoreStats {
    return {
      journalBytes: this.#slots.bytes,
      tailCacheBytes: this.#cache.bytes,
      openFiles: this.#files.open,
      syncs: this.#writer.syncs + this.#logFiles.syncs,
      freeBytes: this.#space.freeBytes,
    }
  }

  async close(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    try {
      await this.#close()
    } catch (error) {
      return this.#env.host.fatal('storage could not be closed', error)
    }
  }

  async #close(): Promise<void> {
    this.#rolls.close()
    this.#indexes.stopCatchUps()
    await this.#rewrites.close()
    await this.#repairs.close()
    await this.flush()
    this.#maintenance.stopCheckpoints()
    // Write back tails, then seal indexes, so that the next startup has little to read.
    const untilMs = this.#env.clock.monotonicMs() + CLOSE_WRITEBACK_MS_MAX
    await this.#writebacks.close(untilMs)
    await this.#logFiles.idle()
    // Flush again, because the writebacks take effect only once their extents are journaled.
    await this.flush()
    await this.#maintenance.sealIndexes(untilMs)
    for (const log of this.#logs.values()) log.lifecycle.close('the store was closed')
    await this.#sideFiles.idle()
    await this.#logFiles.idle()
    await this.#maintenance.checkpoint()
    await this.#maintenance.close()
    this.#space.close()
    // Writes to open files succeed even if the directory has been deleted, which must not pass for a clean shutdown.
    await this.#env.disk.list(`${this.#options.directory}/journal`)
    this.#reads.close()
    await this.#files.close()
    await this.#slots.close()
    // Finish these writes before unlocking, or they could race with the next process that opens the directory.
    await this.#cleaned.close()
    await this.#identity.idle()
    await this.levelAge.idle()
    await this.#lock.release()
  }

  #newLogFiles(reader: SegmentReader): LogFiles {
    const { disk, host, log: logger } = this.#env
    return new LogFiles({
      disk,
      time: this.#env,
      host,
      logger,
      files: this.#files,
      indexes: this.#indexes,
      writer: this.#segments,
      reader,
      state: this.#state,
      logsDirectory: this.#logsDirectory,
      hooks: {
        wake: (log) => {
          this.#committer.wake(log)
          this.#writebacks.start()
        },
        unqueued: (bytes) => this.#space.unqueued(bytes),
        noteFull: () => this.#space.noteFull(),
        wrote: (bytes) => this.#space.wrote(bytes),
        durableLsn: () => this.#writer.durableLsn,
      },
    })
  }

  #newCommitter(options: StoreOptions, bulk: BulkWrites, onError: (error: unknown) => void): JournalCommitter {
    return new JournalCommitter({
      env: this.#env,
      writer: this.#writer,
      slots: this.#slots,
      state: this.#state,
      groupBytesMax: options.groupBytesMax,
      directBytesMin: options.directBytesMin,
      onError,
      hooks: {
        writeDirect: (log, appends) => this.#logFiles.writeDirect(log, appends),
        resolveTruncation: (log, op) => this.#logFiles.resolveTruncation(log, op),
        queuedBytes: () => this.#space.queuedBytes,
        unqueued: (bytes) => this.#space.unqueued(bytes),
        journalFull: (bytes) => this.#maintenance.ensureSpace(bytes),
        filesMayFollow: (log) => {
          if (log.lifecycle.isDropJournaled) this.#forget(log)
          this.#logFiles.applyDurableChanges(log, () => this.#sideFiles.settled(log))
          this.#repairs.changed(log)
        },
        woken: (log) => this.#flushes.changed(log),
        holdsBackAppends: () => this.#writebacks.holdsBackAppends(),
        committed: ({ frame, commits }, syncMs) => {
          bulk.onJournaled(frame.blobs, syncMs)
          this.#maintenance.committed(commits)
        },
      },
    })
  }

  #adopt(state: JournaledLogState, { damaged, folders }: ReconciledFiles): void {
    const log = this.#newLog(state, true)
    if (!folders.has(state.directory)) this.#sideFiles.snapshotsOf(log)?.assumeNone()
    for (const each of damaged.get(state.incarnation) ?? []) log.damages.note(each)
    for (const piece of state.tail) log.tail.adopt(piece)
    this.#logs.set(state.id, log)
    this.#rolls.adopt(log)
    this.#writebacks.adopt(log)
  }

  #newLog(state: JournaledLogState, created: boolean): Log {
    state.descriptor = this.#descriptors.ofBytes(state.descriptor, () => state.descriptor)
    const directory = `${this.#logsDirectory}/${state.directory}`
    return new Log(state, {
      host: this.#host,
      path: directory,
      priority: this.#options.priorityOf(state.directory),
      tail: new LogTail(this.#cache),
      reads: this.#reads,
      snapshots: this.#sideFiles.newSnapshots,
      txnIndex: this.#sideFiles.newTxnIndex(directory, created),
      created,
    })
  }

  /** Forgets a log whose drop is durable. */
  #forget(log: Log): void {
    this.#dropping.delete(log)
    this.#flushes.forget(log)
    this.#sideFiles.forget(log)
  }

  /** Recovers from a full disk: frees journal space and resumes segment writes. False if the journal is still full. */
  async #retryFull(): Promise<boolean> {
    if (!(await this.#maintenance.tryFreeSpace())) return false
    for (const log of this.#logs.values()) {
      if (!log.files.isJournalOnly) continue
      log.files.resumeDirectWrites()
      this.#committer.wake(log)
    }
    this.#writebacks.freeMemory()
    return true
  }

  #checkOpen(): void {
    if (this.#closed) throw new StoreError('closed', 'the store was closed')
  }
}
