// Reads the header of a v2 record batch in place, and stamps the only two fields that a log assigns: base offset and
// leader epoch, both outside the CRC. The bytes from 21 on belong to the producer. The layout is Kafka's message format
// v2 (KIP-98; Kafka's `DefaultRecordBatch`). The readers index the bytes directly, because a DataView per batch costs
// an allocation. They assume only that the header lies within the buffer.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'

export const BASE_OFFSET_FIELD_POS = 0
/** Position of the int32 length field, which counts the bytes of the batch that follow it. */
export const BATCH_LENGTH_FIELD_POS = 8
export const LEADER_EPOCH_FIELD_POS = 12
export const MAGIC_FIELD_POS = 16
/** Position of the uint32 CRC-32C, which covers everything from the attributes to the end of the batch. */
export const CRC_FIELD_POS = 17
export const ATTRIBUTES_FIELD_POS = 21
export const LAST_OFFSET_DELTA_FIELD_POS = 23
export const BASE_TIMESTAMP_FIELD_POS = 27
export const MAX_TIMESTAMP_FIELD_POS = 35
export const PRODUCER_ID_FIELD_POS = 43
export const PRODUCER_EPOCH_FIELD_POS = 51
export const BASE_SEQUENCE_FIELD_POS = 53
export const RECORD_COUNT_FIELD_POS = 57
/** Bytes of the whole header; the records (or their compressed form) start here. */
export const BATCH_HEADER_BYTES = 61
/** The most that a node decodes of one batch. A few compressed kilobytes can expand to millions of objects. */
export const BATCH_RECORDS_AND_HEADERS_MAX = 500_000
/** The hard limit on a batch's size, regardless of topic configs. A batch must fit in one inter-node frame. */
export const BATCH_BYTES_MAX = 120 << 20
/** Bytes before and including the length field: base offset and length. */
export const BATCH_LENGTH_OVERHEAD = 12

export const MAGIC_V2 = 2

export const CODEC_MASK = 0x07
export const TIMESTAMP_TYPE_BIT = 0x08
export const TRANSACTIONAL_BIT = 0x10
export const CONTROL_BIT = 0x20
export const DELETE_HORIZON_BIT = 0x40

export const NO_PRODUCER_ID = -1
export const NO_PRODUCER_EPOCH = -1
export const NO_SEQUENCE = -1
export const NO_TIMESTAMP = -1

export function int8At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) >> 24
}

export function int16At(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16)) >> 16
}

export function int32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
}

/** Reads an int64, exactly within ±(2^53 − 1). A value beyond that is rounded, which `Number.isSafeInteger` detects. */
export function int64At(bytes: Uint8Array, at: number): number {
  const high = int32At(bytes, at)
  const low = int32At(bytes, at + 4)
  // If the value fits in 32 bits, return `low` directly. V8 would heap-allocate the result of floating-point
  // arithmetic.
  return high === low >> 31 ? low : high * 0x1_0000_0000 + (low >>> 0)
}

export const bigInt64At = (bytes: Uint8Array, at: number): bigint =>
  (BigInt(int32At(bytes, at)) << 32n) | BigInt(int32At(bytes, at + 4) >>> 0)

export function putInt16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 8
  bytes[at + 1] = value
}

export function putInt32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 24
  bytes[at + 1] = value >> 16
  bytes[at + 2] = value >> 8
  bytes[at + 3] = value
}

/** `value` must be a safe integer. */
export function putInt64(bytes: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / 0x1_0000_0000)
  putInt32(bytes, at, high)
  putInt32(bytes, at + 4, value - high * 0x1_0000_0000)
}

export const baseOffsetAt = (bytes: Uint8Array, at: number): Offset =>
  asOffset(int64At(bytes, at + BASE_OFFSET_FIELD_POS))

/** The size of the whole batch, including its header. A corrupt batch may report less than `BATCH_HEADER_BYTES`. */
export const batchBytesAt = (bytes: Uint8Array, at: number): number =>
  int32At(bytes, at + BATCH_LENGTH_FIELD_POS) + BATCH_LENGTH_OVERHEAD

