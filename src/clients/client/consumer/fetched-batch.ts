// The batches of a fetch response that hold records for a consumer. Records are decoded only on demand, so that a caller
// that handles them one by one never holds more than one.

import type { AbortedTransactionStart } from '#foundation/records/aborted-batch-filter.ts'
import * as header from '#foundation/records/batch-header.ts'
import { type LogRecord, RecordReader } from '#foundation/records/read.ts'
import type { TopicPartition } from '../partition-offsets.ts'
import { committedBatchesOf } from '../reader/batch-walk.ts'

export interface ConsumedRecord extends LogRecord, TopicPartition {
  /** True if the broker has set the timestamp. Absent for a share group's record. */
  readonly isLogAppendTime?: boolean
}

export interface ConsumedBatch extends TopicPartition {
  /** One batch with a valid CRC. */
  readonly bytes: Uint8Array
  /** The consumer's position. The batch may begin before it, because batches are fetched whole. */
  readonly fromOffset: number
}

/** The records are views of the response, so a caller that keeps them should copy them. Throws BadBatchError. */
export function* recordsOfBatch({ topic, partition, bytes, fromOffset }: ConsumedBatch): Generator<ConsumedRecord> {
  const isLogAppendTime = header.isLogAppendTimeAt(bytes, 0)
  const reader = new RecordReader(bytes, 0)
  for (let hasRecord = reader.seek(fromOffset); hasRecord; hasRecord = reader.next()) {
    const { offset, timestampMs, exactTimestamp, key, value, headers } = reader.record()
    const record = { topic, partition, offset, timestampMs, isLogAppendTime, key, value, headers }
    yield exactTimestamp === undefined ? record : { ...record, exactTimestamp }
  }
}

export type BatchReader<T> = (batches: readonly ConsumedBatch[]) => T

export const recordsOfBatches: BatchReader<ConsumedRecord[]> = (batches) =>
  batches.flatMap((batch) => [...recordsOfBatch(batch)])

/** Like `committedBatchesOf`, but decodes the records from `offset` on. `partsMax` limits a batch's records and headers. */
export function decodeRecordsFromOffset(
  bytes: Uint8Array,
  offset: number,
  { partsMax, aborted }: { readonly partsMax?: number; readonly aborted?: readonly AbortedTransactionStart[] } = {},
): { records: LogRecord[]; next: number | undefined } {
  const { batches, next } = committedBatchesOf({ bytes, aborted }, offset)
  const records: LogRecord[] = []
  for (const batch of batches) {
    const reader = new RecordReader(batch, 0, undefined, partsMax)
    for (let hasRecord = reader.seek(offset); hasRecord; hasRecord = reader.next()) records.push(reader.record())
  }
  return { records, next }
}
