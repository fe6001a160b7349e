// Plans the controller's automatic reassignments: moving replicas off leaving nodes, and adding replicas to internal
// topics when the cluster has grown. The functions are pure, so the removal preview uses them too.
//
// New replicas avoid nodes that are draining or demoted.

import type { NodeId } from '#foundation/base/brand.ts'
import { countInRack, machineOf, racksAllow, replicasPerRackMax } from '#foundation/base/rack-rule.ts'
import { chooseReplica } from '../cell-choice.ts'
import { internalTopicsIn } from '../internal-topics.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../metadata/metadata-image.ts'
import type { MetadataView } from '../metadata/metadata-view.ts'
import {
  locateVoters,
  machineCount,
  machineNameOf,
  type PlacementNode,
  nodesEligibleForReplicas,
  trimReplicas,
} from '../placement.ts'
import {
  autoReplicationFactor,
  growsWithCluster,
  needsBothMachines,
  replicationFactorAfterShrink,
  hasAutoReplicationFactor,
  replicationFactorForRacks,
  type ReplicationContext,
  survivalTermsOf,
} from './internal-replication.ts'
import { replicaHoldersOf, membershipOf, nodeIdsOf, targetVotersOf } from './membership.ts'
import { hasMajority } from './steps.ts'
import { assertKeepsSurvival, reducesSurvival, reducesSurvivalForGood } from './survival-rule.ts'

export interface PlannedMove {
  readonly topic: string
  readonly partition: number
  /** The present target. */
  readonly from: readonly NodeId[]
  readonly to: readonly NodeId[]
}

export interface EvacuationRefusal {
  readonly topic: string
  readonly partition: number
  readonly kind: 'too-few-nodes' | 'no-majority'
  /** A phrase that follows the partition's name in a message. */
  readonly reason: string
}

export interface EvacuationPlan {
  readonly moves: readonly PlannedMove[]
  readonly refusals: readonly EvacuationRefusal[]
}

export interface AutomaticReassignmentContext extends ReplicationContext {
  /** Whether the node has been down so long that it should be replaced in targets where it is not yet a voter. */
  readonly isGone: (node: NodeId) => boolean
}

/** What would move if the nodes were marked as leaving, and which partitions could not. */
export function planEvacuation(
  metadata: Pick<MetadataView, 'image' | 'brokerConfigs' | 'brokerConfigLayers'>,
  leaving: readonly NodeId[],
  isUp: (node: NodeId) => boolean,
  isDemoted?: (node: NodeId) => boolean,
): EvacuationPlan {
  const { image } = metadata
  const configs = { broker: metadata.brokerConfigs(), brokerLayers: metadata.brokerConfigLayers() }
  const leaves = (nodeId: NodeId): boolean => leaving.includes(nodeId)
  const nodes = nodesEligibleForReplicas(image, isUp, isDemoted).filter(({ nodeId }) => !leaves(nodeId))
  const planner = new TargetPlanner(
    image,
    // Only the controller knows the founders. They matter only to an internal partition that would survive neither the
    // loss of a rack nor that of two machines.
    { ...configs, nodes, founders: [], isGone: () => false },
    nodes.filter(({ up }) => up),
  )
  const moves: PlannedMove[] = []
  const refusals: EvacuationRefusal[] = []
  for (const topic of image.topics.values()) {
    for (const partition of topic.partitions) {
      if (!partition.replicas.some(leaves)) continue
      const key = { topic: topic.name, partition: partition.index }
      const group = membershipOf(partition)
      const from = nodeIdsOf(targetVotersOf(group))
      const to = planner.targetFor(topic, partition)
      if (to === undefined) {
        const reason = `has ${from.length} replicas, and the remaining nodes can hold only ${machineCount(nodes)}`
        refusals.push({ ...key, kind: 'too-few-nodes', reason })
      } else if (!hasMajority(group.voters, isUp)) {
        const down = nodeIdsOf(group.voters).filter((voter) => !isUp(voter))
        const reason = `has no majority while node ${down.join(' and node ')} ${down.length === 1 ? 'is' : 'are'} down`
        refusals.push({ ...key, kind: 'no-majority', reason })
      } else {
        // If the partition is already moving off the leaving nodes, show its current voters as the origin of the move.
        moves.push({ ...key, from: from.some(leaves) ? from : nodeIdsOf(group.voters), to })
      }
    }
  }
  return { moves, refusals }
}

/**
 * The partitions whose target has to change, at most `limit`. Scans all partitions only if a node is leaving or has
 * left.
 */
