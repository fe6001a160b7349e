// Reads and writes the notes of a job that has reached its queue. They always go to the history. Notes that the job's
// next run depends on, such as its attempts and changed data, go to the notes topic too, until the job has finished.

import { jobIdAt, type JobPlace } from '#foundation/base/features/job-ids.ts'
import { utf8TextOf } from '#clients/queue/job-data.ts'
import type { JobNotes } from './job-form.ts'
import type { QueueStore } from './queue-store.ts'
import { StoreFollower } from './store-follower.ts'
import type { BullEvent } from './types.ts'

export const NOTES_KEY_PREFIX = 'bullmq/job/'

/** The timestamp tells apart the jobs that have had one offset. */
export type NotedJob = JobPlace & { readonly timestampMs: number }

export interface NotesRecord extends JobPlace {
  readonly notes: JobNotes
  readonly events?: readonly BullEvent[]
}

const keyOf = (job: NotedJob): string => `${NOTES_KEY_PREFIX}${jobIdAt(job)}/${job.timestampMs}`

export async function readNotes(store: QueueStore, job: NotedJob, isFinished: boolean): Promise<JobNotes | undefined> {
  const lasting = isFinished ? undefined : await store.read<NotesRecord>('notes', keyOf(job))
  return (lasting ?? (await store.read<NotesRecord>('history', keyOf(job))))?.notes
}

export async function writeNotes(
  store: QueueStore,
  job: NotedJob,
  notes: JobNotes,
  { isLasting = false, events = [] }: { readonly isLasting?: boolean; readonly events?: readonly BullEvent[] } = {},
): Promise<void> {
  const record: NotesRecord = { partition: job.partition, offset: job.offset, notes }
  await Promise.all([
    store.write('history', keyOf(job), { ...record, events }),
    isLasting && store.write('notes', keyOf(job), record),
  ])
}

/** Only for a job that is known to have finished, or to be cancelled. */
export const deleteLastingNotes = (store: QueueStore, job: NotedJob): Promise<unknown> =>
  store.write('notes', keyOf(job), null)

/**
 * Knows which jobs have lasting notes, so that a worker looks up no others. A delivery count can't tell that, because a
 * leader's crash can reset it.
 */
export class LastingNotes {
  readonly #store: QueueStore
  readonly #keys = new Set<string>()
  readonly #follower: StoreFollower

  constructor(store: QueueStore) {
    this.#store = store
    this.#follower = new StoreFollower(store.cluster, store.topics.notes, {
      apply: ({ key, value }) => key && this.#keys[value === null ? 'delete' : 'add'](utf8TextOf(key)),
      clear: () => this.#keys.clear(),
    })
  }

  /** The jobs' notes as of this call. Calls must not overlap. */
  async of(jobs: readonly NotedJob[]): Promise<(JobNotes | undefined)[]> {
    const read = async (key: string) => (await this.#store.read<NotesRecord>('notes', key))?.notes
    // Catching up would cost more than the one lookup that it could save.
    if (jobs.length === 1) return [await read(keyOf(jobs[0]!))]
    await this.#follower.catchUp()
    return Promise.all(jobs.map(keyOf).map(async (key) => (this.#keys.has(key) ? read(key) : undefined)))
  }
}
