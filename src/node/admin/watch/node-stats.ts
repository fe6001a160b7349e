// A node's key statistics, read from its metrics: the current values, and a sample every five seconds for the last 15
// minutes. Counters are cumulative for the life of the process, so clients compute rates from two samples.

import type { HistogramSnapshot } from '#foundation/base/metrics/histogram.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Clock, Timer, Timers } from '#foundation/env/env.ts'
import { STEPS_PER_TURN, Turns } from '#foundation/env/turns.ts'
import type { Measured } from '#foundation/env/measured.ts'
import type { OperationResponse } from '../api/operation.ts'
import type { monitoringOperations } from '../api/operations/watch.ts'

type Any = OperationResponse<(typeof monitoringOperations)['stats']>['nodes'][number]
export type NodeStats = Extract<Any, { readonly up: true }>
type Times = NodeStats['produceMs']

export const STATS_INTERVAL_MS = 5_000
export const STATS_HISTORY_MS = 15 * 60_000

/** The totals over all replicas are cached for one sampling interval per this many replicas. */
const REPLICAS_PER_INTERVAL = 4_000

export interface DiskSpace {
  readonly free: number
  readonly size: number
}

export interface NodeStatsOptions {
  readonly nodeId: number
  readonly metrics: Metrics
  readonly clock: Clock
  readonly timers: Timers
  readonly space: Measured<DiskSpace>
}

/** The histograms whose latencies are reported for the last interval. */
const TIMES = {
  produceMs: ['chronik_request_duration_seconds', { api: 'Produce' }],
  fetchMs: ['chronik_request_duration_seconds', { api: 'Fetch' }],
  commitMs: ['chronik_commit_duration_seconds', {}],
  syncMs: ['chronik_journal_sync_duration_seconds', {}],
  loopMs: ['chronik_event_loop_delay_seconds', {}],
} as const
type TimesOf = { readonly [Name in keyof typeof TIMES]: Times }

interface ReplicaTotals {
  readonly logBytes: number
  readonly leaders: number
  /** The monotonic time until which they are reused. */
  readonly untilMs: number
}

const NO_TIMES: Times = { p50: null, p99: null, max: null }

export class StatsHistory {
  readonly #options: NodeStatsOptions
  readonly #startedMs: number
  readonly #samples: NodeStats[] = []
  readonly #observed = new Map<string, HistogramSnapshot>()
  #times: TimesOf
  #totals: ReplicaTotals | undefined
  #timer: Timer | undefined

  /** Takes samples until `close`. */
  constructor(options: NodeStatsOptions) {
    this.#options = options
    this.#startedMs = options.clock.monotonicMs()
    this.#times = this.#timesSince()
    this.#scheduleSample()
  }

  close(): void {
    this.#timer?.cancel()
  }

  /** Returns the samples of the last `seconds` seconds, oldest first. */
  samples(seconds: number): readonly NodeStats[] {
    const count = Math.floor((seconds * 1000) / STATS_INTERVAL_MS)
    return count === 0 ? [] : this.#samples.slice(-count)
  }

  async now(): Promise<NodeStats> {
    const { nodeId, clock, space, timers } = this.#options
    const turns = new Turns(timers)
    const sum = (name: string): Promise<number> => this.#sum(name, turns)
    // Compute the per-partition sums first, because they take several event loop turns. The other values are then read
    // at one instant.
    const { logBytes, leaders } = await this.#replicaTotals(turns)
    const { loopMs, ...times } = this.#times
    const atMs = clock.nowMs()
    const uptimeSeconds = Math.round((clock.monotonicMs() - this.#startedMs) / 1000)
    return {
      nodeId,
      atMs,
      up: true,
      producedBytes: await sum('chronik_topic_produced_bytes_total'),
      producedRecords: await sum('chronik_topic_produced_records_total'),
      fetchedBytes: await sum('chronik_topic_fetched_bytes_total'),
      requests: await sum('chronik_requests_total'),
      requestErrors: await sum('chronik_request_errors_total'),
      ...times,
      connections: await sum('chronik_connections'),
      memoryBytes: await sum('process_resident_memory_bytes'),
      cpuSeconds: await sum('process_cpu_seconds_total'),
      eventLoopMs: loopMs.p99 ?? 0,
      diskFreeBytes: space.value?.free ?? null,
      diskSizeBytes: space.value?.size ?? null,
      logBytes,
      leaders,
      uptimeSeconds,
    }
  }

  async #replicaTotals(turns: Turns): Promise<ReplicaTotals> {
    const nowMs = this.#options.clock.monotonicMs()
    if (this.#totals !== undefined && nowMs < this.#totals.untilMs) return this.#totals
    const logBytes = await this.#sum('chronik_partition_bytes', turns)
    const leaders = await this.#sum('chronik_partitions_led', turns)
    const intervals = Math.floor((await this.#sum('chronik_partitions', turns)) / REPLICAS_PER_INTERVAL)
    this.#totals = { logBytes, leaders, untilMs: nowMs + intervals * STATS_INTERVAL_MS }
    return this.#totals
  }

  async #sum(name: string, turns: Turns): Promise<number> {
    let sum = 0
    for (const series of this.#options.metrics.series(name)) {
      await turns.take(series === undefined ? STEPS_PER_TURN : 1)
      if (typeof series?.value === 'number') sum += series.value
    }
    return sum
  }

  #scheduleSample(): void {
    this.#timer = this.#options.timers.after(STATS_INTERVAL_MS, () => {
      this.#scheduleSample()
      this.#times = this.#timesSince()
      void this.#options.space.refresh().then(() => this.#take())
    })
  }

  async #take(): Promise<void> {
    this.#samples.push(await this.now())
    if (this.#samples.length > STATS_HISTORY_MS / STATS_INTERVAL_MS) this.#samples.shift()
  }

  #timesSince(): TimesOf {
    return Object.fromEntries(
      Object.entries(TIMES).map(([name, [metric, labels]]) => [name, this.#timesOf(name, metric, labels)]),
    ) as TimesOf
  }

  #timesOf(key: string, metric: string, labels: Readonly<Record<string, string>>): Times {
    const now = this.#options.metrics.observations(metric, labels)
    if (now === undefined) return NO_TIMES
    const before = this.#observed.get(key)
    this.#observed.set(key, now)
    const during = before === undefined ? now : now.since(before)
    return {
      p50: milliseconds(during.quantile(0.5)),
      p99: milliseconds(during.quantile(0.99)),
      max: milliseconds(during.quantile(1)),
    }
  }
}

/** Returns null if there were no observations, or if the value is above the histogram's highest bucket. */
function milliseconds(seconds: number | undefined): number | null {
  if (seconds === undefined || !Number.isFinite(seconds)) return null
  return Number((seconds * 1000).toPrecision(3))
}