export const leaderEpochAt = (bytes: Uint8Array, at: number): LeaderEpoch =>
  asLeaderEpoch(int32At(bytes, at + LEADER_EPOCH_FIELD_POS))

export const magicAt = (bytes: Uint8Array, at: number): number => int8At(bytes, at + MAGIC_FIELD_POS)

/** The batch's stored CRC as an unsigned integer, comparable with the result of `crc32c`. */
export const crcAt = (bytes: Uint8Array, at: number): number => int32At(bytes, at + CRC_FIELD_POS) >>> 0

export const attributesAt = (bytes: Uint8Array, at: number): number => int16At(bytes, at + ATTRIBUTES_FIELD_POS)

export const codecIdAt = (bytes: Uint8Array, at: number): number => bytes[at + ATTRIBUTES_FIELD_POS + 1]! & CODEC_MASK

export const isTransactionalAt = (bytes: Uint8Array, at: number): boolean =>
  (attributesAt(bytes, at) & TRANSACTIONAL_BIT) !== 0

export const isControlAt = (bytes: Uint8Array, at: number): boolean => (attributesAt(bytes, at) & CONTROL_BIT) !== 0

export const isLogAppendTimeAt = (bytes: Uint8Array, at: number): boolean =>
  (attributesAt(bytes, at) & TIMESTAMP_TYPE_BIT) !== 0

export const lastOffsetDeltaAt = (bytes: Uint8Array, at: number): number =>
  int32At(bytes, at + LAST_OFFSET_DELTA_FIELD_POS)

/** The batch's last offset, inclusive. Compaction preserves it even if it removes the last record. */
export const lastOffsetAt = (bytes: Uint8Array, at: number): Offset =>
  asOffset(baseOffsetAt(bytes, at) + lastOffsetDeltaAt(bytes, at))

export const nextOffsetAt = (bytes: Uint8Array, at: number): Offset => asOffset(lastOffsetAt(bytes, at) + 1)

/**
 * The base timestamp in epoch milliseconds. If `DELETE_HORIZON_BIT` is set, this field holds the delete horizon
 * instead.
 */
export const baseTimestampAt = (bytes: Uint8Array, at: number): number => int64At(bytes, at + BASE_TIMESTAMP_FIELD_POS)

/**
 * The maximum timestamp in epoch milliseconds, or -1 if there is none. It is clamped to [-1, 2^53 − 1], because a batch
 * copied from another cluster may hold any int64, while the journal, the indexes and tiered storage support only that
 * range.
 */
export function maxTimestampAt(bytes: Uint8Array, at: number): number {
  const ms = int64At(bytes, at + MAX_TIMESTAMP_FIELD_POS)
  if (ms < NO_TIMESTAMP) return NO_TIMESTAMP
  return ms > Number.MAX_SAFE_INTEGER ? Number.MAX_SAFE_INTEGER : ms
}

/**
 * The producer id, or -1 if the producer is not idempotent. It is rounded beyond ±2^53, which occurs only in copied
 * batches.
 */
export const producerIdAt = (bytes: Uint8Array, at: number): number => int64At(bytes, at + PRODUCER_ID_FIELD_POS)

/**
 * The exact producer id: a number if it is a safe integer, and a bigint otherwise. Each id thus has one representation
 * as a map key.
 */
export function exactProducerIdAt(bytes: Uint8Array, at: number): number | bigint {
  const producerId = producerIdAt(bytes, at)
  return Number.isSafeInteger(producerId) ? producerId : bigInt64At(bytes, at + PRODUCER_ID_FIELD_POS)
}

export const producerEpochAt = (bytes: Uint8Array, at: number): number => int16At(bytes, at + PRODUCER_EPOCH_FIELD_POS)

export const baseSequenceAt = (bytes: Uint8Array, at: number): number => int32At(bytes, at + BASE_SEQUENCE_FIELD_POS)

/** The sequence number of the batch's last record, or -1. Sequence numbers wrap from 2^31 − 1 to 0. */
export const lastSequenceAt = (bytes: Uint8Array, at: number): number => {
  const base = baseSequenceAt(bytes, at)
  return base < 0 ? NO_SEQUENCE : incrementSequence(base, lastOffsetDeltaAt(bytes, at))
}

