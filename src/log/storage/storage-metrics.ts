// The metrics of the store and its journal.

import { BYTES_BUCKETS, SECONDS_BUCKETS } from '#foundation/base/metrics/buckets.ts'
import type { Histogram } from '#foundation/base/metrics/histogram.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { StallReports } from '#foundation/base/metrics/stall-reports.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { StoreOptions } from './options.ts'
import type { Store } from './store.ts'

/** Metrics of the journal's group commits, which run one at a time. */
export class JournalMetrics {
  readonly #clock: Clock
  readonly #syncs: Histogram
  readonly #groupBytes: Histogram
  readonly #stalls: StallReports
  #sinceMs: number | undefined

  constructor(metrics: Metrics, clock: Clock) {
    this.#clock = clock
    this.#stalls = metrics.stalls
    this.#syncs = metrics.histogram(
      {
        name: 'chronik_journal_sync_duration_seconds',
        help: 'Time to write and fsync one batch of writes to the journal; every small append waits for this fsync',
      },
      SECONDS_BUCKETS,
    )
    this.#groupBytes = metrics.histogram(
      {
        name: 'chronik_journal_group_bytes',
        help: 'Bytes written to the journal per group commit, a batch of writes that share one fsync',
      },
      BYTES_BUCKETS,
    )
    metrics.read(
      'gauge',
      {
        name: 'chronik_journal_unsynced_seconds',
        help: 'Age of the batch of writes that is being written to the journal; 0 if there is none',
      },
      () => (this.#sinceMs === undefined ? 0 : (clock.monotonicMs() - this.#sinceMs) / 1000),
    )
  }

  began(bytes: number): void {
    this.#groupBytes.observe(bytes)
    this.#sinceMs = this.#clock.monotonicMs()
  }

  synced(): void {
    if (this.#sinceMs === undefined) return
    const durationMs = this.#clock.monotonicMs() - this.#sinceMs
    this.#syncs.observe(durationMs / 1000)
    this.#stalls.ended('fsync', durationMs)
    this.#sinceMs = undefined
  }
}

export function journalMetrics({ metrics }: Pick<StoreOptions, 'metrics'>, clock: Clock): JournalMetrics | undefined {
  return metrics === undefined ? undefined : new JournalMetrics(metrics, clock)
}

export function declareStoreMetrics(metrics: Metrics, store: Store, recoveryMs: number): void {
  const read = (name: string, help: string, value: () => number): void => metrics.read('gauge', { name, help }, value)
  read('chronik_journal_bytes', "Total size of the journal's files", () => store.stats().journalBytes)
  read('chronik_recovery_duration_seconds', 'Duration of log recovery at startup', () => recoveryMs / 1000)
  read('chronik_tail_cache_bytes', 'Memory used to cache the newest records', () => store.stats().tailCacheBytes)
  read('chronik_storage_full', 'Whether producers are refused because the disk is full', () => (store.full ? 1 : 0))
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_damaged_logs',
      help: 'Logs on this node with corrupt or unreadable data that has not been repaired yet',
      labels: [],
    },
    function* () {
      let value = 0
      let seen = 0
      for (const log of store.logs()) {
        if (log.damage !== undefined) value++
        if (++seen % LOGS_PER_TURN === 0) yield undefined
      }
      yield { labels: [], value }
    },
  )
}

/** The number of logs to scan before yielding to the event loop. */
const LOGS_PER_TURN = 1_000
