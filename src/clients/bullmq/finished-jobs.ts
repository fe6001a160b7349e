// The jobs that BullMQ sees as completed, or as failed. It reads the outcomes in the history, and leaves out the jobs
// that were removed, by a call or by the `removeOnComplete` or `removeOnFail` of a later job. Each call reads only the
// records that are new.

import { parseJobEvent } from '#foundation/base/features/job-events.ts'
import { jobIdAt, type JobPlace } from '#foundation/base/features/job-ids.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { utf8TextOf } from '#clients/queue/job-data.ts'
import { storedRangesOf } from '#clients/queue/job-search.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { bullIdOf, parsedObjectOf } from './job-form.ts'
import { NOTES_KEY_PREFIX, type NotesRecord } from './job-notes.ts'
import type { QueueStore } from './queue-store.ts'
import { StoreFollower } from './store-follower.ts'
import type { FinishedState, KeepJobs } from './types.ts'

/** The most jobs of a state that are listed and counted. They are the newest. */
export const FINISHED_JOBS_MAX = 100_000
/** The first call looks for completed jobs in this many of the newest records. A job writes at least two. */
const COMPLETED_RECORDS_MAX = 3 * FINISHED_JOBS_MAX

export interface FinishedJob extends JobPlace {
  readonly id: string
  readonly finishedMs: number
  /** The offset of its outcome. */
  readonly outcomeOffset: number
}

export class FinishedJobList {
  readonly #store: QueueStore
  readonly #state: FinishedState
  readonly #reading = new Limiter(1)
  /** By `partition:offset`, the oldest first. */
  readonly #jobs = new Map<string, FinishedJob>()
  /** The rules of the jobs whose outcome is still to come. */
  readonly #keeps = new Map<string, KeepJobs>()
  readonly #follower: StoreFollower
  /** The log start offsets at the last call. */
  #starts = ''

  constructor(store: QueueStore, state: FinishedState) {
    this.#store = store
    this.#state = state
    this.#follower = new StoreFollower(store.cluster, store.topics.history, {
      apply: ({ key, value, offset, timestampMs }) =>
        key && value && this.#apply(utf8TextOf(key), value, offset, timestampMs),
      clear: () => {
        this.#jobs.clear()
        this.#keeps.clear()
        this.#starts = ''
      },
      offsetsMax: state === 'completed' ? COMPLETED_RECORDS_MAX : Infinity,
    })
  }

  /** By `partition:offset`, the oldest first. It is valid until the next call. */
  current(): Promise<ReadonlyMap<string, FinishedJob>> {
    return this.#reading.within(async () => {
      const { cluster, topic, topics } = this.#store
      await this.#follower.catchUp()
      const [[history], queue] = await Promise.all([
        findOffsets(cluster, [{ topic: topics.history, partition: 0, at: 'beginning' }]),
        storedRangesOf(cluster, topic),
      ])
      const from = history!.offset
      const starts = [from, ...queue.map((range) => range.from)].join()
      // Retention has deleted these jobs, or their outcomes.
      for (const [place, job] of starts === this.#starts ? [] : this.#jobs)
        if (job.outcomeOffset < from || job.offset < (queue[job.partition]?.from ?? Infinity)) this.#jobs.delete(place)
      this.#starts = starts
      return this.#jobs
    })
  }

  #apply(key: string, value: Uint8Array, outcomeOffset: number, finishedMs: number): void {
    if (key.startsWith(NOTES_KEY_PREFIX)) {
      const record = parsedObjectOf(utf8TextOf(value)) as NotesRecord | undefined
      if (record?.notes === undefined) return
      const [place, keep] = [jobIdAt(record), record.notes.keep?.[this.#state]]
      const finished = this.#jobs.get(place)
      if (record.notes.isRemoved === true) this.#jobs.delete(place)
      else if (keep !== undefined && finished !== undefined) this.#trim(finished, keep)
      else if (keep !== undefined) this.#keeps.set(place, keep)
      return
    }
    const event = key.startsWith('outcome/')
      ? parseJobEvent(this.#store.group, key, () => utf8TextOf(value))
      : undefined
    if (event === undefined) return
    const { partition, offset } = event
    const place = jobIdAt(event)
    const keep = this.#keeps.get(place)
    this.#keeps.delete(place)
    this.#jobs.delete(place)
    if (event.event !== this.#state) return
    const job = { id: bullIdOf(event.jobId), partition, offset, finishedMs, outcomeOffset }
    this.#jobs.set(place, job)
    this.#trim(job, keep ?? {})
  }

  #trim(job: FinishedJob, { count = -1, age, limit = Infinity }: KeepJobs): void {
    if (count === 0) return void this.#jobs.delete(jobIdAt(job))
    const countMax = count < 0 ? FINISHED_JOBS_MAX : Math.min(count, FINISHED_JOBS_MAX)
    const expiredMs = age === undefined ? -Infinity : job.finishedMs - age * 1000
    if (this.#jobs.size <= countMax && age === undefined) return
    let expired = 0
    for (const [place, { finishedMs }] of this.#jobs) {
      if (this.#jobs.size <= countMax && (finishedMs > expiredMs || expired++ >= limit)) return
      this.#jobs.delete(place)
    }
  }
}
