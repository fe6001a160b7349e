// BullMQ's option `deduplication`. The brokers decide between concurrent calls, but don't say which job holds an id. So
// the call that takes an id writes its *holder* to the history, and later calls extend, replace or keep jobs by that.
//
// With `keepLastIfActive`, a job that arrives while the holder runs is *kept* in the notes topic. Its caller writes it,
// and then reads whether the holder has ended. The worker writes that the holder has ended, and then reads the kept job.
// So at least one of them adds it, and its id lets only one succeed.

import { QueueError } from '#clients/queue/errors.ts'
import { RetryLoop } from '#foundation/env/retry.ts'
import type { JobChanges } from './job-changes.ts'
import { type BullJob, isFinishedState, type JobFinder } from './job-finder.ts'
import type { QueueStore } from './queue-store.ts'
import { unsupported } from './refusals.ts'
import type { BullJobOptions, JobJson } from './types.ts'

const RACE_DELAY = { firstMs: 5, maxMs: 250 }

interface Holder {
  readonly jobId: string
  /** The end of its `ttl`. */
  readonly untilMs?: number | undefined
}

const holderKeyOf = (id: string): string => `bullmq/deduplication/${id}`
const keyOf = (kind: 'kept' | 'ended', holder: JobJson): string => `bullmq/${kind}/${holder.timestamp}/${holder.id}`
const optionsOf = (job: JobJson) => (job.opts as BullJobOptions).deduplication!

export const keepsLast = (job: JobJson): boolean =>
  (job.opts as BullJobOptions).deduplication?.keepLastIfActive === true

export class Deduplication {
  readonly #store: QueueStore
  readonly #finder: JobFinder
  readonly #changes: JobChanges

  constructor(store: QueueStore, finder: JobFinder, changes: JobChanges) {
    this.#store = store
    this.#finder = finder
    this.#changes = changes
  }

  async holderOf(id: string): Promise<(Holder & { readonly job?: BullJob }) | undefined> {
    const holder = await this.#store.read<Holder>('history', holderKeyOf(id))
    if (holder?.untilMs !== undefined) return holder.untilMs > this.#store.env.clock.nowMs() ? holder : undefined
    const job = holder && (await this.#finder.find(holder.jobId))
    return job === undefined || isFinishedState(job.state) ? undefined : { ...holder!, job }
  }

  /** Frees the id, with `jobId` only if that job holds it. Resolves with whether it was taken. */
  async release(id: string, jobId?: string): Promise<boolean> {
    const holder = await this.holderOf(id)
    if (jobId !== undefined && holder?.jobId !== jobId) return false
    await this.#store.queue.removeDeduplicationKey(id)
    await this.#store.write('history', holderKeyOf(id), null)
    return holder !== undefined
  }

  /** Resolves with the job's id, or with that of the holder because of which it was dropped or kept. */
  async add(job: JobJson, send: (ttl: number | undefined) => Promise<unknown>): Promise<string> {
    const { env, cluster } = this.#store
    const loop = new RetryLoop(env, { delay: RACE_DELAY, timeoutMs: cluster.requestTimeoutMs })
    do {
      const id = await this.#tryToAdd(job, send)
      if (id !== undefined) return id
    } while (await loop.again())
    throw new QueueError('unavailable', `can't tell which job holds the deduplication id ${optionsOf(job).id}`)
  }

  /** Frees the id of a holder whose handler has ended, and adds the job that was kept for it. */
  async handOver(holder: JobJson, add: (job: JobJson) => Promise<unknown>): Promise<void> {
    const store = this.#store
    await store.write('history', keyOf('ended', holder), {})
    const kept = await store.read<JobJson>('notes', keyOf('kept', holder))
    if (kept === undefined) return
    await this.release(optionsOf(holder).id, holder.id)
    await add({ ...kept, timestamp: Math.floor(store.env.clock.nowMs()) })
    await store.write('notes', keyOf('kept', holder), null)
  }

  /** Undefined if another call or a worker has come between, so that it must be repeated. */
  async #tryToAdd(job: JobJson, send: (ttl: number | undefined) => Promise<unknown>): Promise<string | undefined> {
    const store = this.#store
    const { id, ttl, extend, replace, reschedule } = optionsOf(job)
    const holder = await this.holderOf(id)
    if (holder?.jobId === job.id) return job.id
    const needsJob = holder !== undefined && (replace || reschedule || keepsLast(job))
    const held = needsJob ? (holder.job ?? (await this.#finder.find(holder.jobId))) : undefined
    const nowMs = Math.floor(store.env.clock.nowMs())
    const untilMs = ttl && !keepsLast(job) ? nowMs + ttl : undefined
    const replaced = replace && held?.state === 'delayed' ? held : undefined
    const report = (jobId: string, deduplicatedJobId: string) =>
      store.publish({ event: 'deduplicated', jobId, deduplicationId: id, deduplicatedJobId })
    if (holder !== undefined && replaced === undefined) {
      if (keepsLast(job) && held?.state === 'active' && !(await this.#keep(job, held.json))) return undefined
      if (extend && untilMs !== undefined)
        await store.write('history', holderKeyOf(id), { jobId: holder.jobId, untilMs })
      const delay = Number((job.opts as BullJobOptions).delay) || 0
      if (reschedule && held?.state === 'delayed')
        await this.#changes.tryToReplace(held, { dueMs: job.timestamp + delay, notes: { delay } }, 'reschedule')
      await report(holder.jobId, job.id)
      return holder.jobId
    }
    if (replaced !== undefined) await store.queue.removeDeduplicationKey(id)
    const endMs = replaced !== undefined && !extend && untilMs !== undefined ? (holder!.untilMs ?? untilMs) : untilMs
    await send(endMs && Math.max(1, endMs - nowMs))
    // The brokers may have dropped it for a job that is running.
    if (keepsLast(job) && (await this.#finder.find(job.id)) === undefined && !(await this.#hasEnded(job)))
      return undefined
    await store.inBackground(store.write('history', holderKeyOf(id), { jobId: job.id, untilMs: endMs }))
    // The new job is stored first, so that a crash loses neither.
    if (replaced !== undefined && (await this.#changes.remove(replaced))) await report(job.id, replaced.json.id)
    return job.id
  }

  /** Resolves with false if the holder's handler has ended, and the id is free. */
  async #keep(job: JobJson, holder: JobJson): Promise<boolean> {
    if (!keepsLast(holder)) throw unsupported('keepLastIfActive while a job without that option holds the id')
    await this.#store.write('notes', keyOf('kept', holder), job)
    if (!(await this.#hasEnded(holder))) return true
    await this.release(optionsOf(job).id, holder.id)
    // The worker may have read the key already, and this call now adds the job itself.
    await this.#store.write('notes', keyOf('kept', holder), null)
    return false
  }

  async #hasEnded(holder: JobJson): Promise<boolean> {
    return (await this.#store.read('history', keyOf('ended', holder))) !== undefined
  }
}
