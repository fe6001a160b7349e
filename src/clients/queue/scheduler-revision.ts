// Reads the scheduler that a call would replace, where the call's meaning depends on it. `stored-scheduler.ts` has the rules.

import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { schedulerFormOf } from '#foundation/base/features/scheduler-form.ts'
import { fetchSchedulerForm } from '#clients/client/admin/schedules.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { isMissingAcl, QueueError } from './errors.ts'
import type { JobRecord } from './job-record.ts'
import type { Revision, Upsert } from './sending.ts'
import { dependsOnStoredScheduler, withStoredMeaning } from './stored-scheduler.ts'
import type { JobOptions, JobScheduler } from './types.ts'

export interface SchedulerSource {
  readonly cluster: Cluster
  readonly queue: string
  readonly schedulerOf: (id: string) => Promise<JobScheduler | undefined>
}

/**
 * Undefined if the call does the same whatever scheduler it replaces. The revision throws QueueError if `add` would
 * replace a scheduler with another name, because a program from BullMQ expects to keep both.
 */
export function schedulerRevision(
  { cluster, queue, schedulerOf }: SchedulerSource,
  record: JobRecord,
  { name, jobId, repeat }: JobOptions,
  upsert?: Upsert,
): Revision | undefined {
  const call = { name, pattern: repeat!.pattern, hasDefaultName: false, ...upsert }
  const replacesByJobId = upsert === undefined && jobId !== undefined && repeat!.key === undefined
  if (!replacesByJobId && !dependsOnStoredScheduler(call)) return undefined
  return async (id) => {
    let stored: JobScheduler | undefined
    try {
      stored = await schedulerOf(id)
    } catch (error) {
      // Reading needs an ACL that writing does not, so a client without it asks only for the form.
      if (!isMissingAcl(error) || replacesByJobId) throw error
      const form = await fetchSchedulerForm(cluster, scheduleTopicOf(queue), Buffer.from(id))
      return withStoredMeaning(record, call, form)
    }
    if (stored === undefined) return record
    // A scheduler that is named after its id was given no name.
    if (replacesByJobId && (stored.name ?? id) !== (name ?? id)) {
      const advice = 'give this one another jobId, or replace that one with upsertJobScheduler'
      throw new QueueError('refused', `the jobId ${id} belongs to a scheduler with another name; ${advice}`)
    }
    return withStoredMeaning(record, call, schedulerFormOf(stored.name !== undefined, stored.pattern))
  }
}
