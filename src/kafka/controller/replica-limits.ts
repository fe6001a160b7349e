// Keeps new partitions within the number of replicas that each node reports as its limit (decision 0097).
//
// `buildOf` returns what a connected node reports about itself, and `bounds.refused` logs that a limit has caused a
// refusal.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BatchCommandContext } from './batch-command.ts'
import { type CommandResult, commandError } from './commands.ts'
import type { ReplicaAssignments } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'
import { type Placement, placeReplicas, spreadsAsWell } from './placement.ts'

type ReplicaCounts = Pick<MetadataState, 'replicaCounts'>

/** A node that is down reports no limit. */
const limitOf = (node: NodeId, { buildOf }: Pick<BatchCommandContext, 'buildOf'>): number =>
  buildOf(node)?.replicasMax || Infinity

/**
 * Like `placeReplicas`, but stops using a node once it is full. If the other nodes would give a partition fewer racks
 * or fewer live replicas, the full node is used anyway, and `checkReplicaLimits` then refuses the result.
 */
export function placeAroundFullNodes(
  { replicaCounts }: ReplicaCounts,
  wanted: Parameters<typeof placeReplicas>[1],
  context: Pick<BatchCommandContext, 'nodes' | 'buildOf' | 'placers'>,
): Placement {
  const { nodes } = context
  const free = new Map(nodes.map(({ nodeId }) => [nodeId, limitOf(nodeId, context) - (replicaCounts.get(nodeId) ?? 0)]))
  const isFull = (node: NodeId): boolean => free.get(node)! <= 0
  const assignments: (readonly NodeId[])[] = []
  // Each round ends when one more node is full.
  while (assignments.length < wanted.count) {
    const usable = nodes.filter(({ nodeId }) => !isFull(nodeId))
    if (!spreadsAsWell(usable, nodes, wanted.replicationFactor)) return placeReplicas(nodes, wanted)
    const done = assignments.length
    const rest = { ...wanted, from: wanted.from + done, count: wanted.count - done }
    const placed = placeReplicas(usable, rest, usable.length === nodes.length ? context.placers : undefined)
    if (!placed.ok) return placeReplicas(nodes, wanted)
    for (const replicas of placed.assignments) {
      if (replicas.some(isFull)) break
      for (const node of replicas) free.set(node, free.get(node)! - 1)
      assignments.push(replicas)
    }
  }
  return { ok: true, assignments }
}

/** Refuses new partitions that would give a node more replicas than its limit. */
export function checkReplicaLimits(
  { replicaCounts }: ReplicaCounts,
  assignments: ReplicaAssignments,
  context: Pick<BatchCommandContext, 'buildOf' | 'bounds'>,
): CommandResult | undefined {
  const counts = new Map<NodeId, number>()
  for (const replicas of assignments) {
    for (const node of replicas) counts.set(node, (counts.get(node) ?? replicaCounts.get(node) ?? 0) + 1)
  }
  for (const [node, count] of counts) {
    const max = limitOf(node, context)
    if (count <= max) continue
    context.bounds.refused('a replica', 'chronik.memory.bytes', max, { node })
    return commandError(
      'POLICY_VIOLATION',
      `Node ${node} would hold ${count} replicas, but its memory budget and heap limit allow ${max}. Raise chronik.memory.bytes on ` +
        'that node (and --max-old-space-size, if it is set), or set chronik.partitions.max there to override this limit.',
    )
  }
  return undefined
}
