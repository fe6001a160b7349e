// Checks the options of `Queue.add` that say when and how often a job runs: delay, at, jobId, repeat and deduplication.
// A job with one of them goes to the queue's schedule topic. Throws TypeError.

import { types } from 'node:util'
import { optionalIntegerArgument, refuseArgument } from '#foundation/base/arguments.ts'
import {
  DEDUPLICATION_ID_BYTES_MAX,
  parseDeliverAt,
  REPEAT_EVERY_MS_MIN,
} from '#foundation/base/features/schedule-terms.ts'
import type { ScheduleTiming } from '#clients/client/admin/schedule-records.ts'
import type { Clock } from '#foundation/env/env.ts'
import { optionsArgument, textArgument } from './options.ts'

export interface JobTiming extends ScheduleTiming {
  /** Not checked yet. */
  readonly jobId: unknown
  /** Without `ttlMs`, the id is taken until the job has finished. */
  readonly deduplication?: { readonly id: string; readonly ttlMs?: number }
  /** The job is dropped while an unfinished one has its `jobId`. */
  readonly hasUniqueJobId?: boolean
}

const REPEAT_OPTIONS = [
  'every',
  'pattern',
  'tz',
  'limit',
  'startDate',
  'endDate',
  'immediately',
  'skipIfWaiting',
  'key',
]
/** The schedule topic's own limit is lower, unless it was raised. */
const DURATION_MS_MAX = 1e14

/** Undefined for a job that goes straight to the queue. With `holdsJobId`, a delayed job holds its `jobId` too. */
export function jobTimingOf(clock: Clock, fields: Record<string, unknown>, holdsJobId = false): JobTiming | undefined {
  const timing = requestedTimingOf(clock, fields)
  if (!holdsJobId || timing === undefined || timing.repeat !== undefined || fields['jobId'] === undefined) return timing
  return {
    ...timing,
    dueMs: (timing.dueMs ?? 0) > Math.ceil(clock.nowMs()) ? timing.dueMs : undefined,
    hasUniqueJobId: true,
  }
}

function requestedTimingOf(clock: Clock, fields: Record<string, unknown>): JobTiming | undefined {
  const { jobId, repeat, deduplication, delay } = fields
  const dueMs = dueMsOf(clock, fields)
  if (repeat !== undefined) {
    if (deduplication !== undefined)
      throw new TypeError("give repeat or deduplication, not both; a scheduler's id makes it unique")
    if (dueMs !== undefined) throw new TypeError('a repeating job takes repeat.startDate instead of delay or at')
    return repeatTimingOf(clock, optionsArgument('repeat', repeat, REPEAT_OPTIONS), jobId)
  }
  if (deduplication === undefined) {
    if (dueMs !== undefined) return { jobId, dueMs }
    return jobId === undefined ? undefined : { jobId, hasUniqueJobId: true }
  }
  const settings = optionsArgument('deduplication', deduplication, ['id', 'ttl', 'extend', 'replace'])
  const id = deduplicationIdArgument(settings['id'])
  const ttlMs = durationArgument('deduplication.ttl', settings['ttl'], 1)
  const [extend, replace] = ['extend', 'replace'].map((name) => flagArgument(`deduplication.${name}`, settings[name]))
  if (!extend && !replace) {
    const hasUniqueJobId = jobId !== undefined && dueMs === undefined
    return { jobId, dueMs, deduplication: ttlMs === undefined ? { id } : { id, ttlMs }, hasUniqueJobId }
  }
  if (extend && replace && ttlMs !== undefined && delay === ttlMs && jobId === undefined)
    return { jobId: `debounce:${id}`, dueMs }
  throw new TypeError(
    'deduplication.extend and replace work only together, with a delay equal to the ttl, and without jobId',
  )
}

export function deduplicationIdArgument(value: unknown): string {
  const id = textArgument('deduplication.id', value)
  if (Buffer.byteLength(id) <= DEDUPLICATION_ID_BYTES_MAX) return id
  return refuseArgument('deduplication.id', id, `at most ${DEDUPLICATION_ID_BYTES_MAX} bytes long`)
}

/** The leader checks the pattern and the zone. */
function repeatTimingOf(clock: Clock, fields: Record<string, unknown>, jobId: unknown): JobTiming {
  const optional = <T>(name: string, check: (name: string, value: unknown) => T): T | undefined =>
    fields[name] === undefined ? undefined : check(`repeat.${name}`, fields[name])
  const repeat = {
    everyMs: durationArgument('repeat.every', fields['every'], REPEAT_EVERY_MS_MIN),
    pattern: optional('pattern', textArgument),
    tz: optional('tz', textArgument),
    limit: optionalIntegerArgument('repeat.limit', fields['limit'], 1),
    startMs: optional('startDate', timeArgument),
    endMs: optional('endDate', timeArgument),
    skipIfWaiting: optional('skipIfWaiting', flagArgument),
  }
  if ((repeat.everyMs === undefined) === (repeat.pattern === undefined))
    throw new TypeError('repeat needs either every or pattern')
  // BullMQ takes a zone with an interval too, where it changes nothing.
  if (repeat.pattern === undefined) repeat.tz = undefined
  const isImmediate = flagArgument('repeat.immediately', fields['immediately'])
  if (isImmediate && repeat.startMs !== undefined) throw new TypeError('give repeat.immediately or startDate, not both')
  const { key = jobId } = fields
  if (key !== (jobId ?? key)) throw new TypeError('repeat.key names the scheduler, so it must not differ from the id')
  return { jobId: key, repeat, dueMs: isImmediate ? Math.floor(clock.nowMs()) : undefined }
}

function dueMsOf(clock: Clock, { delay, at }: Record<string, unknown>): number | undefined {
  if (at !== undefined) {
    if (delay !== undefined) throw new TypeError('give delay or at, not both')
    return timeArgument('at', at)
  }
  if (delay === undefined) return undefined
  if (typeof delay !== 'number' || !Number.isFinite(delay) || delay < 0) {
    refuseArgument('delay', delay, 'a number of milliseconds, 0 or more')
  }
  return delay === 0 ? undefined : timeArgument('delay', clock.nowMs() + delay)
}

function durationArgument(name: string, value: unknown, min: number): number | undefined {
  if (value === undefined) return undefined
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= DURATION_MS_MAX) return value
  return refuseArgument(
    name,
    value,
    `an integer from ${min} to the schedule topic's limit, by default 366 days in milliseconds`,
  )
}

function timeArgument(name: string, value: unknown): number {
  const time = types.isDate(value) ? value.getTime() : value
  if (typeof time !== 'string' && !Number.isFinite(time)) {
    refuseArgument(name, value, 'a valid Date, epoch milliseconds, or RFC 3339 with an offset')
  }
  const parsed = parseDeliverAt(String(typeof time === 'number' ? Math.ceil(time) : time))
  if (!parsed.ok) throw new TypeError(`${name}: ${parsed.message}`)
  return parsed.timeMs
}

function flagArgument(name: string, value: unknown = false): boolean {
  return typeof value === 'boolean' ? value : refuseArgument(name, value, 'true or false')
}
