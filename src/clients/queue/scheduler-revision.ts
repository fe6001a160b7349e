// Reads the scheduler that a call would replace, where the call's meaning depends on it. `stored-scheduler.ts` has the rules.

import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { schedulerFormOf } from '#foundation/base/features/scheduler-form.ts'
import { fetchSchedulerForm } from '#clients/client/admin/schedules.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { isMissingAcl } from './errors.ts'
import type { JobRecord } from './job-record.ts'
import type { Revision, Upsert } from './sending.ts'
import {
  DEFAULT_NAME_WARNING,
  dependsOnStoredScheduler,
  replacementWarning,
  unknownFormWarning,
  withStoredMeaning,
} from './stored-scheduler.ts'
import type { JobOptions, JobScheduler } from './types.ts'

export interface SchedulerSource {
  readonly cluster: Cluster
  readonly queue: string
  readonly schedulerOf: (id: string) => Promise<JobScheduler | undefined>
  readonly warn: (message: string) => void
}

/** Undefined if the call does the same whatever scheduler it replaces. */
export function schedulerRevision(
  { cluster, queue, schedulerOf, warn }: SchedulerSource,
  record: JobRecord,
  { name, jobId, repeat }: JobOptions,
  upsert?: Upsert,
): Revision | undefined {
  const call = { name, every: repeat!.every, pattern: repeat!.pattern, hasDefaultName: false, ...upsert }
  if (call.hasDefaultName) warn(DEFAULT_NAME_WARNING)
  const replacesByJobId = upsert === undefined && jobId !== undefined && repeat!.key === undefined
  if (!replacesByJobId && !dependsOnStoredScheduler(call)) return undefined
  return async (id) => {
    let stored: JobScheduler | undefined
    try {
      stored = await schedulerOf(id)
    } catch (error) {
      // Reading needs an ACL that adding does not, so a client without it goes on.
      if (!isMissingAcl(error)) throw error
      if (!dependsOnStoredScheduler(call)) return record
      const topic = scheduleTopicOf(queue)
      const form = await fetchSchedulerForm(cluster, topic, Buffer.from(id))
      if (form !== undefined) return withStoredMeaning(record, call, form)
      warn(unknownFormWarning(topic))
    }
    if (stored === undefined) return record
    const warning = replacesByJobId ? replacementWarning(stored, call) : undefined
    if (warning !== undefined) warn(warning)
    return withStoredMeaning(record, call, schedulerFormOf(stored.name !== undefined, stored.pattern))
  }
}
