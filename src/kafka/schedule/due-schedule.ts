// Builds the records that the leader of a schedule topic writes when it delivers a schedule. Once the copy is
// committed, a *successor* ends the schedule: its tombstone, or its next occurrence if it repeats. The successor has a
// receipt.
//
// A deduplication window is first stored in the headers of the schedule that opened it, and needs a record of its own
// before compaction removes that schedule.

import {
  DEDUPLICATION_ID_HEADER,
  DEDUPLICATION_TTL_HEADER,
  DEDUPLICATION_UNTIL_HEADER,
  DEDUPLICATION_WINDOW_HEADER,
  SENT_DIGEST_HEADER,
} from '#foundation/base/features/schedule-terms.ts'
import { UNIQUE_GROUP_HEADER } from '#foundation/base/features/unique-job-terms.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import type { RecordToAppend } from '#foundation/records/build.ts'
import { type DeliveryReceipt, receiptHeader } from '#foundation/records/delivery-receipt.ts'
import type { CronTimes } from './cron-times.ts'
import { deduplicationKeyOf, deduplicationRecordOf } from './deduplication.ts'
import { type LastCopy, lastCopyRecordOf } from './last-copy.ts'
import { isOpenEnded, openWindowRecordOf, openWindowsOf } from './open-windows.ts'
import type { ScheduleReplica } from './ports.ts'
import { nextOccurrence, type Occurrence, occurrenceAfterSkip, occurrenceHeaders, occurrenceOf } from './repeat-rule.ts'
import { ScheduleHeaders } from './schedule-headers.ts'
import type { ScheduleIndex } from './schedule-index.ts'
import {
  batchBytesMaxOf,
  bytesInBatch,
  copyOfSchedule,
  hasFurtherHeaders,
  type ScheduleRecord,
} from './schedule-record.ts'
import type { OwnedDeduplication } from './deduplication-owners.ts'
import { digestOfId, type ScheduleRef } from './schedule-ref.ts'

/** No leader can have copied a schedule that is due this far ahead, so it may be written again at another offset. */
const UNSENT_MS = 60_000

export interface DueSchedule {
  readonly ref: ScheduleRef
  readonly record: ScheduleRecord
  readonly copy: RecordToAppend
  readonly bytes: number
  /**
   * Set if the schedule must be copied only once, because it repeats or is deduplicated. If the copy has no key, these
   * bytes are hashed in its place, so that every attempt chooses the same target partition.
   */
  readonly route?: Uint8Array
  readonly occurrence?: Occurrence
  /** The deduplication window that the schedule has opened, while that is stored in the schedule's headers. */
  readonly window?: OwnedDeduplication
  /** The deduplication windows that stay open until this group has finished the copy. */
  readonly unique?: { readonly windows: readonly OwnedDeduplication[]; readonly groupId: string }
}

/** A record that the leader appends only if `ref` is still the newest record of its id in `index`. */
export interface ConditionalRecord {
  readonly index: ScheduleIndex
  readonly ref: ScheduleRef
  readonly record: RecordToAppend
  readonly bytes: number
}

type CopyInTopic = LastCopy & Pick<DeliveryReceipt, 'topicId'>

export function conditionalRecord(
  index: ScheduleIndex,
  ref: ScheduleRef,
  { key, value, headers }: ScheduleRecord,
  timestampMs: number,
): ConditionalRecord {
  const record = { key, value, headers, timestampMs }
  return { index, ref, record, bytes: bytesInBatch(record) }
}

/** `record` must have a key. Throws InvalidScheduleError. */
export function dueScheduleOf(replica: ScheduleReplica, ref: ScheduleRef, record: ScheduleRecord): DueSchedule {
  const source = { topic: replica.topic, partition: replica.index, offset: ref.offset, dueMs: ref.dueMs }
  const copy = copyOfSchedule(record, source, 0)
  const due = { ref, record, copy, bytes: bytesInBatch(copy) }
  if (!hasFurtherHeaders(record)) return due
  const headers = new ScheduleHeaders(record.headers)
  const route = (): Uint8Array => Buffer.concat([record.key!, Buffer.from(String(ref.dueMs))])
  const occurrence = occurrenceOf(headers, ref.dueMs)
  if (occurrence !== undefined) return { ...due, route: route(), occurrence }
  const [id, untilMs] = [headers.bytes(DEDUPLICATION_ID_HEADER), headers.time(DEDUPLICATION_UNTIL_HEADER)]
  const windows = openWindowsOf(headers)
  if (untilMs === undefined && windows.length === 0) return due
  return {
    ...due,
    route: route(),
    ...(id !== undefined && untilMs !== undefined && { window: { key: deduplicationKeyOf(id), untilMs } }),
    ...(windows.length > 0 && { unique: { windows, groupId: headers.text(UNIQUE_GROUP_HEADER) ?? '' } }),
  }
}

