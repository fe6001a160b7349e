// Plans that add or drop single replicas: changing a topic's replication factor, and replacing the replicas of dead
// nodes.

import type { NodeId } from '#foundation/base/brand.ts'
import { lowest } from '#foundation/base/collections/lowest.ts'
import { dependsOnOneRack, type NodeLocation } from '#foundation/base/rack-rule.ts'
import { chooseReplica, countInCell, type InCell } from '../cell-choice.ts'
import type { BalanceNode, BalancePartition, PausableWork } from './replica-layout.ts'
import type { BalanceInput } from './planner.ts'

export interface ReplicaChange {
  readonly topic: string
  readonly partition: number
  readonly replicas: readonly NodeId[]
  readonly target: readonly NodeId[]
}

export interface ReplicaChangePlan {
  readonly moves: readonly ReplicaChange[]
  /** Partitions for which no node can take another replica. */
  readonly unplaced: readonly BalancePartition[]
}

/**
 * `input.nodes` are the nodes that may take replicas; `input.partitions` are those of all topics, which count towards
 * their load. Replicas that are not in sync are dropped first, and the preferred leader last.
 */
export function planReplicationFactor(
  input: BalanceInput,
  change: {
    readonly topic: string
    readonly factor: number
    readonly isInSync: (partition: number, nodeId: NodeId) => boolean
  },
): ReplicaChangePlan {
  const { topic, factor, isInSync } = change
  const chooser = new ReplicaChooser(input.nodes)
  for (const placement of input.partitions) chooser.count(placement)
  const moves: ReplicaChange[] = []
  const unplaced: BalancePartition[] = []
  for (const placement of input.partitions) {
    const { partition, replicas } = placement
    if (placement.topic !== topic || replicas.length === factor) continue
    let target = [...replicas]
    while (target.length > factor) {
      const dropped = chooser.drop(placement, target, (nodeId) => isInSync(partition, nodeId))
      target = target.filter((nodeId) => nodeId !== dropped)
    }
    while (target.length < factor) {
      const added = chooser.add(placement, target)
      if (added === undefined) break
      target.push(added)
    }
    if (target.length === factor) moves.push({ topic, partition, replicas, target })
    else unplaced.push(placement)
  }
  return { moves, unplaced }
}

/**
 * Plans new replicas for those on dead nodes. They are listed last, so that a surviving replica becomes the preferred
 * leader. Pinned partitions are skipped. So are those that can keep the rack rule only on an `awaited` node, which is
 * down but may soon return. Each yielded number estimates the work done, so that the caller can pause the planning.
 */
export function* planDeadReplicaReplacements(
  input: BalanceInput,
  dead: ReadonlySet<NodeId>,
  awaited: ReadonlySet<NodeId> = new Set(),
): PausableWork<ReplicaChangePlan> {
  const chooser = new ReplicaChooser(input.nodes)
  for (const placement of input.partitions) {
    chooser.count(placement)
    yield 20
  }
  const moves: ReplicaChange[] = []
  const unplaced: BalancePartition[] = []
  for (const placement of input.partitions) {
    const { topic, partition, replicas } = placement
    const target = replicas.filter((nodeId) => !dead.has(nodeId))
    yield 5
    if (target.length === replicas.length || placement.isPinned === true) continue
    const survivors = [...target]
    while (target.length < replicas.length) {
      const added = chooser.add(placement, target)
      yield 10 * input.nodes.length
      if (added === undefined) break
      target.push(added)
    }
    if (target.length < replicas.length) unplaced.push(placement)
    else if (!chooser.isSaferWith(awaited, target, survivors)) moves.push({ topic, partition, replicas, target })
  }
  return { moves, unplaced }
}

interface Load {
  readonly node: BalanceNode
  readonly byTopic: Map<string, number>
  replicas: number
  spareBytes: number
}

class ReplicaChooser {
  readonly #loads: ReadonlyMap<NodeId, Load>

