// Builds a record batch with the outcomes of finished jobs (`base/features/job-events.ts`). It reads each job's id and
// timestamp from the queue.

import {
  formatCompletedEvent,
  type JobEvent,
  jobEventKeyOf,
  type JobIdentity,
  jobPointerKeyOf,
} from '#foundation/base/features/job-events.ts'
import { jobIdAt, jobIdOf } from '#foundation/base/features/job-ids.ts'
import { BatchBuilder } from '#foundation/records/build.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import type { DeliveryRange, RecordDelivery } from '../delivery/delivery-ranges.ts'
import type { SharePartitionId, ShareSourceReplica } from '../ports.ts'
import { readSourceFrom, sourceRecordsWithin } from '../source-records.ts'
import { DeliveryState } from '../state/share-state.ts'

export interface OutcomeRequest {
  readonly id: SharePartitionId
  readonly source: ShareSourceReplica
  /** Ascending; at least one. A job that is neither completing nor failing has been cancelled. */
  readonly ranges: readonly DeliveryRange[]
  /** The batch is closed once it reaches this size. */
  readonly bytesTarget: number
  readonly nowMs: number
}

export interface OutcomeBatch {
  readonly batch: Uint8Array
  /** The batch has an outcome for every requested offset up to and including this one. */
  readonly lastOffset: number
}

type KnownJob = Pick<JobIdentity, 'jobId' | 'jobTimestamp'>

/** Small, because priorities and retries scatter the finished jobs over the log. */
const READ_BYTES = 32 * 1024
/** No schedule gives a longer id, but a producer can set its headers. */
const JOB_ID_LENGTH_MAX = 2048

/** Builds a batch for at least one offset. Returns an error message if the jobs can't be read now. */
export async function buildOutcomes(request: OutcomeRequest): Promise<OutcomeBatch | string> {
  const { id, source, ranges, nowMs: timestampMs } = request
  const { groupId: group, partition } = id
  const builder = new BatchBuilder()
  const append = (key: string, value: string) =>
    builder.append({ key: Buffer.from(key), value: Buffer.from(value), timestampMs })
  const known = new Map<number, KnownJob>()
  let [readBelow, lastOffset] = [source.logStartOffset, -1]
  ranges: for (const [i, range] of ranges.entries()) {
    for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
      if (builder.count > 0 && builder.bytes >= request.bytesTarget) break ranges
      if (offset >= readBelow) {
        const records = await readSourceFrom(source, offset, READ_BYTES)
        if (typeof records === 'string') return records
        try {
          for (const record of sourceRecordsWithin(records, ranges.slice(i), true))
            known.set(record.offset, knownJobOf(partition, record))
        } finally {
          records.release?.()
        }
        readBelow = records.next
      }
      const place = { partition, offset }
      const { jobId, jobTimestamp } = known.get(offset) ?? { jobId: jobIdAt(place), jobTimestamp: null }
      append(jobEventKeyOf('outcome', group, place), eventOf({ jobId, group, ...place, jobTimestamp }, range.delivery))
      if (jobId !== jobIdAt(place)) append(jobPointerKeyOf(group, jobId), JSON.stringify(place))
      lastOffset = offset
    }
  }
  return { batch: builder.build(), lastOffset }
}

function knownJobOf(partition: number, { offset, timestampMs, headers }: LogRecord): KnownJob {
  const textOf = (bytes: Uint8Array | null): string =>
    Buffer.from(bytes?.subarray(0, 4 * JOB_ID_LENGTH_MAX) ?? []).toString()
  const texts = Object.fromEntries(headers.map(({ key, value }) => [textOf(key), textOf(value)]))
  const jobId = jobIdOf({ partition, offset }, texts)
  return { jobId: jobId.length > JOB_ID_LENGTH_MAX ? jobIdAt({ partition, offset }) : jobId, jobTimestamp: timestampMs }
}

function eventOf(job: JobIdentity, { state, count: attemptsMade, error: text }: RecordDelivery): string {
  if (state === DeliveryState.COMPLETING) return formatCompletedEvent(job, attemptsMade, text)
  const event: JobEvent =
    state === DeliveryState.FAILING
      ? { event: 'failed', ...job, attemptsMade, failedReason: text }
      : { event: 'removed', ...job }
  return JSON.stringify(event)
}
