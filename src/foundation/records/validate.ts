// Validates a produced batch before it is appended, like Kafka's `ProduceRequest.validateRecords`,
// `UnifiedLog.analyzeAndValidateRecords` and `LogValidator` together. It is stricter in places: offset deltas must be
// 0, 1, 2, …, nothing may follow the batch, and broker-only bits must be clear. Validation never modifies a batch.
// Batches that fail only these stricter rules are fixed in repair.ts.

import { assert } from '#foundation/base/assert.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import * as header from './batch-header.ts'
import { codecOf, decompress, inspectDecompressed, inspectIfSmall, type Codec } from './codecs.ts'
import { RecordCursor } from './record-cursor.ts'
import { canAddTimestampExactly, recordTimestamp } from './timestamps.ts'

export interface ValidationRules {
  readonly nowMs: number
  /** The topic's `message.timestamp.type`. */
  readonly timestampType: 'CreateTime' | 'LogAppendTime'
  /** The topic's `message.timestamp.before.max.ms`. Infinity represents Kafka's 2^63 − 1. */
  readonly timestampBeforeMaxMs: number
  /** The topic's `message.timestamp.after.max.ms`. */
  readonly timestampAfterMaxMs: number
  /** The topic's `max.message.bytes`, which limits the whole batch as sent. */
  readonly batchBytesMax: number
  /** The maximum decompressed size of a batch. */
  readonly uncompressedBytesMax: number
  /** The topic's `max.decompressed.message.bytes`. It limits each record of a compressed batch, without its length. */
  readonly decompressedRecordBytesMax?: number | undefined
  /** True for a compacted topic, which rejects records without a key. */
  readonly keyRequired: boolean
  /** Only Produce ≥ 7 may carry zstd (KIP-110). */
  readonly zstdAllowed: boolean
  /** Saves the decompression of a batch that has been summarized on another thread. It never changes the result. */
  readonly summaries?: BatchSummaries | undefined
}

/** All that the rules need to know of a batch's records, if those are well-formed and as many as declared. */
export interface RecordsSummary {
  /** Their uncompressed size. */
  readonly bytes: number
  /** Infinity if no record has a timestamp. */
  readonly minTimestampMs: number
  readonly maxTimestampMs: number
  readonly isKeyMissing: boolean
}

export interface BatchSummaries {
  /** The result of `summarizeCompressedBatch` for exactly these bytes, if it is known. */
  summaryOf(batch: Uint8Array): RecordsSummary | undefined
}

/** The Kafka errors that validation can return, with their codes. */
export const VALIDATION_ERRORS = {
  CORRUPT_MESSAGE: 2,
  MESSAGE_TOO_LARGE: 10,
  INVALID_TIMESTAMP: 32,
  UNSUPPORTED_COMPRESSION_TYPE: 76,
  INVALID_RECORD: 87,
} as const
export type ValidationError = keyof typeof VALIDATION_ERRORS

export const oversizeMessage = (bytesMax: number): string =>
  `the batch decompresses to more than ${bytesMax} bytes: send smaller batches, or raise max.message.bytes`

export interface ValidBatch {
  readonly kind: 'valid'
  readonly codec: Codec
  readonly recordCount: number
  /** The largest timestamp of its records, -1 where none has one. */
  readonly maxTimestampMs: number
  /**
   * False if the header's maximum timestamp is wrong. The time index depends on it, so `setTimestamps` must correct it,
   * as Kafka does.
   */
  readonly maxTimestampRight: boolean
}

export interface InvalidBatch {
  readonly kind: 'invalid'
  readonly error: ValidationError
  readonly code: number
  readonly message: string
  /** The offending records (KIP-467), at most `RECORD_ERRORS_MAX`. Empty if the error concerns the whole batch. */
  readonly recordErrors: readonly RecordError[]
  /** Set if the batch exceeds `uncompressedBytesMax`. */
  readonly decompressesTooFar?: true
}

export interface RecordError {
  readonly index: number
  readonly message: string
}

export const RECORD_ERRORS_MAX = 100

/** Validates `bytes`, the records that a Produce request sent for one partition. */
export function validateProducedBatch(bytes: Uint8Array, rules: ValidationRules): ValidBatch | InvalidBatch {
  return checkFrame(bytes, rules) ?? checkHeader(bytes, rules) ?? checkPayload(bytes, rules)
}

/**
 * Does the costly part of a compressed batch's validation, which depends on no rule. Returns undefined if the batch is
 * malformed, or exceeds the memory that decompression reuses.
 */
