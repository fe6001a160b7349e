// Implements `skipIfWaiting` (decision 0166). With this option, an occurrence is skipped while no share group has
// received the last copy.
//
// The leader stores that copy's position in a record with a key of its own, so that it survives when a client writes
// the schedule again. The record expires like a deduplication window, and so is kept in the index `windows`.

import { DEDUPLICATION_UNTIL_HEADER } from '#foundation/base/features/schedule-terms.ts'
import type { Timers } from '#foundation/env/env.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { deduplicationKeyOf } from './deduplication.ts'
import type { DueSchedule } from './due-schedule.ts'
import type { PlacedCopy, ScheduleCluster, ScheduleReplica, TargetTopic } from './ports.ts'
import { readSchedules } from './read-schedules.ts'
import { scheduleHeader, ScheduleHeaders } from './schedule-headers.ts'
import type { ScheduleIndex } from './schedule-index.ts'
import type { ScheduleRecord } from './schedule-record.ts'
import { digestOfId } from './schedule-ref.ts'

/** `partition offset dueMs`. */
const PLACE_HEADER = 'chronik-last-copy'
/** A deduplication window's key begins with 0xff. No UTF-8 text has either byte. */
const KEY_MARK = 0xfe
/**
 * How long the record outlasts the next due time, for outages and pauses. Each occurrence renews it, also a skipped
 * one.
 */
const GRACE_MS = 7 * 86_400_000
const COPIES_PER_CALL_MAX = 100

export interface LastCopy {
  readonly partition: number
  readonly offset: number
  /** -1 for a job that was added to the queue directly. */
  readonly dueMs: number
}

export function lastCopyKeyOf(id: Uint8Array): Uint8Array {
  const key = deduplicationKeyOf(id)
  key[0] = KEY_MARK
  return key
}

export const lastCopyHeaderOf = ({ partition, offset, dueMs }: LastCopy): RecordHeader =>
  scheduleHeader(PLACE_HEADER, `${partition} ${offset} ${dueMs}`)

export function lastCopyRecordOf(id: Uint8Array, copy: LastCopy, nextMs: number): ScheduleRecord {
  const headers = [scheduleHeader(DEDUPLICATION_UNTIL_HEADER, nextMs + GRACE_MS), lastCopyHeaderOf(copy)]
  return { key: lastCopyKeyOf(id), value: new Uint8Array(0), headers }
}

export function lastCopyIn({ headers }: ScheduleRecord): LastCopy | undefined {
  const match = /^(\d{1,9}) (\d{1,15}) (\d{1,15}|-1)$/.exec(new ScheduleHeaders(headers).text(PLACE_HEADER) ?? '')
  return match === null ? undefined : { partition: Number(match[1]), offset: Number(match[2]), dueMs: Number(match[3]) }
}

export interface Backlog {
  /** The occurrences to skip, with the copy that waits. */
  readonly waiting: Map<DueSchedule, LastCopy>
  /** The occurrences that must be tried again, because the state of their last copy is not known. */
  readonly unknown: Set<DueSchedule>
}

export interface BacklogSources {
  readonly timers: Timers
  readonly cluster: Pick<ScheduleCluster, 'areWaiting'>
  readonly log: Pick<ScheduleReplica['log'], 'read' | 'highWatermark'>
  readonly windows: Pick<ScheduleIndex, 'newestOf'>
}

/** An occurrence that is in neither part of the result is to be delivered. */
export async function backlogOf(
  items: readonly DueSchedule[],
  target: Pick<TargetTopic, 'topicId' | 'partitionCount'>,
  { timers, cluster, log, windows }: BacklogSources,
): Promise<Backlog> {
  const backlog: Backlog = { waiting: new Map(), unknown: new Set() }
  const noted = items.flatMap((entry) => {
    const newest = windows.newestOf(digestOfId(lastCopyKeyOf(entry.record.key!)))
    return newest === undefined ? [] : [{ schedule: entry, offset: newest.offset }]
  })
  const asked: (PlacedCopy & LastCopy & { readonly schedule: DueSchedule })[] = []
  await readSchedules(log, timers, noted, ({ schedule }, read) => {
    const last = typeof read === 'object' ? lastCopyIn(read) : undefined
    if (typeof read !== 'object') backlog.unknown.add(schedule)
    // If the last copy is of this same occurrence, deliver it: the target's leader finds the copy, and appends no
    // second one.
    else if (last !== undefined && last.dueMs !== schedule.ref.dueMs && last.partition < target.partitionCount)
      asked.push({ ...last, id: schedule.record.key!, schedule })
    return true
  })
  const ask = async ([partition, all]: [number, typeof asked]): Promise<void> => {
    for (let from = 0; from < all.length; from += COPIES_PER_CALL_MAX) {
      const copies = all.slice(from, from + COPIES_PER_CALL_MAX)
      const areWaiting = await cluster.areWaiting({ topicId: target.topicId, partition, copies })
      if (areWaiting === undefined) return all.slice(from).forEach(({ schedule }) => backlog.unknown.add(schedule))
      for (const [i, copy] of copies.entries()) if (areWaiting[i] === true) backlog.waiting.set(copy.schedule, copy)
    }
  }
  await Promise.all(
    Array.from(
      Map.groupBy(asked, ({ partition }) => partition),
      ask,
    ),
  )
  return backlog
}