export function planAutomaticReassignments(
  image: MetadataImage,
  context: AutomaticReassignmentContext,
  limit: number,
): PlannedMove[] {
  const awaited = context.nodes.filter(({ nodeId }) => !context.isGone(nodeId))
  const planner = new TargetPlanner(image, context, awaited)
  const isShrinking = context.nodes.length < image.brokers.size || image.removedMembers.size > 0
  const moves: PlannedMove[] = []
  for (const topic of isShrinking ? image.topics.values() : internalTopicsIn(image)) {
    for (const partition of topic.partitions) {
      if (!topic.isInternal && planner.canStay(partition.replicas)) continue
      const from = nodeIdsOf(targetVotersOf(membershipOf(partition)))
      const to = planner.targetFor(topic, partition)
      if (to === undefined || to.join() === from.join()) continue
      if (moves.push({ topic: topic.name, partition: partition.index, from, to }) >= limit) return moves
    }
  }
  return moves
}

/**
 * Checks the controller's own moves, whichever planner made them. Only a node that cannot keep its replica excuses a
 * loss.
 */
export function assertMovesKeepSurvival(
  image: MetadataImage,
  moves: readonly PlannedMove[],
  context: AutomaticReassignmentContext,
): void {
  const planner = new TargetPlanner(image, context, context.nodes)
  for (const { topic: name, partition, from, to } of moves) {
    const topic = image.topics.get(name)!
    const voters = nodeIdsOf(membershipOf(topic.partitions[partition]!).voters)
    if (!planner.canStay(voters) || !planner.canStay(from)) continue
    const change = { from: locateVoters(image, voters), to: locateVoters(image, to) }
    assertKeepsSurvival(`${name}-${partition}`, change, survivalTermsOf(topic, context))
  }
}

/** Tracks the replicas that it assigns, so that successive partitions spread over the nodes. */
class TargetPlanner {
  readonly #image: MetadataImage
  readonly #context: AutomaticReassignmentContext
  readonly #nodes: ReadonlyMap<NodeId, PlacementNode>
  readonly #machines: number
  readonly #awaited: ReadonlySet<PlacementNode>
  /** By the size of a target, whether the awaited nodes can keep the rack rule. */
  readonly #canKeepRule: boolean[] = []
  #loads: Map<NodeId, number> | undefined
  #needsBothMachines: boolean | undefined

  /** `awaited` are the nodes that are up, or that a move may wait for in order to keep the rack rule. */
  constructor(image: MetadataImage, context: AutomaticReassignmentContext, awaited: readonly PlacementNode[]) {
    this.#awaited = new Set(awaited)
    this.#image = image
    this.#context = context
    this.#nodes = new Map(context.nodes.map((node) => [node.nodeId, node]))
    this.#machines = machineCount(context.nodes)
  }

