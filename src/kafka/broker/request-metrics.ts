// Request metrics by API. A request is counted once its response is written, or once it is known to get none. Its
// duration starts at the arrival of its last byte, so for a fetch it includes the wait for records.

import { assert } from '#foundation/base/assert.ts'
import { SECONDS_BUCKETS } from '#foundation/base/metrics/buckets.ts'
import type { Histogram } from '#foundation/base/metrics/histogram.ts'
import type { Counter, LabelledMetric, Metrics } from '#foundation/base/metrics/registry.ts'
import type { StallReports } from '#foundation/base/metrics/stall-reports.ts'
import type { Clock } from '#foundation/env/env.ts'
import { PRODUCE_KEY } from '#foundation/protocol/api-keys.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'

/**
 * The stages of a produce request, which end when it starts, is appended, is committed and has its response written.
 */
type Stages = { readonly [Stage in 'queue' | 'append' | 'commit' | 'respond']: Histogram }

/**
 * Stages are timed for at most one request per this interval, because timing all of them would cost more than all other
 * metrics together.
 */
const STAGES_EVERY_MS = 1

/**
 * The APIs whose slow requests count as stalls, for which the node logs what it was doing at the time. These are
 * hot-path requests that, unlike a fetch or a join, never wait by design.
 */
const LATENCY_CRITICAL_APIS: ReadonlySet<string> = new Set([
  'Produce',
  'AddPartitionsToTxn',
  'AddOffsetsToTxn',
  'TxnOffsetCommit',
  'EndTxn',
  'OffsetCommit',
  'ShareAcknowledge',
])

export class RequestMetrics {
  readonly #clock: Clock
  readonly #byApi: ReadonlyMap<number, ApiMetrics>
  /** The arrival time of the last sampled request. */
  #stagesTimedMs = -Infinity

  constructor(
    metrics: Metrics,
    options: { readonly clock: Clock; readonly apis: readonly { readonly key: number; readonly name: string }[] },
  ) {
    this.#clock = options.clock
    const labels = ['api']
    const families: Families = {
      stalls: metrics.stalls,
      requests: metrics.counters({ name: 'chronik_requests_total', help: 'Completed client requests', labels }),
      requestBytes: metrics.counters({
        name: 'chronik_request_bytes_total',
        help: 'Bytes of completed requests',
        labels,
      }),
      responseBytes: metrics.counters({ name: 'chronik_response_bytes_total', help: 'Bytes of responses', labels }),
      durations: metrics.histograms(
        {
          name: 'chronik_request_duration_seconds',
          help: 'Time from the arrival of a request to its response; for a fetch, this includes the wait for records',
          labels,
        },
        SECONDS_BUCKETS,
      ),
      errors: metrics.counters({
        name: 'chronik_request_errors_total',
        help: 'Error codes in responses; a response for several partitions may count several times',
        labels: ['api', 'error'],
      }),
    }
    const stages = metrics.histograms(
      {
        name: 'chronik_produce_stage_seconds',
        help:
          'Time that produce requests spend in each stage (queue, append, commit, respond), sampled at most once per ' +
          'millisecond',
        labels: ['stage'],
      },
      SECONDS_BUCKETS,
    )
    const ofProduce: Stages = {
      queue: stages.of('queue'),
      append: stages.of('append'),
      commit: stages.of('commit'),
      respond: stages.of('respond'),
    }
    this.#byApi = new Map(
      options.apis.map(({ key, name }) => [
        key,
        new ApiMetrics(name, families, key === PRODUCE_KEY ? ofProduce : undefined),
      ]),
    )
  }

  /** Call when a request starts. `bytes` is the size of its frame. */
  begin(key: number, request: { readonly bytes: number; readonly arrivedMs: number }): RequestMetricsRecorder {
    const api = this.#byApi.get(key)
    assert(api !== undefined, 'every served API is counted')
    return new RequestMetricsRecorder(api, request, this.#timesOf(api, request.arrivedMs))
  }

  #timesOf({ stages }: ApiMetrics, arrivedMs: number): StageTimes | undefined {
    if (stages === undefined || arrivedMs - this.#stagesTimedMs < STAGES_EVERY_MS) return undefined
    this.#stagesTimedMs = arrivedMs
    const times = new StageTimes(stages, this.#clock, arrivedMs)
    times.end('queue')
    return times
  }
}

interface Families {
  readonly stalls: StallReports
  readonly requests: LabelledMetric<Counter>
  readonly requestBytes: LabelledMetric<Counter>
  readonly responseBytes: LabelledMetric<Counter>
  readonly durations: LabelledMetric<Histogram>
  readonly errors: LabelledMetric<Counter>
}

export class ApiMetrics {
  readonly name: string
  /** Undefined unless the API is latency-critical. */
  readonly stalls: StallReports | undefined
  readonly requests: Counter
  readonly requestBytes: Counter
  readonly responseBytes: Counter
  readonly duration: Histogram
  readonly stages: Stages | undefined
  /** Counts an error code. Passed to an `ErrorCodeFinder`. */
  readonly error: (code: number) => void

  constructor(api: string, families: Families, stages: Stages | undefined) {
    this.name = api
    this.stalls = LATENCY_CRITICAL_APIS.has(api) ? families.stalls : undefined
    this.requests = families.requests.of(api)
    this.requestBytes = families.requestBytes.of(api)
    this.responseBytes = families.responseBytes.of(api)
    this.duration = families.durations.of(api)
    this.stages = stages
    this.error = (code) => families.errors.of(api, errorName(code)).add()
  }
}

export class RequestMetricsRecorder {
  readonly #api: ApiMetrics
  readonly #bytes: number
  readonly #arrivedMs: number
  readonly #times: StageTimes | undefined

  constructor(
    api: ApiMetrics,
    { bytes, arrivedMs }: { readonly bytes: number; readonly arrivedMs: number },
    times: StageTimes | undefined,
  ) {
    this.#api = api
    this.#bytes = bytes
    this.#arrivedMs = arrivedMs
    this.#times = times
  }

  get onError(): (code: number) => void {
    return this.#api.error
  }

  /** Call when the handler has returned, whether or not the request has completed. */
  accepted(): void {
    this.#times?.end('append')
  }

  answered(): void {
    this.#times?.end('commit')
  }

  written(nowMs: number, bytes: number): void {
    const { requests, requestBytes, responseBytes, duration, stalls, name } = this.#api
    requests.add()
    requestBytes.add(this.#bytes)
    responseBytes.add(bytes)
    duration.observe((nowMs - this.#arrivedMs) / 1000)
    stalls?.ended('request', nowMs - this.#arrivedMs, name)
    this.#times?.end('respond', nowMs)
  }
}

class StageTimes {
  readonly #stages: Stages
  readonly #clock: Clock
  #sinceMs: number

  constructor(stages: Stages, clock: Clock, arrivedMs: number) {
    this.#stages = stages
    this.#clock = clock
    this.#sinceMs = arrivedMs
  }

  end(stage: keyof Stages, nowMs = this.#clock.monotonicMs()): void {
    this.#stages[stage].observe((nowMs - this.#sinceMs) / 1000)
    this.#sinceMs = nowMs
  }
}
