// The metrics of this node's health verdict, and of its peers' distances.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { HealthMonitor } from './health-monitor.ts'
import { REPORTED_CAUSES, HEALTHY } from './verdict.ts'

/** `peerSeriesTest` returns a test for the peers that get series. */
export function declareHealthMetrics(
  metrics: Metrics,
  health: HealthMonitor,
  nodeId: NodeId,
  peerSeriesTest: () => (peer: NodeId) => boolean,
): void {
  const verdict = () => health.verdictOf(nodeId) ?? HEALTHY
  metrics.read(
    'gauge',
    { name: 'chronik_demoted', help: 'Whether the node is demoted, so that it receives no leaderships: 1 or 0' },
    () => Number(verdict().isDemoted),
  )
  metrics.read(
    'gauge',
    { name: 'chronik_metadata_stale', help: 'Whether the node refuses clients because its metadata is stale: 1 or 0' },
    () => Number(health.staleness() !== undefined),
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_peer_distance_seconds',
      help: 'The round-trip time to another node that timers and windows allow for; 0 for a near node; above 64 nodes, only in the cell',
      labels: ['node'],
    },
    () => {
      const hasSeries = peerSeriesTest()
      return [...health.distancesMs]
        .filter(([peer]) => hasSeries(peer))
        .map(([peer, ms]) => ({ labels: [String(peer)], value: ms / 1000 }))
    },
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_unhealthy',
      help: "Whether the node's health verdict names this cause: 1 or 0",
      labels: ['cause'],
    },
    () =>
      REPORTED_CAUSES.map((cause) => ({
        labels: [cause],
        value: Number(verdict().causes.some((candidate) => candidate.cause === cause)),
      })),
  )
}
