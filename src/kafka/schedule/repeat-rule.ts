// Computes the due times of a repeating schedule (decision 0135). The stored record is always the pending occurrence,
// and carries the rule for the one after it. An interval's *phase* is the time from which its multiples are counted.
// The functions throw InvalidScheduleError.

import { assert } from '#foundation/base/assert.ts'
import {
  DELIVER_AT_HEADER,
  REPEAT_COUNT_HEADER,
  REPEAT_EVERY_MS_MIN,
  REPEAT_HEADERS,
  type RepeatRule,
  SENT_DIGEST_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import { RECEIPT_HEADER_NAME, REDELIVERY_HEADER_NAME } from '#foundation/records/delivery-receipt.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import type { CronTimes } from './cron-times.ts'
import { InvalidScheduleError, type ScheduleHeaders } from './schedule-headers.ts'

/** The end of the year 9999. */
const END_MS_MAX = 253_402_300_799_999
/** How far a producer's "now" may be from the leader's, because of its start-up, its retries and its clock. */
const IN_TRANSIT_MS_MAX = 60_000
/**
 * A new interval whose start is at most this old has not missed its first occurrence. An older start only gives it a
 * phase.
 */
const JUST_STARTED_MS = 5000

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
    skipIfWaiting: headers.flag(names.skipIfWaiting),
  }
}

/** For a record in the log. It repeats only if a leader has checked its rule, and so given it a count. */
export function occurrenceOf(headers: ScheduleHeaders, dueMs: number): Occurrence | undefined {
  const rule = headers.has(REPEAT_COUNT_HEADER) ? repeatRuleOf(headers) : undefined
  return rule && { rule, count: headers.integer(REPEAT_COUNT_HEADER, 1)!, dueMs }
}

export interface RuleWriting {
  readonly nowMs: number
  /** The record's timestamp, by its producer's clock. */
  readonly sentMs: number
  /** The due time of the schedule that the rule replaces. */
  readonly pendingMs: number | undefined
  /** The due time that the record asks for. */
  readonly givenMs: number | undefined
}

/**
 * The first occurrence of a rule that a client has just written, or undefined if it has none left before its end.
 * Programs write their rules again at every start, which must not skip, add or postpone an occurrence. So an interval
 * that starts "now" takes the phase of the pending occurrence, which becomes its start.
 */
export function firstOccurrence(cron: CronTimes, rule: RepeatRule, writing: RuleWriting): Occurrence | undefined {
  const { everyMs, startMs = 0 } = rule
  const { nowMs, sentMs, givenMs } = writing
  const endMs = Math.min(rule.endMs ?? Infinity, END_MS_MAX)
  const startsNow = startMs <= Math.max(nowMs, sentMs) && Math.abs(nowMs - startMs) <= IN_TRANSIT_MS_MAX
  const nextMs = timeAfter(cron, rule, rule.startMs ?? nowMs, Math.max(nowMs, startMs - 1))
  if (nextMs === Infinity) throw new InvalidScheduleError(`the pattern ${JSON.stringify(rule.pattern)} matches no date`)
  if (givenMs !== undefined && givenMs < startMs) throw outside('before its start')
  const dueMs = givenMs ?? dueMsBeside(rule, writing, { nextMs, startsNow })
  if (dueMs > endMs) {
    const wasSentInTime = sentMs <= endMs && nowMs - sentMs <= IN_TRANSIT_MS_MAX
    if (givenMs === undefined && startMs <= endMs && (nowMs <= endMs || wasSentInTime)) return undefined
    throw outside('after its end')
  }
  const movesStart = givenMs === undefined && startsNow && everyMs !== undefined && (dueMs - startMs) % everyMs !== 0
  return { rule: movesStart ? { ...rule, startMs: dueMs } : rule, count: 1, dueMs }
}

