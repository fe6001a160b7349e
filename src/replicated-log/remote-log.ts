// What readers may ask for, and this replica's disk no longer has: a partition reads it through this door.

import type { Offset } from '../base/brand.ts'
import type { TierState } from '../base/tier-state.ts'
import type { ReadRequest, SegmentInfo, StoredBytes } from '../storage/store.ts'

/** An aborted transaction, from its first batch to its marker. */
export interface AbortedRange {
  readonly producerId: number
  readonly firstOffset: Offset
  /** The offset of the marker. */
  readonly lastOffset: Offset
}

export interface RemoteLog {
  /** Undefined: nothing of this log is elsewhere. */
  readonly state: TierState | undefined
  /**
   * Reads from this node's object store now, to prove that it has the records from `from` up to `to` and their aborted transactions.
   * Returns how far it has them without a gap: `from` where the store is unavailable, lacks the first object, or is fenced.
   * Rejects only for a bug.
   */
  verifiedUpTo(from: Offset, to: Offset): Promise<Offset>
  /**
   * As StoredLog.read, for what lies below the local start. `below` may lie above the tier's end: the answer ends there at the latest.
   * Fails with StoreError `offset-out-of-range` where the bucket has none of it, and with ObjectStoreError.
   */
  read(request: ReadRequest): Promise<StoredBytes>
  /**
   * The aborted transactions that overlap the offsets from `from` up to, but excluding, `to`, in the order of their markers. Fails with
   * StoreError `not-local` unless the bucket has the whole range, and with ObjectStoreError.
   */
  abortedIn(from: Offset, to: Offset): Promise<readonly AbortedRange[]>
  /** As StoredLog.seekTimestamp, among what is in the bucket. */
  seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined>
  /** The oldest segments in the bucket, as many as `wanted` takes before it says no. */
  oldest(wanted: (segment: SegmentInfo) => boolean): Promise<readonly SegmentInfo[]>
  /** Of all that is in the bucket; -1 where it has no timestamp. */
  maxTimestampMs(): Promise<number>
}
