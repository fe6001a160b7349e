// The logs of a node that are due for compaction. Their size sets the pace of compaction, and their age raises an alert.

import type { Metrics } from '../base/metrics/registry.ts'
import type { Clock } from '../env/env.ts'
import type { CompactionResult } from '../partition/compaction/compaction.ts'
import { COMPACTION_READ_BYTES } from '../partition/compaction/pass.ts'

const PAUSE_MS = 5
/** Up to this backlog, compaction pauses after every read. A larger one gets the same number of pauses, a few seconds in all. */
const RELAXED_BYTES_MAX = 32 * 1024 * 1024

export class CompactionBacklog<Log> {
  readonly #clock: Clock
  #due = new Map<Log, { readonly bytes: number; readonly sinceMs: number }>()
  #readsPerPause = 1
  #reads = 0
  readonly #totals = { passes: 0, failures: 0, readBytes: 0, writtenBytes: 0 }

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Begins a round with the logs that are due, and the bytes that compaction has to read of each. */
  begin(due: ReadonlyMap<Log, number>): void {
    const before = this.#due
    const nowMs = this.#clock.monotonicMs()
    let work = 0
    this.#due = new Map()
    for (const [log, bytes] of due) {
      this.#due.set(log, { bytes, sinceMs: before.get(log)?.sinceMs ?? nowMs })
      work += Math.max(bytes, COMPACTION_READ_BYTES)
    }
    this.#readsPerPause = Math.ceil(work / RELAXED_BYTES_MAX)
  }

  /** How long to pause after a read. 0 means until the next event loop turn. */
  nextPauseMs(): number {
    return ++this.#reads % this.#readsPerPause === 0 ? PAUSE_MS : 0
  }

  onResult(log: Log, result: CompactionResult | undefined): void {
    if (result?.kind === 'interrupted') this.onFailure()
    else this.#due.delete(log)
    if (result === undefined || result.kind === 'nothing') return
    if (result.kind === 'compacted') this.#totals.passes++
    this.#totals.readBytes += result.io.readBytes
    this.#totals.writtenBytes += result.io.writtenBytes
  }

  onFailure(): void {
    this.#totals.failures++
  }

  declareMetrics(metrics: Metrics): void {
    const totals = this.#totals
    const gauge = (name: string, help: string, value: () => number): void =>
      metrics.read('gauge', { name, help }, value)
    const counter = (name: string, help: string, total: keyof typeof totals): void =>
      metrics.read('counter', { name, help }, () => totals[total])
    gauge(
      'chronik_compaction_backlog_bytes',
      'The size of the closed segments of the logs that are due for compaction',
      () => [...this.#due.values()].reduce((sum, { bytes }) => sum + bytes, 0),
    )
    gauge(
      'chronik_compaction_delay_seconds',
      'The longest time that a log has been due for compaction; 0 if none is',
      () => {
        const nowMs = this.#clock.monotonicMs()
        return [...this.#due.values()].reduce((longest, { sinceMs }) => Math.max(longest, nowMs - sinceMs), 0) / 1000
      },
    )
    counter('chronik_compaction_passes_total', 'Completed compactions of a log', 'passes')
    counter(
      'chronik_compaction_failures_total',
      'Compactions that failed or were interrupted, and will be retried',
      'failures',
    )
    counter(
      'chronik_compaction_read_bytes_total',
      'Bytes of segments that compaction has read; counted when a pass ends',
      'readBytes',
    )
    counter(
      'chronik_compaction_written_bytes_total',
      'Bytes of segments and scratch files that compaction has written; counted when a pass ends',
      'writtenBytes',
    )
  }
}