export function summarizeCompressedBatch(bytes: Uint8Array): RecordsSummary | undefined {
  const codec = bytes.length < header.BATCH_HEADER_BYTES ? undefined : codecOf(header.codecIdAt(bytes, 0))
  if (codec === undefined) return undefined
  return inspectIfSmall(codec, bytes.subarray(header.BATCH_HEADER_BYTES), (payload) => {
    const summary = summarizeRecords(new RecordCursor(payload, 0, payload.length), bytes)
    return 'kind' in summary ? undefined : summary
  })
}

/**
 * Decompresses a batch as its validation and repair would. Returns undefined if that takes more than `bytesMax`. A
 * malformed batch has no summary, and one that can't be decompressed counts as `bytesMax`.
 */
export function measureCompressedBatch(
  bytes: Uint8Array,
  bytesMax: number,
): { readonly bytes: number; readonly summary?: RecordsSummary } | undefined {
  const codec = codecOf(header.codecIdAt(bytes, 0))
  if (codec === undefined) return { bytes: 0 }
  const length = header.completeBatchSizeAt(bytes, 0)
  if (length === undefined) return { bytes: 0 }
  const compressed = bytes.subarray(header.BATCH_HEADER_BYTES, length)
  const strict = inspectDecompressed(codec, compressed, bytesMax, (payload) => {
    if (payload.kind !== 'ok') return payload.kind
    const summary = summarizeRecords(new RecordCursor(payload.bytes, 0, payload.bytes.length), bytes)
    return 'kind' in summary ? { bytes: payload.bytes.length } : { bytes: summary.bytes, summary }
  })
  if (strict !== 'corrupt') return strict === 'too-large' ? undefined : strict
  const lenient = decompress(codec, compressed, bytesMax, 'lenient')
  if (lenient.kind === 'too-large') return undefined
  return { bytes: lenient.kind === 'ok' ? lenient.bytes.length : bytesMax }
}

/** Checks that the input is exactly one complete v2 batch with a valid CRC. */
function checkFrame(bytes: Uint8Array, rules: ValidationRules): InvalidBatch | undefined {
  if (bytes.length === 0) return invalid('INVALID_RECORD', 'there is no record batch')
  if (bytes.length <= header.MAGIC_FIELD_POS) return invalid('CORRUPT_MESSAGE', 'the batch is cut off')
  const magic = header.magicAt(bytes, 0)
  if (magic === 0 || magic === 1) {
    return invalid('INVALID_RECORD', `message format v${magic} is not accepted; send record batches of format v2`)
  }
  if (magic !== header.MAGIC_V2) return invalid('CORRUPT_MESSAGE', `the batch has the unknown magic byte ${magic}`)
  const length = header.batchBytesAt(bytes, 0)
  if (length < header.BATCH_HEADER_BYTES || length > bytes.length) {
    return invalid('CORRUPT_MESSAGE', `the batch length of ${length} bytes is invalid: ${bytes.length} bytes were sent`)
  }
  if (length < bytes.length) {
    return invalid('INVALID_RECORD', 'exactly one record batch is accepted per partition and request')
  }
  if (length > rules.batchBytesMax) {
    return invalid(
      'MESSAGE_TOO_LARGE',
      `the batch of ${length} bytes exceeds max.message.bytes (${rules.batchBytesMax})`,
    )
  }
  if (crc32c(bytes.subarray(header.ATTRIBUTES_FIELD_POS)) !== header.crcAt(bytes, 0)) {
    return invalid('CORRUPT_MESSAGE', 'the CRC is wrong')
  }
  return undefined
}

function checkHeader(bytes: Uint8Array, rules: ValidationRules): InvalidBatch | undefined {
  const codec = codecOf(header.codecIdAt(bytes, 0))
  if (codec === undefined) {
    return invalid('UNSUPPORTED_COMPRESSION_TYPE', `unknown codec ${header.codecIdAt(bytes, 0)}`)
  }
  if (codec === 'zstd' && !rules.zstdAllowed) {
    return invalid('UNSUPPORTED_COMPRESSION_TYPE', 'zstd needs Produce version 7 or later')
  }
  const baseOffset = header.baseOffsetAt(bytes, 0)
  if (baseOffset !== 0) return invalid('INVALID_RECORD', `the base offset of the batch must be 0, but is ${baseOffset}`)
  const count = header.recordCountAt(bytes, 0)
  const lastOffsetDelta = header.lastOffsetDeltaAt(bytes, 0)
  if (count <= 0) return invalid('INVALID_RECORD', `the record count of the batch must be positive, but is ${count}`)
  if (lastOffsetDelta !== count - 1) {
    return invalid(
      'INVALID_RECORD',
      `the last offset delta of the batch is ${lastOffsetDelta}, which does not match its ${count} records`,
    )
  }
  return checkBits(header.attributesAt(bytes, 0)) ?? checkProducer(bytes) ?? checkMaxTimestamp(bytes)
}

