// When a repeating schedule is due. Its record is one occurrence, and holds the rule for the next (decision 0135). The functions throw
// InvalidScheduleError.

import { assert } from '../base/assert.ts'
import {
  DELIVER_AT_HEADER,
  REPEAT_COUNT_HEADER,
  REPEAT_EVERY_MS_MIN,
  REPEAT_HEADERS,
  type RepeatRule,
} from '../base/features/schedule-terms.ts'
import { RECEIPT_HEADER_NAME, REDELIVERY_HEADER_NAME } from '../records/delivery-receipt.ts'
import type { RecordHeader } from '../records/record-cursor.ts'
import type { CronTimes } from './cron-times.ts'
import { InvalidScheduleError, type ScheduleHeaders } from './schedule-headers.ts'

/** The end of the year 9999. */
const END_MS_MAX = 253_402_300_799_999

export interface Occurrence {
  readonly rule: RepeatRule
  /** From 1. */
  readonly count: number
  readonly dueMs: number
}

/** Undefined if the schedule does not repeat. The pattern and the zone are checked when they are used. */
export function repeatRuleOf(headers: ScheduleHeaders, everyMsMax?: number): RepeatRule | undefined {
  const names = REPEAT_HEADERS
  if (!Object.values(names).some((name) => headers.has(name))) return undefined
  if (headers.has(names.everyMs) === headers.has(names.pattern)) {
    throw new InvalidScheduleError(`a repeating schedule needs either the header ${names.everyMs} or ${names.pattern}`)
  }
  if (headers.has(names.tz) && !headers.has(names.pattern)) {
    throw new InvalidScheduleError(`header ${names.tz} needs ${names.pattern}; an interval has no time zone`)
  }
  return {
    everyMs: headers.integer(names.everyMs, REPEAT_EVERY_MS_MIN, everyMsMax),
    pattern: headers.text(names.pattern),
    tz: headers.text(names.tz),
    limit: headers.integer(names.limit, 1),
    startMs: headers.time(names.startMs),
    endMs: headers.time(names.endMs),
  }
}

/** For a record in the log. It repeats only if a leader has checked its rule, and so given it a count. */
export function occurrenceOf(headers: ScheduleHeaders, dueMs: number): Occurrence | undefined {
  const rule = headers.has(REPEAT_COUNT_HEADER) ? repeatRuleOf(headers) : undefined
  return rule && { rule, count: headers.integer(REPEAT_COUNT_HEADER, 1)!, dueMs }
}

/**
 * The due time of a rule that a client has just written. `pendingMs` is that of the schedule which it replaces. Programs write their
 * rules again at every start, which must not skip, add or postpone an occurrence.
 */
export function firstDueMs(
  cron: CronTimes,
  rule: RepeatRule,
  times: { readonly nowMs: number; readonly pendingMs: number | undefined; readonly givenMs: number | undefined },
): number {
  const { everyMs, startMs = 0, endMs = END_MS_MAX } = rule
  const { nowMs, pendingMs, givenMs } = times
  let dueMs = timeAfter(cron, rule, rule.startMs ?? nowMs, Math.max(nowMs, startMs - 1))
  if (dueMs === Infinity) throw new InvalidScheduleError(`the pattern ${JSON.stringify(rule.pattern)} matches no date`)
  if (givenMs !== undefined) dueMs = givenMs
  else if (pendingMs !== undefined && pendingMs >= startMs && pendingMs <= nowMs) dueMs = pendingMs
  else if (everyMs !== undefined && rule.startMs === undefined) dueMs = Math.min(dueMs, pendingMs ?? nowMs)
  if (dueMs >= startMs && dueMs <= Math.min(endMs, END_MS_MAX)) return dueMs
  const bound = dueMs < startMs ? 'before its start' : 'after its end'
  throw new InvalidScheduleError(`the schedule's first occurrence would be ${bound}`)
}

/** The copy that was made at `copiedMs` stands for all occurrences up to then. Undefined after the last one. */
export function nextOccurrence(cron: CronTimes, last: Occurrence, copiedMs: number): Occurrence | undefined {
  const { rule, count } = last
  if (count >= (rule.limit ?? Infinity)) return undefined
  const dueMs = timeAfter(cron, rule, rule.startMs ?? last.dueMs, Math.max(last.dueMs, copiedMs))
  assert(dueMs > last.dueMs, 'occurrences move forward')
  return dueMs > Math.min(rule.endMs ?? Infinity, END_MS_MAX) ? undefined : { rule, count: count + 1, dueMs }
}

/** An interval counts from `originMs`, so a late delivery shifts no later one. */
function timeAfter(cron: CronTimes, { everyMs, pattern, tz }: RepeatRule, originMs: number, afterMs: number): number {
  if (everyMs === undefined) return cron.next(pattern!, tz, afterMs)
  return originMs + (Math.floor((afterMs - originMs) / everyMs) + 1) * everyMs
}

export function occurrenceHeaders(headers: ScheduleHeaders, { dueMs, count }: Occurrence): RecordHeader[] {
  return headers.with({
    [DELIVER_AT_HEADER]: dueMs,
    [REPEAT_COUNT_HEADER]: count,
    [RECEIPT_HEADER_NAME]: undefined,
    [REDELIVERY_HEADER_NAME]: undefined,
  })
}
