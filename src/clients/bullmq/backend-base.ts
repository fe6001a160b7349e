// The part of BullMQ's backend that every class uses: its names, its connection, and the calls that read a queue.

import { objectArgument } from '#foundation/base/arguments.ts'
import { toQueueError, QueueError } from '#clients/queue/errors.ts'
import type { QueueEnv } from '#clients/queue/queue-env.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { Deadline } from '#foundation/env/retry.ts'
import { ActiveJobs } from './active-jobs.ts'
import { EventStream, type StreamEntry } from './event-stream.ts'
import { type BullJob, JobFinder, type ListedJob, redisRangeOf } from './job-finder.ts'
import { parsesAsJson } from './job-form.ts'
import { JobLogs } from './job-logs.ts'
import { MissingFeatures } from './missing-features.ts'
import { listWorkers, readMeta } from './queue-admin.ts'
import { QueueStore } from './queue-store.ts'
import { unsupported } from './refusals.ts'
import { JobSchedulers } from './schedulers.ts'
import type { BullClassOptions, BullState, ChronikConnection, JobJson } from './types.ts'

const DEFAULT_PREFIX = 'bull'
const CONNECTION_OPTIONS = ['bootstrap', 'tls', 'sasl', 'clientId', 'timeout', 'topicConfig']
const STATES: readonly BullState[] = ['waiting', 'prioritized', 'delayed', 'active', 'completed', 'failed']

export interface BackendRole {
  /** It serves a `QueueEvents`. */
  readonly blocking?: boolean
  /** It serves a `Worker`. */
  readonly withBlockingConnection?: boolean
}

/** Undefined for a state that no job has here, such as `waiting-children`. */
export const stateOf = (type: string): BullState | undefined =>
  STATES.find((state) => state === (type === 'wait' ? 'waiting' : type))

export class BackendBase extends MissingFeatures {
  readonly minimumBlockTimeout = 0.001
  readonly maximumBlockTimeout = 10
  readonly qualifiedName: string
  readonly keys: Record<string, string> = {}
  closing: Promise<void> | undefined
  /** @internal */
  protected readonly store: QueueStore
  /** @internal */
  protected readonly finder: JobFinder
  /** @internal */
  protected readonly schedulers: JobSchedulers
  /** @internal */
  protected readonly logs: JobLogs
  /** @internal Only a worker has them. */
  protected readonly active: ActiveJobs | undefined
  /** @internal A `Queue` writes its meta when it is constructed, without waiting for that. */
  protected readonly metaTurns = new Limiter(1)
  readonly #name: string
  readonly #prefix: string
  readonly #stream: EventStream | undefined
  readonly #lastEventId: string
  /** BullMQ lists ids, and then asks for each job. These are the jobs of the last list that it has not asked for. */
  #listed = new Map<string, ListedJob>()

  /** @internal Throws TypeError or QueueError. */
  constructor(env: QueueEnv, name: string, options: BullClassOptions, role: BackendRole) {
    super()
    const { prefix = DEFAULT_PREFIX, metrics, settings = {} } = options
    if (metrics?.maxDataPoints) throw unsupported('the option metrics', "use the brokers' Prometheus metrics")
    if ('repeatStrategy' in settings && settings.repeatStrategy) throw unsupported('the setting repeatStrategy')
    if (typeof (options.connection as Partial<ChronikConnection> | undefined)?.bootstrap === 'undefined')
      throw new TypeError("the option connection must name a broker of Chronik, as in { bootstrap: 'localhost:9092' }")
    objectArgument('connection', options.connection, CONNECTION_OPTIONS)
    this.#name = name
    this.#prefix = prefix
    this.qualifiedName = `${prefix}:${name}`
    const isWorker = role.withBlockingConnection === true
    const clientId = this.clientName(isWorker && options.name ? `:w:${options.name}` : '')
    const topic = prefix === DEFAULT_PREFIX ? name || DEFAULT_PREFIX : `${prefix.replace(/^\{(.*)\}$/, '$1')}.${name}`
    this.store = new QueueStore(env, topic, { clientId, ...options.connection }, isWorker ? 'Read' : 'Write', (error) =>
      this.#report(error),
    )
    this.schedulers = new JobSchedulers(this.store)
    this.finder = new JobFinder(this.store, this.schedulers)
    this.logs = new JobLogs(this.store)
    this.active = isWorker ? new ActiveJobs(this.store, options) : undefined
    this.#stream = role.blocking === true ? new EventStream(this.store) : undefined
    this.#lastEventId = options.lastEventId || '$'
  }