/** Advances `sequence` by `count` (≥ 0), wrapping from 2^31 − 1 to 0. */
export function incrementSequence(sequence: number, count: number): number {
  return (sequence + count) & 0x7fff_ffff
}

export const recordCountAt = (bytes: Uint8Array, at: number): number => int32At(bytes, at + RECORD_COUNT_FIELD_POS)

/** Sets the base offset and leader epoch in place. Both lie outside the CRC, so it stays valid. */
export function setBatchOffsetAndEpoch(
  bytes: Uint8Array,
  at: number,
  baseOffset: Offset,
  leaderEpoch: LeaderEpoch,
): void {
  putInt64(bytes, at + BASE_OFFSET_FIELD_POS, baseOffset)
  putInt32(bytes, at + LEADER_EPOCH_FIELD_POS, leaderEpoch)
}

/** The header fields that a log needs, extracted so that the batch is not parsed again. */
export interface BatchSummary {
  readonly baseOffset: Offset
  /** Inclusive. */
  readonly lastOffset: Offset
  /** The size of the whole batch, including the header. */
  readonly bytes: number
  /** -1 where the batch holds no timestamp. */
  readonly maxTimestampMs: number
}

export function summarizeBatch(bytes: Uint8Array, at: number): BatchSummary {
  const baseOffset = baseOffsetAt(bytes, at)
  return {
    baseOffset,
    lastOffset: asOffset(baseOffset + lastOffsetDeltaAt(bytes, at)),
    bytes: batchBytesAt(bytes, at),
    maxTimestampMs: maxTimestampAt(bytes, at),
  }
}

/**
 * Returns the size of the batch at `at`, or undefined if it is incomplete or its length field is invalid. Use it on
 * bytes that may end in the middle of a batch, such as a fetch response or the tail of a segment.
 */
export function completeBatchSizeAt(bytes: Uint8Array, at: number): number | undefined {
  if (at + BATCH_HEADER_BYTES > bytes.length) return undefined
  const length = batchBytesAt(bytes, at)
  return length < BATCH_HEADER_BYTES || at + length > bytes.length ? undefined : length
}

/** Yields the start position of each concatenated batch. The batches must be complete and already validated. */
export function* batchPositionsIn(bytes: Uint8Array): Generator<number, void, void> {
  let at = 0
  while (at < bytes.length) {
    const length = completeBatchSizeAt(bytes, at)
    assert(length !== undefined, () => `no whole batch at byte ${at} of ${bytes.length}`)
    yield at
    at += length
  }
}

/** Returns a summary of each of the concatenated batches, which must be complete and already validated. */
export function summarizeBatches(bytes: Uint8Array): BatchSummary[] {
  if (completeBatchSizeAt(bytes, 0) === bytes.length) return [summarizeBatch(bytes, 0)]
  const summaries: BatchSummary[] = []
  for (const at of batchPositionsIn(bytes)) summaries.push(summarizeBatch(bytes, at))
  return summaries
}

/**
 * Assigns contiguous offsets from `baseOffset`, and the leader epoch, to concatenated batches in place. Returns their
 * summaries.
 */
export function assignBatchOffsetsAndEpoch(
  bytes: Uint8Array,
  baseOffset: Offset,
  leaderEpoch: LeaderEpoch,
): BatchSummary[] {
  let summaries: BatchSummary[] | undefined
  let next = baseOffset
  for (let at = 0; at < bytes.length;) {
    assert(completeBatchSizeAt(bytes, at) !== undefined, 'no whole batch is to be stamped')
    setBatchOffsetAndEpoch(bytes, at, next, leaderEpoch)
    const summary = summarizeBatch(bytes, at)
    at += summary.bytes
    // Start with an array literal to save memory: there is usually one batch, and a push onto `[]` makes V8 allocate 17
    // slots.
    if (summaries === undefined) summaries = [summary]
    else summaries.push(summary)
    next = asOffset(summary.lastOffset + 1)
  }
  return summaries ?? []
}
