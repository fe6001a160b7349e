// The interfaces of the scrub: what it needs from the store, and what its parts need from the `Scrubber`.

import type { LogId } from '#foundation/base/brand.ts'
import type { IndexStore } from '../indexes/index-store.ts'
import type { ActiveJournalSlot, JournalSlots } from '../journal/journal-slots.ts'
import type { Log } from '../log/log.ts'
import type { SnapshotFiles } from '../log/snapshots.ts'
import type { LogFiles } from '../segments/log-files.ts'
import type { ScrubReader } from './scrub-reader.ts'
import type { ScrubFindingKind } from '#foundation/base/features/scrub-terms.ts'

export interface ScrubTarget {
  readonly directory: string
  readonly logs: ReadonlyMap<LogId, Log>
  readonly snapshotsOf: (log: Log) => SnapshotFiles | undefined
  readonly indexes: Pick<IndexStore, 'remove'>
  readonly files: Pick<LogFiles, 'sealIndex'>
  readonly journal: Pick<JournalSlots, 'active'>
  /** Writes a checkpoint, unless the disk is full. */
  readonly checkpoint: () => Promise<unknown>
  readonly rewriteJournalHeader: (slot: ActiveJournalSlot) => Promise<void>
  readonly checkedFiles: readonly CheckedFile[]
}

/** A small file in the data directory that has a checksum, and whose content the node also has in memory. */
export interface CheckedFile {
  readonly name: string
  /** Whether the file must exist now. */
  readonly isExpected: () => boolean
  /** Throws StoreError if the bytes are corrupt. */
  readonly check: (bytes: Uint8Array, path: string) => unknown
  readonly rewrite: () => Promise<unknown>
}

export interface ScrubContext {
  readonly target: ScrubTarget
  readonly reader: ScrubReader
  /** Waits, and throws as soon as the scrub is interrupted. */
  readonly wait: (ms: number) => Promise<void>
  /** Runs `body` with reads at the maximum rate. */
  readonly hurry: <T>(body: () => Promise<T>) => Promise<T>
  /** Reports a damaged file, before it is repaired. */
  readonly found: (kind: ScrubFindingKind, path: string) => void
}

/** A damaged file that the scrub could not repair. */
export interface UnrepairedFile {
  readonly path: string
  readonly reason: string
}
