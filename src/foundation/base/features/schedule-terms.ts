// The headers, configs and limits of scheduled delivery, which clients and nodes share. The leader of a schedule's
// partition delivers it. A schedule's key is its id, and a null value cancels it. A repeating schedule has a *rule*,
// which gives its occurrences.

import { derivedTopicName } from '../derived-topic-name.ts'
import { parsePointInTime, type TimeParseResult } from '../text/point-in-time.ts'
import { UNIQUE_JOB_ID_HEADER } from './unique-job-terms.ts'

/** When a schedule is due: epoch milliseconds as text, or RFC 3339 with an offset. */
export const DELIVER_AT_HEADER = 'chronik-deliver-at'
/** The key of the copy. Without it, the copy has no key. */
export const TARGET_KEY_HEADER = 'chronik-target-key'

/** The headers that make a schedule repeat, by the field of `RepeatRule` that each holds. */
export const REPEAT_HEADERS = {
  everyMs: 'chronik-repeat-every',
  pattern: 'chronik-repeat-pattern',
  tz: 'chronik-repeat-tz',
  limit: 'chronik-repeat-limit',
  startMs: 'chronik-repeat-start',
  endMs: 'chronik-repeat-end',
  skipIfWaiting: 'chronik-repeat-skip-if-waiting',
} as const satisfies Record<keyof RepeatRule, string>
/** Set by the leader on a repeating schedule and on its copy: the number of the occurrence, from 1. */
export const REPEAT_COUNT_HEADER = 'chronik-repeat-count'

/** It has either `everyMs` or `pattern`. */
export interface RepeatRule {
  readonly everyMs?: number | undefined
  readonly pattern?: string | undefined
  readonly tz?: string | undefined
  /** The most occurrences. */
  readonly limit?: number | undefined
  /** No occurrence is due before `startMs` or after `endMs`. */
  readonly startMs?: number | undefined
  readonly endMs?: number | undefined
  /** An occurrence is skipped while no share group has received the last one. */
  readonly skipIfWaiting?: boolean | undefined
}

export const REPEAT_EVERY_MS_MIN = 100
/** The most different cron patterns in one batch. Each takes the leader up to a millisecond. */
export const BATCH_PATTERNS_MAX = 100

/**
 * Opens a deduplication window for this id. It lasts for the TTL or, without one, until a share group has finished the
 * copy.
 */
export const DEDUPLICATION_ID_HEADER = 'chronik-deduplication-id'
export const DEDUPLICATION_TTL_HEADER = 'chronik-deduplication-ttl'
/** Set by the leader: the end of the deduplication window, in epoch milliseconds as text. */
export const DEDUPLICATION_UNTIL_HEADER = 'chronik-deduplication-until'
/**
 * With `true`, a schedule is dropped instead of replacing one with its key that is not due yet. A repeating schedule is
 * dropped only if its first occurrence has the same due time as that one.
 */
export const DEDUPLICATION_BY_KEY_HEADER = 'chronik-deduplication-by-key'
/**
 * With `true` and a null value, the record ends the deduplication window that its key's schedule has opened, unless
 * that is due. It cancels nothing.
 */
export const DEDUPLICATION_RELEASE_HEADER = 'chronik-deduplication-release'
/**
 * Set by the leader in place of `DEDUPLICATION_ID_HEADER` once the deduplication window has its own record: that
 * record's key, in hex.
 */
export const DEDUPLICATION_WINDOW_HEADER = 'chronik-deduplication-window'
export const DEDUPLICATION_ID_BYTES_MAX = 512
/** The key of the tombstone that the leader stores instead of a record that has no effect, such as a duplicate. */
export const PLACEHOLDER_KEY: Uint8Array = new Uint8Array(15).fill(0xff)

/** Set by the leader on a record that it has rewritten: a digest of the record as it was sent. */
export const SENT_DIGEST_HEADER = 'chronik-sent-digest'

