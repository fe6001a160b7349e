// Plans the next step of each reassignment: which replica to swap, and which partitions may proceed now.

import type { LogId, NodeId } from '#foundation/base/brand.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { METADATA_LOG_ID, type MetadataImage } from '../metadata/metadata-image.ts'
import { locateVoters, machineNameOf, type PlacementNode } from '../placement.ts'
import {
  areSameVoters,
  type RaftGroupMembership,
  movingPartitions,
  nodeIdsOf,
  unionOfVoters,
  votersWithout,
} from './membership.ts'
import { reducesSurvival } from './survival-rule.ts'
import { withReassignmentStep } from './transitions.ts'

/** How the controller sees the nodes at this moment. */
export interface NodeHealth {
  /** Whether the node can take a new replica: it is connected and is not recovering from possible data loss. */
  isUp(node: NodeId): boolean
  /** Whether the node is connected, so that its replicas count towards a majority. */
  isReachable(node: NodeId): boolean
  /** Whether the node has been down so long that a step which adds it is abandoned. */
  isGone(node: NodeId): boolean
}

export interface ReassignmentStepContext {
  readonly health: NodeHealth
  /** How many steps may add or remove a replica of one node at a time. */
  readonly stepsPerNodeMax: number
  readonly stepId: number
}

type Topology = Pick<MetadataImage, 'members' | 'brokers'>

export const hasMajority = (voters: readonly Voter[], isUp: (node: NodeId) => boolean): boolean =>
  2 * voters.filter(({ nodeId }) => isUp(nodeId)).length > voters.length

/** Returns the new membership of each group whose step must be set or withdrawn. */
export function planReassignmentSteps(
  image: MetadataImage,
  { health, stepsPerNodeMax, stepId }: ReassignmentStepContext,
): Map<LogId, RaftGroupMembership> {
  const planned = new Map<LogId, RaftGroupMembership>()
  const busy = new Map<NodeId, number>()
  const occupy = (nodes: readonly NodeId[]): void => {
    for (const node of nodes) busy.set(node, (busy.get(node) ?? 0) + 1)
  }
  const isFree = (node: NodeId): boolean => (busy.get(node) ?? 0) < stepsPerNodeMax
  // Groups that have lost a replica go first.
  const urgent: Moving[] = []
  const waiting: Moving[] = []
  for (const moving of movingGroups(image)) {
    const { voters, reassignment } = moving.membership
    const step = reassignment!.step
    if (step === undefined) {
      const isWhole = voters.every(({ nodeId }) => health.isReachable(nodeId))
      ;(isWhole ? waiting : urgent).push(moving)
    } else if (isHopeless(step.voters, voters, health)) {
      planned.set(moving.id, withReassignmentStep(moving.membership, voters, stepId))
    } else if (hasMajority(voters, health.isReachable)) {
      // Only steps that have a majority count against the per-node limit, so that stuck groups do not block the others.
      occupy(changedNodes(voters, step.voters))
    }
  }
  for (const { id, membership } of [...urgent, ...waiting]) {
    const { voters, reassignment } = membership
    const { target } = reassignment!
    const needsTurn = id !== METADATA_LOG_ID
    const canChange = needsTurn ? isFree : (): boolean => true
    const next = nextVoters({ voters, target, image, health, canChange })
    if (next === undefined) continue
    occupy(changedNodes(voters, next))
    planned.set(id, withReassignmentStep(membership, next, stepId))
  }
  return planned
}

/** Whether a step must be withdrawn, because a node that it adds is gone, or too many of those that it keeps. */
function isHopeless(next: readonly Voter[], voters: readonly Voter[], health: NodeHealth): boolean {
  if (nodeIdsOf(votersWithout(next, voters)).some(health.isGone)) return true
  return !areSameVoters(next, voters) && !hasMajority(next, (node) => health.isReachable(node) || !health.isGone(node))
}

interface Moving {
  readonly id: LogId
  readonly membership: RaftGroupMembership
}

function* movingGroups(image: MetadataImage): Iterable<Moving> {
  const { metadataGroup: membership } = image
  if (membership?.reassignment !== undefined) yield { id: METADATA_LOG_ID, membership }
  yield* movingPartitions(image)
}

const changedNodes = (before: readonly Voter[], after: readonly Voter[]): NodeId[] =>
  nodeIdsOf([...votersWithout(before, after), ...votersWithout(after, before)])

