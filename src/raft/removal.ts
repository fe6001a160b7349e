// When a replica that is no longer a voter may delete its data, and what it must remember afterwards (law R7).

import { asLeaderEpoch, asOffset, type LeaderEpoch, type NodeId } from '../base/brand.ts'
import { comparePositions, type Position } from '../base/position.ts'
import type { HardState } from './durability.ts'

/**
 * Whether a removed replica may delete its data. `epoch` has a committed start, and its configuration, as recorded by the controller,
 * excludes this replica. A log that ends in a later epoch may belong to a voter again.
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
 * Returns the hard state that a replica starts with if it is recreated in this directory. The floor keeps it from electing a
 * candidate that has not heard of the removal, and the term from acknowledging such a leader's entries. Its vote in that term is
 * marked as used.
 */
export function replicaTombstoneOf({ self, epoch, hardState }: ReplicaRemoval): HardState {
  // A log ends at or above (epoch, 0) exactly if it ends at or above that epoch's start.
  const start = { epoch, offset: asOffset(0) }
  const earlier = hardState?.floor
  return {
    term: asLeaderEpoch(Math.max(epoch, hardState?.term ?? epoch)),
    votedFor: self,
    suspect: hardState?.suspect ?? false,
    floor: earlier !== undefined && comparePositions(earlier, start) > 0 ? earlier : start,
  }
}
