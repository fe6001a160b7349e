// The metrics of this node's connections to its peers.
//
// A series for every pair of nodes would be 65,000 for each metric in a cluster of 256. In a large cluster, a node
// therefore has series only for the peers in its cell, and for those that it cannot reach.

import type { NodeId } from '#foundation/base/brand.ts'
import { cellsOf } from '#foundation/base/cells.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import { machineNameOf } from '#kafka/controller/placement.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'

/** Up to this many members, a node has series for every peer. */
export const ALL_PEER_SERIES_MEMBERS_MAX = 64

export interface PeerMetricsOptions {
  readonly nodeId: NodeId
  readonly cluster: Pick<ClusterNode, 'peers' | 'encryptsWith'>
  readonly host: { isUp(peer: NodeId): boolean }
  readonly controller: { readonly image: Pick<MetadataImage, 'brokers' | 'members'> }
}

/** Returns a test for the peers that have series while nothing is wrong with them. */
export function peerSeriesTest({ members }: Pick<MetadataImage, 'members'>, nodeId: NodeId): (peer: NodeId) => boolean {
  if (members.size <= ALL_PEER_SERIES_MEMBERS_MAX) return () => true
  const cells = cellsOf(members.values())
  return (peer) => cells.get(peer) === cells.get(nodeId)
}

export function declarePeerMetrics(metrics: Metrics, { nodeId, cluster, host, controller }: PeerMetricsOptions): void {
  const peers = (): NodeId[] =>
    Array.from(controller.image.brokers.values(), (broker) => broker.nodeId).filter((peer) => peer !== nodeId)
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_peer_up',
      help:
        `Whether this node can reach the peer: 1 or 0; ` +
        `above ${ALL_PEER_SERIES_MEMBERS_MAX} nodes, absent for a reachable peer of another cell`,
      labels: ['node'],
    },
    () => {
      const hasSeries = peerSeriesTest(controller.image, nodeId)
      return peers()
        .filter((peer) => hasSeries(peer) || !host.isUp(peer))
        .map((peer) => ({ labels: [String(peer)], value: Number(host.isUp(peer)) }))
    },
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_machine_unreachable_shards',
      help: 'How many shards of the machine this node cannot reach; only in a cluster with shards',
      labels: ['machine'],
    },
    () => {
      const { image } = controller
      if ([...image.members.values()].every(({ machine }) => machine === null)) return []
      const machines = Map.groupBy(peers(), (peer) => machineNameOf(image, peer))
      return Array.from(machines, ([machine, shards]) => ({
        labels: [machine],
        value: shards.filter((peer) => !host.isUp(peer)).length,
      }))
    },
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_peer_encrypted',
      help:
        `Whether all traffic with the peer uses TLS: 1 or 0; absent while not connected and, ` +
        `above ${ALL_PEER_SERIES_MEMBERS_MAX} nodes, for a peer of another cell`,
      labels: ['node'],
    },
    function* () {
      for (const peer of cluster.peers.filter(peerSeriesTest(controller.image, nodeId))) {
        const encrypted = cluster.encryptsWith(peer)
        if (encrypted !== undefined) yield { labels: [String(peer)], value: encrypted ? 1 : 0 }
      }
    },
  )
}
