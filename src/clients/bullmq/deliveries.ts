// Acquires jobs for a BullMQ `Worker`. BullMQ asks for one job at a time, and this acquires none that it has not asked
// for, so that no job waits in a busy worker. Requests of one turn share a fetch.

import { JOB_ATTEMPTS_MAX } from '#foundation/base/features/queue-terms.ts'
import { ShareConsumer, type ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { prepareWorkerGroup } from '#clients/queue/group-setup.ts'
import { hasWaitingJobs } from '#clients/queue/job-counts.ts'
import { type WorkerSettings, workerSettingsOf } from '#clients/queue/options.ts'
import { OutageReports } from '#clients/queue/outage-reports.ts'
import { backoffMs, Deadline, poll, raceTimeout, sleepFor } from '#foundation/env/retry.ts'
import { nextTurn } from '#foundation/env/turns.ts'
import type { JobNotes } from './job-form.ts'
import { LastingNotes } from './job-notes.ts'
import type { QueueStore } from './queue-store.ts'
import type { BullClassOptions } from './types.ts'

const LONG_POLL_MS = 500
/** How long a request for a job goes on while jobs wait, but none is delivered, as when the group is still starting. */
const DELIVERY_RETRY = { timeoutMs: 2000, retryMs: 20 }
const LEAVE_TIMEOUT_MS = 3000
const RETRY_DELAY = { firstMs: 250, maxMs: 5000 }

export interface Delivery {
  readonly record: ShareConsumerRecord
  /** The job's lasting notes. */
  readonly notes: JobNotes | undefined
}

interface Request {
  readonly waits: boolean
  readonly resolve: (delivery: Delivery | undefined) => void
}

export class Deliveries {
  readonly #store: QueueStore
  readonly #settings: WorkerSettings
  readonly #notes: LastingNotes
  readonly #stopping = new AbortController()
  readonly #requests = new Set<Request>()
  readonly #lost = new WeakSet<ShareConsumerRecord>()
  /** The jobs that `wait` has acquired for the next `take`. */
  readonly #ready: Delivery[] = []
  #consumer: ShareConsumer | undefined
  #setup: Promise<ShareConsumer> | undefined
  #fetching: 'no' | 'prompt' | 'long' = 'no'
  #failures = 0
  #isInterrupted = false

  /** Throws TypeError. */
  constructor(store: QueueStore, { limiter }: BullClassOptions) {
    this.#store = store
    // BullMQ decides on retries, and on how often a job may stall.
    this.#settings = workerSettingsOf(store.topic, {
      ...store.options,
      limiter,
      attempts: JOB_ATTEMPTS_MAX,
      backoff: 0,
    })
    this.#notes = new LastingNotes(store)
  }

  /** Defined once a job was delivered. */
  get consumer(): ShareConsumer {
    return this.#consumer!
  }

  get isClosed(): boolean {
    return this.#stopping.signal.aborted
  }

  isLost(record: ShareConsumerRecord): boolean {
    return this.#lost.has(record) || this.isClosed
  }

  setUp(): Promise<ShareConsumer> {
    return (this.#setup ??= this.#join().catch((error: unknown) => {
      this.#setup = undefined
      throw error
    }))
  }

  /** A job that waits now, if any. Never rejects. */
  async take(): Promise<Delivery | undefined> {
    if (this.#isInterrupted) return undefined
    // While a long poll has not returned, no job waits.
    if (this.#ready.length > 0 || this.#fetching === 'long') return this.#ready.shift()
    return this.#request(false).promise
  }

  /** Like `take`, but an empty fetch does not count while the queue has waiting jobs. */
  async takeWithRetries(): Promise<Delivery | undefined> {
    const { env } = this.#store
    const deadline = new Deadline(env.clock, DELIVERY_RETRY.timeoutMs)
    for (;;) {
      const delivery = await this.take()
      if (delivery !== undefined || this.#isInterrupted || this.#failures > 0 || deadline.isExpired) return delivery
      // The fetches report an outage.
      if (!(await hasWaitingJobs(this.#store).catch(() => false))) return this.take()
      await sleepFor(env.timers, DELIVERY_RETRY.retryMs, this.#stopping.signal)
    }
  }

  /** Resolves with whether `take` has a job. */
  async wait(timeoutMs: number): Promise<boolean> {
    if (this.#ready.length > 0) return true
    if (this.#isInterrupted) return false
    const { promise, request } = this.#request(true)
    const timer = this.#store.env.timers.after(timeoutMs, () => this.#respond(request, undefined))
    const delivery = await promise
    timer.cancel()
    if (delivery !== undefined) this.#ready.push(delivery)
    if (this.#isInterrupted) this.interrupt()
    return this.#ready.length > 0
  }

  handBack({ record }: Pick<Delivery, 'record'>): void {
    // If that fails, the lock expires.
    void this.consumer.acknowledge(record, 'hand-back')
  }

  /** Ends the requests, and acquires no job until `resume`. */
  interrupt(): void {
    this.#isInterrupted = true
    for (const request of this.#requests) this.#respond(request, undefined)
    for (const delivery of this.#ready.splice(0)) this.handBack(delivery)
  }

  resume(): void {
    this.#isInterrupted = this.#stopping.signal.aborted
  }

  /** Hands back the jobs that are still running, and leaves the group. */
  async close(): Promise<void> {
    this.#stopping.abort()
    this.interrupt()
    const consumer = this.#consumer
    if (consumer === undefined) return
    const leaving = consumer.handBack().then(() => consumer.close())
    await raceTimeout(this.#store.env.timers, leaving.catch(this.#store.onError), LEAVE_TIMEOUT_MS)
    consumer.abort()
  }

  async #join(): Promise<ShareConsumer> {
    const { cluster, env, topic, group, onError } = this.#store
    const { limiter } = this.#settings
    const rules = await prepareWorkerGroup({ cluster, warn: env.warn }, this.#settings, await this.#store.setUp())
    const outages = new OutageReports(env.clock)
    this.#consumer ??= new ShareConsumer(cluster, {
      groupId: group,
      topics: [topic],
      exact: true,

      renewLocks: rules.mayRenew,
      terms: {
        ...rules.retries,
        keepsLocks: true,
        ...(limiter && { limiterMax: limiter.max, limiterDurationMs: limiter.durationMs }),
      },
      onLockLost: (record) => void this.#lost.add(record),
      onRetry: (error) => void (outages.isReportDue(error) && onError(error)),
    })
    const [consumer, { signal }] = [this.#consumer, this.#stopping]
    // A program may add a job as soon as its worker is ready, and expect it to start at once.
    const isAssigned = () => consumer.join().then(() => consumer.assignment.length > 0)
    if (signal.aborted) consumer.abort()
    else await poll(env, { delay: DELIVERY_RETRY.retryMs, timeoutMs: DELIVERY_RETRY.timeoutMs, signal }, isAssigned)
    return consumer
  }

  #request(waits: boolean): { promise: Promise<Delivery | undefined>; request: Request } {
    const { promise, resolve } = Promise.withResolvers<Delivery | undefined>()
    const request = { waits, resolve }
    this.#requests.add(request)
    if (this.#fetching === 'no') void this.#serve()
    return { promise, request }
  }

  #respond(request: Request, delivery: Delivery | undefined): void {
    this.#requests.delete(request)
    request.resolve(delivery)
  }

  async #serve(): Promise<void> {
    const { env, onError } = this.#store
    const { signal } = this.#stopping
    while (this.#requests.size > 0) {
      this.#fetching = 'prompt'
      await nextTurn(env.timers)
      const prompt = [...this.#requests].filter(({ waits }) => !waits)
      try {
        const deliveries = this.#requests.size === 0 ? [] : await this.#fetch(prompt.length === 0)
        this.#failures = 0
        for (const delivery of deliveries) {
          const request = prompt.find((open) => this.#requests.has(open)) ?? this.#requests.values().next().value
          if (request === undefined) this.handBack(delivery)
          else this.#respond(request, delivery)
        }
      } catch (error) {
        this.#failures++
        this.#store.forgetSetup()
        if (!signal.aborted) onError(error)
      }
      for (const request of prompt) this.#respond(request, undefined)
      if (this.#failures === 0) continue
      this.#fetching = 'long'
      await sleepFor(env.timers, backoffMs(RETRY_DELAY, this.#failures), signal)
    }
    this.#fetching = 'no'
  }

  async #fetch(isLong: boolean): Promise<Delivery[]> {
    await this.#store.setUp()
    const consumer = await this.setUp()
    const count = this.#requests.size
    if (count === 0) return []
    if (isLong && ![...this.#requests].some(({ waits }) => !waits)) this.#fetching = 'long'
    const waitMs = this.#fetching === 'long' ? LONG_POLL_MS : 0
    const records = await consumer.poll(waitMs, count, waitMs)
    this.#fetching = 'prompt'
    if (records.length === 0) return []
    try {
      const notes = await this.#notes.of(records)
      return records.map((record, i) => ({ record, notes: notes[i] }))
    } catch (error) {
      for (const record of records) this.handBack({ record })
      throw error
    }
  }
}
