// The flight recorder. It keeps a few seconds of readings of what the process spends its time on. When the event loop,
// a journal fsync or a request is slow, it counts the stall under its likely cause, and logs what the node was doing
// meanwhile.

import type { Counter, LabelledMetric, Metrics } from '#foundation/base/metrics/registry.ts'
import type { StallKind } from '#foundation/base/metrics/stall-reports.ts'
import { NO_ACTIVITY, type ProcessActivity } from '#foundation/env/activity.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'

export type StallCause = 'gc' | 'cpu' | 'cpu_wait' | 'blocked' | 'disk' | 'disk_queue' | 'other'

interface Reading {
  readonly atMs: number
  readonly activity: ProcessActivity
}

interface Stall {
  readonly kind: StallKind
  readonly durationMs: number
  readonly endMs: number
  readonly api: string | undefined
}

const READING_INTERVAL_MS = 50
/** At twenty readings per second this covers 10 s. A longer stall is explained by its last part. */
const READINGS_MAX = 200
const LOG_INTERVAL_MS = 10_000
/** Stalls below twice this duration share one rate limit. */
const LOG_STEP_MS = 250
const PARTS = Object.keys(NO_ACTIVITY) as (keyof ProcessActivity)[]

const MESSAGES: Readonly<Record<StallKind, string>> = {
  event_loop: 'the event loop stalled',
  fsync: 'a journal fsync was slow',
  request: 'a request was slow',
}

export class FlightRecorder {
  readonly #env: Pick<Env, 'clock' | 'host'>
  readonly #log: QuietLog
  readonly #stalls: LabelledMetric<Counter>
  readonly #seconds: LabelledMetric<Counter>
  /** Oldest first. */
  readonly #readings: Reading[] = []
  readonly #lastEndMs: Record<StallKind, number> = { event_loop: -Infinity, fsync: -Infinity, request: -Infinity }

  constructor(metrics: Metrics, env: Pick<Env, 'clock' | 'host' | 'log'>, thresholdMs: number) {
    this.#env = env
    this.#log = new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS })
    const labels = ['kind', 'cause']
    this.#stalls = metrics.counters({
      name: 'chronik_stalls_total',
      help:
        'Event loop delays, journal fsyncs and requests that took chronik.stall.threshold.ms or longer, by their ' +
        'likely cause',
      labels,
    })
    this.#seconds = metrics.counters({
      name: 'chronik_stall_seconds_total',
      help: 'Total duration of the stalls in chronik_stalls_total',
      labels,
    })
    metrics.stalls.listen(thresholdMs, (kind, durationMs, api) => {
      const endMs = env.clock.monotonicMs()
      // One stall delays many requests. Only the first of those that overlap is recorded.
      if (endMs - durationMs < this.#lastEndMs[kind]) return
      this.#lastEndMs[kind] = endMs
      void this.#record({ kind, durationMs, endMs, api })
    })
  }

  /** Call it twenty times per second. */
  async sample(): Promise<void> {
    const atMs = this.#env.clock.monotonicMs()
    const activity = await this.#env.host.activity()
    if (this.#readings.push({ atMs, activity }) > READINGS_MAX) this.#readings.shift()
  }

  async #record({ kind, durationMs, endMs, api }: Stall): Promise<void> {
    const first = this.#readings.findLastIndex(({ atMs }) => atMs <= endMs - durationMs)
    const readings = this.#readings.slice(Math.max(0, first))
    const [before] = readings
    const after = await this.#env.host.activity()
    const spent = { ...NO_ACTIVITY }
    if (before !== undefined) for (const part of PARTS) spent[part] = after[part] - before.activity[part]
    const windowMs = before === undefined ? durationMs : endMs - before.atMs
    const cause = causeOf(kind, spent, { durationMs, windowMs, loopDelayMs: longestLoopDelayMs(readings, endMs) })
    this.#stalls.of(kind, cause).add()
    this.#seconds.of(kind, cause).add(durationMs / 1000)
    const fields: Record<string, string | number> = { durationMs: Math.round(durationMs), cause }
    if (api !== undefined) fields['api'] = api
    fields['windowMs'] = Math.round(windowMs)
    for (const part of PARTS) if (spent[part] >= 1) fields[`${part}Ms`] = Math.round(spent[part])
    fields['event'] = 'stall'
    // Limit the lines separately for each doubling of the duration, so that short stalls cannot hide a long one.
    const magnitude = Math.floor(Math.log2(Math.max(1, durationMs / LOG_STEP_MS)))
    this.#log.write('info', `${kind} ${cause} ${magnitude}`, MESSAGES[kind], fields)
  }
}

/** Returns the longest time by which a reading was overdue, including the one that is due at `endMs`. */
function longestLoopDelayMs(readings: readonly Reading[], endMs: number): number {
  const gaps = readings.map(({ atMs }, i) => (readings[i + 1]?.atMs ?? endMs) - atMs)
  return Math.max(READING_INTERVAL_MS, ...gaps) - READING_INTERVAL_MS
}

/**
 * `spent` covers `windowMs`, which begins at the last reading before the stall. The event loop is examined first,
 * because a disk operation appears to last until the event loop notices its end.
 */
export function causeOf(
  kind: StallKind,
  spent: ProcessActivity,
  { durationMs, windowMs, loopDelayMs }: Readonly<Record<'durationMs' | 'windowMs' | 'loopDelayMs', number>>,
): StallCause {
  const halfMs = Math.min(durationMs, windowMs) / 2
  // A collection is timed by the wall clock, so it also lasts while the thread has no CPU.
  if (Math.min(spent.gc, spent.cpu) >= halfMs) return 'gc'
  const hasLoopStalled = kind === 'event_loop' || loopDelayMs >= halfMs
  // An event loop that was idle for a quarter of the window was waiting for something else, however busy it was for the
  // rest.
  const loopMs = spent.cpu + spent.cpuWait
  if (hasLoopStalled ? loopMs >= halfMs : loopMs >= 0.75 * windowMs) {
    return spent.cpuWait > spent.cpu ? 'cpu_wait' : 'cpu'
  }
  if (hasLoopStalled) return 'blocked'
  if (kind === 'fsync') return 'disk'
  if (spent.diskQueue >= halfMs) return 'disk_queue'
  return Math.max(spent.journal, spent.segmentWrite, spent.segmentRead) >= 0.75 * windowMs ? 'disk' : 'other'
}
