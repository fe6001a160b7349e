// Lists the deduplication ids and unique job ids in a batch that is produced to a schedule topic. Some deduplication
// windows last until their job has finished, so the leader must look those jobs up before it decides on the batch.

import { DEDUPLICATION_ID_HEADER } from '#foundation/base/features/schedule-terms.ts'
import { UNIQUE_JOB_ID_HEADER } from '#foundation/base/features/unique-job-terms.ts'
import { BadBatchError, recordsOf, TooManyPartsError } from '#foundation/records/read.ts'
import { deduplicationKeyOf } from './deduplication.ts'
import { jobIdKeyOf } from './open-windows.ts'
import { BATCH_PARTS_MAX } from './schedule-check.ts'
import { ScheduleHeaders } from './schedule-headers.ts'
import { hasFurtherHeaders } from './schedule-record.ts'
import { digestOfId } from './schedule-ref.ts'

/**
 * The distinct digests of the deduplication windows' keys, or undefined if the batch can't be decoded. The batch has
 * not been validated, and may decompress to `bytesMax`.
 */
export function deduplicationDigestsIn(batch: Uint8Array, bytesMax: number): Int32Array[] | undefined {
  if (batch.length > bytesMax) return undefined
  const digests = new Map<string, Int32Array>()
  try {
    for (const record of recordsOf(batch, 0, bytesMax, BATCH_PARTS_MAX)) {
      if (record.value === null || !hasFurtherHeaders(record)) continue
      const headers = new ScheduleHeaders(record.headers)
      const [id, jobId] = [headers.bytes(DEDUPLICATION_ID_HEADER), headers.bytes(UNIQUE_JOB_ID_HEADER)]
      for (const key of [id && deduplicationKeyOf(id), jobId && jobIdKeyOf(jobId)]) {
        const digest = key && digestOfId(key)
        if (digest !== undefined) digests.set(digest.join(), digest)
      }
    }
  } catch (error) {
    if (error instanceof BadBatchError || error instanceof TooManyPartsError) return undefined
    throw error
  }
  return [...digests.values()]
}
