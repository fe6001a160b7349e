// Adjusts a job's id and times for the option `compatibility: 'bullmq'`, where an option of the BullMQ library has
// another meaning in Chronik (decision 0167). `verify/jobs/bullmq/main.ts` compares the results with BullMQ's. Throws
// TypeError.

// oxlint-disable-next-line no-restricted-imports -- a hash is a pure function
import { hash } from 'node:crypto'
import type { JobTiming } from './job-timing.ts'
import type { JobScheduler } from './types.ts'

/** The broker refuses times before 2001, so an interval that counts from the Unix epoch starts just after this time. */
const LONG_AGO_MS = 1e12

export interface BullMqCall {
  /** Otherwise the call is `add`. */
  readonly isUpsert: boolean
  /** The options of `add`. */
  readonly fields: Record<string, unknown>
  readonly nowMs: number
  readonly timeZone: string
  /** The scheduler that the call replaces. */
  readonly existing: JobScheduler | undefined
}

export function bullMqTimingOf(timing: JobTiming, call: BullMqCall): JobTiming {
  if (timing.repeat === undefined) return delayedTimingOf(timing, call)
  const { everyMs, pattern, tz, startMs } = timing.repeat
  const jobId = call.isUpsert ? timing.jobId : repeatKeyOf(timing, call.fields)
  const repeat = { ...timing.repeat, skipIfWaiting: timing.repeat.skipIfWaiting ?? true }
  // BullMQ ignores a repeating job that `add` has added before.
  const yieldsToPending = !call.isUpsert && (call.fields['repeat'] as { key?: unknown }).key === undefined
  if (pattern !== undefined) {
    refuseAmbiguousPattern(pattern)
    const zone = tz ?? (call.timeZone === 'UTC' ? undefined : call.timeZone)
    // BullMQ looks for the first match after the start, and patterns match only whole seconds.
    const afterMs = startMs !== undefined && startMs % 1000 === 0 ? startMs + 1 : startMs
    return { ...timing, jobId, yieldsToPending, repeat: { ...repeat, tz: zone, startMs: afterMs } }
  }
  const { dueMs, ...start } = (call.isUpsert ? schedulerStartOf : alignedStartOf)(everyMs!, timing, call)
  return {
    jobId,
    yieldsToPending,
    repeat: { ...repeat, ...start },
    dueMs: (dueMs ?? 0) > (repeat.endMs ?? Infinity) ? undefined : dueMs,
  }
}

/** For these forms, BullMQ's cron library chooses other days than cron does. */
export function refuseAmbiguousPattern(pattern: string): void {
  const [day = '*', , weekday = '*'] = pattern.trim().split(/\s+/).slice(-3)
  const [, first, last = '31'] = /^(\d+)(?:-(\d+)(?:\/1)?|\/1)$/.exec(day) ?? []
  const days = /^([*?]|\*\/1)$/.test(day) ? 31 : Number(last) - Number(first ?? last) + 1
  const isAmbiguous =
    /[^*]\//.test(weekday) ||
    (days < 31 && (weekday.includes('#') || weekday === '1-7' || (days >= 28 && !/^[*?]$/.test(weekday))))
  if (!isAmbiguous) return
  throw new TypeError(
    `BullMQ reads the days of "${pattern}" in a way of its own; list the weekdays, and use * for the day or the weekday`,
  )
}

function delayedTimingOf(timing: JobTiming, { fields, nowMs }: BullMqCall): JobTiming {
  if (fields['jobId'] === undefined) return timing
  return { ...timing, dueMs: (timing.dueMs ?? 0) > Math.ceil(nowMs) ? timing.dueMs : undefined, hasUniqueJobId: true }
}

interface IntervalStart {
  readonly startMs: number | undefined
  readonly dueMs?: number | undefined
}

/**
 * An unchanged interval keeps its next job, whatever its start. A new or changed one begins now, unless its start is
 * ahead.
 */
function schedulerStartOf(everyMs: number, { repeat }: JobTiming, { existing, nowMs }: BullMqCall): IntervalStart {
  if (existing?.every === everyMs)
    return { startMs: undefined, dueMs: existing.next > nowMs + everyMs ? existing.next : undefined }
  if ((repeat!.startMs ?? 0) > nowMs) return { startMs: repeat!.startMs }
  return { startMs: undefined, dueMs: existing && Math.floor(nowMs) }
}

/** With `add`, BullMQ runs an interval at its multiples since the Unix epoch. */
function alignedStartOf(everyMs: number, { repeat, dueMs }: JobTiming, { existing, nowMs }: BullMqCall): IntervalStart {
  if ((repeat!.startMs ?? dueMs) !== undefined)
    throw new TypeError('repeat.every counts from the epoch; for startDate or immediately, use upsertJobScheduler')
  const slotAfter = (ms: number): number => (Math.floor(ms / everyMs) + 1) * everyMs
  const isChanged = existing !== undefined && existing.every !== everyMs
  return { startMs: slotAfter(LONG_AGO_MS), dueMs: isChanged ? slotAfter(nowMs) : undefined }
}

/** For `add`, a `jobId` is only one of the things that tell repeating jobs apart. */
function repeatKeyOf({ repeat }: JobTiming, fields: Record<string, unknown>): unknown {
  const { everyMs, pattern, endMs } = repeat!
  const { key, tz } = fields['repeat'] as Record<string, unknown>
  return (
    key ?? hash('sha256', JSON.stringify([fields['name'], fields['jobId'], endMs, tz, pattern ?? everyMs])).slice(0, 32)
  )
}
