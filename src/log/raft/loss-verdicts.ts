// Decides whether a group can elect a leader only if an operator accepts data loss, and what each replica must then do
// (law R5 in docs/laws.md, decisions 0023 and 0214). The voters come from the replicas' logs, because the metadata may
// be stale.
//
// An acceptance appoints no leader and skips no step of a voter change. It lets enough suspects vote again for the
// longest log to win an ordinary election under its own configuration, joint or not. A shorter log may end in an older
// configuration, whose majorities need not include the longest log. So if the voters have ever changed, a replica with
// a shorter log gets the longest one's end as its floor.

import { asOffset, type LeaderEpoch, type NodeId } from '#foundation/base/brand.ts'
import { epochEraOf, firstEpochOfNextEra } from '#foundation/base/era.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { majorityOf } from '#foundation/base/voter-set.ts'
import type { LossOrder, ReplicaLossState } from './accepted-loss.ts'

type VoterSets = readonly (readonly NodeId[])[]

export interface ReplicaDataLossReport extends ReplicaLossState {
  /** The voter sets of the latest configuration in the replica's log. Absent if the voters have never changed. */
  readonly sets?: VoterSets | undefined
}

/** What the metadata knows of a group. */
export interface VotersKnownToMetadata {
  readonly initial: readonly NodeId[]
  /** The last recorded configuration; undefined before the first. */
  readonly recorded: { readonly epoch: LeaderEpoch; readonly voters: readonly Voter[] } | undefined
  /** The nodes that may be voters. */
  readonly holders: readonly NodeId[]
}

export type GroupLossVerdict =
  /** The group can recover only by accepting loss: the replicas in `clear` get an order, with at least `term`. */
  | { readonly kind: 'lost'; readonly clear: readonly NodeId[]; readonly term: LeaderEpoch }
  /** The group has a leader, which will restore the damaged replicas without data loss. */
  | { readonly kind: 'led' }
  /** Some replica can win an election without help. */
  | { readonly kind: 'electable' }
  /**
   * The replicas in `nodes` did not respond, and one of them may hold the longest log or a vote that no other replica
   * knows of. `enough` is true if they could complete a healthy majority, which would avoid any loss.
   */
  | { readonly kind: 'unheard'; readonly nodes: readonly NodeId[]; readonly enough: boolean }

export interface LossJudgement {
  readonly verdict: GroupLossVerdict
  /** The reports of the replicas that the verdict is about. Undefined for one that did not respond. */
  readonly replicas: ReadonlyMap<NodeId, ReplicaDataLossReport | undefined>
  /**
   * Set if the replica with the longest log could not campaign under its own configuration. It then begins an epoch
   * with these voters, or as the sole voter if the list is empty.
   */
  readonly reconfigure?: { readonly node: NodeId; readonly voters: readonly Voter[] }
  /** The cleared replicas that get a floor, and the end of the longest log. Absent if there are none. */
  readonly floored?: { readonly nodes: readonly NodeId[]; readonly longest: Position }
}

interface Heard extends ReplicaDataLossReport {
  readonly node: NodeId
}

/** `states` has an entry for every node that was queried. */
export function judgeGroupLoss(
  states: ReadonlyMap<NodeId, ReplicaDataLossReport | undefined>,
  { initial, recorded, holders }: VotersKnownToMetadata,
): LossJudgement {
  const heard = [...states].flatMap(([node, state]): Heard[] => (state ? [{ node, ...state }] : []))
  const longest = heard.toSorted(longestFirst)[0]
  const restored = recorded !== undefined && (longest?.end.epoch ?? -1) < recorded.epoch ? recorded.voters : undefined
  const sets = restored === undefined ? (longest?.sets ?? [initial]) : [restored.map(({ nodeId }) => nodeId)]
  const replicas = new Map([...sets.flat(), ...holders].map((node) => [node, states.get(node)]))
  if (heard.some(({ led }) => led)) return { replicas, verdict: { kind: 'led' } }
  if (heard.some((candidate) => canWin(candidate, heard, initial))) return { replicas, verdict: { kind: 'electable' } }
  const unheard = [...replicas.keys()].filter((node) => states.get(node) === undefined)
  if (longest === undefined || unheard.length > 0) {
    const enough = hasQuorum(sets, (node) => states.get(node)?.suspect !== true)
    return { replicas, verdict: { kind: 'unheard', nodes: unheard, enough } }
  }
  const term = firstEpochOfNextEra(heard.reduce((most, { term }) => (term > most ? term : most), longest.term))
  const hasChanged = recorded !== undefined || heard.some((replica) => replica.sets !== undefined)
  const voters = [...new Set(sets.flat())].map((node) => ({ node, ...states.get(node)! })).toSorted(longestFirst)
  const { clear, ...plan } = planAcceptance({ longest, voters, sets, restored, hasChanged })
  // Only logs that have diverged after a rollback can name different voters at one position (law R16).
  if (clear.length === 0) return { replicas, verdict: { kind: 'electable' } }
  return { replicas, verdict: { kind: 'lost', clear, term }, ...plan }
}

/**
 * Whether the intact replicas of a `lost` verdict's group hold every committed record, as when one of two replicas is
 * damaged (law R17.1). That verdict implies that every replica has responded.
 */
