// Plans the automatic moves of internal partitions that depend on one rack, as after an upgrade or a change of racks
// (decision 0151).
//
// A repair never reduces the failures that a partition survives. It avoids nodes that are gone, draining or demoted.

import type { NodeId } from '#foundation/base/brand.ts'
import { lowest } from '#foundation/base/collections/lowest.ts'
import { countInRack, dependsOnOneRack, machineOf, racksAllow } from '#foundation/base/rack-rule.ts'
import { chooseReplica } from '../cell-choice.ts'
import { internalTopicsIn } from '../internal-topics.ts'
import type { MetadataImage, TopicImage } from '../metadata/metadata-image.ts'
import { type PlacementNode, trimReplicas } from '../placement.ts'
import type { AutomaticReassignmentContext, PlannedMove } from './evacuation.ts'
import { replicationFactorForRacks, survivalTermsOf } from './internal-replication.ts'
import { membershipOf, nodeIdsOf, type RaftGroupMembership, targetVotersOf } from './membership.ts'
import { hasMajority } from './steps.ts'
import { reducesSurvival } from './survival-rule.ts'

/** No repair begins while this many internal partitions are moving, because each move interrupts a coordinator. */
export const RACK_REPAIRS_MAX = 4
/** How long the nodes and their racks must have been the same, so that nodes that join together cause one repair. */
export const RACK_REPAIR_DELAY_MS = 10_000

export class RackRepairPlanner {
  readonly #image: MetadataImage
  readonly #context: AutomaticReassignmentContext
  readonly #nodes: ReadonlyMap<NodeId, PlacementNode>
  readonly #groups: readonly { topic: TopicImage; partition: number; group: RaftGroupMembership }[]
  readonly #loads = new Map<NodeId, number>()

  constructor(image: MetadataImage, context: AutomaticReassignmentContext) {
    this.#image = image
    this.#context = context
    this.#nodes = new Map(context.nodes.map((node) => [node.nodeId, node]))
    this.#groups = internalTopicsIn(image).flatMap((topic) =>
      topic.partitions.map((partition) => ({ topic, partition: partition.index, group: membershipOf(partition) })),
    )
    for (const { group } of this.#groups) this.#count(nodeIdsOf(targetVotersOf(group)), 1)
  }

  plan(): PlannedMove[] {
    const moves: PlannedMove[] = []
    let running = this.#groups.filter(({ group }) => this.#isProgressing(group)).length
    for (const { topic, partition, group } of this.#groups) {
      if (running >= RACK_REPAIRS_MAX) break
      if (this.#isProgressing(group)) continue
      const from = nodeIdsOf(targetVotersOf(group))
      const to = this.#targetFor(topic, group)
      if (to === undefined || to.join() === from.join()) continue
      this.#count(from, -1)
      this.#count(to, 1)
      moves.push({ topic: topic.name, partition, from, to })
      running++
    }
    return moves
  }

  /** A move that is stuck must not hold up the repair of other partitions. */
  #isProgressing({ voters, reassignment }: RaftGroupMembership): boolean {
    if (reassignment === undefined) return false
    const { isGone } = this.#context
    const added = nodeIdsOf(reassignment.target).filter((id) => !nodeIdsOf(voters).includes(id))
    return !added.some(isGone) && hasMajority(voters, (id) => !isGone(id))
  }

  /** Undefined if the partition needs no repair or must wait. Its present voters if no live nodes can repair it. */
  #targetFor(topic: TopicImage, group: RaftGroupMembership): NodeId[] | undefined {
    const voters = group.voters.flatMap(({ nodeId }) => this.#nodes.get(nodeId) ?? [])
    const isWhole = voters.length === group.voters.length && voters.every(({ up }) => up)
    if (!isWhole || voters.length !== targetVotersOf(group).length || !dependsOnOneRack(voters)) return undefined
    const size = replicationFactorForRacks(
      this.#image,
      { topic, target: nodeIdsOf(group.voters), factor: voters.length },
      this.#context,
    )
    if (!racksAllow(this.#context.nodes, size)) return undefined
    const spread = this.#spread(trimReplicas(voters, size)) ?? voters
    const isLoss = reducesSurvival({ from: voters, to: spread }, survivalTermsOf(topic, this.#context))
    return (isLoss ? voters : spread).map(({ nodeId }) => nodeId)
  }

  /** Moves as few replicas as possible, and never the preferred leader. */
  #spread(replicas: readonly PlacementNode[]): readonly PlacementNode[] | undefined {
    if (!dependsOnOneRack(replicas)) return replicas
    const crowded = lowest(replicas.slice(1), (node) => [-countInRack(replicas, node), -this.#loadOf(node)])!
    const others = replicas.filter((node) => node !== crowded)
    const able = this.#context.nodes
      .filter(({ up, isDraining, isDemoted }) => up && isDraining !== true && isDemoted !== true)
      .filter((node) => others.every((other) => machineOf(other) !== machineOf(node)))
    const best = chooseReplica(able, others, {
      rules: (node) => [countInRack(others, node)],
      loads: (node) => [this.#loadOf(node)],
    })
    if (best === undefined || countInRack(others, best) >= countInRack(others, crowded)) return undefined
    return this.#spread(replicas.map((node) => (node === crowded ? best : node)))
  }

  #loadOf({ nodeId }: PlacementNode): number {
    return this.#loads.get(nodeId) ?? 0
  }

  #count(nodeIds: readonly NodeId[], by: 1 | -1): void {
    for (const id of nodeIds) this.#loads.set(id, (this.#loads.get(id) ?? 0) + by)
  }
}