/**
 * The records that end a delivered schedule. The last is its next occurrence, or else its tombstone. Throws
 * InvalidScheduleError if this node can't evaluate the rule.
 */
export function successorsOf(
  schedule: DueSchedule,
  receipt: DeliveryReceipt,
  cron: CronTimes,
  copiedMs: number,
): ScheduleRecord[] {
  const next = schedule.occurrence && nextOccurrence(cron, schedule.occurrence, copiedMs)
  return recordsUpTo(schedule, next, { ...receipt, dueMs: schedule.ref.dueMs })
}

/**
 * Like `successorsOf`, for an occurrence that is skipped because no worker has received the earlier copy `waiting`. The
 * receipt names that copy, so a restore or a failover that lacks it delivers the occurrence.
 */
export function successorsOfSkipped(
  schedule: DueSchedule,
  waiting: CopyInTopic,
  cron: CronTimes,
  nowMs: number,
): ScheduleRecord[] {
  return recordsUpTo(schedule, occurrenceAfterSkip(cron, schedule.occurrence!, nowMs), waiting)
}

function recordsUpTo(
  { record, occurrence, ref }: DueSchedule,
  next: Occurrence | undefined,
  lastCopy: CopyInTopic,
): ScheduleRecord[] {
  const receipt = receiptHeader({ ...lastCopy, scheduleOffset: ref.offset })
  const successor =
    next === undefined
      ? { key: record.key, value: null, headers: [receipt] }
      : { ...record, headers: [...occurrenceHeaders(new ScheduleHeaders(record.headers), next), receipt] }
  if (occurrence?.rule.skipIfWaiting !== true) return [successor]
  return [lastCopyRecordOf(record.key!, lastCopy, next?.dueMs ?? ref.dueMs), successor]
}

/** The record that keeps the schedule's deduplication window open after compaction has removed the schedule. */
function keptWindowOf(
  { ref, window, unique, record }: DueSchedule,
  windows: ScheduleIndex,
  nowMs: number,
): ConditionalRecord | undefined {
  if (window === undefined) return undefined
  const { key, untilMs } = window
  const kept =
    unique !== undefined && isOpenEnded(untilMs)
      ? openWindowRecordOf(window, { key: record.key!, groupId: unique.groupId, copy: undefined })
      : deduplicationRecordOf(key, untilMs)
  return conditionalRecord(windows, { ...ref, digest: digestOfId(key) }, kept, nowMs)
}

/**
 * The records of a delivered schedule's deduplication windows. They must precede its tombstone, or its ids would look
 * free.
 */
export function deduplicationsAfterCopy(
  schedule: DueSchedule,
  { partition, offset }: Pick<LastCopy, 'partition' | 'offset'>,
  windows: ScheduleIndex,
  nowMs: number,
): ConditionalRecord[] {
  const { ref, window, unique, record } = schedule
  const records = window === undefined || isOpenEnded(window.untilMs) ? [] : [keptWindowOf(schedule, windows, nowMs)!]
  if (unique === undefined) return records
  const owner = { key: record.key!, groupId: unique.groupId, copy: { partition, offset, dueMs: ref.dueMs } }
  for (const open of unique.windows) {
    const digest = digestOfId(open.key)
    const newest = windows.newestOf(digest)
    if (newest?.dueMs !== open.untilMs) continue
    records.push(conditionalRecord(windows, { ...ref, ...newest, digest }, openWindowRecordOf(open, owner), nowMs))
  }
  return records
}

/**
 * Gives a delayed schedule's deduplication window its own record, and rewrites the schedule without it where that is
 * safe. While they share a record, compaction ties them together: removing a cancelled schedule would lose its window,
 * and removing an ended window's tombstone would let the schedule open it again.
 */
export function separationOf(
  schedule: DueSchedule,
  partition: { readonly replica: ScheduleReplica; readonly index: ScheduleIndex; readonly windows: ScheduleIndex },
  nowMs: number,
): ConditionalRecord[] {
  const window = keptWindowOf(schedule, partition.windows, nowMs)
  if (window === undefined) return []
  const headers = new ScheduleHeaders(schedule.record.headers).with({
    [DEDUPLICATION_ID_HEADER]: undefined,
    [DEDUPLICATION_TTL_HEADER]: undefined,
    [SENT_DIGEST_HEADER]: undefined,
    [DEDUPLICATION_WINDOW_HEADER]: Buffer.from(schedule.window!.key).toString('hex'),
  })
  const alone = conditionalRecord(partition.index, schedule.ref, { ...schedule.record, headers }, nowMs)
  const fits = BATCH_HEADER_BYTES + alone.bytes <= batchBytesMaxOf(partition.replica.config)
  return fits && schedule.ref.dueMs > nowMs + UNSENT_MS ? [window, alone] : [window]
}
