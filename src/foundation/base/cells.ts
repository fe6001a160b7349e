// Divides the nodes of a cluster into cells (decision 0228). Placement keeps a partition's replicas in one cell where
// it can, so a shard replicates with about one peer per machine.
//
// Cells are derived from the members' Raft ports, and are not stored. They are a preference: no guarantee depends on
// them, and two nodes may disagree about them while their metadata differs.

import { parseHostPort } from './hosts.ts'

export interface CellMember<Id extends number> {
  readonly nodeId: Id
  /** The node id of the machine's shard 0. Null for that shard itself, and for a node that has its own machine. */
  readonly machine: string | null
  /** The `host:port` of the node's Raft listener, if it is known. */
  readonly raft: string | null
}

/** No machine runs more shards, so ports that are further apart were not numbered from one first port. */
const PORT_SPAN_MAX = 256

/**
 * Returns the cell of each member, counted from 0. A node without shards is in cell 0, so a cluster without shards is
 * one cell. The higher cells lack the machines with fewer shards.
 *
 * A shard's cell is the distance of its port from the lowest of its machine, so it stays the same while other shards
 * join in any order or are removed. If the ports are not such a range, as while a machine's shards announce a new
 * address one by one, it is the shard's rank by port.
 */
export function cellsOf<Id extends number>(members: Iterable<CellMember<Id>>): Map<Id, number> {
  const cells = new Map<Id, number>()
  for (const machine of Map.groupBy(members, ({ machine, nodeId }) => machine ?? String(nodeId)).values()) {
    const shards = machine
      .map(({ nodeId, raft }) => ({ nodeId, port: parseHostPort(raft ?? '')?.port ?? 0 }))
      .sort((a, b) => a.port - b.port || a.nodeId - b.nodeId)
    const first = shards[0]!.port
    const isRange = shards.every(({ port }, i) => port - first < PORT_SPAN_MAX && port !== shards[i - 1]?.port)
    shards.forEach(({ nodeId, port }, rank) => cells.set(nodeId, isRange ? port - first : rank))
  }
  return cells
}
