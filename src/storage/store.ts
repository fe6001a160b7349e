// What storage offers to the replication layer: many logs on one node, one journal, one fsync for all of them. The
// interface; `open-store.ts` implements it. Calls that change a log are accepted in order and synchronously (the log's
// accepted state moves at once) and become durable together with the next commit group.

import type { LeaderEpoch, LocalStart, LogId, NodeId, Offset } from '../base/brand.ts'
import type { Position } from '../base/position.ts'
import type { EpochStart, EpochTable } from '../base/epoch-table.ts'
import type { VoterSet } from '../base/voter-set.ts'
import type { BatchSummary } from '../records/batch-header.ts'
import type { LevelAge } from './directory/level-age.ts'
import type { ReplacedDirectories } from './directory/replaced-directories.ts'

export interface Store {
  /** Random, durable before `openStore` returned, and never changed: what groups know this data directory by (law R6). */
  readonly directoryId: string
  /** What other nodes are told. Another than `directoryId` where this one took the place of a lost one (`base/directory-id.ts`). */
  readonly presentId: string
  /** Directories of this node and others that took the place of lost ones. */
  readonly replacedDirectories: Pick<ReplacedDirectories, 'all' | 'current' | 'accept'>
  /**
   * This directory, which is empty, takes the place of a lost one, as a suspect (law R5). `known`: other replacements that it must
   * know of. Durable when it resolves, and in force from the next start on.
   */
  takePlace(presentId: string, known: readonly string[]): Promise<void>
  /** Nothing of a later level of formats is written to the directory. */
  readonly level: number
  /** Durable when it resolves: builds that do not know the level then refuse the directory. A lower or equal level changes nothing. */
  raiseLevel(level: number): Promise<void>
  readonly levelAge: Pick<LevelAge, 'ms' | 'keep'>
  /** This start's journal generation; grows with every start. */
  readonly generation: number
  /**
   * The journal was damaged, and the store began anew: a replica that is created here may be one that was here before, which
   * has forgotten its promises (law R5). Stays so over restarts, until `trust`.
   */
  readonly suspect: boolean
  /** Every group that had a replica here is here again, durably: from now on what is created is new. */
  trust(): Promise<void>
  logs(): Iterable<StoredLog>
  get(id: LogId): StoredLog | undefined
  /**
   * Starts an empty log. `directory` is the folder's readable part (`<topic>-<partition>`); the incarnation is added to it.
   * If the id has a tombstone, the log's hard state starts from it, atomically with the creation, and the tombstone goes.
   * Fails (throws StoreError) with `exists` or `storage-full`.
   */
  create(id: LogId, options: CreateOptions): StoredLog
  /**
   * Journals the end of this incarnation; its files go after that record is durable. The handle is dead at once, but for `settled`.
   * `tombstone`: the hard state that a removed replica leaves behind, atomically with the drop (law R7). It needs `Level.MEMBERSHIP`.
   */
  drop(id: LogId, tombstone?: StoredHardState): void
  /** The tombstones of removed replicas. No id has both a tombstone and a log. */
  readonly tombstones: ReadonlyMap<LogId, StoredHardState>
  /** For a group that is gone for good. Durable with the next checkpoint, so a crash may bring the tombstone back. */
  removeTombstone(id: LogId): void
  /** Resolves when everything accepted before the call, on every log, is durable. All calls of one turn share one round. */
  flush(): Promise<void>
  /** True while producers are refused because the disk is full; it recovers by itself. */
  readonly full: boolean
  /** Whether so many bytes from a leader would be accepted now. */
  admits(bytes: number, priority: LogPriority): boolean
  stats(): StoreStats
  /** Flushes, writes a checkpoint, closes the files. */
  close(): Promise<void>
}

/** How far a log may use the disk's reserve: user topics not at all, coordinators and markers in part, metadata to the last byte. */
export type LogPriority = 'records' | 'offsets' | 'metadata'

export interface AppendOptions {
  /** The CRCs in the batches have just been verified, so the store need not read the bytes again for its own checksum. */
  readonly checked?: boolean
  /** The batches come from the leader. They are accepted for longer than new ones when the disk fills. */
  readonly replicated?: boolean
}

/** The most that a log's descriptor may have. */
export const DESCRIPTOR_BYTES_MAX = 64 * 1024

