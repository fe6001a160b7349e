// What a key index needs of its replica and of its node, and what defines an index.

import type { Env } from '#foundation/env/env.ts'
import type { Limiter } from '#foundation/env/limiter.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import type { RecordCursor } from '#foundation/records/record-cursor.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { KeyTableMemory } from './key-table.ts'
import type { RunDirectoryServices } from './runs/run-directory.ts'

export interface KeyIndexDefinition {
  /** Names the index's directory. It must change whenever `keysOf` changes, because stored runs are reused. */
  readonly name: string
  /** Whether the replica has this index now. */
  isEnabled(replica: IndexedReplica): boolean
  /** The keys under which the cursor's current record is indexed, at most two. */
  keysOf(record: RecordCursor): readonly Uint8Array[]
  /** Indexes aborted and undecided records too, and so follows the high watermark instead of the last stable offset. */
  readonly ignoresTransactions: boolean
  /** New records wait this long, unless a lookup needs them, so that many commits share one read. */
  readonly followDelayMs: number
}

export const RECORD_KEY_INDEX: KeyIndexDefinition = {
  name: 'key',
  isEnabled: ({ config }) => config['chronik.key.index'],
  keysOf: ({ bytes, keyAt, keyBytes }) => (keyBytes < 0 ? [] : [bytes.subarray(keyAt, keyAt + keyBytes)]),
  ignoresTransactions: false,
  followDelayMs: 10,
}

export type IndexedReplica = Pick<
  Partition,
  'topic' | 'index' | 'config' | 'log' | 'older' | 'stable' | 'isClosed' | 'addListener' | 'confirmLeadership'
>

export interface KeyIndexLimits {
  /** The newest entries become a run after this many keys, a power of two, or this many bytes of the log. */
  readonly tableKeys: number
  readonly tableLogBytes: number
  /** Behind an open transaction, a partition tells this many keys apart. It is a power of two. */
  readonly unstableKeys: number
  /** How often the entries of removed records are purged from the runs. */
  readonly purgeIntervalMs: number
  /** Directories without an index are deleted this long after a start, so that a replica that opens late keeps its runs. */
  readonly orphanDelayMs: number
}

/** Tests lower these in order to reach them. */
export const KEY_INDEX_LIMITS: KeyIndexLimits = {
  tableKeys: 16_384,
  tableLogBytes: 16 * 1024 * 1024,
  unstableKeys: 262_144,
  purgeIntervalMs: 3_600_000,
  orphanDelayMs: 600_000,
}

/** What all indexes of a node share. */
export interface KeyIndexServices extends RunDirectoryServices {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>
  readonly log: QuietLog
  readonly limits: KeyIndexLimits
  readonly tableMemory: KeyTableMemory
  /** The limits on concurrent work, which also bound its memory and its open files. */
  readonly limiters: Readonly<Record<'builds' | 'flushes' | 'merges' | 'localReads' | 'remoteReads', Limiter>>
  readonly counts: { rebuilds: number }
}
