// Cluster metrics: peer nodes, the controller, and the consumer groups that this node coordinates.
//
// A generator here yields undefined (`ScrapeYieldPoint`) now and then, so that a scrape can return to the event loop.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Metrics, ScrapeYieldPoint } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { findTwoVoterPartitions } from '#kafka/controller/metadata/two-voters.ts'
import type { Clock, Timers } from '#foundation/env/env.ts'
import type { GroupCoordinator } from '#kafka/groups/group-coordinator.ts'
import { declareGroupLimitMetrics, declareGroupMetrics } from '#kafka/groups/group-metrics.ts'
import { ReportedGroups } from '#kafka/groups/reported-groups.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import type { RaftLogHost } from '#log/replicated-log/raft-log-host.ts'
import type { ShareManager } from '#kafka/share/share.ts'
import { declareLagMetrics } from '#kafka/lag/lag-metrics.ts'
import type { LagMonitor } from '#kafka/lag/lag-monitor.ts'
import { declareIcebergMetrics } from '../iceberg/iceberg-metrics.ts'
import { declareLinkedTopicMetrics, LinkedTopics } from '../linked-topics.ts'
import { HighWatermarkCache } from './end-offsets.ts'
import { declarePeerMetrics } from './peer-metrics.ts'
import { type ReaderPosition, LagExclusionCounter, type LagExclusionCounterOptions } from './skipped-offsets.ts'
import { declareUncommittedPartitionGauge } from './uncommitted-partitions.ts'

export interface ClusterMetricsOptions {
  readonly nodeId: NodeId
  readonly clock: Clock
  readonly timers: Timers
  readonly cluster: Pick<ClusterNode, 'peers' | 'calls' | 'encryptsWith'>
  readonly host: RaftLogHost
  readonly controller: MetadataView
  readonly groups: GroupCoordinator
  readonly lag: LagMonitor
  readonly share: Pick<ShareManager, 'coordinatedTopics' | 'coordinatedPositions' | 'declareMetrics'>
  readonly partitions: LagExclusionCounterOptions['partitions']
}

export function declareClusterMetrics(metrics: Metrics, parts: ClusterMetricsOptions): void {
  const { nodeId, controller, groups, share, cluster } = parts
  metrics.read(
    'gauge',
    { name: 'chronik_controller_id', help: 'Node id of the controller; -1 if none is known' },
    () => controller.controllerId ?? -1,
  )
  metrics.read(
    'gauge',
    {
      name: 'chronik_partitions_two_replicas',
      help: 'Partitions of the cluster with replication factor 2, which tolerate no failure; 0 except on the controller',
    },
    () => (controller.controllerId === nodeId ? findTwoVoterPartitions(controller.image).count : 0),
  )
  declarePeerMetrics(metrics, parts)
  declareLinkedTopicMetrics(
    metrics,
    new LinkedTopics(controller, parts.clock),
    () => controller.controllerId === nodeId,
  )
  declareIcebergMetrics(metrics, parts)
  // The groups that get series, whose number is limited.
  const reported = new ReportedGroups(
    () => groups.coordinatedGroups(),
    () => controller.brokerConfigs()['chronik.metrics.group.series.max'],
  )
  metrics.beforeReading(() => Promise.resolve(reported.refresh()))
  declareGroupLimitMetrics(metrics, groups, reported)
  const ends = new HighWatermarkCache({ ...parts, calls: cluster.calls, topics: () => topicsRead(reported, share) })
  // Counts the transaction markers and aborted records ahead of each group, which are not part of its lag.
  const skipped = new LagExclusionCounter({
    ...parts,
    calls: cluster.calls,
    positions: () => positionsOf(reported, share),
  })
  metrics.beforeReading(() => ends.refresh())
  metrics.beforeReading(() => skipped.refresh())
  declareGroupMetrics(metrics, reported, (topic, partition, offset) => {
    const end = ends.of(topic, partition)
    if (end === undefined) return undefined
    return Math.max(0, end - offset - skipped.of({ topic, partition, offset, readCommitted: true }))
  })
  declareLagMetrics(metrics, parts.lag, reported)
  declareUncommittedPartitionGauge(metrics, reported, controller)
  share.declareMetrics(metrics, {
    endOf: (topic, partition) => ends.of(topic, partition),
    skippedFrom: (position) => skipped.withDeleted(position),
  })
}

/**
 * Yields the position of every group. Consumer groups are assumed to use `read_committed`, because the broker cannot
 * know.
 */
function* positionsOf(
  groups: ReportedGroups,
  share: ClusterMetricsOptions['share'],
): Iterable<ReaderPosition | ScrapeYieldPoint> {
  for (const { committed } of groups.all()) {
    for (const { topic, partition, entry } of committed) {
      yield { topic, partition, offset: entry.offset, readCommitted: true }
    }
    yield undefined
  }
  yield* share.coordinatedPositions()
}

/** The number of offsets to process before yielding to the event loop. */
const OFFSETS_PER_TURN = 2_000

/** Yields the topics for which groups have committed offsets or share state. */
function* topicsRead(
  groups: ReportedGroups,
  share: ClusterMetricsOptions['share'],
): Iterable<string | ScrapeYieldPoint> {
  const topics = share.coordinatedTopics()
  let seen = 0
  for (const { committed } of groups.all()) {
    for (const { topic } of committed) {
      topics.add(topic)
      if (++seen % OFFSETS_PER_TURN === 0) yield undefined
    }
  }
  yield* topics
}
