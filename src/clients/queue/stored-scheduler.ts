// Keeps the meaning of a stored scheduler when a program writes it again, as most do at every start (decision 0192).
//
// Releases 0.5.0 and 0.6.0 store two things differently. If the program gives no name, 0.5.0's jobs have none, and
// 0.6.0's have the scheduler's id. And 0.6.0 stores the day `*/1` beside a weekday as `*`, which turns a daily cron
// pattern into a weekly one. A new scheduler follows 0.6.0, and one that is stored in 0.5.0's form stays in it.

import { REPEAT_HEADERS } from '#foundation/base/features/schedule-terms.ts'
import { sentPatternOf } from '#foundation/base/features/cron-days.ts'
import { isRewrittenPattern, NAME_HEADER, SchedulerForm } from '#foundation/base/features/scheduler-form.ts'
import { utf8TextOf } from './job-data.ts'
import type { JobRecord } from './job-record.ts'
import type { JobScheduler } from './types.ts'

/** A scheduler as the program describes it. */
export interface SchedulerCall extends Pick<JobScheduler, 'name' | 'every' | 'pattern'> {
  /** The program gave no name, so `name` is the scheduler's id. */
  readonly hasDefaultName: boolean
}

export const DEFAULT_NAME_WARNING =
  "upsertJobScheduler got no name, so a new scheduler's jobs are named after its id. In 0.5.0 they had no name. " +
  'Give the template a name, or use add(data, { repeat, jobId }) for none'

export const unknownFormWarning = (scheduleTopic: string): string =>
  "a scheduler is written like a new one, which changes its days or its jobs' name if 0.5.0 stored it. On nodes of " +
  `0.6.0 or earlier, it keeps its meaning only with the ACL Read on topic ${scheduleTopic}`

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

/** For `add` with `repeat` and `jobId`, which replaces the scheduler with that id, whereas BullMQ would keep both. */
export function replacementWarning(stored: JobScheduler, call: SchedulerCall): string | undefined {
  // A scheduler that is named after its id was given no name.
  const hasOtherName = call.name !== undefined && ![undefined, stored.key, call.name].includes(stored.name)
  const [before, after] = [stored, call].map(({ pattern }) => pattern && sentPatternOf(pattern, false).pattern)
  if (!hasOtherName && stored.every === call.every && before === after) return undefined
  return (
    'a repeating job replaces another one with its jobId. To replace it, use upsertJobScheduler; to keep both as in ' +
    "BullMQ, give the Queue compatibility: 'bullmq'"
  )
}
