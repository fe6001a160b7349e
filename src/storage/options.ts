// The knobs of a store and their defaults. All sizes in bytes, all times in milliseconds.

import { KNOWN_LEVELS, type LevelRange } from '../base/format-level.ts'
import type { Metrics } from '../base/metrics/registry.ts'
import type { Env } from '../env/env.ts'
import type { JournalDamage, LogPriority } from './store.ts'

/** What of the world a store uses. */
export type StoreEnv = Pick<Env, 'clock' | 'timers' | 'random' | 'disk' | 'log' | 'host'>

export interface StoreOptions {
  /** Absolute path of the data directory; created when missing. */
  readonly directory: string
  /** Size of one journal file. Files are zero-filled once and recycled. */
  readonly journalFileBytes: number
  /** Size of the two files that a first start makes while somebody waits for it. */
  readonly journalFirstFileBytes: number
  /** The journal's files together never take more. */
  readonly journalBytesMax: number
  /**
   * A log with at least this many new bytes in one commit cycle writes its segment directly: that takes a sync more, and one
   * of a file that grows, in the time of which a disk writes about so much.
   */
  readonly directBytesMin: number
  /** A commit group takes no further appends once it holds this many bytes. */
  readonly groupBytesMax: number
  /** A tail up to this size is copied forward when its journal file is recycled; a larger one is written to its segment. */
  readonly copyForwardBytesMax: number
  /** A tail is written back to its segment at this size, or up to a quarter below it. */
  readonly writebackBytes: number
  /** The memory of all tails. Writeback starts at three quarters of it; see `Space.backpressureBytes` for when appends wait. */
  readonly dirtyBytesMax: number
  /** Appends are refused once this many accepted bytes wait for a place in the journal or a segment. */
  readonly queuedBytesMax: number
  /** The memory for recent batches. Tails count towards it, with up to three quarters of it. */
  readonly tailCacheBytes: number
  /** A reader that goes through a segment in steps of this size or more finds its next step read already. */
  readonly readAheadBytesMin: number
  readonly maxOpenFiles: number
  /** Of all segment indexes that serve reads. An entry takes about 32 bytes. */
  readonly indexEntriesMax: number
  /** An active segment's index is saved after so many bytes at the latest. The first read after a crash scans those bytes. */
  readonly indexSaveBytes: number
  /** The reserve that producers must leave free, at most a quarter of the file system (see `space.ts`). */
  readonly freeBytesMin: number
  /** By the name of the log's folder, `<directory>.<incarnation>`. */
  readonly priorityOf: (folder: string) => LogPriority
  /** How often a full disk is tried again, and free space is measured. */
  readonly probeMs: number
  /**
   * Asked when the journal is damaged: why it must be refused, or undefined where all replicas may begin anew, as suspects.
   * Absent: it is refused.
   */
  readonly onJournalDamage?: ((damage: JournalDamage) => string | undefined) | undefined
  /** Absent: nothing is counted. */
  readonly metrics?: Metrics | undefined
  /** The levels of formats that can be read; others than this build's in tests. */
  readonly levels: LevelRange
  /** A tail that got nothing for this long is written back to its segment. */
  readonly idleWritebackMs: number
  /** No segment is closed by the clock sooner, however small `segment.ms` is: a roll costs a file and a sync. */
  readonly rollDelayMsMin: number
}

const KIB = 1024
const MIB = 1024 * KIB

export const STORE_DEFAULTS: Omit<StoreOptions, 'directory'> = {
  journalFileBytes: 32 * MIB,
  journalFirstFileBytes: 256 * KIB,
  journalBytesMax: 512 * MIB,
  directBytesMin: 256 * KIB,
  groupBytesMax: 4 * MIB,
  copyForwardBytesMax: 64 * KIB,
  writebackBytes: 1 * MIB,
  dirtyBytesMax: 64 * MIB,
  queuedBytesMax: 256 * MIB,
  tailCacheBytes: 32 * MIB,
  readAheadBytesMin: 64 * KIB,
  maxOpenFiles: 2048,
  indexEntriesMax: 512 * 1024,
  indexSaveBytes: 32 * MIB,
  freeBytesMin: 256 * MIB,
  priorityOf: () => 'records',
  probeMs: 1000,
  idleWritebackMs: 10_000,
  rollDelayMsMin: 1000,
  levels: KNOWN_LEVELS,
}
