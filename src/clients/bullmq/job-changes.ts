// Removes jobs, and changes those that no worker is running.
//
// The brokers take a job's priority and due time from its record, so to change them the job is added again under its
// id. While it has no record, a delayed spare copy stands in for it. A crash can make it run twice, but can't lose it.

import { jobIdAt } from '#foundation/base/features/job-ids.ts'
import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { cancelJob } from '#clients/client/admin/jobs.ts'
import { ensureScheduledJobTopic } from '#clients/queue/topic-setup.ts'
import { needingAcls } from '#clients/queue/errors.ts'
import { jobRecordOf, textHeadersOf } from '#clients/queue/job-record.ts'

import { type BullJob, isFinishedState, type JobFinder } from './job-finder.ts'
import { addOptionsOf, envelopeOf, type JobNotes, randomIdOf } from './job-form.ts'
import { deleteLastingNotes, writeNotes } from './job-notes.ts'
import type { QueueStore } from './queue-store.ts'
import { notInState, ownedByScheduler, unsupported } from './refusals.ts'
import type { BullEvent, BullState } from './types.ts'

/** Longer than the requests that replace a job take. */
const SPARE_DELAY_MS = 5 * 60_000
const CONCURRENT_CHANGES = 64

export interface JobChange {
  readonly notes: JobNotes
  /** Undefined keeps it. */
  readonly dueMs?: number | undefined
}

export class JobChanges {
  readonly #store: QueueStore
  readonly #finder: JobFinder

  constructor(store: QueueStore, finder: JobFinder) {
    this.#store = store
    this.#finder = finder
  }

  /** Resolves with false if the job is running, or has moved on since it was found. */
  async remove(job: BullJob, { isReported = true } = {}): Promise<boolean> {
    const { json, state, found, notes } = job
    if (found === undefined) throw ownedByScheduler(json.id, 'removeJob')
    const events: BullEvent[] = isReported
      ? [{ event: 'removed', jobId: json.id, prev: state === 'waiting' ? 'wait' : state }]
      : []
    if (isFinishedState(state))
      await writeNotes(this.#store, found.stored!, { keep: notes.keep, isRemoved: true }, { events })
    else if (!(await this.#cancel(job))) return false
    else if (isReported) await this.#store.publish(...events)
    return true
  }

  /** For what the brokers need not know, such as the data. */
  async annotate(job: BullJob, changes: JobNotes, command: string): Promise<void> {
    const stored = job.found?.stored
    if (job.state === 'active') throw unsupported(`${command} for a job that another process is running`)
    if (stored === undefined) return this.replace(job, { notes: changes }, command)
    await writeNotes(this.#store, stored, { ...job.notes, ...changes }, { isLasting: !isFinishedState(job.state) })
  }

  async replace(job: BullJob, change: JobChange, command: string): Promise<void> {
    if (!(await this.tryToReplace(job, change, command))) throw notInState(job.json.id, job.state, command)
  }

  /** Resolves with false if the job has started since it was found. */
  async tryToReplace(job: BullJob, change: JobChange, command: string): Promise<boolean> {
    const { queue, env, topic, producer, cluster } = this.#store
    const { json, state, found } = job
    if (found === undefined)
      throw unsupported(`${command} for a scheduler's next job`, 'change the scheduler, or add a job')
    const { opts } = envelopeOf(textHeadersOf(found.record.headers))
    const { attemptsMade, attemptsStarted, stalledCounter, failedReason, stacktrace, progress, delay } = json
    const carried = { attemptsMade, attemptsStarted, stalledCounter, failedReason, stacktrace, progress, delay }
    const { data = json.data, priority = json.priority, ...notes } = { ...carried, ...change.notes }
    const dueMs = change.dueMs ?? found.dueMs ?? job.notes.dueMs ?? 0
    const options = addOptionsOf(json, { opts, timestamp: json.timestamp, notes }, priority)
    const add = (deduplication?: { id: string; ttl: number }) =>
      queue.add(data, { ...options, jobId: json.id, at: dueMs > env.clock.nowMs() ? dueMs : undefined, deduplication })
    if (isFinishedState(state)) {
      // Another client may be retrying the same outcome, and its copy may even have finished and freed the job's id.
      await add({ id: `bullmq-retry/${jobIdAt(found.stored!)}/${found.stored!.timestampMs}`, ttl: SPARE_DELAY_MS })
      return this.remove(job, { isReported: false })
    }
    const spareId = `deduplicated:${randomIdOf(env)}:${json.id}`
    const at = Math.max(dueMs, env.clock.nowMs() + SPARE_DELAY_MS)
    const { key, value, headers } = jobRecordOf(env, Buffer.from(data), { ...options, jobId: spareId, at })
    const schedules = scheduleTopicOf(topic)
    const acl = `Write on topic ${schedules} and on topic ${topic}`
    await needingAcls(acl, ensureScheduledJobTopic({ cluster, warn: env.warn }, topic, await this.#store.setUp()))
    await needingAcls(acl, producer.send({ topic: schedules, key, value, headers }))
    const isCancelled = await this.#cancel(job)
    if (isCancelled) await add()
    await needingAcls(acl, producer.send({ topic: schedules, key, value: null }))
    return isCancelled
  }

  /**
   * Calls `change` for up to `limit` of the jobs in these states, the oldest first, but not for a scheduler's next job.
   * Resolves with the ids for which it has returned true.
   */
  async forEach(
    states: readonly BullState[],
    { beforeMs, limit = Infinity, omitsData = false }: { beforeMs: number; limit?: number; omitsData?: boolean },
    change: (job: BullJob) => Promise<boolean>,
  ): Promise<string[]> {
    const changed: string[] = []
    for (const state of states) {
      const listed = await this.#finder.list(state, { mayCut: true })
      const jobs = isFinishedState(state) ? listed.filter(({ atMs }) => atMs! <= beforeMs) : listed
      for (let next = 0; next < jobs.length && changed.length < limit;) {
        const portion = jobs.slice(next, (next += Math.min(limit - changed.length, CONCURRENT_CHANGES)))
        const found = await Promise.all(portion.map((job) => this.#finder.findListed(job, omitsData)))
        const wanted = found.filter(
          (job) =>
            job?.found !== undefined &&
            job.state === state &&
            (isFinishedState(state) || job.json.timestamp <= beforeMs),
        ) as BullJob[]
        const results = await Promise.all(wanted.map((job) => change(job)))
        changed.push(...wanted.filter((_, i) => results[i]).map(({ json }) => json.id))
      }
    }
    return changed
  }

  async #cancel({ json, found }: BullJob): Promise<boolean> {
    const { cluster, topic, group: groupId, queue } = this.#store
    const { stored } = found!
    if (stored === undefined) return (await queue.remove(json.id, { keepDeduplication: true })) === true
    const request = { topic, groupId, partition: stored.partition, offset: stored.offset, includesActive: false }
    const outcome = await needingAcls(`Read on group ${groupId} and on topic ${topic}`, cancelJob(cluster, request))
    if (outcome === 'cancelled') void this.#store.inBackground(deleteLastingNotes(this.#store, stored))
    return outcome === 'cancelled'
  }
}
