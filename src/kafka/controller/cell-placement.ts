// Chooses the shards for the followers of new partitions. Their machines and racks have been chosen before, so cells
// change nothing about the failures that a partition survives, or about the load of a machine.

import { machineOf } from '#foundation/base/rack-rule.ts'
import type { PlacementNode } from './placement.ts'

/** The preferred leader first. */
type Replicas = readonly PlacementNode[]

export class CellPlacer {
  /** For each node, the shards of its machine that would serve a partition as well, including itself. */
  readonly #equals = new Map<PlacementNode, readonly PlacementNode[]>()
  /** Whether all machines offer the same cells. If so, following the leader loads a machine's shards evenly. */
  readonly isUniform: boolean

  /** `leaders` may lead, and `pool` may follow. */
  constructor(leaders: readonly PlacementNode[], pool: readonly PlacementNode[]) {
    const groups = groupEquals(pool)
    for (const group of groups) for (const node of group) this.#equals.set(node, group)
    const cellsIn = (group: readonly PlacementNode[]): string =>
      group
        .map(({ cell = 0 }) => cell)
        .sort((a, b) => a - b)
        .join()
    this.isUniform = new Set([...groups, ...groupEquals(leaders)].map(cellsIn)).size === 1
  }

  /** Moves each follower to the leader's cell, if its machine has a shard there. */
  follow([leader, ...followers]: Replicas): Replicas {
    const inCell = (node: PlacementNode): PlacementNode =>
      node.cell === leader!.cell ? node : (this.#equals.get(node)!.find(({ cell }) => cell === leader!.cell) ?? node)
    return [leader!, ...followers.map(inCell)]
  }

  /**
   * Like `follow`, for machines of unequal size. `partitions` give every leader one turn. The shards of a machine get
   * equal quotas of its followers, and a follower leaves the cell if that shard's is used up.
   */
  followEvenly(partitions: readonly Replicas[], round: number): Replicas[] {
    const placed = partitions.map((replicas) => [...this.follow(replicas)])
    const slots = placed.flatMap((replicas) => replicas.map((_, at) => ({ replicas, at })).slice(1))
    for (const [shards, own] of Map.groupBy(slots, ({ replicas, at }) => this.#equals.get(replicas[at]!)!)) {
      // The remainder goes to other shards in each round.
      const quotas = new Map(shards.map((shard) => [shard, 0]))
      for (let i = 0; i < own.length; i++) {
        const shard = shards[(round * own.length + i) % shards.length]!
        quotas.set(shard, quotas.get(shard)! + 1)
      }
      const take = (shard: PlacementNode): boolean => quotas.set(shard, quotas.get(shard)! - 1).get(shard)! >= 0
      const strays = own.filter(({ replicas, at }) => replicas[at]!.cell !== replicas[0]!.cell || !take(replicas[at]!))
      for (const { replicas, at } of strays) {
        replicas[at] = shards.find((shard) => quotas.get(shard)! > 0)!
        take(replicas[at])
      }
    }
    return placed
  }
}

const groupEquals = (nodes: readonly PlacementNode[]): PlacementNode[][] => [
  ...Map.groupBy(nodes, (node) => JSON.stringify([machineOf(node), node.rack, node.up, node.isDraining])).values(),
]
