// The operations that a log has accepted and queued for the journal.

import type { Offset } from '#foundation/base/brand.ts'
import type { EpochStart } from '#foundation/base/epoch-table.ts'
import type { Position } from '#foundation/base/position.ts'
import type { SegmentState } from '../journal/log-state.ts'
import type { TailAppend } from '../cache/tail-append.ts'
import type { StoredHardState, LogInstallState } from '../store.ts'

/** The log's durable position once this operation is durable, unless a truncation is pending by then. */
export interface DurablePositionUpdate {
  readonly after: Position
  /** True for a truncation or an install, which is reported separately, before any later change. */
  readonly isTruncation: boolean
}

interface AcceptedOp {
  /** The operation's place in its log's order of acceptance, from 1 on. Only assertions read it (journal-order.ts). */
  readonly ordinal: number
}

export interface CreateOp extends AcceptedOp {
  readonly kind: 'create'
  /**
   * Whether the previous log with this id, if any, has its drop journaled. The creation waits for that, so that the two
   * logs never coexist.
   */
  readonly isFree: () => boolean
  /** True if the log starts from a tombstone, whose hard state must go into the same frame. */
  readonly hasTombstone: boolean
}

export interface AppendOp extends AcceptedOp, DurablePositionUpdate {
  readonly kind: 'append'
  /** Both grow while this is the last operation in the queue, as later appends are merged into it. */
  readonly piece: TailAppend
  after: Position
  /** True if the batches' CRCs were just verified, so that the journal's checksum can be derived from them. */
  readonly checked: boolean
}

export interface EpochStartOp extends AcceptedOp, DurablePositionUpdate {
  readonly kind: 'epoch-start'
  readonly entry: EpochStart
}

export interface TruncateOp extends AcceptedOp, DurablePositionUpdate {
  readonly kind: 'truncate'
  readonly to: Position
  /** How many bytes of the segment file remain. Undefined until it has been looked up. */
  keptBytes: number | undefined
}

export interface SnapshotInstallOp extends AcceptedOp, DurablePositionUpdate {
  readonly kind: 'install'
  readonly to: LogInstallState
}

export interface StartOffsetOp extends AcceptedOp, DurablePositionUpdate {
  /** `log-start` advances the log start offset, and `release` only the local start offset. */
  readonly kind: 'log-start' | 'release'
  readonly offset: Offset
}

/**
 * Replaces segments with a file that is already written and fsynced. Has no effect if the segments have changed in the
 * meantime.
 */
export interface ReplaceSegmentsOp extends AcceptedOp {
  readonly kind: 'replace'
  /** The segments as they were when the rewrite began, in order. */
  readonly replaced: readonly SegmentState[]
  /** Rises with each rewrite of the segment, and is part of the new file's name. */
  readonly revision: number
  readonly bytes: number
  readonly crc: number
  readonly maxTimestampMs: number
  readonly tombstonesRemovedBelow: Offset
  /** Called with true once the new file is in place, or immediately with false if the replacement is rejected. */
  readonly done: (counts: boolean) => void
}

export type SegmentReplacement = Omit<ReplaceSegmentsOp, 'kind' | 'ordinal' | 'done'>

export interface DropOp extends AcceptedOp {
  readonly kind: 'drop'
  /** Cleared if the tombstone is removed before the drop is journaled. */
  tombstone: StoredHardState | undefined
}

/** A barrier that calls `reached` once all earlier operations are durable. */
export interface BarrierOp extends AcceptedOp {
  readonly kind: 'marker'
  readonly reached: () => void
}

export type QueuedOp =
  | CreateOp
  | AppendOp
  | EpochStartOp
  | TruncateOp
  | SnapshotInstallOp
  | StartOffsetOp
  | ReplaceSegmentsOp
  | DropOp
  | BarrierOp
