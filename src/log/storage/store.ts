// The storage interface for the replication layer: many logs on one node, with one journal and one fsync for all of
// them. `local-store.ts` implements it. Calls that change a log are accepted synchronously and in order, so its
// accepted state changes immediately. They become durable with the next group commit.

import type { LeaderEpoch, LocalLogStartOffset, LogId, NodeId, Offset } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import type { EpochStart, EpochTable } from '#foundation/base/epoch-table.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { BatchSummary } from '#foundation/records/batch-header.ts'
import type { LatestLevelSupportTimer } from './directory/level-age.ts'
import type { ReplacedDirectories } from './directory/replaced-directories.ts'
import type { LogSnapshotStore, TxnIndexStore, CleanerFiles } from './derived-state.ts'

/** Larger appends are not copied, because a few such buffers would fill the pool. */
export const COPIED_APPEND_BYTES_MAX = 2 * 1024 * 1024

export interface Store {
  /**
   * The id by which Raft groups know this data directory (law R6 in docs/laws.md). It is random, durable before
   * `openStore` returns, and never changes.
   */
  readonly directoryId: string
  /**
   * The id announced to other nodes. It differs from `directoryId` if this directory replaced a lost one
   * (`base/directory-id.ts`).
   */
  readonly advertisedId: string
  /** The directories, on this node and others, that replaced lost ones. */
  readonly replacedDirectories: Pick<ReplacedDirectories, 'all' | 'current' | 'accept'>
  /**
   * Makes this empty directory the replacement of a lost one, marked as having possibly lost data (law R5). `known`
   * lists other replacement directories to record. Durable when it resolves, and effective from the next startup.
   */
  replaceLostDirectory(advertisedId: string, known: readonly string[]): Promise<void>
  /** The directory's feature level. No format of a higher level is written to it. */
  readonly level: number
  /**
   * Raises the directory's feature level, after which builds that lack this level refuse to open it. Durable when it
   * resolves. A lower or equal level changes nothing.
   */
  raiseLevel(level: number): Promise<void>
  /** How long this node has supported its latest feature level. */
  readonly levelAge: Pick<LatestLevelSupportTimer, 'ms' | 'persistIfDue'>
  /** This run's journal generation, which increases with every startup. */
  readonly generation: number
  /**
   * The log sequence number of the journal's last durable frame. Only a rollback or a reset after journal damage lowers
   * it.
   */
  readonly durableLsn: number
  /** `durableLsn` when the store was opened. 0 if the journal has never had a frame. */
  readonly recoveredLsn: number
  /**
   * True after journal damage or a rollback. A replica created here may then have existed before, and have lost its
   * votes and acknowledged writes (law R5). Persists across restarts until `trust` is called.
   */
  readonly suspect: boolean
  /** Sets the `suspect` flag. Durable when it resolves. */
  distrust(): Promise<void>
  /**
   * Clears the `suspect` flag. Call it once every replica that this directory held before the reset has been durably
   * recreated.
   */
  trust(): Promise<void>
  logs(): Iterable<StoredLog>
  get(id: LogId): StoredLog | undefined
  /**
   * Creates an empty log. Its folder is named `directory` (`<topic>-<partition>`) plus the incarnation. If the id has a
   * tombstone, it becomes the log's hard state atomically with the creation, and is removed. Throws StoreError `exists`
   * or `storage-full`.
   */
  create(id: LogId, options: CreateLogOptions): StoredLog
  /**
   * Drops the log. Its files are deleted once the drop is durable. The handle is invalid immediately, except for
   * `settled`. `tombstone` is the hard state that a removed replica leaves behind, atomically with the drop (law R7).
   */
  drop(id: LogId, tombstone?: StoredHardState): void
  /** The tombstones of removed replicas. No id has both a tombstone and a log. */
  readonly tombstones: ReadonlyMap<LogId, StoredHardState>
  /**
   * Removes the tombstone of a permanently deleted group. Durable only with the next checkpoint, so a crash may bring
   * it back.
   */
  removeTombstone(id: LogId): void
  /**
   * Resolves when everything accepted before the call, on every log, is durable. Calls in one event loop turn share the
   * work.
   */
  flush(): Promise<void>
  /** Starts copying the batches that are only in the journal to their segments, where tools can read them. */
  writeBackTails(): void
  /**
   * A `flush` that tests the disk's response time. It does not wait for a log that may be blocked by a single bad
   * sector.
   */
  probe(): Promise<void>
  /** True while produce requests are rejected because the disk is full. Clears automatically when space is freed. */
  readonly full: boolean
  /**
   * Brings `full` up to date. Free space is otherwise measured only after a write, so an idle store misses what other
   * programs write.
   */
  measureSpace(): Promise<void>
  /** True if the disk is full, or if producers have less space left than the size of the reserve. */
  readonly nearlyFull: boolean
  /** Whether this many replicated bytes would be accepted now. */
  admits(bytes: number, priority: LogPriority): boolean
  stats(): StoreStats
  /** Flushes, writes a checkpoint, closes the files. */
  close(): Promise<void>
}

