// The metrics of share groups. Locks and sessions are reported by the partition's leader. Lag and totals are reported
// by the share coordinator, so they exist while the group has no consumers, and survive leader changes.

import type { OrderBlock } from '#foundation/base/features/order-terms.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import type { Acknowledgement } from './delivery/acknowledgements.ts'
import type { SharePartitions } from './delivery/share-partitions.ts'
import type { ShareCluster, SharePartitionId } from './ports.ts'
import { shareLag } from './share-stats.ts'
import type { ShareCoordinator } from './state/share-coordinator.ts'
import { spanSize } from './state/share-state.ts'
import type { ShareSnapshot } from './state/state-records.ts'

const labels = ['group', 'topic', 'partition']
/** How many share partitions of a coordinator have series. Each has six, and abandoned groups keep theirs. */
const REPORTED_PARTITIONS_MAX = 10_000

/** The start offset of a share partition, and the isolation level of its group. */
export interface ShareStartAndIsolation {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly readCommitted: boolean
}

export function shareStartAndIsolationOf(
  cluster: Pick<ShareCluster, 'shareConfigs'>,
  id: SharePartitionId,
  topic: string,
  offset: number,
): ShareStartAndIsolation {
  const readCommitted = cluster.shareConfigs(id)['share.isolation.level'] === 'read_committed'
  return { topic, partition: id.partition, offset, readCommitted }
}

export interface ShareMetricSources {
  readonly cluster: Pick<ShareCluster, 'topicById' | 'shareConfigs'>
  readonly coordinator: Pick<ShareCoordinator, 'coordinated'>
  readonly partitions: Pick<SharePartitions, 'all'>
  readonly sessionCount: () => number
  readonly cacheBytes: () => number
  /** Returns a partition's high watermark, whichever node leads it, or undefined if it is unknown. */
  readonly endOf: (topic: string, partition: number) => number | undefined
  /**
   * A lower bound on the remaining offsets that hold no deliverable record, including those below the log start offset.
   */
  readonly skippedFrom: (position: ShareStartAndIsolation) => number
}

export function declareAcknowledgementMetric(metrics: Metrics): (acknowledgements: readonly Acknowledgement[]) => void {
  const counters = metrics.counters({
    name: 'chronik_share_acknowledged_records_total',
    help: 'Records that share consumers acknowledged on this node, by type: accept, release, reject, renew or gap',
    labels: ['type'],
  })
  const byType = new Map<number, ReturnType<typeof counters.of>>(
    Object.entries(AcknowledgeType).map(([name, type]) => [type, counters.of(name.toLowerCase())]),
  )
  return (acknowledgements) => {
    for (const acknowledgement of acknowledgements) byType.get(acknowledgement.type)?.add(spanSize(acknowledgement))
  }
}

