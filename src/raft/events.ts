// What goes into the core and what comes out of it. The core does nothing itself: the driver carries out what is asked, in
// the order of the fields, and tells what became of it.

import type { LeaderEpoch, LocalStart, NodeId, Offset } from '../base/brand.ts'
import type { EpochStart } from '../base/epoch-table.ts'
import type { Position } from '../base/position.ts'
import type { Voter } from '../base/voter.ts'
import type { VoterSet } from '../base/voter-set.ts'
import type { HardState, Promised } from './durability.ts'
import type { BatchRef, FreeMessage, Message } from './messages.ts'

export type RaftEvent<B extends BatchRef> =
  /** Time has passed; due once `deadlineMs` is reached. */
  | { readonly kind: 'tick'; readonly nowMs: number }
  | { readonly kind: 'message'; readonly from: NodeId; readonly message: Message<B>; readonly nowMs: number }
  /** Storage: everything at or below is durable. */
  | {
      readonly kind: 'durable'
      readonly log: Position
      readonly logStart: Offset
      readonly hardState: HardState
      readonly nowMs: number
    }
  /** This leader's log accepted batches of its own. */
  | { readonly kind: 'appended'; readonly end: Position }
  /** The leader's node lists this group among those it leads in that epoch (law R8). */
  | { readonly kind: 'leader-claim'; readonly leader: NodeId; readonly epoch: LeaderEpoch; readonly nowMs: number }
  /** The leader's node is no longer supported, or no longer lists this group (law R8). */
  | { readonly kind: 'leader-unsupported'; readonly nowMs: number }
  /** A node can be reached again. Any node of the cluster may become a voter, so the driver reports them all. */
  | { readonly kind: 'peer-up'; readonly peer: NodeId; readonly nowMs: number }
  /** What was on its way to the node is lost. */
  | { readonly kind: 'peer-down'; readonly peer: NodeId; readonly nowMs: number }
  /** A stalled disk or the like: do not campaign (law R8). */
  | { readonly kind: 'fitness'; readonly fit: boolean }
  /**
   * Hand leadership over (thesis 3.10). `urgent`: what is not committed is not waited for. A leader whose bytes are damaged may be unable
   * to commit it, where another replica needs those bytes.
   */
  | { readonly kind: 'transfer'; readonly to: NodeId; readonly urgent?: boolean; readonly nowMs: number }
  /** Not as leader. Law R5: what the log holds can't be relied on. It begins anew, as that of a suspect. */
  | { readonly kind: 'distrust' }
  /**
   * To a suspect without a leader: an operator accepts that what it forgot is lost (law R5, decision 0023). `term`: above all in which
   * it may have voted.
   *
   * `voters`, for at most one replica of the group, suspect or not: the configuration that the surviving logs have lost. The replica
   * begins the epoch `term` with it, like a leader of that term that crashed at once.
   */
  | { readonly kind: 'accept-loss'; readonly term: LeaderEpoch; readonly voters?: VoterSet; readonly nowMs: number }
  /** The replicas outside the configuration that are sent committed entries whenever this one leads. Voters in the list are ignored. */
  | { readonly kind: 'learners'; readonly nodes: readonly NodeId[] }
  /** Begin a change of voters (law R7). It is ignored unless `canChangeVoters`, and may be called off; the driver then repeats it. */
  | { readonly kind: 'change-voters'; readonly to: readonly Voter[]; readonly nowMs: number }
  /** Leader only, at most the commit: delete what lies below. */
  | { readonly kind: 'advance-log-start'; readonly offset: Offset }

/** What a log that is begun anew starts from (see `InstallRequest`). */
export interface InstallPoint {
  readonly logStart: Offset
  /** Where the log is empty and goes on: the log start, or above it. What lies below is committed. */
  readonly begin: Offset
  readonly epochs: readonly EpochStart[]
  readonly tombstonesRemovedBelow: Offset
}

/** Changes of the local log, in order. */
export type LogOp<B extends BatchRef> =
  | { readonly kind: 'truncate'; readonly to: Position }
  | { readonly kind: 'start-epoch'; readonly epoch: LeaderEpoch; readonly voters?: VoterSet }
  | { readonly kind: 'append'; readonly batches: readonly B[] }
  | ({ readonly kind: 'install' } & InstallPoint)
  | { readonly kind: 'advance-log-start'; readonly offset: Offset }

export interface Outgoing<B extends BatchRef> {
  readonly to: NodeId
  readonly message: FreeMessage<B> | Promised
}

export interface Effects<B extends BatchRef> {
  /** To save before the log operations of this step. */
  readonly hardState: HardState | undefined
  readonly log: readonly LogOp<B>[]
  readonly send: readonly Outgoing<B>[]
  /** The commit moved to here. */
  readonly committed: Position | undefined
  /** Role, term, leader or `established` changed, or a change of voters was called off. */
  readonly roleChanged: boolean
  /** The log ends with another configuration than before this step. */
  readonly votersChanged: boolean
  /** A leader may have something for its followers: ask `nextFor`. */
  readonly replicate: boolean
}

/** What consensus must know of the bytes that this replica has, each time that it plans with them: they change without it. */
export interface LocalBytes {
  /** At or above the log start, at or below the commit. */
  readonly localStart: LocalStart
  /** Law R10: every tombstone below it may be gone. */
  readonly tombstonesRemovedBelow: Offset
}

/** What the leader should send a follower next. The driver reads the bytes and tells `sent`. */
export type SendPlan =
  | {
      readonly kind: 'append'
      readonly prev: Position
      readonly starts: readonly EpochStart[]
      /** Batches of one epoch, from here up to (not including) `below`; none when they are equal. */
      readonly from: Offset
      readonly below: Offset
      readonly probe: boolean
    }
  | InstallPlan

export interface InstallPlan extends InstallPoint {
  readonly kind: 'install'
  /** A log that holds this position of the leader's stays. */
  readonly keep: Position
}