  constructor(nodes: readonly BalanceNode[]) {
    this.#loads = new Map(
      nodes
        .toSorted((a, b) => a.nodeId - b.nodeId)
        .map((node) => [node.nodeId, { node, byTopic: new Map(), replicas: 0, spareBytes: node.spareBytes }]),
    )
  }

  count({ topic, replicas }: BalancePartition): void {
    for (const nodeId of replicas) this.#change(nodeId, topic, 1)
  }

  /**
   * Picks the node in the least used rack. Ties go to an undrained node, in the cell of the other replicas, with the
   * fewest replicas of the topic, then of all topics.
   */
  add({ topic, bytes }: BalancePartition, replicas: readonly NodeId[]): NodeId | undefined {
    const able = [...this.#loads.values()].filter(
      ({ node, spareBytes }) =>
        bytes <= spareBytes && !replicas.includes(node.nodeId) && this.#sharing('machine', node.nodeId, replicas) === 0,
    )
    const best = chooseReplica(
      able.map(({ node }) => node),
      replicas.map((nodeId) => this.#cellOf(nodeId)),
      {
        rules: ({ nodeId, isDraining }) => [this.#sharing('rack', nodeId, replicas), Number(isDraining === true)],
        loads: ({ nodeId }) => this.#counts(nodeId, topic),
      },
    )
    if (best === undefined) return undefined
    this.#loads.get(best.nodeId)!.spareBytes -= bytes
    this.#change(best.nodeId, topic, 1)
    return best.nodeId
  }

  drop({ topic }: BalancePartition, replicas: readonly NodeId[], isInSync: (nodeId: NodeId) => boolean): NodeId {
    const cells = replicas.map((nodeId) => this.#cellOf(nodeId))
    const dropped = lowest(replicas, (nodeId) => [
      isInSync(nodeId) ? 1 : 0,
      nodeId === replicas[0] ? 1 : 0,
      -this.#sharing('machine', nodeId, replicas),
      -this.#sharing('rack', nodeId, replicas),
      countInCell(cells, this.#cellOf(nodeId)),
      ...this.#counts(nodeId, topic).map((count) => -count),
    ])!
    this.#change(dropped, topic, -1)
    return dropped
  }

  /**
   * Whether `target` breaks the rack rule, and would keep it if one of `others` took the place of a replica that is not
   * `fixed`.
   */
  isSaferWith(others: ReadonlySet<NodeId>, target: readonly NodeId[], fixed: readonly NodeId[]): boolean {
    const locate = (nodeId: NodeId): NodeLocation => this.#loads.get(nodeId)?.node ?? { nodeId, rack: null }
    if (others.size === 0 || !dependsOnOneRack(target.map(locate))) return false
    const added = target.filter((nodeId) => !fixed.includes(nodeId))
    return [...others]
      .filter((other) => !target.includes(other))
      .some((other) =>
        added.some((replaced) => !dependsOnOneRack(target.map((id) => locate(id === replaced ? other : id)))),
      )
  }

  #cellOf(nodeId: NodeId): InCell {
    return this.#loads.get(nodeId)?.node ?? {}
  }

  #counts(nodeId: NodeId, topic: string): number[] {
    const load = this.#loads.get(nodeId)
    return [load?.byTopic.get(topic) ?? 0, load?.replicas ?? 0]
  }

  #sharing(domain: 'rack' | 'machine', nodeId: NodeId, replicas: readonly NodeId[]): number {
    const nameOf = (id: NodeId): string | null => this.#loads.get(id)?.node[domain] ?? null
    const own = nameOf(nodeId)
    return own === null ? 0 : replicas.filter((id) => id !== nodeId && nameOf(id) === own).length
  }

  #change(nodeId: NodeId, topic: string, by: 1 | -1): void {
    const load = this.#loads.get(nodeId)
    if (load === undefined) return
    load.replicas += by
    load.byTopic.set(topic, (load.byTopic.get(topic) ?? 0) + by)
  }
}
