// Chooses the voters of the metadata log: an odd number, never two on one machine, each in the least used rack. There
// are at most five, unless more nodes founded the cluster and a topic needs them.
//
// The founders are the voters until the first change, which sets `image.metadataGroup`.

import type { NodeId } from '#foundation/base/brand.ts'
import { countInRack, dependsOnOneRack, machineOf, racksAllow, racksFavorThree } from '#foundation/base/rack-rule.ts'
import { majorityOf } from '#foundation/base/voter-set.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { oddQuorumSize, machineCount, type PlacementNode } from '../placement.ts'
import {
  type RaftGroupMembership,
  initialMembership,
  nodeIdsOf,
  replicationFactorOf,
  targetVotersOf,
} from './membership.ts'
import {
  assertKeepsSurvival,
  reducesSurvival,
  reducesSurvivalForGood,
  survivalOf,
  type SurvivalPriority,
  takesThreeVoters,
} from './survival-rule.ts'

/** Whether nodes have joined or are leaving, or ever have. */
export function hasMembershipChanged(image: MetadataImage, founders: readonly NodeId[]): boolean {
  if (image.metadataGroup !== undefined) return true
  return [...image.members.values()].some(({ nodeId, leaving }) => leaving || !founders.includes(nodeId))
}

/**
 * Whether a machine has ever joined or a founding node is leaving. Until then, only the rack rule changes the metadata
 * voters.
 */
export function haveMachinesChanged(image: MetadataImage, founders: readonly NodeId[]): boolean {
  if (image.metadataGroup !== undefined) return true
  return [...image.members.values()].some(({ nodeId, machine, leaving }) =>
    founders.includes(nodeId) ? leaving : !founders.some((founder) => String(founder) === machine),
  )
}

/**
 * Whether the founders need a rack repair: they depend on one rack, they are all up, and a subset of them would not
 * depend on one rack.
 */
export function doFoundersNeedRackRepair(nodes: readonly PlacementNode[], founders: readonly NodeId[]): boolean {
  const voters = nodes.filter(({ nodeId, up, rack }) => founders.includes(nodeId) && up && rack !== null)
  return voters.length === founders.length && dependsOnOneRack(voters) && racksAllow(voters, 3)
}

/** Undefined while the metadata does not know the directory of every founder. */
export function metadataMembership(image: MetadataImage, founders: readonly NodeId[]): RaftGroupMembership | undefined {
  if (image.metadataGroup !== undefined) return image.metadataGroup
  const members = founders.flatMap((nodeId) => image.members.get(nodeId) ?? [])
  if (members.length < founders.length) return undefined
  return initialMembership(members.map(({ nodeId, directoryId }) => ({ nodeId, directoryId })))
}

/**
 * The highest replication factor of any user topic, or 0 if there is none. It scans all partitions, so callers ask
 * lazily.
 */
export function widestReplicationFactor({ topics }: Pick<MetadataImage, 'topics'>): number {
  let widest = 0
  for (const { isInternal, partitions } of topics.values()) {
    if (!isInternal) for (const partition of partitions) widest = Math.max(widest, replicationFactorOf(partition))
  }
  return widest
}

export interface MetadataVoterChoiceContext {
  /** The nodes that may vote: registered and not leaving. */
  readonly nodes: readonly PlacementNode[]
  /** Looks up voters, which may also be leaving. */
  readonly locate: (nodeIds: readonly NodeId[]) => PlacementNode[]
  readonly isGone: (node: NodeId) => boolean
  /** The controller stays a voter if possible, which avoids an election. */
  readonly controllerId: NodeId
  /** Whether to survive the loss of a rack or of two machines, if no set of voters survives both. */
  readonly priority: SurvivalPriority
  /** The highest replication factor of any user topic. */
  readonly widestFactor: () => number
  /** Whether the rack repair is enabled and due. Only then does the priority `rack` turn five voters into three. */
  readonly repairsRacks?: boolean
}

/**
 * Whether metadata voters with the present `target` become or stay three among `nodes`, for the sake of the rack rule.
 */
export function takesThreeMetadataVoters(
  target: readonly PlacementNode[],
  { nodes, priority, widestFactor }: Pick<MetadataVoterChoiceContext, 'nodes' | 'priority' | 'widestFactor'>,
): boolean {
  // Only a topic with five replicas can use five voters to survive two machines. Any other topic gains more from the
  // racks.
  return takesThreeVoters({ nodes, present: survivalOf(target), priority, prefersThree: () => widestFactor() < 5 })
}

