// Decides which job an id such as `0:17` names. It is the id of the job at that partition and offset, but a program can
// also give it to another job. Throws QueueError, or an error of the client.

import { jobPlaceOfId } from '#foundation/base/features/job-ids.ts'
import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { needingAcls, QueueError } from './errors.ts'
import type { QueueOfGroup } from './job-counts.ts'
import { JobSearch, type StoredJob, storedRangesOf } from './job-search.ts'
import { findInSchedules } from './job-state.ts'
import type { JobIdKind } from './types.ts'

export interface JobName {
  readonly id: string
  readonly by?: JobIdKind | undefined
  /** The key that a delayed job with this id has in the schedule topic. By default, the id. */
  readonly scheduleKey?: Uint8Array | undefined
}

/** The job that the name means by its position, if any. Without `by`, it is refused if the id is also a job's own. */
export async function findJobByPosition(of: QueueOfGroup, name: JobName): Promise<StoredJob | undefined> {
  if (name.by === 'id' || jobPlaceOfId(name.id) === undefined) return undefined
  const job = await (await searchFor(of, name.id)).readPosition()
  if (job !== undefined && name.by === undefined && (await isOwnId(of, name))) throw ambiguityOf(name.id)
  return job
}

/** Whether a job has the id as its `jobId` or deduplication id. It reads no backlog. */
export async function isOwnId(of: QueueOfGroup, { id, scheduleKey = Buffer.from(id) }: JobName): Promise<boolean> {
  const acl = `Read on topic ${scheduleTopicOf(of.topic)}, unless it looks jobs up by position`
  const { state, dueKey } = await needingAcls(acl, findInSchedules(of, id, scheduleKey))
  if ((state ?? dueKey) !== undefined) return true
  const search = await searchFor(of, id)
  await search.lookUp()
  return search.newest !== undefined
}

export const ambiguityOf = (id: string): QueueError =>
  new QueueError(
    'refused',
    `${id} is ambiguous: it is one job's id, and another's partition and offset; set the option "by" to id or position`,
  )

const searchFor = async ({ cluster, topic, onSearch }: QueueOfGroup, id: string): Promise<JobSearch> =>
  new JobSearch(cluster, id, await storedRangesOf(cluster, topic), onSearch)