interface StepChoice {
  readonly voters: readonly Voter[]
  readonly target: readonly Voter[]
  readonly image: Topology
  readonly health: NodeHealth
  /** Whether the node has capacity for one more step. */
  readonly canChange: (node: NodeId) => boolean
}

/**
 * Returns the voters after the next step, or undefined if the group must wait. A step swaps, adds or removes one
 * replica, so that both the old and the new set survive any single node failure. A change between one and three voters
 * is a single step, because a group of two cannot recover if one replica loses data. Two replicas are also added or
 * removed at once if the even number between would depend on one rack.
 */
export function nextVoters(choice: StepChoice): readonly Voter[] | undefined {
  const { voters, health, canChange } = choice
  const next = proposedVoters(choice)
  if (next === undefined || !changedNodes(voters, next).every(canChange)) return undefined
  const canCommit = hasMajority(voters, health.isReachable) && hasMajority(next, health.isReachable)
  return canCommit ? next : undefined
}

/** Returns the first step that keeps every fault tolerance which the current voters and the target share. */
function proposedVoters(choice: StepChoice): readonly Voter[] | undefined {
  const { voters, target, image, health, canChange } = choice
  const adding = votersWithout(target, voters)
  const removing = votersWithout(voters, target)
  const ready = adding.filter(({ nodeId }) => health.isUp(nodeId) && canChange(nodeId))
  if (adding.length === 0 && target.length === 1 && voters.length <= 3) return target
  if (adding.length > 0 && ready.length === 0) return undefined
  if (voters.length === 1 && target.length >= 3) {
    const apart = ready.filter((added) => neighbourOf(image, added, removing) === undefined)
    return apart.length < 2 ? undefined : [...voters, ...apart.slice(0, 2)]
  }
  // This check is cheap, and turns away most of the many moves that wait for one leaving node.
  if (removing.length > 0 && !nodeIdsOf(removing).some(canChange)) return undefined
  const steps = possibleSteps(choice, { ready, removing })
  if (adding.length <= 1 && removing.length <= 1) return steps[0]
  const locate = (set: readonly Voter[]): PlacementNode[] => locateVoters(image, nodeIdsOf(set), health.isReachable)
  const [from, goal] = [locate(voters), locate(target)]
  const terms = { isDead: ({ nodeId }: PlacementNode) => health.isGone(nodeId) && !health.isReachable(nodeId) }
  const harmless = steps.find((step) => !reducesSurvival({ from, to: locate(step), goal }, terms))
  // If every step reduces fault tolerance, wait for the nodes that are not ready. If all are ready, waiting can't help,
  // so take the first step.
  return harmless ?? (ready.length === adding.length ? steps[0] : undefined)
}

/** The replica that must make way for `added`, because it is on the same machine. */
const neighbourOf = (image: Topology, added: Voter, removing: readonly Voter[]): Voter | undefined =>
  removing.find((voter) => machineNameOf(image, voter.nodeId) === machineNameOf(image, added.nodeId))

const singlesAndPairs = (voters: readonly Voter[]): Voter[][] => [
  ...voters.map((voter) => [voter]),
  ...voters.flatMap((first, i) => voters.slice(i + 1).map((second) => [first, second])),
]

/**
 * The voters after each step that could come next, in the order of preference. Swaps come before any change of the
 * size.
 */
function possibleSteps(
  { voters, image, health }: StepChoice,
  { ready, removing }: { ready: readonly Voter[]; removing: readonly Voter[] },
): Voter[][] {
  const down = removing.filter(({ nodeId }) => !health.isReachable(nodeId))
  // The preferred leader is first among the voters, so it is removed last.
  const live = votersWithout(removing, down).toReversed()
  if (ready.length === 0) return singlesAndPairs([...down, ...live]).map((removed) => votersWithout(voters, removed))
  if (removing.length === 0) return singlesAndPairs(ready).map((added) => [...voters, ...added])
  const rackOf = ({ nodeId }: Voter): string | null | undefined => image.brokers.get(String(nodeId))?.rack
  const apart = ready.filter((added) => neighbourOf(image, added, removing) === undefined)
  return unionOfVoters(apart, ready).flatMap((added) => {
    const neighbour = neighbourOf(image, added, removing)
    const inRack = live.filter((voter) => rackOf(voter) === rackOf(added))
    const removable = neighbour === undefined ? unionOfVoters(down, inRack, live) : [neighbour]
    return removable.map((removed) => [...votersWithout(voters, [removed]), added])
  })
}
