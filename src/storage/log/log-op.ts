// Changes of a log that were accepted and wait for their place in the journal, in order.

import type { Offset } from '../../base/brand.ts'
import type { EpochStart } from '../../base/epoch-table.ts'
import type { Position } from '../../base/position.ts'
import type { SegmentState } from '../journal/log-state.ts'
import type { Piece } from '../cache/piece.ts'
import type { StoredHardState, StoredInstall } from '../store.ts'

/** What the log's durable position becomes once the change is durable, unless a truncation is pending then. */
export interface Mark {
  readonly after: Position
  /** A truncation or an install: reported by itself, before anything later. */
  readonly cut: boolean
}

export interface CreateOp {
  readonly kind: 'create'
  /** The drop of the id's last incarnation must be journaled first: there is never more than one. */
  readonly isFree: () => boolean
  /** The log starts from a tombstone, so its hard state goes into the same frame. */
  readonly hasTombstone: boolean
}

export interface AppendOp extends Mark {
  readonly kind: 'append'
  readonly piece: Piece
  /** See `AppendOptions.checked`. */
  readonly checked: boolean
}

export interface EpochStartOp extends Mark {
  readonly kind: 'epoch-start'
  readonly entry: EpochStart
}

export interface TruncateOp extends Mark {
  readonly kind: 'truncate'
  readonly to: Position
  /** Of the segment file, once it was looked up. */
  keptBytes: number | undefined
}

export interface InstallOp extends Mark {
  readonly kind: 'install'
  readonly to: StoredInstall
}

export interface StartOp extends Mark {
  /** For readers, or for this disk alone. */
  readonly kind: 'log-start' | 'release'
  readonly offset: Offset
}

/** Segments get another file, written and synced already. Does nothing if they are no longer what it was written from. */
export interface ReplaceOp {
  readonly kind: 'replace'
  /** As they were, in order. */
  readonly replaced: readonly SegmentState[]
  readonly revision: number
  readonly bytes: number
  readonly crc: number
  readonly maxTimestampMs: number
  readonly tombstonesRemovedBelow: Offset
  /** Told once the file is in its place, or at once where it does not count. */
  readonly done: (counts: boolean) => void
}

export type Replacement = Omit<ReplaceOp, 'kind' | 'done'>

export interface DropOp {
  readonly kind: 'drop'
  /** Cleared if the tombstone is removed before the drop is journaled. */
  tombstone: StoredHardState | undefined
}

/** Says when everything before it is durable. */
export interface MarkerOp {
  readonly kind: 'marker'
  readonly reached: () => void
}

export type QueuedOp =
  | CreateOp
  | AppendOp
  | EpochStartOp
  | TruncateOp
  | InstallOp
  | StartOp
  | ReplaceOp
  | DropOp
  | MarkerOp
