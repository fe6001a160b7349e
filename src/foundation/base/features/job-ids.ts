// The id of a job, which clients and brokers derive from its record. A job that came through a schedule topic is named
// after its schedule id, and any other after its partition and offset.

import { REPEAT_COUNT_HEADER, SCHEDULE_DUE_HEADER, SCHEDULE_ID_HEADER } from './schedule-terms.ts'

export interface JobPlace {
  readonly partition: number
  readonly offset: number
}

/** Begins the schedule id of a delayed job, so that jobs and schedulers have separate ids. */
export const JOB_ID_PREFIX = 'chronik-job:'
/** An immediate job's schedule id has this random prefix, so that a later job with the same id can't replace it. */
const DEDUPLICATED_PREFIX = /^deduplicated:[0-9a-f]{32}:/

export const jobIdAt = (at: JobPlace): string => `${at.partition}:${at.offset}`

/** Undefined unless the id has the form `partition:offset`. */
export function jobPlaceOfId(id: string): JobPlace | undefined {
  const [, partition, offset] = (/^(\d{1,9}):(\d{1,15})$/.exec(id) ?? []).map(Number)
  return partition === undefined ? undefined : { partition, offset: offset! }
}

export const jobIdOfSchedule = (scheduleId: string): string =>
  scheduleId.startsWith(JOB_ID_PREFIX)
    ? scheduleId.slice(JOB_ID_PREFIX.length)
    : scheduleId.replace(DEDUPLICATED_PREFIX, '')

export function jobIdOf(at: JobPlace, headers: Readonly<Record<string, string>>): string {
  const scheduleId = headers[SCHEDULE_ID_HEADER]
  if (scheduleId === undefined) return jobIdAt(at)
  return REPEAT_COUNT_HEADER in headers
    ? `repeat:${scheduleId}:${headers[SCHEDULE_DUE_HEADER]}`
    : jobIdOfSchedule(scheduleId)
}
