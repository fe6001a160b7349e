// The inputs (events) and outputs (effects) of the Raft core. The core does no I/O: the driver executes the effects in
// the order of their fields and reports the results as events.

import type { LeaderEpoch, LocalLogStartOffset, NodeId, Offset } from '#foundation/base/brand.ts'
import type { EpochStart } from '#foundation/base/epoch-table.ts'
import type { Position } from '#foundation/base/position.ts'
import type { Voter } from '#foundation/base/voter.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { HardState, PersistedRaftMessage } from './durability.ts'
import type { BatchOffsetRange, SendImmediatelyMessage, Message } from './messages.ts'

export type RaftEvent<B extends BatchOffsetRange> =
  /** A timer tick, to be delivered once `deadlineMs` is reached. */
  | { readonly kind: 'tick'; readonly nowMs: number }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: Message<B>; readonly nowMs: number }
  /** Storage reports that everything up to this state is durable. */
  | {
      readonly kind: 'durable'
      readonly log: Position
      readonly logStart: Offset
      readonly hardState: HardState
      readonly nowMs: number
    }
  /** The leader appended batches to its own log. */
  | { readonly kind: 'appended'; readonly end: Position }
  /** The leader's node announces in its heartbeat that it leads this group in `epoch` (law R8 in docs/laws.md). */
  | { readonly kind: 'leader-claim'; readonly leader: NodeId; readonly epoch: LeaderEpoch; readonly nowMs: number }
  /** The leader's node is no longer considered alive, or no longer lists this group as one that it leads (law R8). */
  | { readonly kind: 'leader-unsupported'; readonly nowMs: number }
  /** A node can be reached again. Any node of the cluster may become a voter, so the driver reports them all. */
  | { readonly kind: 'peer-up'; readonly peer: NodeId; readonly nowMs: number }
  /** A node became unreachable. Messages in flight to it are lost. */
  | { readonly kind: 'peer-down'; readonly peer: NodeId; readonly nowMs: number }
  /**
   * Whether this node is eligible to lead. An ineligible node, e.g. one with a stalled disk, does not campaign (law
   * R8).
   */
  | { readonly kind: 'fitness'; readonly fit: boolean }
  /**
   * Transfer leadership (thesis 3.10). An `urgent` transfer does not wait for uncommitted entries to commit, because a
   * leader with a damaged segment may be unable to replicate them. A `forced` one does not wait for the target to catch
   * up either: the target starts an election, and the uncommitted entries that the winner lacks are discarded.
   */
  | {
      readonly kind: 'transfer'
      readonly to: NodeId
      readonly urgent?: boolean
      readonly forced?: boolean
      readonly nowMs: number
    }
  /** The local log is unreliable: discard it and mark the replica as suspect (law R5). Never sent to a leader. */
  | { readonly kind: 'distrust' }
  /**
   * An operator accepts that this damaged, leaderless replica has lost data (law R5, decision 0023). `term` is above
   * every term in which the replica may have voted.
   *
   * `voters` restores a voter configuration that no surviving log contains. It is set for at most one replica of the
   * group, damaged or not. That replica begins epoch `term` with these voters, as if it had been elected and crashed
   * immediately. `floor` replaces the floor of a replica, damaged or not; without it, the floor is cleared.
   */
  | {
      readonly kind: 'accept-loss'
      readonly term: LeaderEpoch
      readonly voters?: VoterSet
      readonly floor?: Position
      readonly nowMs: number
    }
  /**
   * Sets the learners: non-voters that are sent committed entries whenever this replica leads. Voters in the list are
   * ignored.
   */
  | { readonly kind: 'learners'; readonly nodes: readonly NodeId[] }
  /**
   * Begins a change of voters (law R7). The event is ignored unless `canChangeVoters` is true. If the change is
   * aborted, the driver must send the event again.
   */
  | { readonly kind: 'change-voters'; readonly to: readonly Voter[]; readonly nowMs: number }
  /** Leader only: advance the log start offset to `offset`, which must not exceed the commit. */
  | { readonly kind: 'advance-log-start'; readonly offset: Offset }

/** The state from which a log restarts after an install (see `InstallRequest`). */
export interface LogResetPoint {
  readonly logStart: Offset
  /**
   * The offset at which the emptied log continues, at or above the log start offset. Everything below it is committed.
   */
  readonly begin: Offset
  readonly epochs: readonly EpochStart[]
  readonly tombstonesRemovedBelow: Offset
}

/** An operation on the local log. The driver must apply operations in order. */
export type LogOp<B extends BatchOffsetRange> =
  | { readonly kind: 'truncate'; readonly to: Position }
  | { readonly kind: 'start-epoch'; readonly epoch: LeaderEpoch; readonly voters?: VoterSet }
  | { readonly kind: 'append'; readonly batches: readonly B[] }
  | ({ readonly kind: 'install' } & LogResetPoint)
  | { readonly kind: 'advance-log-start'; readonly offset: Offset }

export interface OutgoingRaftMessage<B extends BatchOffsetRange> {
  readonly to: NodeId
  readonly message: SendImmediatelyMessage<B> | PersistedRaftMessage
}

export interface RaftEffects<B extends BatchOffsetRange> {
  /** The new hard state, to be saved before this step's log operations. */
  readonly hardState: HardState | undefined
  readonly log: readonly LogOp<B>[]
  readonly send: readonly OutgoingRaftMessage<B>[]
  /** The new commit position, if it advanced. */
  readonly committed: Position | undefined
  /** True if the role, term, leader or `established` changed, or if a change of voters was aborted. */
  readonly roleChanged: boolean
  /** The log's latest configuration changed in this step. */
  readonly votersChanged: boolean
  /**
   * The leader whose message was ignored, because it would have removed committed entries, or its epoch has another
   * leader (law R16).
   */
  readonly conflictWith: NodeId | undefined
  /** The leader may have something to send, so the driver should call `nextFor` for each follower. */
  readonly replicate: boolean
}

/**
 * The offset bounds of this replica's data on disk. Storage changes the bounds without notifying the core, so the
 * driver passes the current ones to every `nextFor` call.
 */
export interface LocalLogBounds {
  /** The first offset on local disk: at or above the log start offset, and at or below the commit. */
  readonly localStart: LocalLogStartOffset
  /** Compaction may have removed any tombstone below this offset (law R10). */
  readonly tombstonesRemovedBelow: Offset
}

/**
 * Describes the leader's next message to a follower. The driver reads the planned batches, sends them, and then calls
 * `Raft.sent`.
 */
export type NextReplicationMessage =
  | {
      readonly kind: 'append'
      readonly prev: Position
      readonly starts: readonly EpochStart[]
      /** Send the batches in [`from`, `below`), which are all of one epoch. The range may be empty. */
      readonly from: Offset
      readonly below: Offset
      /** True if the follower must respond even if nothing new becomes durable. */
      readonly probe: boolean
    }
  | NextInstallSnapshot

export interface NextInstallSnapshot extends LogResetPoint {
  readonly kind: 'install'
  /** A follower whose log holds this position keeps its log instead of resetting it. */
  readonly keep: Position
}