/** False if `firstOccurrence` finds an occurrence at `nowMs`, whatever schedule the rule replaces. */
export function mayHaveEnded(cron: CronTimes, rule: RepeatRule, nowMs: number): boolean {
  const nextMs = timeAfter(cron, rule, rule.startMs ?? nowMs, Math.max(nowMs, (rule.startMs ?? 0) - 1))
  // Only an interval that replaces another can be due after its next time, and only if that is its start.
  const latestMs = nextMs === rule.startMs && mayMoveStart(rule, nowMs) ? nextMs + rule.everyMs! : nextMs
  return latestMs > Math.min(rule.endMs ?? Infinity, END_MS_MAX)
}

/** False if `firstOccurrence` keeps the rule's start at `nowMs`, whatever schedule the rule replaces. */
export const mayMoveStart = ({ everyMs, startMs = 0 }: RepeatRule, nowMs: number): boolean =>
  everyMs !== undefined && Math.abs(nowMs - startMs) <= IN_TRANSIT_MS_MAX

const outside = (bound: string): Error => new InvalidScheduleError(`the schedule's first occurrence would be ${bound}`)

/** The first due time, given the schedule that is being replaced. `nextMs` is the new rule's own next time. */
function dueMsBeside(
  { everyMs, startMs }: RepeatRule,
  { nowMs, pendingMs }: RuleWriting,
  { nextMs, startsNow }: { readonly nextMs: number; readonly startsNow: boolean },
): number {
  if (pendingMs === undefined) {
    if (everyMs === undefined) return nextMs
    if (startMs === undefined) return nowMs
    return startMs <= nowMs && nowMs - startMs <= JUST_STARTED_MS ? nextMs - everyMs : nextMs
  }
  if (!startsNow && pendingMs < (startMs ?? 0)) return nextMs
  if (pendingMs <= nowMs) return pendingMs
  if (everyMs === undefined) return nextMs
  // A producer's clock may be ahead.
  return Math.min(pendingMs, startsNow && nextMs === startMs ? nextMs + everyMs : nextMs)
}

/** The first occurrence after a delivery at `copiedMs`, so missed ones are skipped. Undefined if the rule has ended. */
export function nextOccurrence(cron: CronTimes, last: Occurrence, copiedMs: number): Occurrence | undefined {
  const { rule, count } = last
  if (count >= (rule.limit ?? Infinity)) return undefined
  const dueMs = timeAfter(cron, rule, rule.startMs ?? last.dueMs, Math.max(last.dueMs, copiedMs))
  assert(dueMs > last.dueMs, 'occurrences move forward')
  return dueMs > Math.min(rule.endMs ?? Infinity, END_MS_MAX) ? undefined : { rule, count: count + 1, dueMs }
}

/** A skipped occurrence does not count towards the limit. Undefined if it was the last one. */
export const occurrenceAfterSkip = (cron: CronTimes, skipped: Occurrence, nowMs: number): Occurrence | undefined =>
  nextOccurrence(cron, { ...skipped, count: skipped.count - 1 }, nowMs)

/** An interval counts from `originMs`, so a late delivery shifts no later one. */
function timeAfter(cron: CronTimes, { everyMs, pattern, tz }: RepeatRule, originMs: number, afterMs: number): number {
  if (everyMs === undefined) return cron.next(pattern!, tz, afterMs)
  return originMs + (Math.floor((afterMs - originMs) / everyMs) + 1) * everyMs
}

export function occurrenceHeaders(headers: ScheduleHeaders, { rule, dueMs, count }: Occurrence): RecordHeader[] {
  return headers.with({
    [REPEAT_HEADERS.startMs]: rule.startMs,
    [DELIVER_AT_HEADER]: dueMs,
    [REPEAT_COUNT_HEADER]: count,
    [RECEIPT_HEADER_NAME]: undefined,
    [REDELIVERY_HEADER_NAME]: undefined,
    [SENT_DIGEST_HEADER]: undefined,
  })
}
