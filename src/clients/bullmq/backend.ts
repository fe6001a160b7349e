// Implements BullMQ 6's `IQueueBackend`: the calls that change a queue. Each `Queue`, `Worker` and `QueueEvents` has its
// own backend. The names and the results of the methods are BullMQ's.

import { QueueError } from '#clients/queue/errors.ts'
import { jobValueJsonOf } from '#clients/queue/outcomes/event-writer.ts'
import type { QueueEnv } from '#clients/queue/queue-env.ts'
import type { ActiveJob, ActiveJobs, AttemptFailure } from './active-jobs.ts'
import { BackendBase, type BackendRole, stateOf } from './backend-base.ts'
import { keepsLast } from './deduplication.ts'
import { JobAdder, refuseUnsupportedOptions } from './job-adder.ts'
import { JobChanges } from './job-changes.ts'
import { type BullJob, isFinishedState } from './job-finder.ts'
import type { JobNotes } from './job-form.ts'
import { changeMeta, obliterate } from './queue-admin.ts'
import { lockMismatch, missingJob, missingLock, notInState, ownedByScheduler, unsupported } from './refusals.ts'
import { schedulerIdOf } from './schedulers.ts'
import type { BullClassOptions, BullJobOptions, BullRepeat, FinishedState, JobJson, NextJob } from './types.ts'

type JobOfCall = { readonly id?: string }
type Finished = { result: NextJob | undefined; finishedOn: number }
type Retry = { readonly resetAttemptsMade?: boolean; readonly resetAttemptsStarted?: boolean }

/** The token with which BullMQ moves a job whoever has its lock. */
const ANY_TOKEN = '0'
const REMOVAL_ATTEMPTS = 5

/** The workers of this process by queue, because the `Job` of a `Queue` can end or change a job that one is running. */
export type LocalWorkers = Map<string, Set<ActiveJobs>>

export class ChronikBackend extends BackendBase {
  readonly #adder: JobAdder
  readonly #changes: JobChanges
  readonly #workers: LocalWorkers
  readonly #queueId: string
  readonly #siblingOf: (name: string, prefix: string | undefined) => ChronikBackend
  readonly #siblings = new Map<string, ChronikBackend>()
  /** Whether the worker has just been told that a job waits, or has waited in vain. */
  #hasWaited = false

  /** @internal */
  constructor(
    env: QueueEnv,
    name: string,
    options: BullClassOptions,
    role: BackendRole,
    workers: LocalWorkers = new Map(),
  ) {
    super(env, name, options, role)
    this.#workers = workers
    this.#changes = new JobChanges(this.store, this.finder)
    this.#adder = new JobAdder(this.store, this.finder, this.#changes)
    this.#siblingOf = (other, prefix) =>
      new ChronikBackend(env, other, { ...options, ...(prefix && { prefix }) }, {}, workers)
    this.#queueId = JSON.stringify([options.connection.bootstrap, this.store.topic])
    if (this.active !== undefined) this.#workers.getOrInsert(this.#queueId, new Set()).add(this.active)
  }

