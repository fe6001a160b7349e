// The stored form of an id that stays taken until its job has finished (decision 0171).
//
// Such an id is an open-ended deduplication window. Its end is stored as a time that no clock reaches, plus the time at
// which it was opened. The window starts in the schedule's headers, and later gets its own record. That record names
// the window's owner: the schedule's key, the share group that must finish the job, and the position of the copy once
// there is one.

import {
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_UNTIL_HEADER,
  DEDUPLICATION_WINDOW_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import { UNIQUE_GROUP_HEADER, UNIQUE_WINDOWS_HEADER } from '#foundation/base/features/unique-job-terms.ts'
import { deduplicationKeyOf, deduplicationRecordOf } from './deduplication.ts'
import { type LastCopy, lastCopyHeaderOf, lastCopyIn } from './last-copy.ts'
import { scheduleHeader, ScheduleHeaders } from './schedule-headers.ts'
import type { ScheduleRecord } from './schedule-record.ts'
import type { OwnedDeduplication } from './deduplication-owners.ts'

/** Above the end of every deduplication window with a TTL, and with room for the time in 15 digits. */
const OPEN_END_MS = 9e14
/** How long after its opening the leader first looks whether a deduplication window's job has finished. */
const FIRST_CHECK_MS = 1000
/**
 * The first byte of a job id's key. Deduplication ids have 0xff, and `last-copy.ts` uses 0xfe. No UTF-8 text has these
 * bytes.
 */
const JOB_ID_KEY_MARK = 0xfd
const OWNER_HEADER = 'chronik-unique-owner'
const WINDOW_KEY_HEX = /^f[df][0-9a-f]{28}$/
/** One for the job's id, and one for its deduplication id. */
const WINDOWS_PER_JOB_MAX = 2

export interface DeduplicationOwner {
  /** The key of the job's schedule. */
  readonly key: Uint8Array
  readonly groupId: string
  readonly copy: LastCopy | undefined
}

export const isOpenEnded = (untilMs: number): boolean => untilMs >= OPEN_END_MS

/**
 * The end for a new deduplication window. It is above that of the id's previous window, even within one millisecond.
 */
export const openEndAfter = (previousMs: number | undefined, nowMs: number): number =>
  Math.max(OPEN_END_MS + Math.floor(nowMs), (previousMs ?? 0) + 1)

/** When the leader ends the deduplication window or, if it is open-ended, first checks its job. */
export const deduplicationWakeMsOf = (untilMs: number): number =>
  isOpenEnded(untilMs) ? untilMs - OPEN_END_MS + FIRST_CHECK_MS : untilMs

export function jobIdKeyOf(jobId: Uint8Array): Uint8Array {
  const key = deduplicationKeyOf(jobId)
  key[0] = JOB_ID_KEY_MARK
  return key
}

/** The value of `UNIQUE_WINDOWS_HEADER`. Undefined if there are none. */
export const formatOpenWindows = (windows: readonly OwnedDeduplication[]): string | undefined =>
  windows.map(({ key, untilMs }) => `${Buffer.from(key).toString('hex')}:${untilMs}`).join(' ') || undefined

/** Leaves out what is malformed. */
export function parseOpenWindows(text: string): OwnedDeduplication[] {
  return text.split(' ', WINDOWS_PER_JOB_MAX).flatMap((part) => {
    const [hex = '', until = ''] = part.split(':', 2)
    const isValid = WINDOW_KEY_HEX.test(hex) && /^9\d{14}$/.test(until)
    return isValid ? [{ key: Buffer.from(hex, 'hex'), untilMs: Number(until) }] : []
  })
}

/** The open-ended windows that a stored schedule has opened, including one that has moved to its own record. */
export function openWindowsOf(headers: ScheduleHeaders): OwnedDeduplication[] {
  const listed = headers.text(UNIQUE_WINDOWS_HEADER)
  const windows = listed === undefined ? [] : parseOpenWindows(listed)
  const until = headers.text(DEDUPLICATION_UNTIL_HEADER)
  if (!isOpenEnded(Number(until))) return windows
  const id = headers.bytes(DEDUPLICATION_ID_HEADER)
  const hex = id ? Buffer.from(deduplicationKeyOf(id)).toString('hex') : headers.text(DEDUPLICATION_WINDOW_HEADER)
  return [...windows, ...parseOpenWindows(`${hex}:${until}`)].slice(0, WINDOWS_PER_JOB_MAX)
}

export function openWindowRecordOf({ key, untilMs }: OwnedDeduplication, owner: DeduplicationOwner): ScheduleRecord {
  const record = deduplicationRecordOf(key, untilMs)
  const headers = [
    ...record.headers,
    { key: Buffer.from(OWNER_HEADER), value: owner.key },
    scheduleHeader(UNIQUE_GROUP_HEADER, owner.groupId),
    ...(owner.copy === undefined ? [] : [lastCopyHeaderOf(owner.copy)]),
  ]
  return { ...record, headers }
}

/** For a deduplication window's own record. Undefined if it names no job. */
export function ownerIn(record: ScheduleRecord): DeduplicationOwner | undefined {
  const headers = new ScheduleHeaders(record.headers)
  const key = headers.bytes(OWNER_HEADER)
  return key && { key, groupId: headers.text(UNIQUE_GROUP_HEADER) ?? '', copy: lastCopyIn(record) }
}
