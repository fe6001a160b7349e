// Metrics for uploads to tiered storage, named after those of Kafka's remote log manager where it has them.

import type { Counter, Metrics, ScrapeYieldPoint, MetricSeries } from '#foundation/base/metrics/registry.ts'

export interface TierUploadLag {
  readonly topic: string
  readonly segments: number
  readonly bytes: number
}

export interface TierUploadGauges {
  /**
   * Yields the upload lag of each partition that this node uploads. An undefined item lets the caller yield to the
   * event loop.
   */
  readonly lags: () => Iterable<TierUploadLag | ScrapeYieldPoint>
  /** How long segments have been waiting without any upload succeeding. */
  readonly stalledMs: () => number
}

export class TierUploadMetrics {
  readonly copiedBytes: Counter
  readonly copiedSegments: Counter
  readonly failures: Counter
  readonly deletedObjects: Counter
  readonly repairedObjects: Counter

  constructor(metrics: Metrics, readings: TierUploadGauges) {
    this.copiedBytes = metrics.counter({
      name: 'chronik_remote_copy_bytes_total',
      help: 'Bytes of record batches that this node uploaded to tiered storage',
    })
    this.copiedSegments = metrics.counter({
      name: 'chronik_remote_copy_segments_total',
      help: 'Segments that this node uploaded to tiered storage',
    })
    this.failures = metrics.counter({
      name: 'chronik_remote_copy_errors_total',
      help: 'Uploads to tiered storage that failed and were retried',
    })
    this.deletedObjects = metrics.counter({
      name: 'chronik_remote_delete_objects_total',
      help: 'Expired or replaced objects that this node deleted from the bucket',
    })
    this.repairedObjects = metrics.counter({
      name: 'chronik_remote_repaired_objects_total',
      help: 'Objects that were missing or damaged in the bucket, and that this node uploaded again from its disk',
    })
    const lag = (name: string, help: string, value: (lag: TierUploadLag) => number): void => {
      metrics.readEach('gauge', { name, help, labels: ['topic'] }, () => byTopic(readings.lags(), value))
    }
    lag(
      'chronik_remote_copy_lag_bytes',
      'Bytes in closed segments that are not uploaded yet, for the partitions that this node leads',
      ({ bytes }) => bytes,
    )
    lag(
      'chronik_remote_copy_lag_segments',
      'Closed segments that are not uploaded yet, for the partitions that this node leads',
      ({ segments }) => segments,
    )
    metrics.read(
      'gauge',
      {
        name: 'chronik_remote_copy_stalled_seconds',
        help: 'How long segments have waited without any upload succeeding; 0 if none is waiting',
      },
      () => readings.stalledMs() / 1000,
    )
  }
}

function* byTopic(
  lags: Iterable<TierUploadLag | ScrapeYieldPoint>,
  value: (lag: TierUploadLag) => number,
): Iterable<(MetricSeries & { readonly value: number }) | ScrapeYieldPoint> {
  const sums = new Map<string, number>()
  for (const lag of lags) {
    if (lag === undefined) yield undefined
    else sums.set(lag.topic, (sums.get(lag.topic) ?? 0) + value(lag))
  }
  for (const [topic, sum] of sums) yield { labels: [topic], value: sum }
}