export interface CreateOptions {
  /** The folder's readable part, such as `<topic>-<partition>`. */
  readonly directory: string
  readonly config: LogConfig
  /**
   * Whatever must be as durable as the log's existence, such as a group's initial voters (law R7). Opaque here, never
   * changed, at most `DESCRIPTOR_BYTES_MAX` bytes; empty where it is left out.
   */
  readonly descriptor?: Uint8Array | undefined
  /** The controller's record of an earlier removal, in case the stored tombstone was lost. The stricter values of the two apply. */
  readonly tombstone?: StoredHardState | undefined
}

export interface StoreStats {
  readonly journalBytes: number
  readonly tailCacheBytes: number
  readonly openFiles: number
  readonly syncs: number
  readonly freeBytes: number
}

/** Per-log settings; may be changed at any time. Names after Kafka's topic configs. */
export interface LogConfig {
  /** segment.bytes */
  readonly segmentBytes: number
  /** segment.ms: the active segment is closed this long after it got its first record, even if no other follows. */
  readonly segmentMs: number
  /** index.interval.bytes */
  readonly indexIntervalBytes: number
}

export interface StoredHardState {
  readonly term: number
  readonly votedFor: NodeId | undefined
  /** The replica may have lost position, term or vote: it takes no part in majorities until it is sure again (law R5). */
  readonly suspect: boolean
  /** Law R7: it neither votes for a log that ends below the floor, nor campaigns with one. Not stored below `Level.MEMBERSHIP`. */
  readonly floor?: Position
}

/** What an installed log starts from: everything below `begin` is known by the epochs only. */
export interface StoredInstall {
  readonly logStart: Offset
  /** Local start and log end at once. The log start, where it is left out; above it only where formats of `Level.TIERS` may be. */
  readonly begin?: Offset
  /** The whole table from the log start on: ascending, none starts above `begin`. The last one is the end's epoch. */
  readonly epochs: readonly EpochStart[]
  /** The leader's (law R10): what it has no tombstones of, this replica will not get. */
  readonly tombstonesRemovedBelow?: Offset
}

export interface StoredLog {
  readonly id: LogId
  /** Local replica incarnation: create and drop are journal records, replay skips the dead (law R10). */
  readonly incarnation: number
  /** As given to `create`; durable when the creation is. */
  readonly descriptor: Uint8Array
  readonly priority: LogPriority
  /** Where readers may begin: the same on every replica, once it has heard of it. */
  readonly logStart: Offset
  /** Where the log begins on this disk. At or above the log start, and what lies below is committed. */
  readonly localStart: LocalStart
  /** The accepted end, synced or not: the last epoch and the next offset. */
  readonly end: Position
  /** Everything at or below it is durable: bytes, epoch starts and truncations. */
  readonly durable: Position
  readonly epochs: EpochTable
  readonly hardState: StoredHardState
  /** Bytes of the segments from the local start. */
  readonly bytes: number
  configure(config: LogConfig): void

  /** Journals term and vote. `durableHardState` moves when it is durable (law R2). A floor is durable no later than a following install. */
  saveHardState(state: StoredHardState): void
  readonly durableHardState: StoredHardState

  /** `durableHardState` moves when it is durable (law R2). A floor is durable no later than an install that follows it. */
  startEpoch(epoch: LeaderEpoch, voters?: VoterSet): void
  /**
   * Appends whole record batches, base offset and leader epoch already stamped, contiguous from `end.offset`, all of the
   * epoch `end.epoch`. The bytes must not change afterwards, since the store keeps very large ones where they are.
   * Throws StoreError `storage-full` while the disk is full; nothing is accepted then.
   */
  append(batches: Uint8Array, summary: readonly BatchSummary[], options?: AppendOptions): void
  /** Resolves when everything accepted before the call, on this log, is durable: its creation or its drop, too. */
  settled(): Promise<void>
  /** Removes bytes above the position's offset and the starts of epochs above its epoch, nothing else (law R1). */
  truncate(to: Position): void
  /**
   * Replaces the whole log, as one change: afterwards it is empty, with the log start, the end and the epochs of `to`; what it held is
   * gone, snapshots of positions it no longer holds too. The hard state stays. Until the change is durable, `durable` is below every
   * position; then it is the new end. Appends may follow at once.
   */
  install(to: StoredInstall): void
  /** Law R10: journaled before a segment goes. Never above `end`, but may be that. Offsets below it are no longer served. */
  advanceLogStart(offset: Offset): void

  /**
   * The bytes below the offset, a batch's border, go from this disk: another place has them for readers. Journaled before a segment
   * goes; log start and epochs stay. What lies there must be committed, and `Level.TIERS` in force for the store.
   */
  release(to: Offset): void

