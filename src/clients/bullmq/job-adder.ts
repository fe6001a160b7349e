// Adds BullMQ's jobs through `chronik/queue`. The brokers drop a job whose id or deduplication id an unfinished job has.
// BullMQ also keeps the id of a finished job until that is removed, which is checked here, just before the job is sent.

import { objectArgument } from '#foundation/base/arguments.ts'
import { JOB_ID_PREFIX } from '#foundation/base/features/job-ids.ts'
import { JOB_RUN_LENGTH_MAX } from '#foundation/base/features/unique-job-terms.ts'
import { findJobIdUse } from '#clients/queue/job-state.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { Deduplication } from './deduplication.ts'
import type { JobChanges } from './job-changes.ts'
import type { JobFinder } from './job-finder.ts'
import { addOptionsOf, bullIdOf, randomIdOf } from './job-form.ts'
import type { QueueStore } from './queue-store.ts'
import { unsupported } from './refusals.ts'
import type { BullJobOptions, JobJson } from './types.ts'

const CONCURRENT_CHECKS = 32
const DEDUPLICATION_OPTIONS = ['id', 'ttl', 'extend', 'replace', 'reschedule', 'keepLastIfActive']
const PORTION = { jobsMax: JOB_RUN_LENGTH_MAX, lengthMax: 8 * 1024 * 1024 }

/** `ttl` is that of the job's deduplication id. */
type Send = (id: string | undefined, ttl?: number) => Promise<string>

/** Throws QueueError. */
export function refuseUnsupportedOptions({ lifo, parent, deduplication }: BullJobOptions): void {
  if (lifo) throw unsupported('the option lifo', 'use priority')
  if (parent) throw unsupported('flows, and so the option parent')
  for (const [name, value] of Object.entries(objectArgument('deduplication', deduplication)))
    if (value && !DEDUPLICATION_OPTIONS.includes(name)) throw unsupported(`the option deduplication.${name}`)
}

export class JobAdder {
  readonly deduplication: Deduplication
  readonly #store: QueueStore
  readonly #finder: JobFinder
  readonly #checks = new Limiter(CONCURRENT_CHECKS)
  /** Resolves once the jobs of all calls so far have been sent, so that a check lets no later job overtake. */
  #sent: Promise<unknown> | undefined
  /** For each id and deduplication id, the last call in progress. */
  readonly #calls = new Map<string, Promise<unknown>>()

  constructor(store: QueueStore, finder: JobFinder, changes: JobChanges) {
    this.#store = store
    this.#finder = finder
    this.deduplication = new Deduplication(store, finder, changes)
  }

  /** Resolves with the job's id, or with that of the job because of which it was dropped. */
  async add(job: JobJson, customId: string | undefined): Promise<string> {
    const opts = job.opts as BullJobOptions
    refuseUnsupportedOptions(opts)
    const ids = [customId && `job ${customId}`, opts.deduplication && `deduplication ${opts.deduplication.id}`].filter(
      (id) => !!id,
    ) as string[]
    if (ids.length === 0 && this.#sent === undefined) return this.#send(job, undefined)
    const earlier = this.#sent
    const turn = Promise.withResolvers<void>()
    const sent = (this.#sent = Promise.all([earlier, turn.promise]))
    const send: Send = async (id, ttl): Promise<string> => {
      await earlier
      const sending = this.#send(job, id, ttl)
      turn.resolve()
      return sending
    }
    const call = Promise.allSettled(ids.flatMap((id) => this.#calls.get(id) ?? [])).then(() =>
      this.#addUnique(job, customId || undefined, send),
    )
    for (const id of ids) this.#calls.set(id, call)
    try {
      return await call
    } finally {
      turn.resolve()
      void sent.then(() => this.#sent === sent && (this.#sent = undefined))
      for (const id of ids) if (this.#calls.get(id) === call) this.#calls.delete(id)
    }
  }

  /** Sends no further portion after a failure. */
  async addAll(
    entries: readonly { job: JobJson; jobId: string }[],
    onAdded?: (index: number, id: string) => void,
  ): Promise<string[]> {
    for (const { job } of entries) refuseUnsupportedOptions(job.opts as BullJobOptions)
    const ids: string[] = []
    while (ids.length < entries.length) {
      const first = ids.length
      let length = 0
      const portion = entries
        .slice(first, first + PORTION.jobsMax)
        .filter(({ job }, i) => (length += job.data.length) <= PORTION.lengthMax || i === 0)
      const results = await Promise.allSettled(portion.map(({ job, jobId }) => this.add(job, jobId)))
      for (const [i, result] of results.entries()) if (result.status === 'fulfilled') onAdded?.(first + i, result.value)
      for (const result of results) {
        if (result.status === 'rejected') throw result.reason
        ids.push(result.value)
      }
    }
    return ids
  }

  /** Call it before the outcome of a job with `keepLastIfActive` is sent. */
  addKeptJob(holder: JobJson): Promise<void> {
    return this.deduplication.handOver(holder, (job) => this.add(job, job.id))
  }

  async #addUnique(job: JobJson, customId: string | undefined, send: Send): Promise<string> {
    if (customId !== undefined && (await this.#checks.within(() => this.#exists(customId)))) {
      await this.#store.publish({ event: 'duplicated', jobId: customId })
      return customId
    }
    if ((job.opts as BullJobOptions).deduplication === undefined) return send(customId)
    const id = customId ?? randomIdOf(this.#store.env)
    return this.deduplication.add({ ...job, id }, (ttl) => send(id, ttl))
  }

  async #exists(id: string): Promise<boolean> {
    const [use, hasFinished] = await Promise.all([
      findJobIdUse(this.#store, id, Buffer.from(JOB_ID_PREFIX + id)),
      this.#finder.hasFinished(id),
    ])
    // The job may have finished between the two reads.
    return use === 'held' || hasFinished || (use === 'free' && this.#finder.hasFinished(id))
  }

  async #send(job: JobJson, jobId: string | undefined, ttl?: number): Promise<string> {
    const { name, data, timestamp } = job
    const opts = job.opts as BullJobOptions
    const id = opts.deduplication?.id
    const at = opts.delay! > 0 ? timestamp + Number(opts.delay) : undefined
    const deduplication = id === undefined ? undefined : { id, ttl }
    const options = { ...addOptionsOf(job, { opts, timestamp }, opts.priority), jobId, at, deduplication }
    const added = bullIdOf((await this.#store.queue.add(data, options)).id)
    if (at !== undefined)
      void this.#store.publish({ event: 'added', jobId: added, name }, { event: 'delayed', jobId: added, delay: at })
    return added
  }
}
