// Defines the key index of a queue's ids, and reads the records that it points to.

import { asOffset } from '#foundation/base/brand.ts'
import { JOB_ID_PREFIX, jobIdOfSchedule } from '#foundation/base/features/job-ids.ts'
import {
  type IdName,
  idNameOf,
  type QueuedIdHolder,
  UNTIL_FINISHED,
} from '#foundation/base/features/unique-job-terms.ts'
import * as header from '#foundation/records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { type BatchRecordIds, mayHaveRecordIds, recordIdsIn, RecordIdReader } from '#foundation/records/record-ids.ts'
import { appendTimeAt } from '#foundation/records/timestamps.ts'
import type { IndexedReplica, KeyIndexDefinition } from '#kafka/key-index/ports.ts'
import { checksIds } from '#kafka/partition/record-checks.ts'
import { readLocalOrRemote } from '#kafka/partition/whole-log.ts'

/** Keeps a producer's timestamp, and the end of a TTL after it, a safe integer. */
const TIME_MS_MAX = 1e14
const NO_KEYS: readonly Uint8Array[] = []

export const indexKeyOfId = (id: IdName): Uint8Array => Buffer.from(id, 'latin1')

/** The key of a job that has an id without taking it, such as the copy of a delayed job, or a redriven job. */
const indexKeyOfName = (jobId: string): Uint8Array => Buffer.from(`n${jobId}`)

/** The keys under which a job with this id may be indexed. */
export function indexKeysOfJob(jobId: string): Uint8Array[] {
  const latin1 = Buffer.from(jobId).toString('latin1')
  const taken = [idNameOf('deduplication', latin1), idNameOf('job', latin1), idNameOf('job', JOB_ID_PREFIX + latin1)]
  return [indexKeyOfName(jobId), ...taken.map(indexKeyOfId)]
}

export const idIndexDefinition = (isLevelActive: () => boolean): KeyIndexDefinition => ({
  name: 'ids',
  ignoresTransactions: true,
  // The leader knows the newest ids anyway, and a queue without ids should not pay for frequent reads.
  followDelayMs: 200,
  isEnabled: ({ config }) => checksIds(config) && isLevelActive(),
  keysOf(record) {
    if (record.headerCount === 0) return NO_KEYS
    const reader = new RecordIdReader(record)
    const ids = reader.read()
    const scheduleId = ids === undefined ? reader.scheduleId : undefined
    if (scheduleId !== undefined) return [indexKeyOfName(jobIdOfSchedule(scheduleId))]
    if (ids === undefined || ids.problem !== undefined) return NO_KEYS
    const { deduplicationId, jobId } = ids
    if (deduplicationId === undefined || jobId === undefined) return [indexKeyOfId((deduplicationId ?? jobId)!)]
    return [indexKeyOfId(deduplicationId), indexKeyOfId(jobId)]
  },
})

/** The ids that the records of a stored batch have taken. `records` saves decoding the batch. */
export function holdersIn(batch: Uint8Array, partition: number, records?: Iterable<BatchRecordIds>): QueuedIdHolder[] {
  const holders: QueuedIdHolder[] = []
  if (header.isTransactionalAt(batch, 0) || header.isControlAt(batch, 0)) return holders
  if (records === undefined && !mayHaveRecordIds(batch)) return holders
  const [baseOffset, baseMs] = [header.baseOffsetAt(batch, 0), header.baseTimestampAt(batch, 0)]
  const appendMs = appendTimeAt(batch, 0)
  try {
    for (const ids of records ?? recordIdsIn(batch, STORED_UNCOMPRESSED_BYTES_MAX)) {
      if (ids.problem !== undefined) continue
      const { deduplicationId, jobId, ttlMs, groupId } = ids
      // `records` were decoded before validation, which repairs wrong offset deltas.
      const offset = baseOffset + (records === undefined ? ids.offsetDelta : ids.index)
      const timestampMs = Math.min(Math.max(0, appendMs ?? baseMs + ids.timestampDelta), TIME_MS_MAX)
      if (jobId !== undefined)
        holders.push({ id: jobId, partition, offset, timestampMs, untilMs: UNTIL_FINISHED, groupId })
      // A TTL counts only from a leader's timestamp. A batch without one was appended while the topic checked no ids.
      const untilMs = ttlMs === undefined ? UNTIL_FINISHED : appendMs === undefined ? 0 : timestampMs + ttlMs
      if (deduplicationId !== undefined)
        holders.push({ id: deduplicationId, partition, offset, timestampMs, untilMs, groupId })
    }
  } catch (error) {
    // Only a restore or a link can append such a batch, and it holds no id.
    if (!(error instanceof BadBatchError)) throw error
  }
  return holders
}

/**
 * The holders in one read of the committed log, and the offset after it. `isTimedOnly` leaves out the batches in which no
 * TTL counts. Fails as reads of the log do.
 */
export async function readHolders(
  replica: IndexedReplica,
  { from, maxBytes, isTimedOnly = false }: { from: number; maxBytes: number; isTimedOnly?: boolean },
): Promise<{ readonly holders: QueuedIdHolder[]; readonly next: number }> {
  const read = await readLocalOrRemote(replica, { from: asOffset(from), below: replica.log.highWatermark, maxBytes })
  try {
    const holders = read.chunks.flatMap((chunk) =>
      [...header.batchPositionsIn(chunk)]
        .filter((at) => !isTimedOnly || appendTimeAt(chunk, at) !== undefined)
        .flatMap((at) => holdersIn(chunk.subarray(at, at + header.batchBytesAt(chunk, at)), replica.index)),
    )
    return { holders, next: read.next }
  } finally {
    read.release?.()
  }
}