/**
 * How much of the disk's reserve a log may use: user topics none, coordinators and markers a part, metadata all of it.
 */
export type LogPriority = 'records' | 'offsets' | 'metadata'

export interface AppendOptions {
  /**
   * The CRCs in the batches have just been verified, so the store need not read the bytes again for its own checksum.
   */
  readonly checked?: boolean
  /**
   * True if the batches come from the leader. Replicated batches may use part of the disk reserve, unlike newly
   * produced ones.
   */
  readonly replicated?: boolean
}

export const LOG_DESCRIPTOR_BYTES_MAX = 64 * 1024

export interface CreateLogOptions {
  /**
   * The human-readable part of the folder name, such as `<topic>-<partition>`, in ASCII. It is shortened if necessary.
   */
  readonly directory: string
  readonly config: LogConfig
  /**
   * Data that must be as durable as the log's existence, such as a Raft group's initial voters (law R7). It is opaque
   * to storage, immutable, and at most `LOG_DESCRIPTOR_BYTES_MAX` bytes. Defaults to empty.
   */
  readonly descriptor?: Uint8Array | undefined
  /**
   * The replica's tombstone as recorded by the controller, in case the local one was lost. If both exist, the stricter
   * values apply.
   */
  readonly tombstone?: StoredHardState | undefined
}

export interface StoreStats {
  readonly journalBytes: number
  readonly tailCacheBytes: number
  readonly openFiles: number
  readonly syncs: number
  readonly freeBytes: number
}

/** Per-log settings, named after Kafka's topic configs. They may be changed at any time. */
export interface LogConfig {
  /** Kafka's `segment.bytes`: the size at which the active segment rolls. */
  readonly segmentBytes: number
  /** segment.ms: the active segment is closed this long after it got its first record, even if no other follows. */
  readonly segmentMs: number
  /** Kafka's `index.interval.bytes`: the bytes between two entries of the offset index. */
  readonly indexIntervalBytes: number
}

export interface StoredHardState {
  readonly term: number
  readonly votedFor: NodeId | undefined
  /**
   * True if the replica may have lost log entries, its term or its vote. It counts towards no quorum until it has
   * recovered (law R5).
   */
  readonly suspect: boolean
  /**
   * The minimum log end position for elections: this replica neither campaigns with a shorter log nor votes for one
   * (law R7).
   */
  readonly floor?: Position
}

/** The state of a log after a snapshot install. The log has leader epochs but no data below `begin`. */
export interface LogInstallState {
  readonly logStart: Offset
  /** The new local start offset and log end offset. Defaults to `logStart`. */
  readonly begin?: Offset
  /**
   * The whole epoch table from the log start on, ascending. No epoch starts above `begin`, and the last is the log
   * end's epoch.
   */
  readonly epochs: readonly EpochStart[]
  /**
   * The leader's `tombstonesRemovedBelow` (law R10). This replica inherits it, because it will never receive the
   * tombstones that the leader has compacted away.
   */
  readonly tombstonesRemovedBelow?: Offset
}

export interface StoredLog {
  readonly id: LogId
  /**
   * Distinguishes successive local replicas with this id, so that journal replay can skip the records of dropped ones
   * (law R10).
   */
  readonly incarnation: number
  /** As given to `create`; durable when the creation is. */
  readonly descriptor: Uint8Array
  readonly priority: LogPriority
  /** The log start offset, below which nothing can be read. It is eventually the same on every replica. */
  readonly logStart: Offset
  /**
   * The first offset stored on this disk. It is at or above the log start offset, and everything below it is committed.
   */
  readonly localStart: LocalLogStartOffset
  /** The accepted log end, whether durable or not: the last epoch and the next offset. */
  readonly end: Position
  /** The durable log end. All bytes, epoch starts and truncations up to this position are fsynced. */
  readonly durable: Position
  readonly epochs: EpochTable
  readonly hardState: StoredHardState
  /** The size of the segments from the local start offset on. */
  readonly bytes: number
  configure(config: LogConfig): void

