// The batches of a fetch response that hold records for a consumer. Records are decoded only on demand, so that a caller
// that handles them one by one never holds more than one.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { AbortedBatchFilter } from '#foundation/records/aborted-batch-filter.ts'
import * as header from '#foundation/records/batch-header.ts'
import { BadBatchError, type LogRecord, RecordReader } from '#foundation/records/read.ts'
import type { TopicPartition } from '../partition-offsets.ts'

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

/**
 * Splits fetched bytes into batches, without control batches, those that `filter` calls aborted, and a truncated last
 * one. `next` is the offset after the last batch of any kind, and at least `offset`. Throws BadBatchError.
 */
export function dataBatchesOf(
  bytes: Uint8Array,
  offset: number,
  filter?: AbortedBatchFilter,
): { batches: Uint8Array[]; next: number | undefined } {
  const batches: Uint8Array[] = []
  let next: number | undefined
  for (let at = 0, length; (length = header.completeBatchSizeAt(bytes, at)) !== undefined; at += length) {
    const batch = bytes.subarray(at, at + length)
    requireValidCrc(batch, offset)
    if (filter?.isAborted(batch, 0) !== true && !header.isControlAt(batch, 0)) batches.push(batch)
    next = Math.max(header.nextOffsetAt(batch, 0), offset)
  }
  return { batches, next }
}

/** Throws BadBatchError. `offset` is the reader's position, because a damaged batch may misstate its own. */
export function requireValidCrc(batch: Uint8Array, offset: number): void {
  if (crc32c(batch.subarray(header.ATTRIBUTES_FIELD_POS)) === header.crcAt(batch, 0)) return
  throw new BadBatchError(`a batch at or after offset ${offset} has a wrong CRC`)
}

/** Like `dataBatchesOf`, but decodes the records from `offset` on. `partsMax` limits a batch's records and headers. */
export function decodeRecordsFromOffset(
  bytes: Uint8Array,
  offset: number,
  { partsMax, filter }: { readonly partsMax?: number; readonly filter?: AbortedBatchFilter } = {},
): { records: LogRecord[]; next: number | undefined } {
  const { batches, next } = dataBatchesOf(bytes, offset, filter)
  const records: LogRecord[] = []
  for (const batch of batches) {
    const reader = new RecordReader(batch, 0, undefined, partsMax)
    for (let hasRecord = reader.seek(offset); hasRecord; hasRecord = reader.next()) records.push(reader.record())
  }
  return { records, next }
}