/**
 * Keeps the current target unless a better one exists, so the quorum does not oscillate. Returns an empty list if no
 * node can vote.
 */
export function chooseMetadataVoters(group: RaftGroupMembership, context: MetadataVoterChoiceContext): NodeId[] {
  const { nodes, locate, isGone, priority } = context
  const voters = nodeIdsOf(group.voters)
  const terms = { priority, machinesMax: voters.length <= 5 ? 2 : machinesWorthSurviving(context) }
  const best = bestVoters(group, context, { ...terms, isCandidate: ({ up }) => up })
  const staying = voters.flatMap((id) => nodes.find(({ nodeId }) => nodeId === id) ?? [])
  let chosen = best
  if (machineCount(staying) === voters.length) {
    // Nothing forces a change, so it is made only if it loses nothing.
    if (reducesSurvival({ from: staying, to: best }, terms)) chosen = staying
    assertKeepsSurvival('the metadata log', { from: staying, to: chosen }, terms)
  } else if (reducesSurvivalForGood({ from: locate(voters), to: best }, terms)) {
    // A voter must go. Wait for a node that may merely be restarting, if it would prevent the loss.
    const awaited = bestVoters(group, context, { ...terms, isCandidate: ({ nodeId }) => !isGone(nodeId) })
    if (!reducesSurvivalForGood({ from: locate(voters), to: awaited }, terms)) chosen = awaited
  }
  return chosen.map(({ nodeId }) => nodeId)
}

/** More than two failed machines take partitions offline anyway, unless a topic has seven or more replicas. */
function machinesWorthSurviving({ widestFactor }: MetadataVoterChoiceContext): number {
  const factor = widestFactor()
  return Math.max(2, factor - majorityOf(factor))
}

/** `isCandidate` selects the nodes that may become new voters. */
function bestVoters(
  group: RaftGroupMembership,
  context: MetadataVoterChoiceContext,
  { machinesMax, isCandidate }: { machinesMax: number; isCandidate: (node: PlacementNode) => boolean },
): PlacementNode[] {
  const { nodes, isGone, controllerId, priority } = context
  const voters = nodeIdsOf(group.voters)
  const target = nodeIdsOf(targetVotersOf(group))
  const rank = ({ nodeId, up }: PlacementNode): number =>
    (target.includes(nodeId) ? 0 : 4) + (up ? 0 : 2) + (nodeId === controllerId ? 0 : 1)
  const present = nodes
    .filter(({ nodeId }) => voters.includes(nodeId) || (target.includes(nodeId) && !isGone(nodeId)))
    .toSorted((a, b) => rank(a) - rank(b))
  const spareRank = ({ up, isDraining, isDemoted }: PlacementNode): number =>
    (up ? 0 : 4) + (isDraining === true ? 2 : 0) + (isDemoted === true ? 1 : 0)
  const spare = nodes.filter(isCandidate).toSorted((a, b) => spareRank(a) - spareRank(b))
  const chosen: PlacementNode[] = []
  const take = (from: readonly PlacementNode[], size: number, perRackMax: number): void => {
    for (const node of from) {
      if (chosen.length === size || countInRack(chosen, node) >= perRackMax) continue
      if (chosen.every((other) => machineOf(other) !== machineOf(node))) chosen.push(node)
    }
  }
  // Grow the quorum only with candidates. Accept any other node to keep three voters, but not to keep five: that would
  // block a node removal without tolerating more failures.
  const sizeMin = Math.min(oddQuorumSize(machineCount(nodes)), oddQuorumSize(voters.length), 3)
  const able = [...present, ...spare]
  // Five voters that can all stay become three only at the operator's wish, and only if no node that is down could
  // repair them.
  const hasFive = target.length >= 5 && target.every((id) => present.some(({ nodeId }) => nodeId === id))
  const mayShrink = priority === 'rack' && context.repairsRacks === true
  const takesThree = hasFive
    ? mayShrink && racksFavorThree(nodes) && racksAllow(spare, 3)
    : takesThreeMetadataVoters(context.locate(target), { ...context, nodes: able })
  let size = takesThree ? 3 : Math.max(sizeMin, oddQuorumSize(machineCount(able)))
  const largest = Math.min(2 * machinesMax + 1, voters.length, machineCount(able))
  while (size >= 5 && size + 2 <= largest && (!mayShrink || racksAllow(able, size + 2))) size += 2
  for (let perRackMax = 1; perRackMax <= size; perRackMax++) take(able, size, perRackMax)
  take(nodes, size, size)
  return chosen
}
