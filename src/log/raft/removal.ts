// Decides when a replica that was removed from its group may delete its data, and which state it must keep afterwards
// (law R7 in docs/laws.md). That state includes its floor, and whether it is suspect.

import { asLeaderEpoch, asOffset, type LeaderEpoch, type NodeId } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { HardState } from './durability.ts'

/**
 * Whether a removed replica may delete its data. `epoch` is a committed epoch whose voters exclude the replica. If the
 * replica's log reaches a later epoch, the replica may have been added back, so the data must stay.
 */
export function mayDeleteReplica(logEnd: Position, epoch: LeaderEpoch): boolean {
  return logEnd.epoch <= epoch
}

export interface ReplicaRemoval {
  readonly self: NodeId
  /** The committed epoch whose configuration excludes this replica (see `mayDeleteReplica`). */
  readonly epoch: LeaderEpoch
  /** The state of the deleted replica. Absent if only the controller's record of the removal is known. */
  readonly hardState?: HardState | undefined
}

/**
 * Returns the hard state to keep after a replica is deleted, in case it is recreated in this directory. `floor` stops
 * it from voting for a candidate that does not know of the removal, and `term` stops it from following such a leader.
 * Its vote in that term is marked as used.
 */
export function hardStateAfterRemoval({ self, epoch, hardState }: ReplicaRemoval): HardState {
  // Positions compare by epoch first, so offset 0 can stand in for the epoch's actual start offset.
  const start = { epoch, offset: asOffset(0) }
  const earlier = hardState?.floor
  return {
    term: asLeaderEpoch(Math.max(epoch, hardState?.term ?? epoch)),
    votedFor: self,
    suspect: hardState?.suspect ?? false,
    floor: earlier !== undefined && comparePositions(earlier, start) > 0 ? earlier : start,
  }
}
