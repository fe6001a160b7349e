// One replica's part when an operator accepts data loss (law R5 in docs/laws.md, decision 0023): what it reports, and
// the events that carry out its order. `loss-verdicts.ts` decides the orders from the reports of all replicas.

import type { LeaderEpoch, Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import type { RaftEvent } from './events.ts'
import type { BatchOffsetRange } from './messages.ts'
import type { Raft } from './raft.ts'

/** The state that a replica reports when an operator wants to accept data loss. */
export interface ReplicaLossState {
  readonly term: LeaderEpoch
  readonly suspect: boolean
  /** True if the replica knows of a current leader, which may be itself. */
  readonly led: boolean
  /** The end of the usable part of the log. An unusable log counts as empty. */
  readonly end: Position
  /**
   * True if the log is incomplete: it ends below the floor of an intact replica, or it is *unusable*. A log is unusable
   * if it was reset and has not yet been refilled up to the offset below which compaction removed tombstones (law R10),
   * because other replicas would have to reset their own logs to follow it.
   */
  readonly isIncomplete: boolean
  /** The floor of an intact replica whose log is usable but ends below it. */
  readonly floor?: Position | undefined
}

/** Lets a replica vote again from `term` on. At most one of the other fields is set. */
export interface LossOrder {
  readonly term: LeaderEpoch
  /** The replica begins epoch `term` with these voters, or as the sole voter if the list is empty. */
  readonly voters?: readonly Voter[] | undefined
  /** Replaces the replica's floor, which is otherwise cleared. */
  readonly floor?: Position | undefined
}

type Core = Pick<Raft, 'self' | 'term' | 'suspect' | 'leader' | 'end' | 'logStart' | 'floor'>

/** The storage state of a replica's log that is relevant to accepting loss. */
export interface LogDurabilityState {
  readonly durable: Position
  readonly tombstonesRemovedBelow: Offset
}

export function lossStateOf(core: Core, stored: LogDurabilityState): ReplicaLossState {
  const { term, suspect, leader, end, logStart, floor } = core
  const state = { term, suspect, led: leader !== undefined }
  if (isUnusable(core, stored)) return { ...state, end: { epoch: end.epoch, offset: logStart }, isIncomplete: true }
  return isIntactBelowFloor(core)
    ? { ...state, end, isIncomplete: true, floor }
    : { ...state, end, isIncomplete: false }
}

const isUnusable = ({ end }: Core, { tombstonesRemovedBelow }: LogDurabilityState): boolean =>
  end.offset < tombstonesRemovedBelow

/** A suspect's floor is ignored, because it votes only after an order, which replaces the floor. */
const isIntactBelowFloor = ({ end, floor, suspect }: Core): boolean =>
  !suspect && floor !== undefined && comparePositions(end, floor) < 0

/**
 * Returns the events that carry out the order, or none if the replica does not qualify. If its log is unusable, the
 * events discard the log instead, and the loss must be accepted in a second attempt.
 */
export function buildDataLossAcceptEvents(
  core: Core,
  stored: LogDurabilityState,
  { term, voters, floor, directoryId, nowMs }: LossOrder & { readonly directoryId: string; readonly nowMs: number },
): readonly RaftEvent<BatchOffsetRange>[] {
  if (core.leader !== undefined || core.term >= term) return []
  // Wait until the whole log is durable, because a crash could otherwise shorten the log after the loss was accepted.
  if (comparePositions(stored.durable, core.end) < 0) return []
  // A plain order to an intact replica means "discard your log". Only an order with a floor may lower a floor.
  const isPlain = voters === undefined && floor === undefined
  if (isUnusable(core, stored) || (isPlain && isIntactBelowFloor(core))) {
    // Move to the new term first. `distrust` then discards the log and makes the replica a suspect.
    const message = { kind: 'higher-term', term } as const
    return [{ kind: 'message', from: core.self, message, nowMs }, { kind: 'distrust' }]
  }
  if (voters !== undefined) {
    const alone = [{ nodeId: core.self, directoryId }]
    return [{ kind: 'accept-loss', term, voters: new VoterSet(voters.length > 0 ? voters : alone), nowMs }]
  }
  if (!core.suspect && !isIntactBelowFloor(core)) return []
  return [{ kind: 'accept-loss', term, ...(floor && { floor }), nowMs }]
}
