// Metrics for this node's replicas. They keep no state: the values are read from the partitions at scrape time.

import { effectiveMinIsr } from '#foundation/base/config/topic/topic-configs.ts'
import type { Metrics, ScrapeYieldPoint, MetricSeries } from '#foundation/base/metrics/registry.ts'
import type { Partition, TopicTraffic } from '#kafka/partition/partition.ts'
import type { ClusterView } from './cluster-view.ts'
import type { Partitions } from './partitions.ts'

interface Parts {
  readonly partitions: Partitions
  readonly cluster: ClusterView
}

/** How many partitions to read before yielding to the event loop. */
const PARTITIONS_PER_TURN = 200

export function declarePartitionMetrics(metrics: Metrics, parts: Parts): void {
  declareTraffic(metrics, parts)
  declareReplicas(metrics, parts)
  declareTotals(metrics, parts)
  declareTransactions(metrics, parts)
}

function declareTransactions(metrics: Metrics, { partitions }: Parts): void {
  const gauge = (name: string, help: string, add: (value: number, of: Partition) => number): void =>
    metrics.readEach('gauge', { name, help, labels: [] }, () => reduced(partitions.all(), add))
  gauge(
    'chronik_partitions_open_transactions',
    'Open transactions in the partitions that this node leads; a transaction counts once per partition',
    (sum, { isLeader, producers }) =>
      isLeader && producers.isLoaded ? sum + producers.state.transactionIndex.openCount : sum,
  )
  gauge(
    'chronik_partitions_oldest_transaction_age_seconds',
    'Age of the oldest open transaction in the partitions that this node leads; 0 if none is open',
    (oldest, partition) => Math.max(oldest, oldestTransactionSeconds(partition) ?? 0),
  )
}

function oldestTransactionSeconds({ isLeader, producers }: Partition): number | undefined {
  const ageMs = isLeader ? producers.oldestTransactionAgeMs : undefined
  return ageMs === undefined ? undefined : ageMs / 1000
}

function declareTraffic(metrics: Metrics, { partitions }: Parts): void {
  const each = (name: string, help: string, what: keyof TopicTraffic): void =>
    metrics.readEach('counter', { name, help, labels: ['topic'] }, function* () {
      for (const { topic, traffic } of partitions.traffic()) yield { labels: [topic], value: traffic[what] }
    })
  each(
    'chronik_topic_produced_bytes_total',
    'Bytes of record batches that this node accepted as leader',
    'producedBytes',
  )
  each('chronik_topic_produced_records_total', 'Records that this node accepted as leader', 'producedRecords')
  each('chronik_topic_fetched_bytes_total', 'Bytes of record batches that this node sent to consumers', 'fetchedBytes')
}

function declareReplicas(metrics: Metrics, { partitions, cluster }: Parts): void {
  const each = (name: string, help: string, valueOf: (partition: Partition) => number | undefined): void =>
    metrics.readEach(
      'gauge',
      { name: `chronik_partition_${name}`, help, labels: ['topic', 'partition'] },
      function* () {
        for (const partition of withPauses(partitions.all())) {
          const value = partition && valueOf(partition)
          if (partition === undefined) yield undefined
          else if (value !== undefined) yield { labels: [partition.topic, String(partition.index)], value }
        }
      },
    )
  each('log_start_offset', 'Log start offset of this replica', ({ log }) => log.logStart)
  each(
    'log_end_offset',
    'Log end offset of this replica, including uncommitted records',
    ({ log }) => log.logEnd.offset,
  )
  each('high_watermark', 'High watermark, as known to this replica', ({ log }) => log.highWatermark)
  each(
    'last_stable_offset',
    'Last stable offset of this replica, for partitions that have had a transaction',
    ({ producers, lastStableOffset }) => (producers.state.transactionIndex.isUnused ? undefined : lastStableOffset),
  )
  each(
    'oldest_transaction_age_seconds',
    'Age of the transaction that holds back the last stable offset, reported by the leader while one is open',
    oldestTransactionSeconds,
  )
  each('bytes', 'Log size of this replica', ({ log }) => log.bytes)
  each('epoch', 'Current leader epoch of this replica', ({ role }) => role.epoch)
  each('is_leader', 'Whether this replica is the leader: 1 or 0', ({ isLeader }) => (isLeader ? 1 : 0))
  each('in_sync_replicas', 'Size of the ISR, reported by the leader', (partition) =>
    partition.isLeader ? cluster.inSyncCount(partition) : undefined,
  )
}

function declareTotals(metrics: Metrics, { partitions, cluster }: Parts): void {
  const count = (name: string, help: string, holds: (partition: Partition) => boolean): void =>
    metrics.readEach('gauge', { name, help, labels: [] }, () =>
      reduced(partitions.all(), (sum, partition) => (holds(partition) ? sum + 1 : sum)),
    )
  count('chronik_partitions', 'Partitions with a replica on this node', () => true)
  count('chronik_partitions_led', 'Partitions that this node leads', ({ isLeader }) => isLeader)
  count(
    'chronik_partitions_under_replicated',
    'Partitions led by this node that have a replica outside the ISR',
    (partition) =>
      partition.isLeader && cluster.inSyncAmong(partition, partition.log.voters).length < partition.log.voters.length,
  )
  count(
    'chronik_partitions_under_min_isr',
    'Partitions led by this node whose ISR is smaller than min.insync.replicas, so that acks=all is rejected',
    (partition) =>
      partition.isLeader &&
      cluster.inSyncCount(partition) < effectiveMinIsr(partition.config, partition.log.voters.length),
  )
  count(
    'chronik_partitions_offline',
    'Partitions with a replica on this node and no known leader',
    ({ topicId, index }) => {
      const topic = cluster.metadata.image.topicsById.get(topicId)
      if (topic === undefined || cluster.leadership(topic, index).leaderId >= 0) return false
      const partition = topic.partitions[index]
      // The brief election after a reassignment has changed the voters does not count as an outage.
      return partition === undefined || !cluster.switching.has(partition)
    },
  )
}

function* reduced(
  partitions: Iterable<Partition>,
  add: (value: number, partition: Partition) => number,
): Iterable<(MetricSeries & { readonly value: number }) | ScrapeYieldPoint> {
  let value = 0
  for (const partition of withPauses(partitions)) {
    if (partition === undefined) yield undefined
    else value = add(value, partition)
  }
  yield { labels: [], value }
}

function* withPauses(partitions: Iterable<Partition>): Iterable<Partition | ScrapeYieldPoint> {
  let seen = 0
  for (const partition of partitions) {
    yield partition
    if (++seen % PARTITIONS_PER_TURN === 0) yield undefined
  }
}
