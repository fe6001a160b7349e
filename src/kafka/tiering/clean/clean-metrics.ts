// Metrics for tiered and local log sizes and for the bucket cleanup, named after Kafka's where it has them.

import type { Counter, Metrics, ScrapeYieldPoint, MetricSeries } from '#foundation/base/metrics/registry.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { TierMetadata } from './clean-metadata.ts'
import type { FoundOrphans } from './orphan-check.ts'

/** How many replicas are scanned before yielding to the event loop. */
const REPLICAS_PER_TURN = 200

export interface TierMetricsReplica {
  readonly topic: string
  readonly log: Pick<ReplicatedLog, 'bytes' | 'id' | 'role' | 'segments'>
}

export interface TierMetricsSource {
  readonly replicas: () => Iterable<TierMetricsReplica>
  readonly metadata: Pick<TierMetadata, 'tiers'>
}

export class TierCleanupMetrics {
  readonly failed: Counter
  readonly #found: Counter
  readonly #removed: Counter

  constructor(metrics: Metrics, tiers: TierMetricsSource) {
    declareSizes(metrics, tiers)
    this.failed = metrics.counter({
      name: 'chronik_remote_delete_errors_total',
      help: 'Cleanups of the tiered storage bucket that failed and will be retried',
    })
    this.#found = metrics.counter({
      name: 'chronik_remote_orphans_found_total',
      help: 'Orphaned objects found in the tiered storage bucket; an object is counted again by every check that finds it',
    })
    this.#removed = metrics.counter({
      name: 'chronik_remote_orphans_removed_total',
      help: 'Orphaned objects deleted from the bucket',
    })
  }

  count({ count }: FoundOrphans, removed: boolean): void {
    this.#found.add(count)
    if (removed) this.#removed.add(count)
  }
}

function declareSizes(metrics: Metrics, tiers: TierMetricsSource): void {
  const each = (
    name: string,
    help: string,
    valueOf: (replica: TierMetricsReplica, state: TierState) => number,
  ): void => {
    const definition = { name: `chronik_remote_${name}`, help, labels: ['topic'] }
    metrics.readEach('gauge', definition, () => byTopic(tiers, valueOf))
  }
  each('log_size_bytes', 'Bytes in tiered storage, for the partitions that this node leads', (_, { bytes }) => bytes)
  each(
    'log_segments',
    'Segments in tiered storage, for the partitions that this node leads',
    (_, { segments }) => segments,
  )
  each('local_bytes', 'Local bytes of tiered partitions that this node leads', ({ log }) => log.bytes)
  each('local_segments', 'Local segments of tiered partitions that this node leads', ({ log }) => log.segments().length)
}

function* byTopic(
  { replicas, metadata }: TierMetricsSource,
  valueOf: (replica: TierMetricsReplica, state: TierState) => number,
): Iterable<(MetricSeries & { readonly value: number }) | ScrapeYieldPoint> {
  const sums = new Map<string, number>()
  let seen = 0
  for (const replica of replicas()) {
    if (++seen % REPLICAS_PER_TURN === 0) yield undefined
    const { topic, log } = replica
    const state = log.role.kind === 'leader' ? metadata.tiers.get(log.id) : undefined
    if (state !== undefined) sums.set(topic, (sums.get(topic) ?? 0) + valueOf(replica, state))
  }
  for (const [topic, value] of sums) yield { labels: [topic], value }
}
