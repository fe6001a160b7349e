// The store, as each of its logs sees it.

import type { Offset } from '../../base/brand.ts'
import type { BatchSummary } from '../../records/batch-header.ts'
import type { Log } from './log.ts'
import type { AppendOrigin } from '../directory/space.ts'
import type { LogPriority, SegmentRange, SegmentRewriter } from '../store.ts'

/** What a log needs of its store. */
export interface LogOwner {
  /** The log has something for the journal. */
  wake(log: Log): void
  /** Throws StoreError `storage-full` when `bytes` more can't be promised a place. */
  admit(bytes: number, priority: LogPriority, origin: AppendOrigin): void
  queued(bytes: number): void
  segmentMsChanged(log: Log): void
  roll(log: Log): void
  /** Of the formats that may be written. */
  level(): number
  repair(log: Log, batches: Uint8Array, summary: readonly BatchSummary[]): Promise<Offset>
  rewrite(log: Log, range: SegmentRange): Promise<SegmentRewriter | undefined>
}
