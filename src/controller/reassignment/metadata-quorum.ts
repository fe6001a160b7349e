// Chooses the voters of the metadata log: one, three or five, never two on one machine, each in the least used rack.

import type { NodeId } from '../../base/brand.ts'
import { countInRack, dependsOnOneRack, machineOf, racksAllow, racksFavorThree } from '../../base/rack-rule.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { oddQuorumSize, machineCount, type PlacementNode } from '../placement.ts'
import { type RaftGroupMembership, initialMembership, nodeIdsOf, targetVotersOf } from './membership.ts'

/** Whether nodes have joined or are leaving, or ever have. */
export function hasMembershipChanged(image: MetadataImage, founders: readonly NodeId[]): boolean {
  if (image.metadataGroup !== undefined) return true
  return [...image.members.values()].some(({ nodeId, leaving }) => leaving || !founders.includes(nodeId))
}

/** Whether a machine has ever joined or a founding node is leaving. Until then, only the rack rule changes the metadata voters. */
export function haveMachinesChanged(image: MetadataImage, founders: readonly NodeId[]): boolean {
  if (image.metadataGroup !== undefined) return true
  return [...image.members.values()].some(({ nodeId, machine, leaving }) =>
    founders.includes(nodeId) ? leaving : !founders.some((founder) => String(founder) === machine),
  )
}

/** Whether the founders, who all vote at first, depend on one rack, are all up, and include voters that would not. */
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

export interface MetadataVoterChoiceContext {
  /** The nodes that may vote: registered and not leaving. */
  readonly nodes: readonly PlacementNode[]
  readonly isGone: (node: NodeId) => boolean
  /** The controller stays a voter if possible, which avoids an election. */
  readonly controllerId: NodeId
  /** Whether five voters may become three for the sake of the rack rule. */
  readonly repairsRacks?: boolean
}

/** Keeps the current target unless a better one exists, so the quorum does not oscillate. Returns an empty list if no node can vote. */
export function chooseMetadataVoters(group: RaftGroupMembership, context: MetadataVoterChoiceContext): NodeId[] {
  const { nodes, isGone, controllerId } = context
  const voters = nodeIdsOf(group.voters)
  const target = nodeIdsOf(targetVotersOf(group))
  const rank = ({ nodeId, up }: PlacementNode): number =>
    (target.includes(nodeId) ? 0 : 4) + (up ? 0 : 2) + (nodeId === controllerId ? 0 : 1)
  const present = nodes
    .filter(({ nodeId }) => voters.includes(nodeId) || (target.includes(nodeId) && !isGone(nodeId)))
    .toSorted((a, b) => rank(a) - rank(b))
  const spare = nodes
    .filter(({ up }) => up)
    .toSorted((a, b) => Number(a.isDraining === true) - Number(b.isDraining === true))
  const chosen: PlacementNode[] = []
  const take = (from: readonly PlacementNode[], size: number, perRackMax: number): void => {
    for (const node of from) {
      if (chosen.length === size || countInRack(chosen, node) >= perRackMax) continue
      if (chosen.every((other) => machineOf(other) !== machineOf(node))) chosen.push(node)
    }
  }
  // Grow the quorum only with nodes that are up. Accept a down node to keep three voters, but not to keep five: that would block a
  // node removal without tolerating more failures.
  const sizeMax = oddQuorumSize(machineCount(nodes))
  const sizeMin = Math.min(sizeMax, oddQuorumSize(voters.length), 3)
  const able = [...present, ...spare]
  // Never grow into five voters that depend on one rack. Give up five only if no node that is down could repair them.
  const hasFive = target.length >= 5 && present.length >= 5
  const mayShrink = context.repairsRacks === true && racksFavorThree(nodes) && racksAllow(spare, 3)
  const takesThree = hasFive ? mayShrink : racksFavorThree(able)
  const size = takesThree ? 3 : Math.max(sizeMin, oddQuorumSize(machineCount(able)))
  for (let perRackMax = 1; perRackMax <= size; perRackMax++) take(able, size, perRackMax)
  take(nodes, size, size)
  return chosen.map(({ nodeId }) => nodeId)
}
