// How an id is stored that stays taken until its job has finished (decision 0171). It is a deduplication window with an open end: a time
// that no clock reaches, plus the time at which it was opened. The window's own record names the job, and later the place of its copy.

import {
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_UNTIL_HEADER,
  DEDUPLICATION_WINDOW_HEADER,
} from '../base/features/schedule-terms.ts'
import { UNIQUE_GROUP_HEADER, UNIQUE_WINDOWS_HEADER } from '../base/features/unique-job-terms.ts'
import { windowKeyOf, windowRecordOf } from './deduplication.ts'
import { type LastCopy, lastCopyHeaderOf, lastCopyIn } from './last-copy.ts'
import { scheduleHeader, ScheduleHeaders } from './schedule-headers.ts'
import type { ScheduleRecord } from './schedule-record.ts'
import type { OwnedWindow } from './window-owners.ts'

/** Above the end of every window with a TTL, and with room for the time in 15 digits. */
const OPEN_END_MS = 9e14
/** How long after its opening the leader first looks whether a window's job has finished. */
const FIRST_CHECK_MS = 1000
/** Job ids are apart from deduplication ids (0xff) and from last copies (0xfe). No UTF-8 text has this byte. */
const JOB_ID_KEY_MARK = 0xfd
const OWNER_HEADER = 'chronik-unique-owner'
const WINDOW_KEY_HEX = /^f[df][0-9a-f]{28}$/
/** One for the job's id, and one for its deduplication id. */
const WINDOWS_PER_JOB_MAX = 2

export interface WindowOwner {
  /** The key of the job's schedule. */
  readonly key: Uint8Array
  readonly groupId: string
  readonly copy: LastCopy | undefined
}

export const isOpenEnded = (untilMs: number): boolean => untilMs >= OPEN_END_MS

/** It differs from the end of the id's previous window, also within one millisecond. */
export const openEndAfter = (previousMs: number | undefined, nowMs: number): number =>
  Math.max(OPEN_END_MS + Math.floor(nowMs), (previousMs ?? 0) + 1)

/** When a window needs the leader's attention. */
export const windowWakeMsOf = (untilMs: number): number =>
  isOpenEnded(untilMs) ? untilMs - OPEN_END_MS + FIRST_CHECK_MS : untilMs

export function jobIdKeyOf(jobId: Uint8Array): Uint8Array {
  const key = windowKeyOf(jobId)
  key[0] = JOB_ID_KEY_MARK
  return key
}

/** The value of `UNIQUE_WINDOWS_HEADER`. Undefined if there are none. */
export const formatOpenWindows = (windows: readonly OwnedWindow[]): string | undefined =>
  windows.map(({ key, untilMs }) => `${Buffer.from(key).toString('hex')}:${untilMs}`).join(' ') || undefined

/** Leaves out what is malformed. */
export function parseOpenWindows(text: string): OwnedWindow[] {
  return text.split(' ', WINDOWS_PER_JOB_MAX).flatMap((part) => {
    const [hex = '', until = ''] = part.split(':', 2)
    const isValid = WINDOW_KEY_HEX.test(hex) && /^9\d{14}$/.test(until)
    return isValid ? [{ key: Buffer.from(hex, 'hex'), untilMs: Number(until) }] : []
  })
}

/** The open-ended windows of a stored schedule, also one that it was separated from. */
export function openWindowsOf(headers: ScheduleHeaders): OwnedWindow[] {
  const listed = headers.text(UNIQUE_WINDOWS_HEADER)
  const windows = listed === undefined ? [] : parseOpenWindows(listed)
  const until = headers.text(DEDUPLICATION_UNTIL_HEADER)
  if (!isOpenEnded(Number(until))) return windows
  const id = headers.bytes(DEDUPLICATION_ID_HEADER)
  const hex = id ? Buffer.from(windowKeyOf(id)).toString('hex') : headers.text(DEDUPLICATION_WINDOW_HEADER)
  return [...windows, ...parseOpenWindows(`${hex}:${until}`)].slice(0, WINDOWS_PER_JOB_MAX)
}

export function openWindowRecordOf({ key, untilMs }: OwnedWindow, owner: WindowOwner): ScheduleRecord {
  const record = windowRecordOf(key, untilMs)
  const headers = [
    ...record.headers,
    { key: Buffer.from(OWNER_HEADER), value: owner.key },
    scheduleHeader(UNIQUE_GROUP_HEADER, owner.groupId),
    ...(owner.copy === undefined ? [] : [lastCopyHeaderOf(owner.copy)]),
  ]
  return { ...record, headers }
}

/** For a window's own record. Undefined if it names no job. */
export function ownerIn(record: ScheduleRecord): WindowOwner | undefined {
  const headers = new ScheduleHeaders(record.headers)
  const key = headers.bytes(OWNER_HEADER)
  return key && { key, groupId: headers.text(UNIQUE_GROUP_HEADER) ?? '', copy: lastCopyIn(record) }
}
