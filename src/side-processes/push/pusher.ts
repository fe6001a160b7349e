// Runs one worker for each endpoint, follows changes of their settings, and reports their metrics.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { ErrorReports } from './error-reports.ts'
import type { EndpointSettings } from './endpoint-settings.ts'
import { type EndpointState, EndpointWorker, type EndpointWorkerParts } from './endpoint-worker.ts'

interface RunningEndpoint {
  readonly worker: EndpointWorker
  /** Never rejects. */
  readonly ended: Promise<void>
}

const STATES: readonly EndpointState[] = ['starting', 'delivering', 'failing', 'gone']

export class Pusher {
  readonly #parts: EndpointWorkerParts
  readonly #errors: ErrorReports
  readonly #running = new Map<string, RunningEndpoint>()
  /** The workers that were removed or replaced, until their requests have ended. */
  readonly #stopping = new Set<Promise<void>>()
  readonly #defect = Promise.withResolvers<{ readonly error: unknown }>()

  constructor(parts: EndpointWorkerParts, metrics: Metrics) {
    this.#parts = parts
    this.#errors = new ErrorReports(parts.cluster, parts.log)
    this.#addMetrics(metrics)
  }

  /** Resolves if a worker throws, which is a defect. */
  get defect(): Promise<{ readonly error: unknown }> {
    return this.#defect.promise
  }

  /** An endpoint whose settings are unchanged goes on undisturbed. */
  apply(endpoints: readonly EndpointSettings[]): void {
    const wanted = new Map(endpoints.map((settings) => [settings.name, settings]))
    for (const [name, { worker, ended }] of this.#running) {
      if (textOf(wanted.get(name)) === textOf(worker.settings)) continue
      this.#running.delete(name)
      worker.stop()
      this.#stopping.add(ended)
      void ended.then(() => this.#stopping.delete(ended))
    }
    for (const settings of endpoints) {
      if (this.#running.has(settings.name)) continue
      this.#parts.log.info('starting an endpoint', { endpoint: settings.name, topic: settings.topic })
      const worker = new EndpointWorker(this.#parts, settings, (text) => this.#errors.report(settings.name, text))
      const ended = worker.run().catch((error: unknown) => this.#defect.resolve({ error }))
      this.#running.set(settings.name, { worker, ended })
    }
  }

  /** Waits for the requests in flight, for a limited time. */
  async stop(): Promise<void> {
    this.apply([])
    await Promise.all(this.#stopping)
    this.#errors.close()
  }

  #addMetrics(metrics: Metrics): void {
    const seriesOf = (values: (worker: EndpointWorker) => (readonly [label: string, value: number])[]) => () =>
      [...this.#running].flatMap(([name, { worker }]) =>
        values(worker).map(([label, value]) => ({ labels: [name, label], value })),
      )
    metrics.readEach(
      'gauge',
      {
        name: 'chronik_push_state',
        help: "1 for the endpoint's state: starting, delivering, failing or gone",
        labels: ['endpoint', 'state'],
      },
      seriesOf((worker) => STATES.map((state) => [state, Number(state === worker.state)])),
    )
    metrics.readEach(
      'counter',
      {
        name: 'chronik_push_results_total',
        help: 'Requests that were delivered or failed, and records that are dead',
        labels: ['endpoint', 'result'],
      },
      seriesOf(({ counts }) => Object.entries(counts)),
    )
    metrics.readEach(
      'gauge',
      {
        name: 'chronik_push_last_error',
        help: 'Always 1: the status or error code of the last request, if it failed',
        labels: ['endpoint', 'error'],
      },
      seriesOf(({ lastError }) => (lastError === undefined ? [] : [[lastError, 1]])),
    )
  }
}

const textOf = (settings: EndpointSettings | undefined): string | undefined =>
  JSON.stringify(settings, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value))
