// Fillers replace records that were compacted away or lie below the log start offset. Kafka's cleaner also leaves empty
// batches, to keep a producer's last sequence (`DefaultRecordBatch.writeEmptyHeader`), so every client skips them. In
// Chronik they also keep a log free of gaps: each offset lies in exactly one batch.
//
// An expiry filler ends at or before a removed batch of an expired producer. It proves that everything up to its end
// was written longer ago than `producer.id.expiration.ms` (law R12 in docs/laws.md). Its producer epoch marks it.

import { assert } from '#foundation/base/assert.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { LeaderEpoch, Offset } from '#foundation/base/brand.ts'
import {
  ATTRIBUTES_FIELD_POS,
  BASE_SEQUENCE_FIELD_POS,
  BASE_TIMESTAMP_FIELD_POS,
  BATCH_HEADER_BYTES,
  BATCH_LENGTH_FIELD_POS,
  BATCH_LENGTH_OVERHEAD,
  CRC_FIELD_POS,
  LAST_OFFSET_DELTA_FIELD_POS,
  leaderEpochAt,
  MAGIC_FIELD_POS,
  MAGIC_V2,
  MAX_TIMESTAMP_FIELD_POS,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  NO_SEQUENCE,
  NO_TIMESTAMP,
  producerEpochAt,
  producerIdAt,
  recordCountAt,
  PRODUCER_EPOCH_FIELD_POS,
  PRODUCER_ID_FIELD_POS,
  putInt16,
  putInt32,
  putInt64,
  setBatchOffsetAndEpoch,
} from './batch-header.ts'

export const FILLER_BATCH_OFFSET_SPAN_MAX = 0x7fff_ffff
const EXPIRY_PRODUCER_EPOCH = -2

/** Builds a filler batch for the offsets `base` to `last`, inclusive. It has no producer and no timestamp. */
export function fillerBatch(base: Offset, last: Offset, epoch: LeaderEpoch, isExpiry = false): Uint8Array {
  assert(last >= base && last - base < FILLER_BATCH_OFFSET_SPAN_MAX, () => `a filler from ${base} to ${last}`)
  const bytes = new Uint8Array(BATCH_HEADER_BYTES)
  putInt32(bytes, BATCH_LENGTH_FIELD_POS, BATCH_HEADER_BYTES - BATCH_LENGTH_OVERHEAD)
  bytes[MAGIC_FIELD_POS] = MAGIC_V2
  putInt32(bytes, LAST_OFFSET_DELTA_FIELD_POS, last - base)
  putInt64(bytes, BASE_TIMESTAMP_FIELD_POS, NO_TIMESTAMP)
  putInt64(bytes, MAX_TIMESTAMP_FIELD_POS, NO_TIMESTAMP)
  putInt64(bytes, PRODUCER_ID_FIELD_POS, NO_PRODUCER_ID)
  putInt16(bytes, PRODUCER_EPOCH_FIELD_POS, isExpiry ? EXPIRY_PRODUCER_EPOCH : NO_PRODUCER_EPOCH)
  putInt32(bytes, BASE_SEQUENCE_FIELD_POS, NO_SEQUENCE)
  putInt32(bytes, CRC_FIELD_POS, crc32c(bytes.subarray(ATTRIBUTES_FIELD_POS)))
  setBatchOffsetAndEpoch(bytes, 0, base, epoch)
  return bytes
}

export function isFillerAt(bytes: Uint8Array, at: number): boolean {
  return recordCountAt(bytes, at) === 0 && producerIdAt(bytes, at) === NO_PRODUCER_ID
}

export function isExpiryFillerAt(bytes: Uint8Array, at: number): boolean {
  return isFillerAt(bytes, at) && producerEpochAt(bytes, at) === EXPIRY_PRODUCER_EPOCH
}

/** The part of the filler at `at` that covers the offsets `base` to `last`, inclusive. */
export function trimmedFiller(bytes: Uint8Array, at: number, base: Offset, last: Offset): Uint8Array {
  return fillerBatch(base, last, leaderEpochAt(bytes, at), isExpiryFillerAt(bytes, at))
}
