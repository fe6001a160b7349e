// The worker of one endpoint. It posts each record of its share group, and accepts it only after a 2xx response. The
// brokers keep the order of keys, the waits between attempts, the rate and the dead letters (decision 0248).

import { messageOfError } from '#foundation/base/error-text.ts'
import { formatBackoff } from '#foundation/base/features/queue-terms.ts'
import type { EndpointHttp, OpenEndpointHttp } from '#foundation/env/endpoint-http.ts'
import type { Logger, Timer } from '#foundation/env/env.ts'
import { NetError } from '#foundation/env/network.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { backoffMs, raceTimeout, retry, sleepFor } from '#foundation/env/retry.ts'
import { webhookKeyOf } from '#foundation/security/webhooks/webhook-signatures.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { type ShareTask, ShareWorkLoop } from '#clients/client/share/share-work-loop.ts'
import { storedErrorOf } from '#clients/queue/thrown-values.ts'
import { addressRefusal } from './destinations.ts'
import { MissingTopicFailure, prepareEndpointGroup } from './endpoint-group.ts'
import { type EndpointSettings, pushGroupOf } from './endpoint-settings.ts'
import { askedPauseMsOf, EndpointPacing } from './pacing.ts'
import { isRedrivenForOther, webhookRequestOf } from './webhook-request.ts'

export interface EndpointWorkerParts {
  readonly cluster: Cluster
  readonly openHttp: OpenEndpointHttp
  readonly log: Logger
}

/** `starting` also covers a group that can't be set up or read. `gone` follows status 410. */
export type EndpointState = 'starting' | 'delivering' | 'failing' | 'gone'

interface FailedAttempt {
  /** A status or an error code, of which there are few. */
  readonly cause: string
  /** Never has the response's body or the URL's path. */
  readonly message: string
  readonly askedPauseMs?: number | undefined
}

const GONE = '410'
const JITTER = 0.2
const CLUSTER_BACKOFF = { firstMs: 250, maxMs: 10_000 }
const LOG_INTERVAL_MS = 60_000
/** How long a stopping worker waits for its requests, and then for the brokers. Together they fit Kubernetes' 30 s. */
const [DRAIN_MS, LEAVE_MS] = [20_000, 3_000]

export class EndpointWorker {
  readonly settings: EndpointSettings
  readonly counts = { delivered: 0, failed: 0, dead: 0 }
  /** The `cause` of the latest failure, until a request succeeds. */
  lastError: string | undefined
  readonly #cluster: Cluster
  readonly #log: QuietLog
  readonly #onError: (text: string) => void
  readonly #http: EndpointHttp
  readonly #signer: { readonly name: string; readonly keys: readonly Uint8Array[] }
  readonly #pacing: EndpointPacing
  readonly #stopping = new AbortController()
  #loop: ShareWorkLoop | undefined
  #resume: Timer | undefined
  #failedPolls = 0
  #hasPollFailed = false
  #isGone = false
  #isAbandoned = false

