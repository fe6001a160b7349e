// Collects the metrics of a machine's other shards for shard 0, which alone serves HTTP. One collection round runs at a
// time.

import type { ShardMetricsPage } from '#node/admin/metrics/shard-metrics.ts'
import type { Timer, Timers } from '#foundation/env/env.ts'
import type { ShardProcess } from './shard-process.ts'

/** How long to wait for the shards' metrics. It is well below Prometheus's default scrape timeout. */
export const METRICS_COLLECT_TIMEOUT_MS = 3_000

export class MetricsRelay {
  readonly #timers: Timers
  readonly #shards: readonly ShardProcess[]
  readonly #pages = new Map<number, ShardMetricsPage | undefined>()
  #deadline: Timer | undefined

  constructor(timers: Timers, shards: readonly ShardProcess[]) {
    this.#timers = timers
    this.#shards = shards
  }

  collect(): void {
    if (this.#deadline !== undefined) return
    this.#deadline = this.#timers.after(METRICS_COLLECT_TIMEOUT_MS, () => this.finish())
    for (const shard of this.#shards.slice(1)) {
      if (shard.status.nodeId === undefined) continue
      this.#pages.set(shard.index, undefined)
      shard.send({ kind: 'renderMetrics' })
    }
    if (this.#pages.size === 0) this.finish()
  }

  onPage(index: number, page: ShardMetricsPage): void {
    if (!this.#pages.has(index)) return
    this.#pages.set(index, page)
    if (![...this.#pages.values()].includes(undefined)) this.finish()
  }

  /** Sends shard 0 the metrics received so far, and ends the collection round. */
  finish(): void {
    const pages = [...this.#pages.values()].filter((page) => page !== undefined)
    this.#deadline?.cancel()
    this.#deadline = undefined
    this.#pages.clear()
    this.#shards[0]?.send({ kind: 'metricsOfOthers', pages })
  }
}
