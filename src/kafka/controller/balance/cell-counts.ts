// Prepares the balancing of replica counts in a cluster with shards: moves whole partitions between cells until the
// cells hold the same number of replicas. The nodes can then be evened out within each cell, which splits no partition.

import { bestOf, extreme, SAMPLE_SIZE, Sampler } from './replica-counts.ts'
import type { PausableWork, PlannedPartition, ReplicaLayout } from './replica-layout.ts'

/** Does nothing unless every machine has a shard in every cell, since only then are equal cells the goal. */
export function* balanceCells(layout: ReplicaLayout): PausableWork<void> {
  const { nodes, replicas, cells } = layout
  const shards = Map.groupBy(cells.keys(), (node) => cells[node]!)
  const machines = new Set(nodes.map(({ machine, nodeId }) => machine ?? nodeId))
  if (shards.size === 1 || shards.size * machines.size !== nodes.length) return
  const byMachine = new Map(
    [...shards].map(([cell, all]) => [cell, new Map(all.map((at) => [nodes[at]!.machine, at]))]),
  )
  const samplers = layout.movable.map((partitions) => new Sampler(partitions))
  const [sources, targets] = [new Set(cells.keys()), new Set(shards.keys())]
  // A machine that takes no replicas in a cell would split every partition that moves there.
  for (const [node, spareBytes] of layout.spareBytes.entries()) if (spareBytes < 0) targets.delete(cells[node]!)
  for (;;) {
    const totals: number[] = []
    for (const [node, cell] of cells.entries()) totals[cell] = (totals[cell] ?? 0) + replicas[node]!
    const source = extreme(new Set([...sources].map((node) => cells[node]!)), totals, 1)
    const target = extreme(targets, totals, -1)
    if (source === undefined || target === undefined || totals[source]! <= totals[target]!) return
    const shardFor = (node: number): number => byMachine.get(target)!.get(nodes[node]!.machine) ?? node
    const straysOf = (planned: PlannedPartition): number[] => planned.nodes.filter((node) => cells[node] !== target)
    // Each replica leaves a cell that stays fuller than the target was, so the sum of the squared totals falls.
    const canMove = (planned: PlannedPartition): boolean =>
      straysOf(planned).every(
        (node) =>
          totals[cells[node]!]! - totals[target]! > planned.nodes.length &&
          layout.canMove(planned, node, shardFor(node)),
      )
    const from = extreme(
      shards.get(source)!.filter((node) => sources.has(node)),
      replicas,
      1,
    )!
    const sample = samplers[from]!.take(canMove)
    yield 4 * nodes.length + 10 * (sample.length < SAMPLE_SIZE ? replicas[from]! : SAMPLE_SIZE)
    if (sample.length === 0) {
      sources.delete(from)
      continue
    }
    const planned = bestOf(layout, sample, { from, to: shardFor(from) })
    for (const node of straysOf(planned)) {
      const to = shardFor(node)
      if (layout.canMove(planned, node, to)) layout.move(planned, { from: node, to, reason: 'replicas' })
    }
  }
}
