// A *release* frees an id that a job in the queue holds (law R22.7 in docs/laws.md). Workers would get any record of the
// queue, so it is stored in the schedule topic, like a deduplication window. It names one job, and ends after that job's
// TTL or when that job has finished.

import { type QueuedIdHolder, UNTIL_FINISHED } from '#foundation/base/features/unique-job-terms.ts'
import { deduplicationKeyOf, deduplicationRecordOf } from './deduplication.ts'
import { openEndAfter, openWindowRecordOf } from './open-windows.ts'
import type { ScheduleRecord } from './schedule-record.ts'

/** No UTF-8 text has this byte, and the other keys of windows begin with 0xfd to 0xff. */
const KEY_MARK = 0xfc
/** Another node's clock judges the TTL, so the release outlasts it. */
const GRACE_MS = 60_000

/** It includes the job's timestamp, because offsets are used again after a restore or a loss. */
export function releaseKeyOf({ id, partition, offset, timestampMs }: QueuedIdHolder): Uint8Array {
  const key = deduplicationKeyOf(Buffer.from(`${partition} ${offset} ${timestampMs} ${id}`, 'latin1'))
  key[0] = KEY_MARK
  return key
}

export function releaseRecordOf(holder: QueuedIdHolder, nowMs: number): ScheduleRecord {
  const { partition, offset, untilMs, groupId } = holder
  const key = releaseKeyOf(holder)
  if (untilMs !== UNTIL_FINISHED) return deduplicationRecordOf(key, untilMs + GRACE_MS)
  const owner = { key, groupId, copy: { partition, offset, dueMs: -1 } }
  return openWindowRecordOf({ key, untilMs: openEndAfter(undefined, nowMs) }, owner)
}
