// Keeps the meaning of a stored scheduler when a program writes it again, as most do at every start (decision 0192).
//
// Releases 0.5.0 and 0.6.0 store two things differently. If the program gives no name, 0.5.0's jobs have none, and
// 0.6.0's have the scheduler's id. And 0.6.0 stores the day `*/1` beside a weekday as `*`, which turns a daily cron
// pattern into a weekly one. A new scheduler follows 0.6.0, and one that is stored in 0.5.0's form stays in it.

import { REPEAT_HEADERS } from '#foundation/base/features/schedule-terms.ts'
import { isRewrittenPattern, NAME_HEADER, SchedulerForm } from '#foundation/base/features/scheduler-form.ts'
import { utf8TextOf } from './job-data.ts'
import type { JobRecord } from './job-record.ts'
import type { JobScheduler } from './types.ts'

/** A scheduler as the program describes it. */
export interface SchedulerCall extends Pick<JobScheduler, 'name' | 'pattern'> {
  /** The program gave no name, so `name` is the scheduler's id. */
  readonly hasDefaultName: boolean
}

export const dependsOnStoredScheduler = (call: SchedulerCall): boolean =>
  call.hasDefaultName || isRewrittenPattern(call.pattern)

/** `record` is what the call stores for a new scheduler. */
export function withStoredMeaning(record: JobRecord, call: SchedulerCall, storedForm: number): JobRecord {
  const isUnnamed = (storedForm & SchedulerForm.UNNAMED) !== 0
  const keepsPattern = (storedForm & SchedulerForm.UNREWRITTEN_PATTERN) !== 0
  const headers = record.headers.flatMap((header) => {
    const name = utf8TextOf(header.key)
    if (name === NAME_HEADER && call.hasDefaultName && isUnnamed) return []
    if (name === REPEAT_HEADERS.pattern && isRewrittenPattern(call.pattern) && keepsPattern)
      return { key: header.key, value: Buffer.from(call.pattern) }
    return header
  })
  return { ...record, headers }
}