function checkBits(attributes: number): InvalidBatch | undefined {
  if ((attributes & header.CONTROL_BIT) !== 0) {
    return invalid('INVALID_RECORD', 'clients may not write control records')
  }
  if ((attributes & header.DELETE_HORIZON_BIT) !== 0) {
    return invalid('INVALID_RECORD', 'clients may not set a delete horizon')
  }
  if ((attributes & header.TIMESTAMP_TYPE_BIT) !== 0) {
    return invalid('INVALID_TIMESTAMP', 'clients may not set the timestamp type LogAppendTime')
  }
  return undefined
}

function checkProducer(bytes: Uint8Array): InvalidBatch | undefined {
  const producerId = header.producerIdAt(bytes, 0)
  if (!Number.isSafeInteger(producerId) || producerId < header.NO_PRODUCER_ID) {
    return invalid('INVALID_RECORD', `producer id ${producerId} is not valid`)
  }
  if (producerId === header.NO_PRODUCER_ID) {
    return header.isTransactionalAt(bytes, 0)
      ? invalid('INVALID_RECORD', 'a transactional batch must have a producer id')
      : undefined
  }
  const epoch = header.producerEpochAt(bytes, 0)
  const sequence = header.baseSequenceAt(bytes, 0)
  if (epoch < 0)
    return invalid('INVALID_RECORD', `the batch has a producer id, but its producer epoch is negative (${epoch})`)
  if (sequence < 0)
    return invalid('INVALID_RECORD', `the batch has a producer id, but its base sequence is negative (${sequence})`)
  return undefined
}

function checkMaxTimestamp(bytes: Uint8Array): InvalidBatch | undefined {
  return Number.isSafeInteger(header.int64At(bytes, header.MAX_TIMESTAMP_FIELD_POS))
    ? undefined
    : invalid('INVALID_TIMESTAMP', 'the maximum timestamp of the batch is out of range')
}

function checkPayload(bytes: Uint8Array, rules: ValidationRules): ValidBatch | InvalidBatch {
  const codec = codecOf(header.codecIdAt(bytes, 0)) ?? 'none'
  if (codec === 'none') {
    return checkRecords(new RecordCursor(bytes, header.BATCH_HEADER_BYTES, bytes.length), bytes, codec, rules)
  }
  // A summary can only accept a batch. Every error comes from the records themselves.
  const summary = rules.summaries?.summaryOf(bytes)
  const bytesMax = Math.min(rules.uncompressedBytesMax, rules.decompressedRecordBytesMax ?? Infinity)
  if (summary !== undefined && summary.bytes <= bytesMax && areAccepted(summary, rules)) {
    return validBatch(bytes, codec, summary)
  }
  const compressed = bytes.subarray(header.BATCH_HEADER_BYTES)
  return inspectDecompressed(codec, compressed, rules.uncompressedBytesMax, (payload) => {
    if (payload.kind === 'corrupt') return invalid('INVALID_RECORD', payload.message)
    if (payload.kind === 'too-large') {
      return { ...invalid('MESSAGE_TOO_LARGE', oversizeMessage(rules.uncompressedBytesMax)), decompressesTooFar: true }
    }
    return (
      checkRecordSizes(payload.bytes, rules.decompressedRecordBytesMax) ??
      checkRecords(new RecordCursor(payload.bytes, 0, payload.bytes.length), bytes, codec, rules)
    )
  })
}

/** Leaves a malformed record to `checkRecords`. */
function checkRecordSizes(payload: Uint8Array, bytesMax = Infinity): InvalidBatch | undefined {
  if (payload.length <= bytesMax) return undefined
  const cursor = new RecordCursor(payload, 0, payload.length)
  for (let index = 0, at = 0; cursor.next(); index++, at = cursor.at) {
    // The record's length is a varint, which ends with the first byte below 0x80.
    while (payload[at]! >= 0x80) at++
    const recordBytes = cursor.at - (at + 1)
    if (recordBytes > bytesMax) {
      const limit = `the configured maximum record size of ${bytesMax} (max.decompressed.message.bytes)`
      return invalid('INVALID_RECORD', `record ${index} decompresses to ${recordBytes} bytes, which exceeds ${limit}`)
    }
  }
  return undefined
}

/**
 * `cursor` is at the first record of the batch `bytes`. It may read reused memory, so the result must not refer to its
 * bytes.
 */
function checkRecords(
  cursor: RecordCursor,
  bytes: Uint8Array,
  codec: Codec,
  rules: ValidationRules,
): ValidBatch | InvalidBatch {
  const start = cursor.at
  const summary = summarizeRecords(cursor, bytes)
  if ('kind' in summary) return summary
  if (areAccepted(summary, rules)) return validBatch(bytes, codec, summary)
  return refuseRecords(new RecordCursor(cursor.bytes, start, cursor.bytes.length), bytes, rules)
}

