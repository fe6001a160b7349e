// Which suspect replicas are taken for whole where an operator accepts that what they forgot is lost (law R5, decision 0023): so many
// that a majority can vote again, and none more. Then every election takes the votes of all of them, the replicas that are whole
// among them, and whoever holds most of what is left wins. The other suspects are healed by that leader, as ever.

import type { LeaderEpoch, NodeId, Offset } from '../base/brand.ts'
import { nextEra } from '../base/era.ts'
import { comparePositions, type Position } from '../base/position.ts'
import { majorityOf, type VoterSet } from '../base/voter-set.ts'
import type { RaftEvent } from './events.ts'
import type { BatchRef } from './messages.ts'
import type { Raft } from './raft.ts'

/** What a replica says of itself. */
export interface ReplicaState {
  readonly term: LeaderEpoch
  readonly suspect: boolean
  /** It knows a leader, perhaps itself. */
  readonly led: boolean
  /** Of what is of use. */
  readonly end: Position
  /**
   * Law R10: it was fetching a log whose tombstones are gone, and has not got what came after them. That is of no use to others: they
   * would have to begin theirs anew for it.
   */
  readonly torso: boolean
}

export type Verdict =
  /** These suspects are to be taken for whole, in that term. */
  | { readonly kind: 'lost'; readonly clear: readonly NodeId[]; readonly term: LeaderEpoch }
  /** There is a leader: nothing is lost that it does not make good. */
  | { readonly kind: 'led' }
  /** Enough replicas are whole: they elect a leader by themselves. */
  | { readonly kind: 'electable' }
  /**
   * Each of these may hold more than all others, and votes that nobody else remembers. `enough`: with them a majority may be
   * whole, so that nothing need be lost.
   */
  | { readonly kind: 'unheard'; readonly nodes: readonly NodeId[]; readonly enough: boolean }

type Core = Pick<Raft, 'self' | 'term' | 'suspect' | 'leader' | 'end' | 'logStart' | 'floor'>

/** Of the replica's log. */
export interface StoredShape {
  readonly durable: Position
  readonly tombstonesRemovedBelow: Offset
}

export function lossStateOf(core: Core, stored: StoredShape): ReplicaState {
  const { term, suspect, leader, end, logStart } = core
  const torso = isTorso(core, stored)
  const left = torso ? { epoch: end.epoch, offset: logStart } : end
  return { term, suspect, led: leader !== undefined, end: left, torso }
}

/** A replica below its floor would refuse its vote to every log that is left. A suspect's floor goes when its loss is accepted. */
function isTorso({ end, floor, suspect }: Core, { tombstonesRemovedBelow }: StoredShape): boolean {
  if (end.offset < tombstonesRemovedBelow) return true
  return !suspect && floor !== undefined && comparePositions(end, floor) < 0
}

/**
 * What the replica is to be told; nothing: it must not be taken for whole (any more). A torso goes first, and leaves a suspect: then
 * loss has to be accepted once more.
 */
export function eventsOfLoss(
  core: Core,
  stored: StoredShape,
  {
    term,
    voters,
    nowMs,
  }: { readonly term: LeaderEpoch; readonly voters?: VoterSet | undefined; readonly nowMs: number },
): readonly RaftEvent<BatchRef>[] {
  if (core.leader !== undefined || core.term >= term) return []
  // A torso it could still become.
  if (comparePositions(stored.durable, core.end) < 0) return []
  if (!isTorso(core, stored)) {
    if (voters !== undefined) return [{ kind: 'accept-loss', term, voters, nowMs }]
    return core.suspect ? [{ kind: 'accept-loss', term, nowMs }] : []
  }
  const message = { kind: 'higher-term', term } as const
  return [{ kind: 'message', from: core.self, message, nowMs }, { kind: 'distrust' }]
}

/** Of all voters of one group; undefined: it could not be asked. */
export function judgeLoss(voters: ReadonlyMap<NodeId, ReplicaState | undefined>): Verdict {
  const unheard: NodeId[] = []
  const heard: (readonly [NodeId, ReplicaState])[] = []
  for (const [node, state] of voters) {
    if (state === undefined) unheard.push(node)
    else heard.push([node, state])
  }
  if (heard.some(([, { led }]) => led)) return { kind: 'led' }
  const suspects = heard.filter(([, { suspect }]) => suspect)
  const majority = majorityOf(voters.size)
  const missing = majority - (heard.length - suspects.length)
  if (missing <= 0) return { kind: 'electable' }
  if (unheard.length > 0) {
    return { kind: 'unheard', nodes: unheard, enough: unheard.length >= missing }
  }
  const highest = heard.reduce((most, [, { term }]) => (term > most ? term : most), heard[0]![1].term)
  const term = nextEra(highest)
  // One that is whole might lead.
  const torsos = heard.filter(([, { suspect, torso }]) => !suspect && torso)
  if (torsos.length > 0) return { kind: 'lost', clear: torsos.map(([node]) => node), term }
  const longestFirst = suspects.toSorted(([, { end }], [, other]) => comparePositions(other.end, end))
  return { kind: 'lost', clear: longestFirst.slice(0, missing).map(([node]) => node), term }
}
