// The interface through which a partition reads records from tiered storage once they are no longer on its local disk.
//
// A node is *fenced* from the object store while another copy of the cluster may be using it.

import type { Offset } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { ReadRequest, SegmentInfo, LogReadResult } from '#log/storage/store.ts'

/** An aborted transaction, from its first batch to its marker. */
export interface AbortedRange {
  readonly producerId: number
  readonly firstOffset: Offset
  /** The offset of the marker. */
  readonly lastOffset: Offset
}

export interface RemoteLog {
  /** What the cluster metadata records of the log's tiered part, such as its offsets. Undefined if there is none. */
  readonly state: TierState | undefined
  /**
   * Reads this node's object store to verify that it holds the records from `from` up to `to`, with their aborted
   * transactions. Returns the end of the verified, gapless range. That is `from` if the store is unavailable, lacks the
   * first object, or is fenced. Rejects only on a bug.
   */
  verifiedUpTo(from: Offset, to: Offset): Promise<Offset>
  /**
   * Like StoredLog.read, for offsets below the local start. The result stops at the end of tiered storage even if
   * `below` is higher. Fails with StoreError `offset-out-of-range` if none of the range is in tiered storage, or with
   * ObjectStoreError.
   */
  read(request: ReadRequest): Promise<LogReadResult>
  /**
   * The aborted transactions that overlap the offsets from `from` up to, but excluding, `to`, in the order of their
   * markers. Fails with StoreError `not-local` unless the bucket has the whole range, and with ObjectStoreError.
   */
  abortedIn(from: Offset, to: Offset): Promise<readonly AbortedRange[]>
  /** Like StoredLog.seekTimestamp, for the records in tiered storage. */
  seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined>
  /** Returns the oldest segments in tiered storage, up to the first for which `wanted` returns false. */
  oldest(wanted: (segment: SegmentInfo) => boolean): Promise<readonly SegmentInfo[]>
  /** The highest timestamp in tiered storage, or -1 if there is none. */
  maxTimestampMs(): Promise<number>
}