  async waitUntilReady(): Promise<void> {
    // A job that is running calls this before it completes, which an outage must not make fail.
    if (this.active?.isIdle === false) return
    // Only a `FlowProducer` has no name. Bull Board and NestJS create one that they may never use.
    if (this.#name === '') return
    // BullMQ's constructors call this. Closing does not wait for it, which would take the whole timeout in an outage.
    await this.#onceSetUp<unknown>(() => {
      this.#refuseIfClosed()
      return (
        this.#stream?.start(this.#lastEventId) ?? this.active?.deliveries.setUp() ?? this.store.queue.waitUntilReady()
      )
    })
  }

  close(force = false): Promise<void> {
    return (this.closing ??= this.#close(force))
  }

  disconnect(): Promise<void> {
    return this.close(true)
  }

  toKey(type: string): string {
    return `${this.qualifiedName}:${type}`
  }

  parseNodeKey(key: string): { prefix: string; queueName: string; id: string } {
    const [prefix = '', queueName = '', ...id] = key.split(':')
    return { prefix, queueName, id: id.join(':') }
  }

  clientName(suffix = ''): string {
    return `${this.#prefix}:${Buffer.from(this.#name).toString('base64')}${suffix}`
  }

  async getJobData(id: string): Promise<JobJson | undefined> {
    const listed = this.#listed.get(id)
    this.#listed.delete(id)
    const job = await this.call(() => (listed === undefined ? this.finder.find(id) : this.finder.findListed(listed)))
    // BullMQ parses the data, so one such record of another producer would make a whole list fail.
    return job === undefined || parsesAsJson(job.json.data)
      ? job?.json
      : { ...job.json, data: JSON.stringify(job.json.data) }
  }

  async getState(id: string): Promise<BullState | 'unknown'> {
    return (await this.find(id))?.state ?? 'unknown'
  }

  async isJobInState(type: string, id: string): Promise<boolean> {
    return (await this.getState(id)) === stateOf(type)
  }

  /** 0 is unfinished, 1 completed, 2 failed, and -1 missing. */
  async isFinished(id: string, withValue = false): Promise<number | [number, string]> {
    const job = await this.find(id)
    let result: [number, string] = [0, '']
    if (job === undefined) result = [-1, `Missing key for job ${this.toKey(id)}. isFinished`]
    else if (job.state === 'completed') result = [1, job.json.returnvalue]
    else if (job.state === 'failed') result = [2, job.json.failedReason]
    return withValue ? result : result[0]
  }

  getCounts(types: string[], delayedBeforeMs?: number): Promise<number[]> {
    return this.call(async () => {
      const states = types.map(stateOf)
      const counts = await this.finder.count(states.filter((state) => state !== undefined))
      if (delayedBeforeMs !== undefined)
        counts.delayed = (await this.finder.list('delayed')).filter(({ atMs }) => atMs! < delayedBeforeMs).length
      return states.map((state) => (state === undefined ? 0 : counts[state]))
    })
  }

  getCountsPerPriority(priorities: number[]): Promise<number[]> {
    return this.call(async () => {
      const [{ waiting }, jobs] = await Promise.all([this.finder.count(['waiting']), this.finder.list('prioritized')])
      return priorities.map((wanted) =>
        wanted === 0 ? waiting : jobs.filter(({ priority }) => priority === wanted).length,
      )
    })
  }

  /** For each state, the ids of its jobs. */
  getRanges(types: string[], start = 0, end = 1, isAscending = false): Promise<[string][]> {
    return this.call(async () => {
      const countMax = start < 0 || end < 0 ? Infinity : end + 1
      const pages: ListedJob[][] = []
      for (const state of types.map(stateOf)) {
        const page =
          state === undefined ? [] : redisRangeOf(await this.finder.list(state, { countMax, isAscending }), start, end)
        // BullMQ reverses these, because Redis lists them from the newest.
        pages.push(isAscending && (state === 'waiting' || state === 'active') ? page.reverse() : page)
      }
      const listed = (this.#listed = new Map(pages.flat().map((job) => [job.id, job])))
      this.store.env.timers.soon(() => listed.clear())
      return pages.map((page) => page.map(({ id }) => id) as [string])
    })
  }

  async getJobLogs(
    id: string,
    start: number,
    end: number,
    isAscending: boolean,
  ): Promise<{ logs: string[]; count: number }> {
    const job = await this.find(id)
    return job === undefined
      ? { logs: [], count: 0 }
      : this.call(() => this.logs.list(job.json, start, end, isAscending))
  }

  getQueueMeta(): Promise<Record<string, string>> {
    return this.call(() => this.metaTurns.within(() => readMeta(this.store)))
  }

  async getQueueMetaFields(fields: string[]): Promise<(string | null)[]> {
    const meta = await this.getQueueMeta()
    return fields.map((field) => meta[field] ?? null)
  }

  async getQueueMetaField(field: string): Promise<string | null> {
    return (await this.getQueueMeta())[field] ?? null
  }

  async hasQueueMetaField(field: string): Promise<boolean> {
    return field === 'paused' ? this.call(() => this.store.queue.isPaused()) : field in (await this.getQueueMeta())
  }

  isMaxed(): Promise<boolean> {
    return this.call(async () => {
      const limit = await this.store.queue.getGlobalConcurrency()
      return limit !== null && (await this.finder.count(['active'])).active >= limit
    })
  }

  async getClientList(): Promise<string[]> {
    return [await this.call(() => listWorkers(this.store, this.clientName()))]
  }

  async getJobScheduler(id: string): Promise<[string[] | null, string | null]> {
    const scheduler = await this.call(() => this.schedulers.describe(id))
    return scheduler === undefined ? [null, null] : [Object.entries(scheduler.fields).flat(), `${scheduler.next}`]
  }

  async getJobSchedulerData(id: string): Promise<Record<string, string>> {
    // BullMQ removes a listed scheduler that has no fields, although another client may just have stored it again.
    return (await this.call(() => this.schedulers.describe(id)))?.fields ?? { name: id }
  }

  async isJobScheduler(id: string): Promise<boolean> {
    // A worker asks this about a job that it has got, to tell a scheduler's from BullMQ 5's repeatable ones.
    return this.active !== undefined || (await this.getJobScheduler(id))[0] !== null
  }

  async getJobSchedulersRange(start: number, end: number, isAscending: boolean): Promise<string[]> {
    const all = await this.call(() => this.store.queue.getJobSchedulers(0, -1, isAscending))
    return redisRangeOf(all, start, end).flatMap(({ key, next }) => [key, `${next}`])
  }

  getJobSchedulersCount(): Promise<number> {
    return this.call(() => this.schedulers.count())
  }

  /** The stream knows its position, so it needs no id. */
  async readEvents(_lastId: string, timeoutMs: number): Promise<[string, StreamEntry[]][] | undefined> {
    const deadline = new Deadline(this.store.env.clock, timeoutMs || Infinity)
    try {
      await this.waitUntilReady()
      while (this.closing === undefined && !deadline.isExpired) {
        const entries = await this.call(() => this.#stream!.read())
        if (entries.length > 0 && this.closing === undefined) return [[this.toKey('events'), entries]]
      }
    } catch (error) {
      if (this.closing === undefined) throw error
    }
    return undefined
  }

  /** @internal */
  protected find(id: string): Promise<BullJob | undefined> {
    return this.call(() => this.finder.find(id))
  }

  /** @internal Runs the work once the queue is set up. Closing waits for it, and for the calls that it leads to. */
  protected call<T>(work: () => T | Promise<T>): Promise<T> {
    return this.store.track(this.#onceSetUp(work))
  }

  async #onceSetUp<T>(work: () => T | Promise<T>): Promise<T> {
    this.#refuseIfClosed()
    try {
      return await this.store.setUp().then(work)
    } catch (error) {
      const isOfCluster = isRequestFailure(error) || error instanceof ProduceError
      if (isOfCluster || (error instanceof QueueError && error.code === 'unavailable')) this.store.forgetSetup()
      throw isOfCluster ? toQueueError(error) : error
    }
  }

  #refuseIfClosed(): void {
    if (this.closing !== undefined) throw new QueueError('closed', `queue ${this.#name} is closed`)
  }

  async #close(force: boolean): Promise<void> {
    this.#stream?.close()
    await this.active?.close()
    await this.store.close(!force && this.#stream === undefined)
    this.emit('close')
  }

  #report(error: unknown): void {
    if (this.closing !== undefined) return
    if (this.listenerCount('error') > 0) this.emit('error', toQueueError(error))
    else this.store.env.warn(`queue ${this.#name}: ${toQueueError(error).message}`)
  }
}
