// Assembles this node's scrubber, its metrics, and the access to the other nodes' scrubbers.

import { ClusterScrub } from '#node/admin/scrub/cluster-scrub.ts'
import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import type { DiskStore } from '#log/storage/open-store.ts'
import { declareScrubCounters, declareScrubGauges } from '#log/storage/scrub/scrub-metrics.ts'
import type { ScrubSettings } from '#log/storage/scrub/scrub-schedule.ts'
import { Scrubber } from '#log/storage/scrub/scrubber.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import type { NodeReplication } from '../replication/replication.ts'

export function openScrub(parts: {
  readonly env: Env
  readonly nodeId: NodeId
  readonly store: DiskStore
  readonly replication: NodeReplication
  readonly host: ReplicatedLogHost
  readonly controller: MetadataView
  readonly metrics: Metrics
  readonly closing: CleanupStack
}): ClusterScrub {
  const { env, nodeId, store, host, controller, metrics, closing } = parts
  const { node, membership } = parts.replication
  const settings = (): ScrubSettings => {
    const config = controller.brokerConfigs()
    const intervalMs = config['chronik.scrub.interval.ms']
    return {
      intervalMs: intervalMs < 0 ? undefined : intervalMs,
      bytesPerSecondMax: config['chronik.scrub.max.bytes.per.second'],
    }
  }
  const scrubber = new Scrubber({
    env,
    settings,
    target: store.scrubTarget,
    // The stored list of the cluster's members.
    otherFiles: membership === undefined ? [] : [membership.checked],
    takeSnapshot: (id) => void host.get(id)?.snapshotWanted(),
    ...declareScrubCounters(metrics),
  })
  closing.add('scrub', () => scrubber.close())
  declareScrubGauges(metrics, scrubber, settings)
  const { cluster, services } = node
  return new ClusterScrub({
    nodeId,
    scrubber,
    timers: env.timers,
    calls: cluster.calls,
    nodes: () => [...controller.image.brokers.keys()].map((id) => asNodeId(Number(id))),
    isUp: (peer) => cluster.isUp(peer),
    repairStateOf: (id) => services.repairStateOf(id),
  })
}