  /**
   * Journals the term and vote, and updates `durableHardState` once they are durable (law R2). If the state has a
   * `floor`, it becomes durable no later than a subsequent `install`.
   */
  saveHardState(state: StoredHardState): void
  readonly durableHardState: StoredHardState

  /** Starts a leader epoch at the log end, optionally with new voters. */
  startEpoch(epoch: LeaderEpoch, voters?: VoterSet): void
  /**
   * Appends whole record batches, which must already have their base offset and leader epoch, be contiguous from
   * `end.offset`, and belong to `end.epoch`. The store copies up to `COPIED_APPEND_BYTES_MAX`; the bytes of a larger
   * append must never change. Throws StoreError `storage-full`, and accepts nothing, while the disk is full.
   */
  append(batches: Uint8Array, summary: readonly BatchSummary[], options?: AppendOptions): void
  /** Resolves when everything that this log accepted before the call is durable, including its creation or drop. */
  settled(): Promise<void>
  /** Removes the data above the position's offset and the epoch starts above its epoch (law R1). */
  truncate(to: Position): void
  /**
   * Atomically replaces the whole log with an empty one that has the log start, end and epochs of `to`. Snapshots of
   * positions that it no longer contains become invalid. The hard state is kept. Until the install is durable,
   * `durable` is below every position; then it is the new end. Appends may follow immediately.
   */
  install(to: LogInstallState): void
  /**
   * Stops serving offsets below `offset`, which must not exceed `end`. Journaled before any segment is deleted (law
   * R10).
   */
  advanceLogStart(offset: Offset): void

  /**
   * Deletes the local data below `to`, a batch boundary, once tiered storage has it. Journaled before any segment is
   * deleted. The log start offset and the epochs are unchanged. The data must be committed.
   */
  release(to: Offset): void

  /**
   * Calls the listener, in order, with the new durable position after accepted appends or truncations become durable.
   * It must not throw.
   */
  onDurable(listener: (durable: Position) => void): void