/** Every record that is meant for a schedule topic has one of these, unless it is a cancellation. */
export const SCHEDULING_HEADERS: readonly string[] = [
  DELIVER_AT_HEADER,
  REPEAT_HEADERS.everyMs,
  REPEAT_HEADERS.pattern,
  DEDUPLICATION_ID_HEADER,
  UNIQUE_JOB_ID_HEADER,
]

/** On a copy: the key of its schedule. */
export const SCHEDULE_ID_HEADER = 'chronik-schedule-id'
/** On a copy: `topic/partition/offset` of its schedule. Duplicates have the same value. */
export const SCHEDULE_SOURCE_HEADER = 'chronik-schedule-source'
/** On a copy: its due time, in epoch milliseconds as text. */
export const SCHEDULE_DUE_HEADER = 'chronik-schedule-due'

export const SCHEDULE_TARGET_CONFIG = 'chronik.schedule.target.topic'
export const SCHEDULE_PAUSED_CONFIG = 'chronik.schedule.paused'
export const SCHEDULE_DELAY_MAX_CONFIG = 'chronik.schedule.delay.max.ms'
export const SCHEDULE_PENDING_MAX_CONFIG = 'chronik.schedule.pending.max'

export const SCHEDULE_ID_BYTES_MAX = 1024
export const SCHEDULE_LIST_MAX = 1000

/**
 * A partition delivers only while it is `active`. It is `linked` while it is a read-only copy of another cluster's
 * partition, and in `clock-skew` while its leader's clock differs from those of the other nodes.
 */
export type SchedulePartitionState = 'active' | 'paused' | 'linked' | 'restoring' | 'clock-skew'
/** A schedule is `held-back` while a newer record with its id waits for a transaction to end. */
export type ScheduleState = 'waiting' | 'due' | 'delivering' | 'retrying' | 'held-back'

/** 2001-01-01T00:00:00Z. An earlier time is most likely a number of seconds. */
const DELIVER_AT_MS_MIN = 978_307_200_000
const RFC_3339 =
  /^(\d{4}-\d\d-\d\d)[T ]((?:[01]\d|2[0-3]):\d\d):(\d\d)(?:\.(\d{1,3})(\d*))?(Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)$/i
const FORMATS = 'write epoch milliseconds as text, or RFC 3339 with an offset, such as 2027-01-31T12:00:00Z'
const SHOWN_LENGTH_MAX = 64
const NO_CLOCK = { nowMs: undefined, offsetMs: () => 0 }

/** Parses the value of `DELIVER_AT_HEADER`. Digits beyond milliseconds round up, so that nothing is delivered early. */
export function parseDeliverAt(text: string): TimeParseResult {
  const parsed: TimeParseResult | undefined = /^\d{1,15}$/.test(text)
    ? { ok: true, timeMs: Number(text) }
    : parseRfc3339(text)
  if (parsed === undefined) return { ok: false, message: `${quoted(text)} is not a time; ${FORMATS}` }
  if (!parsed.ok || parsed.timeMs >= DELIVER_AT_MS_MIN) return parsed
  return { ok: false, message: `${quoted(text)} is before 2001; if it counts seconds, multiply it by 1000` }
}

function parseRfc3339(text: string): TimeParseResult | undefined {
  const match = text.length > SHOWN_LENGTH_MAX ? null : RFC_3339.exec(text)
  if (match === null) return undefined
  const [, date, minute, second, thousandths = '0', finer = '', offset] = match
  // Unix time has no leap seconds, so one counts as the start of the next minute.
  const isLeap = second === '60'
  const parsed = parsePointInTime(`${date}T${minute}:${isLeap ? 59 : second}.${thousandths}${offset}`, NO_CLOCK)
  if (!parsed.ok) return parsed
  return { ok: true, timeMs: parsed.timeMs + (isLeap ? 1000 : 0) + (Number(finer) > 0 ? 1 : 0) }
}

const quoted = (text: string): string => JSON.stringify(text.slice(0, SHOWN_LENGTH_MAX))

export const SCHEDULE_TOPIC_SUFFIX = '-scheduled'

/** The schedule topic that Chronik's own clients use for `target`. */
export const scheduleTopicOf = (target: string): string => derivedTopicName(target, SCHEDULE_TOPIC_SUFFIX)