  override async close(force?: boolean): Promise<void> {
    const ofQueue = this.#workers.get(this.#queueId)
    if (this.active !== undefined && ofQueue?.delete(this.active) && ofQueue.size === 0)
      this.#workers.delete(this.#queueId)
    await Promise.all([super.close(force), ...Array.from(this.#siblings.values(), (sibling) => sibling.close(force))])
  }

  /** Bull Board uses it to look for a job's flow. */
  forQueue(name: string, prefix?: string): ChronikBackend {
    return this.#siblings.getOrInsertComputed(JSON.stringify([name, prefix]), () => this.#siblingOf(name, prefix))
  }

  addJob(job: JobJson, jobId: string): Promise<string> {
    return this.call(() => this.#adder.add(job, jobId))
  }

  addJobs(
    entries: { job: JobJson; jobId: string }[],
    onAdded?: (index: number, id: string) => void,
  ): Promise<string[]> {
    return this.call(() => this.#adder.addAll(entries, onAdded))
  }

  async addJobScheduler(
    id: string,
    nextMs: number,
    data: string,
    template: BullJobOptions,
    { name, ...times }: BullRepeat & { name: string; startDate?: number; endDate?: number },
    { timestamp }: BullJobOptions,
  ): Promise<[string, number]> {
    refuseUnsupportedOptions(template)
    const upsert = { id, name, data, template, times, nextMs, nowMs: timestamp! }
    return this.call(() => this.schedulers.upsert(upsert, () => this.#removeWaitingJobOf(id)))
  }

  /** The brokers add a scheduler's next job. */
  async updateJobSchedulerNextMillis(): Promise<null> {
    return null
  }

  /** 0 if it has existed. */
  removeJobScheduler(id: string): Promise<number> {
    return this.call(async () => {
      const scheduler = await this.schedulers.describe(id)
      const hadWaiting = scheduler !== undefined && (await this.#removeWaitingJobOf(id))
      if (!(await this.store.queue.removeJobScheduler(id))) return 1
      if (scheduler !== undefined && !hadWaiting)
        await this.store.publish({ event: 'removed', jobId: `repeat:${id}:${scheduler.next}`, prev: 'delayed' })
      return 0
    })
  }

  async moveToActive(token: string): Promise<NextJob> {
    const { deliveries, isIdle } = this.active!
    const isPrompt = this.#hasWaited || !isIdle
    this.#hasWaited = false
    return this.active!.start(await (isPrompt ? deliveries.take() : deliveries.takeWithRetries()), token)
  }

  async waitForJob(timeoutSeconds: number): Promise<{ member: string; score: number } | null> {
    const hasJob = await this.active!.deliveries.wait(timeoutSeconds * 1000)
    this.#hasWaited = true
    return hasJob ? { member: '0', score: 0 } : null
  }

  async disconnectBlocking(): Promise<void> {
    this.active?.deliveries.interrupt()
  }

  async reconnectBlocking(): Promise<void> {
    this.active?.deliveries.resume()
  }

  /** The brokers deliver a stalled job again, so this only reports those that have come to this worker. */
  async moveStalledJobsToWait(): Promise<string[]> {
    return this.active?.takeStalled() ?? []
  }

  async extendLock(id: string, token: string, durationMs: number): Promise<number> {
    const job = this.#running(id).find((running) => running.token === token)
    return job?.owner.renew(job, durationMs) === true ? 1 : 0
  }

  async extendLocks(ids: string[], tokens: string[], durationMs: number): Promise<string[]> {
    const held = await Promise.all(ids.map((id, i) => this.extendLock(id, tokens[i]!, durationMs)))
    return ids.filter((_, i) => held[i] === 0)
  }

  async moveToCompleted(
    { id }: JobOfCall,
    value: unknown,
    _remove: unknown,
    token: string,
    fetchesNext: boolean,
  ): Promise<Finished> {
    const job = this.#held(id!, token) ?? (await this.#refuseUnheld(id!, token, 'moveToFinished'))
    const finishedOn = this.#nowMs
    if (keepsLast(job.json)) await job.owner.orHandBack(job, this.#adder.addKeptJob(job.json))
    return { result: await job.owner.complete(job, value, fetchesNext), finishedOn }
  }

  async moveToFailed(
    { id }: JobOfCall,
    failedReason: string,
    _remove: unknown,
    token: string,
    fetchesNext: boolean,
    failure?: AttemptFailure,
  ): Promise<Finished> {
    const job = this.#held(id!, token) ?? (await this.#refuseUnheld(id!, token, 'moveToFinished'))
    const finishedOn = this.#nowMs
    if (keepsLast(job.json)) await job.owner.orHandBack(job, this.#adder.addKeptJob(job.json))
    return {
      result: await job.owner.fail(job, { stacktrace: '[]', ...failure, failedReason }, fetchesNext),
      finishedOn,
    }
  }

  async moveToDelayed(
    id: string,
    _nowMs: number,
    delay: number,
    token?: string,
    {
      skipAttempt = false,
      fetchNext = false,
      fieldsToUpdate = {},
    }: { skipAttempt?: boolean; fetchNext?: boolean; fieldsToUpdate?: AttemptFailure } = {},
  ): Promise<NextJob> {
    const job = this.#held(id, token) ?? (await this.#refuseUnheld(id, token, 'moveToDelayed'))
    return (await job.owner.release(job, delay, skipAttempt ? undefined : fieldsToUpdate, fetchNext)) ?? []
  }

  async retryJob(
    id: string,
    _lifo: boolean,
    token?: string,
    { fieldsToUpdate = {} }: { fieldsToUpdate?: AttemptFailure } = {},
  ): Promise<void> {
    const job = this.#held(id, token) ?? (await this.#refuseUnheld(id, token, 'retryJob'))
    await job.owner.release(job, 0, fieldsToUpdate, false)
  }

  async moveJobFromActiveToWait(id: string, token?: string): Promise<number> {
    const job = this.#held(id, token) ?? (await this.#refuseUnheld(id, token, 'moveJobFromActiveToWait'))
    await job.owner.release(job, 0, undefined, false)
    return 0
  }

  async updateData({ id }: JobOfCall, data: unknown): Promise<void> {
    const changes = { data: jobValueJsonOf('data', data, { acceptsLoss: true }) ?? '{}' }
    const running = this.#held(id!)
    if (running !== undefined) return running.owner.change(running, changes)
    await this.#withJob(id!, 'updateData', (job) => this.#changes.annotate(job, changes, 'updateData'))
  }

  async updateProgress(id: string, progress: JobJson['progress']): Promise<void> {
    const json = jobValueJsonOf('progress', progress, { acceptsLoss: true }) ?? 'null'
    const { events, group } = this.store
    const store = ({ partition, offset, timestampMs }: { partition: number; offset: number; timestampMs: number }) =>
      events.storeProgress({ group, jobId: id, partition, offset, jobTimestamp: timestampMs }, json)
    const running = this.#held(id)
    if (running !== undefined) {
      running.notes = { ...running.notes, progress }
      // An outage must not fail the job.
      return running.owner.deliveries.isLost(running.record)
        ? undefined
        : this.store.inBackground(store(running.record))
    }
    await this.#withJob(id, 'updateProgress', async (job) => {
      if (job.found?.stored !== undefined) return store(job.found.stored)
      await this.#changes.annotate(job, { progress }, 'updateProgress')
      await this.store.publish({ event: 'progress', jobId: id, data: json })
    })
  }

  addLog(id: string, text: string, keep?: number): Promise<number> {
    const running = this.#held(id)
    if (running !== undefined) return this.call(() => this.logs.add(running.json, text, keep))
    return this.#withJob(id, 'addLog', ({ json }) => this.logs.add(json, text, keep))
  }

  clearLogs(id: string, keep?: number): Promise<void> {
    return this.#withJob(id, 'clearLogs', ({ json }) => this.logs.clear(json, keep))
  }

  promote(id: string): Promise<void> {
    return this.#reschedule(id, 0, 'promote')
  }

  changeDelay(id: string, delay: number): Promise<void> {
    return this.#reschedule(id, delay, 'changeDelay')
  }

  async changePriority(id: string, priority = 0, lifo = false): Promise<void> {
    if (lifo) throw unsupported('the option lifo')
    await this.#withJob(id, 'changePriority', (job) => {
      if (job.state === 'active') throw unsupported('changePriority for a running job')
      if (isFinishedState(job.state)) return this.#changes.annotate(job, { priority }, 'changePriority')
      return this.#changes.replace(job, { notes: { priority } }, 'changePriority')
    })
  }

  retryFinishedJob({ id }: JobOfCall, state: FinishedState, options: Retry = {}): Promise<void> {
    return this.#withJob(id!, 'reprocessJob', async (job) => {
      if (job.state !== state) throw notInState(id!, state, 'reprocessJob')
      await this.#retry(job, options)
    })
  }

  /** Each of the next two does all the work, and so returns the cursor 0. */
  async retryFinishedJobs(state: FinishedState = 'failed', _count?: number, beforeMs = Infinity): Promise<number> {
    await this.call(() => this.#changes.forEach([state], { beforeMs }, (job) => this.#retry(job, {})))
    return 0
  }

  async promoteJobs(): Promise<number> {
    const nextJobs = await this.call(() => this.schedulers.listNextJobs())
    for (const { id } of nextJobs) await this.call(() => this.schedulers.promote(schedulerIdOf(id)!))
    await this.#untilNone(['delayed'], (job) =>
      this.#changes.tryToReplace(job, { dueMs: 0, notes: { delay: 0 } }, 'promoteJobs'),
    )
    return 0
  }

  /** 0 if the job is running. */
  remove(id: string): Promise<number> {
    return this.call(async () => {
      // It looks again if the job has moved on meanwhile.
      for (let attempt = 0; attempt < REMOVAL_ATTEMPTS; attempt++) {
        const job = await this.finder.find(id)
        if (job?.state === 'active') return 0
        const schedulerId = job?.json.repeatJobKey
        if (schedulerId !== undefined && (await this.finder.waitingJobsOfSchedulers()).get(schedulerId)?.id === id)
          throw ownedByScheduler(id, 'removeJob')
        if (job === undefined || (await this.#remove(job, true))) return 1
      }
      throw new QueueError('refused', `job ${id} could not be removed`)
    })
  }

  drain(includesDelayed: boolean): Promise<void> {
    const states = ['waiting', 'prioritized', ...(includesDelayed ? (['delayed'] as const) : [])] as const
    return this.#untilNone(states, async (job) => job.json.repeatJobKey === undefined && this.#remove(job, false), true)
  }

  cleanJobsByState(type: string, givenMs: number, limit?: number): Promise<string[]> {
    // Without a grace, all jobs go. An outcome has the time of its publication, which follows its worker's event.
    const beforeMs = givenMs >= this.#nowMs - 1 ? Infinity : givenMs
    const state = stateOf(type)
    return this.call(async () => {
      // As in BullMQ, a job with a lock stays, and so does a scheduler's unfinished job.
      const states = state === undefined || state === 'active' ? [] : [state]
      const ids = await this.#changes.forEach(
        states,
        { beforeMs, limit: limit || Infinity, omitsData: true },
        async (job) => (isFinishedState(job.state) || job.json.repeatJobKey === undefined) && this.#remove(job, false),
      )
      await this.store.publish({ event: 'cleaned', count: ids.length })
      return ids
    })
  }

  async obliterate({ force }: { force: boolean }): Promise<number> {
    await this.call(() => obliterate(this.store, force))
    return 0
  }

  pause(isPaused: boolean): Promise<void> {
    return this.call(async () => {
      await (isPaused ? this.store.queue.pause() : this.store.queue.resume())
      await this.store.publish({ event: isPaused ? 'paused' : 'resumed' })
    })
  }

  async setQueueMeta(values: Record<string, string | number>): Promise<number> {
    await this.#changeMeta(values)
    return Object.keys(values).length
  }

  async removeQueueMetaFields(fields: string[]): Promise<number> {
    await this.#changeMeta(Object.fromEntries(fields.map((field) => [field, null])))
    return fields.length
  }

  async getDeduplicationJobId(id: string): Promise<string | null> {
    return (await this.call(() => this.#adder.deduplication.holderOf(id)))?.jobId ?? null
  }

  async removeDeduplicationKey(id: string, jobId: string): Promise<number> {
    return Number(await this.call(() => this.#adder.deduplication.release(id, jobId)))
  }

  async deleteDeduplicationKey(id: string): Promise<number> {
    return Number(await this.call(() => this.#adder.deduplication.release(id)))
  }

  async publishEvent(fields: Record<string, string | number>): Promise<string> {
    return `${(await this.call(() => this.store.writeEvents([fields]))) + 1}-0`
  }

  get #nowMs(): number {
    return Math.floor(this.store.env.clock.nowMs())
  }

  #changeMeta(changes: Record<string, string | number | null>): Promise<void> {
    return this.call(() => this.metaTurns.within(() => changeMeta(this.store, changes)))
  }

  #running(id: string): ActiveJob[] {
    return [...(this.#workers.get(this.#queueId) ?? [])].flatMap((worker) => worker.withId(id))
  }

  #held(id: string, token = ANY_TOKEN): ActiveJob | undefined {
    const running = this.#running(id)
    if (token !== ANY_TOKEN) return running.find((job) => job.token === token)
    return running.findLast((job) => job.owner === this.active) ?? running.at(-1)
  }

  async #refuseUnheld(id: string, token: string | undefined, command: string): Promise<never> {
    if (this.#running(id).length > 0) throw lockMismatch(id, command)
    // A worker must not wait for a lookup, which fails during an outage.
    if (this.active !== undefined) throw missingLock(id, command)
    const job = await this.find(id)
    if (job === undefined) throw missingJob(id, command)
    throw (token ?? ANY_TOKEN) === ANY_TOKEN && job.state !== 'active'
      ? notInState(id, 'active', command)
      : missingLock(id, command)
  }

  #withJob<T>(id: string, command: string, use: (job: BullJob) => Promise<T>): Promise<T> {
    return this.call(async () => {
      const job = await this.finder.find(id)
      if (job === undefined) throw missingJob(id, command)
      return use(job)
    })
  }

  /** A list is cut, so it takes several. Jobs that are added meanwhile stay, or this might never end. */
  #untilNone(
    states: Parameters<JobChanges['forEach']>[0],
    change: (job: BullJob) => Promise<boolean>,
    omitsData = false,
  ): Promise<void> {
    const beforeMs = this.#nowMs
    return this.call(async () => {
      while ((await this.#changes.forEach(states, { beforeMs, omitsData }, change)).length > 0);
    })
  }

  #reschedule(id: string, delay: number, command: string): Promise<void> {
    return this.#withJob(id, command, async (job) => {
      if (job.state !== 'delayed') throw notInState(id, 'delayed', command)
      if (job.found === undefined && delay === 0) return void (await this.schedulers.promote(job.json.repeatJobKey!))
      const dueMs = this.#nowMs + delay
      await this.#changes.replace(job, { dueMs, notes: { delay } }, command)
      if (delay > 0) await this.store.publish({ event: 'delayed', jobId: id, delay: dueMs })
    })
  }

  async #removeWaitingJobOf(schedulerId: string): Promise<boolean> {
    const listed = (await this.finder.waitingJobsOfSchedulers()).get(schedulerId)
    const job = listed && (await this.finder.findListed(listed, true))
    return job !== undefined && this.#changes.remove(job)
  }

  async #retry(job: BullJob, { resetAttemptsMade, resetAttemptsStarted }: Retry): Promise<boolean> {
    const resets: JobNotes = {
      ...(resetAttemptsMade && { attemptsMade: 0 }),
      ...(resetAttemptsStarted && { attemptsStarted: 0 }),
    }
    return this.#changes.tryToReplace(job, { dueMs: 0, notes: { ...resets, failedReason: undefined } }, 'reprocessJob')
  }

  async #remove(job: BullJob, isReported: boolean): Promise<boolean> {
    const { id, deduplicationId } = job.json
    if (!(await this.#changes.remove(job, { isReported }))) return false
    if (deduplicationId !== undefined) await this.#adder.deduplication.release(deduplicationId, id)
    return true
  }
}
