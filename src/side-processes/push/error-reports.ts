// Writes each endpoint's latest error to a compacted topic, where the console finds it. No delivery depends on that.

import { KEY_INDEX_CONFIG } from '#foundation/base/config/topic/key-index-configs.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { PUSH_ERRORS_TOPIC } from '#foundation/base/features/push-terms.ts'
import type { Logger } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { createIfMissing } from '#clients/queue/topic-setup.ts'

const WRITE_INTERVAL_MS = 5_000
const LOG_INTERVAL_MS = 600_000
const CONFIGS = { 'cleanup.policy': 'compact', 'segment.bytes': String(16 * 1024 * 1024), [KEY_INDEX_CONFIG]: 'true' }

export class ErrorReports {
  readonly #cluster: Cluster
  readonly #log: QuietLog
  /** By endpoint. */
  readonly #unwritten = new Map<string, { readonly text: string; readonly atMs: number }>()
  readonly #closing = new AbortController()
  #producer: Producer | undefined
  #isWriting = false

  constructor(cluster: Cluster, log: Logger) {
    this.#cluster = cluster
    this.#log = new QuietLog({ clock: cluster.env.clock, log, intervalMs: LOG_INTERVAL_MS })
  }

  report(endpoint: string, text: string): void {
    this.#unwritten.set(endpoint, { text, atMs: Math.floor(this.#cluster.env.clock.nowMs()) })
    if (!this.#isWriting) void this.#writeAll()
  }

  close(): void {
    this.#closing.abort()
    this.#producer?.abort()
  }

  async #writeAll(): Promise<void> {
    const { signal } = this.#closing
    this.#isWriting = true
    while (this.#unwritten.size > 0 && !signal.aborted) {
      await this.#write().catch((error: unknown) => {
        if (!signal.aborted)
          this.#log.warn("the console can't show the latest errors", { cause: messageOfError(error) })
      })
      await sleepFor(this.#cluster.env.timers, WRITE_INTERVAL_MS, signal)
    }
    this.#isWriting = false
  }

  /** A report that fails stays for the next attempt. */
  async #write(): Promise<void> {
    await createIfMissing(this.#cluster, PUSH_ERRORS_TOPIC, () => CONFIGS, 'Write')
    if (this.#closing.signal.aborted) return
    const producer = (this.#producer ??= new Producer(this.#cluster))
    const sent = Array.from(this.#unwritten, async ([endpoint, report]) => {
      const [key, value] = [Buffer.from(endpoint), Buffer.from(report.text)]
      await producer.send({ topic: PUSH_ERRORS_TOPIC, key, value, timestampMs: report.atMs })
      if (this.#unwritten.get(endpoint) === report) this.#unwritten.delete(endpoint)
    })
    await Promise.all(sent)
  }
}