  /**
   * Reads whole batches, from the one that contains `from` up to `below` (exclusive, a batch boundary). Returns at most
   * `maxBytes`, but at least one batch if there is any. A leading filler batch is trimmed to start at `from`. The
   * result is synchronous if the tail cache has the data, and may be if it was read ahead.
   *
   * Fails with StoreError `offset-out-of-range` below the log start or above the end, `not-local` between the log start
   * and the local start, and `corrupt` if the data fails verification.
   */
  read(request: ReadRequest): LogReadResult | Promise<LogReadResult>
  /** The offset from which `read` is served synchronously from memory. */
  readonly memoryStart: Offset
  /**
   * The offset of the first local batch whose max timestamp is ≥ `timestampMs`, to scan from. Undefined if there is
   * none below `below`.
   */
  seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined>
  /**
   * The lowest offset range known to be corrupt, aligned to batches (law R5). Missing or short segments are detected at
   * startup, and corrupt bytes when they are read. Reads in the range fail with `corrupt`, but the log end never moves
   * and everything else keeps working. The range shrinks when its offsets are removed from the log, and `repair` fixes
   * the rest.
   */
  readonly damage: DamagedRange | undefined
  /** All damaged ranges, ascending. Each lies in a segment of its own. */
  readonly damagedRanges: readonly DamagedRange[]
  /** The end of the highest damaged range, or 0 if there is none. */
  readonly damagedTo: Offset
  /** Whether some of the damage comes from failed reads (EIO). Those bytes may be intact, which `reread` finds out. */
  readonly isUnreadable: boolean
  /**
   * Reads the unreadable ranges again. Damage disappears where the bytes are now intact, and stops being unreadable
   * where they are wrong. It must not run during a `repair`.
   */
  reread(): Promise<void>
  /**
   * Reads the log's segments past the page cache, and records any damage. Resolves to false if it finds some, or if the
   * log is truncated or closed meanwhile.
   */
  verify(): Promise<boolean>
  /**
   * Calls the listener for each damaged range found from now on, and again if a range turns out larger. It must not
   * throw.
   */
  onDamage(listener: (damage: DamagedRange) => void): void
  /**
   * Replaces one of the `damagedRanges` with whole batches from another replica, over one or more sequential calls. The
   * first call starts at the range's `from`, or where the leader's batches begin if that is not above the local start.
   * Each further call starts at the offset that the previous one resolved with, and the last must end exactly at `to`.
   * The bytes must not change until the call resolves.
   *
   * A result of `to` means that the repair is durable and has been read back. A result of `from` means that the log
   * changed, and the repair must restart.
   *
   * It must also restart after a StoreError: `corrupt` (wrong epoch or CRC, or more of the segment is lost),
   * `storage-full` or `closed`. An `UnreadableError` means that the disk failed during the repair.
   */
  repair(batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset>
  /**
   * Starts rewriting sealed segments into a single one, for compaction (law R10). `range` must be aligned to segments
   * and committed. Returns undefined if the range is unaligned, not durable yet or damaged, or includes the active
   * segment. Nothing changes before `commit`.
   */
  rewriteSegments(range: SegmentRange): Promise<SegmentRewriter | undefined>
  /**
   * Tombstones and transaction markers below this offset may have been removed from this replica; 0 if none were. A
   * follower whose log ends below its leader's value must be reinstalled (law R10).
   */
  readonly tombstonesRemovedBelow: Offset
  /**
   * The segment list, oldest first, for retention, DescribeLogDirs and dumps. The last one is active, and may be empty.
   */
  segments(): readonly SegmentInfo[]
  /** Closes the active segment soon, if it holds records. After a restart it may be open again. */
  roll(): void

  /** Snapshots of state derived from the log, opaque to storage. See `LogSnapshotStore`. */
  readonly snapshots: LogSnapshotStore
  readonly txnIndex: TxnIndexStore
  readonly cleanerFiles: CleanerFiles
}

export interface SegmentRange {
  readonly from: Offset
  /** Exclusive. */
  readonly to: Offset
}

/** Calls run sequentially. They fail with StoreError `storage-full`, `corrupt` (disk failure) or `closed`. */
export interface SegmentRewriter {
  /**
   * Writes whole batches, which must cover the range from its start without gaps (see `fillerBatch`). The bytes must
   * not change until it resolves.
   */
  write(batches: Uint8Array): Promise<void>
  /**
   * Call this once the whole range is written. Resolves to true when the new segment is durable and in place. Resolves
   * to false, having changed nothing, if a truncation, a log start change or another rewrite has altered the segments
   * meanwhile.
   */
  commit(options: { readonly tombstonesRemovedBelow: Offset }): Promise<boolean>
  /** Discards the rewrite. Must be called unless `commit` was. */
  abandon(): Promise<void>
}

export interface DamagedRange {
  readonly from: Offset
  /** Exclusive. */
  readonly to: Offset
}

export interface ReadRequest {
  readonly from: Offset
  readonly below: Offset
  readonly maxBytes: number
}

export interface LogReadResult {
  readonly chunks: readonly Uint8Array[]
  readonly bytes: number
  /** Offset after the last batch returned. */
  readonly next: Offset
  /**
   * Allows the chunks' memory to be reused. Call it only once you no longer read them; other readers may share the same
   * memory. If it is never called, the memory is garbage collected. Undefined if the memory is not pooled.
   */
  readonly release?: () => void
}

export interface SegmentInfo {
  readonly baseOffset: Offset
  /** Exclusive. */
  readonly endOffset: Offset
  readonly bytes: number
  /** -1 if the segment has no timestamps. */
  readonly maxTimestampMs: number
  /**
   * The timestamp of the first batch, or -1 if it has none. Undefined for an active segment that is only in the
   * journal.
   */
  readonly firstTimestampMs?: number
  /** The file's modification time at startup. Set only if the segment's timestamps are missing or in the future. */
  readonly writtenMs?: number
}

export type StoreErrorCode =
  | 'exists'
  | 'storage-full'
  | 'offset-out-of-range'
  /** The offset is in the log, but only tiered storage has it. */
  | 'not-local'
  | 'corrupt'
  | 'closed'

/** An operational error of the store. A failed fsync is not one of these; it ends the process (law R4). */
export class StoreError extends Error {
  override readonly name = 'StoreError'
  readonly code: StoreErrorCode
  constructor(code: StoreErrorCode, message: string) {
    super(message)
    this.code = code
  }
}

/** The disk failed a read. Callers may treat it as corruption, but a later read may succeed. */
export class UnreadableError extends StoreError {
  constructor(message: string) {
    super('corrupt', message)
  }
}

export interface DamagedLog {
  readonly id: LogId
  /** The name of the log's folder. */
  readonly directory: string
  readonly descriptor: Uint8Array
  /**
   * The latest voter set that could be read from the journal; absent if the initial voters in `descriptor` still apply.
   */
  readonly voters?: VoterSet
}

/** The journal or the checkpoint is damaged, so the node's later votes and acknowledgements are unknown (law R5). */
export class JournalDamageError extends StoreError {
  /** The logs that could still be identified. There may have been others. */
  readonly logs: readonly DamagedLog[]
  constructor(message: string, logs: JournalDamageError['logs']) {
    super('corrupt', message)
    this.logs = logs
  }
}