function summarizeRecords(cursor: RecordCursor, bytes: Uint8Array): RecordsSummary | InvalidBatch {
  const count = header.recordCountAt(bytes, 0)
  const baseTimestampMs = header.baseTimestampAt(bytes, 0)
  const start = cursor.at
  let minTimestampMs = Infinity
  let maxTimestampMs = header.NO_TIMESTAMP
  let isKeyMissing = false
  const isBaseNarrow = canAddTimestampExactly(baseTimestampMs)
  let index = 0
  for (; cursor.next(); index++) {
    if (index === count) return invalid('INVALID_RECORD', `the batch has more records than the ${count} declared`)
    if (cursor.offsetDelta !== index) {
      return invalid('INVALID_RECORD', `record ${index} has the offset delta ${cursor.offsetDelta}`)
    }
    let timestampMs = baseTimestampMs + cursor.timestampDelta
    if (!isBaseNarrow || !canAddTimestampExactly(cursor.timestampDelta)) {
      timestampMs = recordTimestamp(cursor, baseTimestampMs, bytes, 0)
    }
    if (timestampMs > maxTimestampMs) maxTimestampMs = timestampMs
    if (timestampMs < minTimestampMs && timestampMs !== header.NO_TIMESTAMP) {
      minTimestampMs = timestampMs
    }
    if (cursor.keyBytes < 0) isKeyMissing = true
  }
  if (cursor.fault !== undefined) return invalid('INVALID_RECORD', `record ${index}: ${cursor.fault}`)
  if (index !== count) return invalid('INVALID_RECORD', `the batch has ${index} records, but declares ${count}`)
  return { bytes: cursor.at - start, minTimestampMs, maxTimestampMs, isKeyMissing }
}

function areAccepted(
  { minTimestampMs, maxTimestampMs, isKeyMissing }: RecordsSummary,
  rules: ValidationRules,
): boolean {
  const { earliestMs, latestMs } = acceptedTimestampRange(rules)
  return minTimestampMs >= earliestMs && maxTimestampMs <= latestMs && !(isKeyMissing && rules.keyRequired)
}

function validBatch(bytes: Uint8Array, codec: Codec, { maxTimestampMs }: RecordsSummary): ValidBatch {
  return {
    kind: 'valid',
    codec,
    recordCount: header.recordCountAt(bytes, 0),
    maxTimestampMs,
    maxTimestampRight: maxTimestampMs === header.int64At(bytes, header.MAX_TIMESTAMP_FIELD_POS),
  }
}

/**
 * Returns the inclusive range of accepted timestamps, as safe integers. A record without a timestamp is always
 * accepted.
 */
function acceptedTimestampRange(rules: ValidationRules): { earliestMs: number; latestMs: number } {
  const isChecked = rules.timestampType === 'CreateTime'
  const beforeMaxMs = isChecked ? rules.timestampBeforeMaxMs : Infinity
  const afterMaxMs = isChecked ? rules.timestampAfterMaxMs : Infinity
  return {
    earliestMs: Math.max(Number.MIN_SAFE_INTEGER, rules.nowMs - beforeMaxMs),
    latestMs: Math.min(Number.MAX_SAFE_INTEGER, rules.nowMs + afterMaxMs),
  }
}

/**
 * Builds the error for a batch with missing keys or out-of-range timestamps. The error lists the offending records, so
 * that a client can drop only those (KIP-467).
 */
function refuseRecords(cursor: RecordCursor, bytes: Uint8Array, rules: ValidationRules): InvalidBatch {
  const { earliestMs, latestMs } = acceptedTimestampRange(rules)
  const recordErrors: RecordError[] = []
  let total = 0
  let error: ValidationError = 'INVALID_RECORD'
  for (let index = 0; cursor.next(); index++) {
    const timestampMs = recordTimestamp(cursor, header.baseTimestampAt(bytes, 0), bytes, 0)
    let message: string
    if (rules.keyRequired && cursor.keyBytes < 0) {
      message = 'a compacted topic does not accept a record without a key'
    } else if (timestampMs !== header.NO_TIMESTAMP && !(timestampMs >= earliestMs && timestampMs <= latestMs)) {
      error = 'INVALID_TIMESTAMP'
      message = `its timestamp ${timestampMs} is not within [${earliestMs}, ${latestMs}]`
    } else continue
    total++
    if (recordErrors.length < RECORD_ERRORS_MAX) recordErrors.push({ index, message })
  }
  const [first] = recordErrors
  assert(first !== undefined, 'no record is at fault')
  const message = `${total} records refused; record ${first.index}: ${first.message}`
  return { ...invalid(error, message), recordErrors }
}

function invalid(error: ValidationError, message: string): InvalidBatch {
  return { kind: 'invalid', error, code: VALIDATION_ERRORS[error], message, recordErrors: [] }
}
