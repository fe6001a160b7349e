// A store's options and their defaults. Sizes are in bytes, and times in milliseconds.

import { SUPPORTED_FEATURE_LEVELS, type FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env } from '#foundation/env/env.ts'
import type { JournalDamageError, LogPriority } from './store.ts'

/** The parts of the environment that a store uses. */
export type StoreEnv = Pick<Env, 'clock' | 'timers' | 'scheduler' | 'random' | 'disk' | 'log' | 'host'>

export interface StoreOptions {
  /** Absolute path of the data directory; created when missing. */
  readonly directory: string
  /** Size of one journal file. Files are zero-filled once and recycled. */
  readonly journalFileBytes: number
  /** The size of a journal file while the node has little load (`load-gauge.ts`). */
  readonly journalSmallFileBytes: number
  /** The size of the first two journal files, which are small because the first startup waits for them. */
  readonly journalFirstFileBytes: number
  /**
   * The size limit of all journal files together. It is exceeded temporarily if the journal could not make progress
   * otherwise. With small files, it is lower in proportion.
   */
  readonly journalBytesMax: number
  /**
   * A log with at least this many new bytes in one group commit bypasses the journal and writes them directly to its
   * segment. Below this size, the segment's extra fsync would take longer than writing the bytes twice. Where fsyncs
   * are slow, the journal may take up to 16 times as much (`direct-threshold.ts`).
   */
  readonly directBytesMin: number
  /** A commit group takes no further appends once it holds this many bytes. */
  readonly groupBytesMax: number
  /**
   * A tail up to this size is copied forward when its journal file is recycled; a larger one is written to its segment.
   */
  readonly copyForwardBytesMax: number
  /** A tail is written back to its segment at this size, or up to a quarter below it. */
  readonly writebackBytes: number
  /**
   * The memory limit for batches that are not in a segment yet. Writeback starts at three quarters of it. See
   * `DiskSpaceManager.backpressureBytes` for when appends wait.
   */
  readonly dirtyBytesMax: number
  /** Appends are rejected once this many accepted bytes are waiting to be written to the journal or a segment. */
  readonly queuedBytesMax: number
  /** The size of the cache of recent batches. Dirty tails count against up to three quarters of it. */
  readonly tailCacheBytes: number
  /** Scales the buffer pools and the read-ahead, which take `BUFFER_BYTES_MAX` at 1. */
  readonly bufferScale: number
  /** The minimum read size for which a sequential reader gets read-ahead. */
  readonly readAheadBytesMin: number
  readonly maxOpenFiles: number
  /** The limit on entries in all segment indexes that serve reads. An entry takes about 32 bytes. */
  readonly indexEntriesMax: number
  /**
   * An active segment's index is saved at least once per this many bytes. The first read after a crash scans the
   * unsaved part.
   */
  readonly indexSaveBytes: number
  /** The reserve that producers must leave free, at most a quarter of the file system (see `space.ts`). */
  readonly freeBytesMin: number
  /** Given a log's folder name, returns its priority for the disk reserve. */
  readonly priorityOf: (folder: string) => LogPriority
  /** The interval for measuring free space and for retrying a full disk. */
  readonly probeMs: number
  /**
   * Called when the journal is damaged. Returns a reason for refusing to start, or undefined to restart with empty
   * replicas that are marked as having possibly lost data. Without this option, the store refuses to start.
   */
  readonly onJournalDamage?: ((damage: JournalDamageError) => string | undefined) | undefined
  /** If absent, no metrics are recorded. */
  readonly metrics?: Metrics | undefined
  /** The supported versions of the stored formats. Only tests override it. */
  readonly levels: FeatureLevelRange
  /** A tail that gets no appends for this long is written back to its segment. */
  readonly idleWritebackMs: number
  /**
   * The minimum delay of a time-based roll, however small `segment.ms` is, because a roll costs a file and an fsync.
   */
  readonly rollDelayMsMin: number
}

const KIB = 1024
const MIB = 1024 * KIB

/** The tail cache's two pools, the pool for reads, and the read-ahead. */
export const BUFFER_BYTES_MAX = 112 * MIB

export const STORE_DEFAULTS: Omit<StoreOptions, 'directory'> = {
  journalFileBytes: 32 * MIB,
  journalSmallFileBytes: 2 * MIB,
  journalFirstFileBytes: 256 * KIB,
  journalBytesMax: 512 * MIB,
  directBytesMin: 256 * KIB,
  groupBytesMax: 4 * MIB,
  copyForwardBytesMax: 64 * KIB,
  writebackBytes: 1 * MIB,
  dirtyBytesMax: 64 * MIB,
  queuedBytesMax: 256 * MIB,
  tailCacheBytes: 32 * MIB,
  bufferScale: 1,
  readAheadBytesMin: 64 * KIB,
  maxOpenFiles: 2048,
  indexEntriesMax: 512 * 1024,
  indexSaveBytes: 32 * MIB,
  freeBytesMin: 256 * MIB,
  priorityOf: () => 'records',
  probeMs: 1000,
  idleWritebackMs: 10_000,
  rollDelayMsMin: 1000,
  levels: SUPPORTED_FEATURE_LEVELS,
}

/**
 * The time limit for writing tails back at shutdown, because each writeback costs an fsync. Tails that miss the limit
 * stay in the journal.
 */
export const CLOSE_WRITEBACK_MS_MAX = 400