export function declareShareMetrics(metrics: Metrics, sources: ShareMetricSources): void {
  const { cluster, coordinator, partitions, endOf, skippedFrom } = sources
  metrics.read('gauge', { name: 'chronik_share_sessions', help: 'Share sessions on this node' }, sources.sessionCount)
  metrics.read(
    'gauge',
    {
      name: 'chronik_share_read_cache_bytes',
      help: 'Size of the records that were read for share groups and not yet delivered',
    },
    sources.cacheBytes,
  )
  declareLeaderMetrics(metrics, partitions)
  metrics.read(
    'gauge',
    {
      name: 'chronik_share_partitions_omitted',
      help: 'Share partitions that have no series, because this node coordinates more than 10,000; the newest are kept',
    },
    () => Math.max(0, [...coordinator.coordinated()].length - REPORTED_PARTITIONS_MAX),
  )
  const ofState = (
    name: string,
    help: string,
    valueOf: (state: ShareSnapshot, topic: string, id: SharePartitionId) => number,
  ): void =>
    metrics.readEach(name.endsWith('_total') ? 'counter' : 'gauge', { name, help, labels }, function* () {
      for (const { id, state } of reportedPartitions(coordinator)) {
        const topic = cluster.topicById(id.topicId)?.name
        const value = topic === undefined ? -1 : valueOf(state, topic, id)
        yield topic === undefined || value < 0
          ? undefined
          : { labels: [id.groupId, topic, String(id.partition)], value }
      }
    })
  ofState(
    'chronik_share_lag_records',
    'Records of a partition that a share group has neither accepted nor archived',
    (state, topic, id) =>
      shareLag(state, {
        logStartOffset: 0,
        endOffset: endOf(topic, id.partition) ?? -1,
        skipped: skippedFrom(shareStartAndIsolationOf(cluster, id, topic, state.startOffset)),
      }),
  )
  ofState(
    'chronik_share_awaiting_dead_letter_records',
    'Records of a share group whose dead letter is not committed yet',
    ({ stateBatches }) => stateBatches.archivingCount,
  )
  ofState(
    'chronik_share_retrying_records',
    'Records of a share group that have failed, and wait for their next attempt or are in it',
    ({ stateBatches }) => stateBatches.availableCount,
  )
  ofState(
    'chronik_share_redelivered_records_total',
    "Deliveries to a share group after a record's first",
    ({ totals }) => totals.redelivered,
  )
  ofState(
    'chronik_share_archived_records_total',
    'Records that a share group rejected or that ran out of delivery attempts, with or without a dead letter',
    ({ totals }) => totals.archived,
  )
  ofState(
    'chronik_share_dead_lettered_records_total',
    'Records of a share group whose dead letter is committed',
    ({ totals }) => totals.deadLettered,
  )
}

function declareLeaderMetrics(metrics: Metrics, partitions: ShareMetricSources['partitions']): void {
  metrics.readEach(
    'gauge',
    { name: 'chronik_share_in_flight_records', help: 'Records that consumers of a share group have locked', labels },
    function* () {
      for (const { id, source, isLoaded, acquiredCount } of partitions.all()) {
        if (isLoaded) yield { labels: [id.groupId, source.topic, String(id.partition)], value: acquiredCount }
      }
    },
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_share_limited',
      help: 'Whether a rate or concurrency limit holds back records of a share group (1 or 0)',
      labels,
    },
    function* () {
      for (const { id, source, gate } of partitions.all()) {
        if (gate !== undefined)
          yield { labels: [id.groupId, source.topic, String(id.partition)], value: Number(gate.isLimiting) }
      }
    },
  )
  const ofBlocks = (name: string, help: string, valueOf: (block: OrderBlock) => number, hasReason = false): void =>
    metrics.readEach('gauge', { name, help, labels: hasReason ? [...labels, 'reason'] : labels }, function* () {
      for (const { id, source, records } of partitions.all()) {
        const block = records?.block
        if (block === undefined) continue
        const place = [id.groupId, source.topic, String(id.partition)]
        yield { labels: hasReason ? [...place, block.reason] : place, value: valueOf(block) }
      }
    })
  ofBlocks(
    'chronik_share_blocked_records',
    'Records of a share group that wait for an earlier one with their key',
    ({ total }) => total,
  )
  ofBlocks(
    'chronik_share_blocking_offset',
    'The offset of the record that the most others wait for in a topic that is ordered by key',
    ({ offset }) => offset,
    true,
  )
  ofBlocks(
    'chronik_share_read_ahead_stopped',
    'Whether the order by key holds back the later records of all keys (1 or 0)',
    ({ stopsPartition }) => Number(stopsPartition),
  )
}

function reportedPartitions(coordinator: ShareMetricSources['coordinator']) {
  const all = [...coordinator.coordinated()]
  if (all.length <= REPORTED_PARTITIONS_MAX) return all
  return all.sort((a, b) => b.state.createTimestamp - a.state.createTimestamp).slice(0, REPORTED_PARTITIONS_MAX)
}