  /**
   * Called in order: after each accepted append or truncation became durable, with the new durable position. The callback
   * must not throw.
   */
  onDurable(listener: (durable: Position) => void): void

  /**
   * Whole batches from the one that contains `from` up to (not including) `below`, which must be a batch border, at most
   * `maxBytes` but at least one batch when there is one. A batch that only stands for offsets without records begins at
   * `from`. Answers without waiting (synchronously) when the tail cache holds them.
   * Fails with StoreError `offset-out-of-range` below the log start or above the end; `not-local` between the log start and the local
   * start; `corrupt` on bytes that fail their check.
   */
  read(request: ReadRequest): StoredBytes | Promise<StoredBytes>
  /** From here on `read` answers without waiting. */
  readonly memoryStart: Offset
  /** On this disk the first batch whose max timestamp is ≥ `timestampMs`, the place to scan from; undefined: none below `below`. */
  seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined>
  /**
   * The lowest range known to be bad, at batch borders (law R5): a missing or shortened segment is found at the start, bytes
   * that fail their check when they are read. Reads in it fail with `corrupt`; the end never moves for it, and everything
   * else goes on. Changes of the log take from it what they take from the log; `repair` takes the rest.
   */
  readonly damage: Damage | undefined
  /** Called for each range that is found after the call, and once more when it turns out larger. Must not throw. */
  onDamage(listener: (damage: Damage) => void): void
  /**
   * Puts whole batches, as the leader has them, in the place of the damage: the first call from `damage.from` on (or from
   * where the leader's batches begin, if that is not above the local start), each further one from the offset that the last one
   * resolved with, up to `damage.to`, which must be reached exactly. What comes resolved is where to go on: at `damage.to`
   * it is durable and `damage` is the next range or undefined; `damage.from` again when the log was changed meanwhile. One
   * call at a time. The bytes must not change until then. Fails with StoreError `corrupt` for batches of another epoch or
   * with a wrong CRC, and where more of the segment is gone, `storage-full`, `closed`; then it begins anew.
   */
  repair(batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset>
  /**
   * Law R10: begins to write whole sealed segments anew, as one, for compaction. `range` goes from one's base offset to one's
   * end; what it holds must be committed. Undefined when that can't be now: not durable yet, damaged, the active segment
   * among them, or no segment borders at all. Nothing changes before `commit`.
   */
  rewriteSegments(range: SegmentRange): Promise<SegmentRewriter | undefined>
  /**
   * Every tombstone and transaction marker below it may be gone from this replica: a follower whose log ends below its
   * leader's must be installed anew (law R10). 0 where none was removed.
   */
  readonly tombstonesRemovedBelow: Offset
  /** The segment list, oldest first, for retention, DescribeLogDirs and dumps. The last one is active, and may be empty. */
  segments(): readonly SegmentInfo[]
  /** Closes the active segment soon, if it holds records. After a restart it may be open again. */
  roll(): void

  /** State as of a position, opaque here, kept beside the log: see `Snapshots`. */
  readonly snapshots: Snapshots
  readonly txnIndex: TxnIndexStore
}

/** The files of a log's aborted index, which can be rebuilt from the log. No call rejects for want of space or a failing disk. */
export interface TxnIndexStore {
  /** Grows with every `discard`. An install and a repair discard, since they may bring back records that compaction had removed here. */
  readonly generation: number
  /** Undefined: there is none, or it can't be read. */
  readCheckpoint(): Promise<Uint8Array | undefined>
  readFile(base: Offset): Promise<Uint8Array | undefined>
  /** Resolves to whether the update is durable. One of an earlier generation is not written. */
  save(update: TxnIndexUpdate): Promise<boolean>
  /** Resolves when the checkpoint is durably deleted. */
  discard(): Promise<void>
  /** Resolves when nothing is being written. */
  idle(): Promise<void>
}

export interface TxnIndexUpdate {
  readonly generation: number
  /** Written before the checkpoint. */
  readonly changed: readonly { readonly base: Offset; readonly bytes: Uint8Array }[]
  readonly checkpoint: Uint8Array
  /** All other files are deleted after it. */
  readonly kept: readonly Offset[]
}

export interface SegmentRange {
  readonly from: Offset
  /** Exclusive. */
  readonly to: Offset
}

/** Calls are done one after the other. Fails with StoreError `storage-full`, `corrupt` (the disk failed), `closed`. */
export interface SegmentRewriter {
  /**
   * Whole batches, the first at the range's start, each at the end of the last: no offset is left out (see `fillerBatch`).
   * The bytes must not change until it resolves.
   */
  write(batches: Uint8Array): Promise<void>
  /**
   * Once the range is written up to its end: durable and in place when it resolves to true. False when the segments were
   * changed meanwhile, by a truncation or a log start or somebody else who rewrote them; then nothing has changed.
   */
  commit(options: { readonly tombstonesRemovedBelow: Offset }): Promise<boolean>
  /** To be called unless `commit` was. */
  abandon(): Promise<void>
}

export interface Damage {
  readonly from: Offset
  /** Exclusive. */
  readonly to: Offset
}

export interface ReadRequest {
  readonly from: Offset
  readonly below: Offset
  readonly maxBytes: number
}

export interface StoredBytes {
  readonly chunks: readonly Uint8Array[]
  readonly bytes: number
  /** Offset after the last batch returned. */
  readonly next: Offset
  /**
   * Gives the memory of the chunks back, to be used again: only for who knows that nobody reads them any more. Undefined where it
   * is not lent; whoever does not call it leaves it to the garbage collector. Other readers may have the same memory.
   */
  readonly release?: () => void
}

export interface SegmentInfo {
  readonly baseOffset: Offset
  /** Exclusive. */
  readonly endOffset: Offset
  readonly bytes: number
  /** -1 where it holds no timestamp. */
  readonly maxTimestampMs: number
  /** Of its first batch; -1 where it has none. Undefined for the active segment of what is in the journal only. */
  readonly firstTimestampMs?: number
  /** By the wall clock, when its file was last written: of what a start found, where it holds no timestamp or a later one. */
  readonly writtenMs?: number
}

/**
 * State that was derived from the log, as of a position, so that it need not be derived again; and once the local start has
 * moved, all that is left of what lay below. A snapshot counts only while the log holds its position: by log matching the
 * position names the whole prefix, so that truncation and power cuts need no care.
 */
export interface Snapshots {
  /**
   * Queues a write in the background; keeps the newest few, and of those that no truncation can take any more (`settled`)
   * always one. Resolves to whether this one, or a later one in its place, is durable. Never rejects for want of space or a
   * failing disk.
   */
  save(at: Position, bytes: Uint8Array): Promise<boolean>
  /** As `save`, of another replica's, for a position that this log does not hold yet: before an install (law R10). */
  adopt(at: Position, bytes: Uint8Array): Promise<boolean>
  /** Nothing up to there is ever truncated: it is committed. */
  settled(upTo: Position): void
  /** The newest whose position the log holds, from the local start on, and whose offset is ≤ `upTo`. */
  latest(upTo: Offset): Promise<Snapshot | undefined>
  /** What there is, and what there should be. */
  survey(): Promise<SnapshotSurvey>
}

export interface Snapshot {
  readonly at: Position
  readonly bytes: Uint8Array
}

export interface SnapshotSurvey {
  /** Positions that the log holds, from the local start on, ascending, with those that are damaged. */
  readonly held: readonly Position[]
  /** Above the log end: of an install that brought more than the log has yet. */
  readonly ahead: readonly Position[]
  /** Undefined where it is damaged, or gone. */
  read(at: Position): Promise<Snapshot | undefined>
}

export type StoreErrorCode =
  | 'exists'
  | 'storage-full'
  | 'offset-out-of-range'
  /** Readers may ask for it, and another place has it. */
  | 'not-local'
  | 'corrupt'
  | 'closed'

/** An operating error of the store; a failed fsync is none, it ends the process (law R4). */
export class StoreError extends Error {
  override readonly name = 'StoreError'
  readonly code: StoreErrorCode
  constructor(code: StoreErrorCode, message: string) {
    super(message)
    this.code = code
  }
}

export interface DamagedLog {
  readonly id: LogId
  /** Its folder. */
  readonly directory: string
  readonly descriptor: Uint8Array
  /** The latest configuration that can still be read; absent if none replaces the descriptor's. */
  readonly voters?: VoterSet
}

/** The journal or the checkpoint is damaged: what the node has promised since is not known (law R5). */
export class JournalDamage extends StoreError {
  /** Those that are still known. There may have been others. */
  readonly logs: readonly DamagedLog[]
  constructor(message: string, logs: JournalDamage['logs']) {
    super('corrupt', message)
    this.logs = logs
  }
}
