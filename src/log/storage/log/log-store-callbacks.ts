// The interface through which a log calls its store.

import type { Offset } from '#foundation/base/brand.ts'
import type { BatchSummary } from '#foundation/records/batch-header.ts'
import type { Log } from './log.ts'
import type { AppendOrigin } from '../directory/space.ts'
import type { LogPriority, SegmentRange, SegmentRewriter } from '../store.ts'
import type { CleanerFiles } from '../derived-state.ts'

export interface LogStoreCallbacks {
  /** Signals that the log has changes for the journal. */
  wake(log: Log): void
  /**
   * Throws StoreError `storage-full` if there is no space for `bytes` more. The kind of log (`priority`), and whether
   * the bytes are new or replicated (`origin`), decide how much of the disk's reserve they may use.
   */
  admit(bytes: number, priority: LogPriority, origin: AppendOrigin): void
  /** Counts bytes that are accepted but not written yet. Negative if they were discarded. */
  queued(bytes: number): void
  segmentMsChanged(log: Log): void
  roll(log: Log): void
  /** Replaces damaged batches with those of another replica. Resolves to the offset at which to continue. */
  repair(log: Log, batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset>
  /** Signals that a damaged range may be gone, so that its unfinished repair is abandoned. */
  damageChanged(log: Log): void
  cleanerFiles(log: Log): CleanerFiles
  /** Starts rewriting closed segments for compaction. */
  rewrite(log: Log, range: SegmentRange): Promise<SegmentRewriter | undefined>
}
