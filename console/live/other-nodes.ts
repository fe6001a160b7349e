// Finds the other nodes that can serve the console.

import type { ClusterStatus } from '../api/types.ts'

/** The `host:port` of each other node. Nodes that were up in the last known cluster state come first. */
export function otherNodeAddresses({ nodes, nodeId }: Pick<ClusterStatus, 'nodes' | 'nodeId'>): string[] {
  return nodes
    .filter((node) => node.nodeId !== nodeId)
    .toSorted((a, b) => Number(b.up) - Number(a.up))
    .flatMap(({ http }) => http ?? [])
}