  canStay(replicas: readonly NodeId[]): boolean {
    return replicas.every((id) => this.#isStaying(id) && this.#isFirstOfMachine(id, replicas))
  }

  /**
   * Whether no earlier replica in the list is on the same machine. Replicas can end up on one machine when one of its
   * nodes rejoins under a new id.
   */
  #isFirstOfMachine(nodeId: NodeId, replicas: readonly NodeId[]): boolean {
    if (this.#machines === this.#nodes.size) return true
    const machine = machineNameOf(this.#image, nodeId)
    return replicas.find((id) => this.#isStaying(id) && machineNameOf(this.#image, id) === machine) === nodeId
  }

  #isStaying(nodeId: NodeId): boolean {
    return this.#nodes.has(nodeId)
  }

  /** Returns the current target if it can stay, a new target otherwise, or undefined if there are too few nodes. */
  targetFor(topic: TopicImage, partition: PartitionImage): NodeId[] | undefined {
    const group = membershipOf(partition)
    const voters = nodeIdsOf(group.voters)
    const target = nodeIdsOf(targetVotersOf(group))
    const sizeMin = this.#sizeMin(topic, target)
    // Replace a long-dead target node only in moves that the cluster needs. A reassignment that a user requested waits
    // for the node.
    const isNeeded = voters.length < sizeMin || !voters.every((id) => this.#isStaying(id))
    const stays = (id: NodeId): boolean =>
      this.#isStaying(id) &&
      this.#isFirstOfMachine(id, target) &&
      !(isNeeded && !voters.includes(id) && this.#context.isGone(id))
    if (target.length >= sizeMin && target.every(stays)) return target
    const wanted = hasAutoReplicationFactor(topic, this.#context.broker)
      ? Math.max(sizeMin, replicationFactorAfterShrink(target.length, this.#machines))
      : target.length
    const size = replicationFactorForRacks(this.#image, { topic, target, factor: wanted }, this.#context)
    const staying = target.filter(stays).map((id) => this.#nodes.get(id)!)
    const kept = trimReplicas(staying, size).map(({ nodeId }) => nodeId)
    const added: NodeId[] = []
    const holders = nodeIdsOf(replicaHoldersOf(group))
    while (kept.length + added.length < size) {
      const next = this.#best([...kept, ...added], { target, holders, size })
      if (next === undefined) return undefined
      added.push(next)
    }
    // A move goes on without a leaving node, but the controller's own growth can be given up instead.
    const mayKeepVoters = this.canStay(target) || this.#isAutomaticGrowth(topic, voters, target)
    if (mayKeepVoters && this.#isNeedlessLoss(topic, voters, [...kept, ...added])) {
      return target.every(stays) ? target : voters
    }
    for (const id of added) this.#loads?.set(id, this.#loadOf(id) + (target.includes(id) ? 0 : 1))
    // A replacement takes the position of the node that it replaces, so preferred leaders stay spread.
    const replaced = target.flatMap((id) => (kept.includes(id) ? id : (added.shift() ?? [])))
    const all = [...replaced, ...added]
    const first = size > target.length ? partition.index % size : 0
    return [...all.slice(first), ...all.slice(0, first)]
  }

  /**
   * Returns the minimum replication factor of an internal topic. Dead nodes are not counted, because a move to one
   * would block.
   */
  #sizeMin(topic: TopicImage, target: readonly NodeId[]): number {
    if (!hasAutoReplicationFactor(topic, this.#context.broker)) return 0
    const nodes = this.#context.nodes.filter(({ nodeId, up }) => up || target.includes(nodeId))
    if (machineCount(nodes) === 2) {
      this.#needsBothMachines ??= needsBothMachines(this.#image, this.#context)
      return this.#needsBothMachines ? 2 : 0
    }
    if (!growsWithCluster(this.#image, topic, this.#context.broker)) return 0
    const factor = autoReplicationFactor(this.#image, { topic, target }, { ...this.#context, nodes })
    return replicationFactorForRacks(this.#image, { topic, target, factor }, this.#context)
  }

  /**
   * The metadata does not record who asked for a move. The controller's growth only adds replicas, and gives up nothing
   * that the voters survive.
   */
  #isAutomaticGrowth(topic: TopicImage, voters: readonly NodeId[], target: readonly NodeId[]): boolean {
    if (!growsWithCluster(this.#image, topic, this.#context.broker)) return false
    if (target.length <= voters.length || !voters.every((id) => target.includes(id))) return false
    const change = { from: locateVoters(this.#image, voters), to: locateVoters(this.#image, target) }
    return !reducesSurvivalForGood(change, survivalTermsOf(topic, this.#context))
  }

  /** Whether the voters could all stay, and would survive more than `target`. */
  #isNeedlessLoss(topic: TopicImage, voters: readonly NodeId[], target: readonly NodeId[]): boolean {
    if (!this.canStay(voters)) return false
    const locate = (ids: readonly NodeId[]): PlacementNode[] => ids.map((id) => this.#nodes.get(id)!)
    return reducesSurvival({ from: locate(voters), to: locate(target) }, survivalTermsOf(topic, this.#context))
  }

  #best(
    chosen: readonly NodeId[],
    { target, holders, size }: { target: readonly NodeId[]; holders: readonly NodeId[]; size: number },
  ): NodeId | undefined {
    const others = chosen.map((id) => this.#nodes.get(id)!)
    const canKeepRule = (this.#canKeepRule[size] ??= racksAllow([...this.#awaited], size))
    const keepsRule = (node: PlacementNode): boolean =>
      this.#awaited.has(node) && countInRack(others, node) < replicasPerRackMax(size)
    const rules = (node: PlacementNode): number[] => [
      Number(canKeepRule && !keepsRule(node)),
      Number(!node.up),
      Number(!target.includes(node.nodeId)),
      countInRack(others, node),
      Number(this.#image.draining.has(node.nodeId)),
      Number(node.isDemoted === true),
      Number(!holders.includes(node.nodeId)),
    ]
    const able = this.#context.nodes.filter((node) => others.every((other) => machineOf(other) !== machineOf(node)))
    return chooseReplica(able, others, { rules, loads: ({ nodeId }) => [this.#loadOf(nodeId)] })?.nodeId
  }

  #loadOf(nodeId: NodeId): number {
    this.#loads ??= replicasByNode(this.#image)
    return this.#loads.get(nodeId) ?? 0
  }
}

function replicasByNode(image: MetadataImage): Map<NodeId, number> {
  const counts = new Map<NodeId, number>()
  for (const { partitions } of image.topics.values()) {
    for (const { membership, replicas } of partitions) {
      const target = membership === undefined ? replicas : nodeIdsOf(targetVotersOf(membership))
      for (const nodeId of target) counts.set(nodeId, (counts.get(nodeId) ?? 0) + 1)
    }
  }
  return counts
}