  /** `onError` gets whatever keeps records from arriving. */
  constructor(
    { cluster, openHttp, log }: EndpointWorkerParts,
    settings: EndpointSettings,
    onError: (text: string) => void,
  ) {
    const { name, url, secrets, timeoutMs, allowedSubnets, authorities } = settings
    this.settings = settings
    this.#cluster = cluster
    this.#onError = onError
    this.#log = new QuietLog({ clock: cluster.env.clock, log, intervalMs: LOG_INTERVAL_MS })
    this.#http = openHttp({
      url,
      timeoutMs,
      refusalOf: (address) => addressRefusal(address, allowedSubnets),
      authorities: authorities === undefined ? undefined : Buffer.from(authorities),
    })
    this.#signer = { name, keys: secrets.map((secret) => webhookKeyOf('standard', secret)) }
    this.#pacing = new EndpointPacing(settings.concurrency)
  }

  get state(): EndpointState {
    if (this.#isGone) return 'gone'
    if (this.#loop?.hasPartitions !== true || this.#failedPolls > 0) return 'starting'
    return this.#pacing.isFailing ? 'failing' : 'delivering'
  }

  /** Works until `stop` or status 410, and leaves the group. It retries whatever the cluster refuses. */
  async run(): Promise<void> {
    const { signal } = this.#stopping
    const stopped = new Promise((resolve) => signal.addEventListener('abort', resolve))
    try {
      await Promise.race([this.#setUp(), stopped])
      if (signal.aborted) return
      this.#loop = this.#newLoop()
      const working = this.#loop.run()
      await Promise.race([working, stopped])
      await raceTimeout(this.#cluster.env.timers, working, DRAIN_MS)
    } finally {
      await this.#leave()
    }
  }

  stop(): void {
    this.#stopping.abort()
    this.#loop?.stop()
  }

  async #setUp(): Promise<void> {
    const { signal } = this.#stopping
    let { settings } = this
    const context = { cluster: this.#cluster, warn: (message: string) => this.#warn('set-up', message) }
    const isRetriable = (error: unknown): boolean => {
      // All records of a topic that is yet to be created are newer than the endpoint.
      if (error instanceof MissingTopicFailure) settings = { ...settings, from: 'beginning' }
      this.#fail('set-up', `the group can't be set up: ${messageOfError(error)}`)
      return true
    }
    await retry(this.#cluster.env, { delay: CLUSTER_BACKOFF, signal, isRetriable }, () =>
      prepareEndpointGroup(context, settings),
    ).catch((error: unknown) => {
      if (!signal.aborted) throw error
    })
  }

  #newLoop(): ShareWorkLoop {
    const { name, topic, attempts, rate, backoffMs: delayMs } = this.settings
    const backoff = formatBackoff({ type: 'exponential', delayMs, jitter: JITTER })
    return new ShareWorkLoop(this.#cluster, {
      groupId: pushGroupOf(name),
      topics: [topic],
      concurrency: 1,
      recordsPerTask: 1,
      recordsMax: Infinity,
      renewLocks: true,
      mayDefer: true,
      terms: { attempts, backoff, ...(rate !== undefined && { limiterMax: rate, limiterDurationMs: 1000 }) },
      run: (task) => this.#deliver(task),
      onRetry: (error) => this.#warn('cluster', `the cluster does not respond: ${messageOfError(error)}`),
      onPollError: (error) => {
        this.#hasPollFailed = true
        this.#fail('cluster', `the topic can't be read: ${messageOfError(error)}`)
        return sleepFor(
          this.#cluster.env.timers,
          backoffMs(CLUSTER_BACKOFF, ++this.#failedPolls),
          this.#stopping.signal,
        )
      },
      afterPoll: () => {
        if (!this.#hasPollFailed) this.#failedPolls = 0
        this.#hasPollFailed = false
        return Promise.resolve()
      },
    })
  }

  async #deliver({ records, acknowledge }: ShareTask): Promise<void> {
    const record = records[0]!
    const isSkipped = isRedrivenForOther(record, this.settings)
    const failure = isSkipped ? undefined : await this.#post(record)
    // Closing the loop hands the record back, without using up an attempt.
    if (this.#isAbandoned) return
    if (failure?.cause === GONE) {
      this.#isGone = true
      this.lastError = GONE
      this.#fail(
        'gone',
        'the endpoint has responded with 410 Gone, and is stopped until its settings change or a restart',
      )
      return this.stop()
    }
    if (!isSkipped) this.#pace(failure)
    const isFinal = failure !== undefined && record.deliveryCount >= (record.attempts || this.settings.attempts)
    const [outcome] = await acknowledge(
      failure === undefined ? 'accept' : isFinal ? 'reject' : 'release',
      failure?.message,
    )
    if (outcome!.kind !== 'confirmed') this.#warn('unconfirmed', `a record may be sent again: ${outcome!.message}`)
    else if (isFinal) {
      this.counts.dead++
      this.#warn('dead', `${record.topic}-${record.partition} at offset ${record.offset} has become a dead letter`)
    }
  }

  async #post(record: ShareConsumerRecord): Promise<FailedAttempt | undefined> {
    const { clock } = this.#cluster.env
    const request = webhookRequestOf(record, this.#signer, clock.nowMs())
    try {
      const { status, headers } = await this.#http.post(request.headers, request.body)
      if (status >= 200 && status < 300) return undefined
      const askedPauseMs = askedPauseMsOf(status, headers['retry-after'], clock.nowMs())
      return { cause: String(status), message: `the endpoint responded with status ${status}`, askedPauseMs }
    } catch (error) {
      if (!(error instanceof NetError)) throw error
      // A TLS error quotes the names of the receiver's certificate, which may not fit an acknowledgement.
      return { cause: error.code, message: storedErrorOf(error) }
    }
  }

  #pace(failure: FailedAttempt | undefined): void {
    this.lastError = failure?.cause
    this.counts[failure === undefined ? 'delivered' : 'failed']++
    if (failure === undefined) this.#pacing.succeeded()
    else {
      this.#pacing.failed(this.#cluster.env.clock.monotonicMs(), failure.askedPauseMs)
      this.#onError(failure.message)
      this.#warn('failed', `a request has failed: ${failure.message}`)
    }
    this.#applySlots()
  }

  #applySlots(): void {
    const { clock, timers } = this.#cluster.env
    const nowMs = clock.monotonicMs()
    const slots = this.#pacing.slotsAt(nowMs)
    this.#loop!.setConcurrency(slots)
    this.#resume?.cancel()
    this.#resume = slots > 0 ? undefined : timers.after(this.#pacing.resumeAtMs - nowMs, () => this.#applySlots())
  }

  async #leave(): Promise<void> {
    this.#isAbandoned = true
    this.#resume?.cancel()
    this.#http.close()
    if (this.#loop === undefined) return
    // The brokers also release the records of a worker that disconnects.
    await raceTimeout(this.#cluster.env.timers, this.#loop.close(), LEAVE_MS).catch((error: unknown) =>
      this.#warn('leave', `the group was not left in order: ${messageOfError(error)}`),
    )
    this.#loop.abort()
  }

  #fail(cause: string, message: string): void {
    this.#onError(message)
    this.#warn(cause, message)
  }

  #warn(cause: string, message: string): void {
    this.#log.write('warn', cause, message, { endpoint: this.settings.name })
  }
}