export function losesNothing({ replicas, reconfigure }: LossJudgement, initial: readonly NodeId[]): boolean {
  const heard = [...replicas].map(([node, state]): Heard => ({ node, ...state! }))
  const intact = heard.filter(({ suspect, isIncomplete }) => !suspect && !isIncomplete)
  const longest = intact.toSorted(longestFirst)[0]
  if (longest === undefined || reconfigure !== undefined) return false
  if (heard.some(({ end }) => comparePositions(end, longest.end) > 0)) return false
  // A replica only seems intact if an earlier acceptance has cleared it, and no leader has begun that era.
  if (heard.some(({ term }) => epochEraOf(term) > epochEraOf(longest.end.epoch))) return false
  // Either set of a joint epoch may have gone on alone: the new one after it, and the old one if it never committed.
  const isDamaged = (node: NodeId): boolean => !nodesOf(intact).includes(node)
  return !(longest.sets ?? [initial]).some((set) => hasQuorum([set], isDamaged))
}

/** The order for one replica of a `lost` verdict's `clear`. `term` is at least that of the verdict. */
export function lossOrderFor(node: NodeId, { reconfigure, floored }: LossJudgement, term: LeaderEpoch): LossOrder {
  if (node === reconfigure?.node) return { term, voters: reconfigure.voters }
  if (floored?.nodes.includes(node) !== true) return { term }
  // The reconfigured replica's log will end with the start of epoch `term`, and no other log will.
  return { term, floor: reconfigure === undefined ? floored.longest : { epoch: term, offset: asOffset(0) } }
}

/** A group in which every replica has responded, and none can win an election. */
interface StuckGroup {
  readonly longest: Heard
  /** The configuration with which the group resumes, and its members with the longest log first. */
  readonly sets: VoterSets
  readonly voters: readonly Heard[]
  /** The recorded voters, if all logs end before the epoch that has them. */
  readonly restored: readonly Voter[] | undefined
  readonly hasChanged: boolean
}

type AcceptancePlan = Pick<LossJudgement, 'reconfigure' | 'floored'> & { readonly clear: readonly NodeId[] }

function planAcceptance({ longest, sets, voters, restored, hasChanged }: StuckGroup): AcceptancePlan {
  const isLongest = ({ end }: Heard): boolean => comparePositions(end, longest.end) === 0
  // A longest log on a non-voter has committed records that all voters have lost, so it becomes the sole voter.
  if (!voters.some(isLongest)) return { clear: [longest.node], reconfigure: { node: longest.node, voters: [] } }
  // An order makes a replica discard an unusable log. That comes first, because an intact replica could win with one.
  const unusable = voters.filter(({ suspect, isIncomplete, floor }) => !suspect && isIncomplete && floor === undefined)
  if (unusable.length > 0) return { clear: nodesOf(unusable) }
  // An epoch that restores the voters is above every floor.
  const refuses = (voter: Heard): boolean => (restored === undefined ? !votesFor(voter, longest.end) : voter.suspect)
  const clear = completeQuorum(sets, voters, refuses)
  const candidates = [...clear, ...voters.filter(({ suspect }) => !suspect), ...voters]
  const winner = candidates.find(isLongest)!
  if (!clear.includes(winner) && (restored !== undefined || refuses(winner))) clear.push(winner)
  const needsFloor = (voter: Heard): boolean => {
    if (restored !== undefined) return voter !== winner
    // An intact replica is cleared only to lower its floor.
    return !voter.suspect || (hasChanged && !isLongest(voter))
  }
  const floored = nodesOf(clear.filter(needsFloor))
  return {
    clear: nodesOf(clear),
    ...(restored !== undefined && { reconfigure: { node: winner.node, voters: restored } }),
    ...(floored.length > 0 && { floored: { nodes: floored, longest: longest.end } }),
  }
}

/** Chooses, in the order of `voters`, those of the refusing ones that a majority of some set still needs. */
function completeQuorum(sets: VoterSets, voters: readonly Heard[], refuses: (voter: Heard) => boolean): Heard[] {
  const voting = new Set(nodesOf(voters.filter((voter) => !refuses(voter))))
  const chosen: Heard[] = []
  for (const voter of voters.filter(refuses)) {
    if (!sets.some((set) => set.includes(voter.node) && !hasQuorum([set], (node) => voting.has(node)))) continue
    voting.add(voter.node)
    chosen.push(voter)
  }
  return chosen
}

/** Whether the replica would be elected under the configuration of its own log, which may not be the latest. */
function canWin(candidate: Heard, heard: readonly Heard[], initial: readonly NodeId[]): boolean {
  const { node, suspect, isIncomplete, end, sets = [initial] } = candidate
  if (suspect || isIncomplete || !sets.some((set) => set.includes(node))) return false
  const voting = nodesOf(heard.filter((voter) => votesFor(voter, end)))
  return hasQuorum(sets, (voter) => voting.includes(voter))
}

/** A replica reports its floor only if that is above its log end. */
const votesFor = ({ suspect, end, floor = end }: Heard, candidate: Position): boolean =>
  !suspect && comparePositions(candidate, floor) >= 0

const hasQuorum = (sets: VoterSets, test: (node: NodeId) => boolean): boolean =>
  sets.every((set) => set.filter(test).length >= majorityOf(set.length))

const longestFirst = (a: Heard, b: Heard): number => comparePositions(b.end, a.end)

const nodesOf = (replicas: readonly Heard[]): NodeId[] => replicas.map(({ node }) => node)
