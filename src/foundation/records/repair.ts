// Kafka accepts some batches that violate the record format. Chronik stores only well-formed batches, so that all
// consumers can read them. If a batch fails validation but Kafka would accept it, it is rewritten here
// and validated again. Keys, values, headers and timestamps never change.

import { crc32c } from '#foundation/base/crc32c.ts'
import { freeBuffer } from '#foundation/base/free-buffer.ts'
import * as header from './batch-header.ts'
import { assembleBatchWithCrc } from './build.ts'
import { codecOf, compress, decompress } from './codecs.ts'
import { RecordCursor } from './record-cursor.ts'
import { type InvalidBatch, validateProducedBatch, type ValidationRules, type ValidBatch } from './validate.ts'
import { endOfVarint, putVarint, varintBytes } from './varint.ts'

/** The most that renumbering can grow a record: four bytes for its offset delta and one for its length. */
const GROWTH_BYTES_MAX = 5
/**
 * The minimum size of a record: one byte each for length, attributes, timestamp, offset, key, value and header count.
 */
const RECORD_BYTES_MIN = 7

/**
 * Validates a produced batch, repairing it first if necessary. Returns the validation result with the batch that it
 * applies to, which is either the input or the repaired copy.
 */
export function validateOrRepairBatch(
  sent: Uint8Array,
  rules: ValidationRules,
): { readonly records: Uint8Array; readonly valid: ValidBatch | InvalidBatch } {
  const valid = validateProducedBatch(sent, rules)
  if (valid.kind === 'valid' || valid.recordErrors.length > 0 || valid.decompressesTooFar)
    return { records: sent, valid }
  const records = repairedBatch(sent, rules)
  if (records === undefined) return { records: sent, valid }
  return { records, valid: validateProducedBatch(records, rules) }
}

/** Returns undefined if the batch is corrupt or has nothing to repair. */
function repairedBatch(sent: Uint8Array, rules: ValidationRules): Uint8Array | undefined {
  const length = header.completeBatchSizeAt(sent, 0)
  if (length === undefined || length > rules.batchBytesMax) return undefined
  // Do not repair by dropping a truncated second batch, as Kafka does, because that would acknowledge records that were
  // never stored.
  if (sent.length - length >= header.BATCH_LENGTH_OVERHEAD) return undefined
  const batch = sent.subarray(0, length)
  if (header.magicAt(batch, 0) !== header.MAGIC_V2) return undefined
  // Verify the original CRC first, because the repair computes a new CRC that would hide any corruption.
  if (crc32c(batch.subarray(header.ATTRIBUTES_FIELD_POS)) !== header.crcAt(batch, 0)) return undefined
  const payload = repairedPayload(batch, rules.uncompressedBytesMax)
  if (payload === undefined) return undefined
  const repaired = assembleBatchWithCrc(repairedHead(batch, rules), payload)
  return Buffer.compare(repaired, sent) === 0 ? undefined : repaired
}

function repairedHead(batch: Uint8Array, { timestampType }: ValidationRules): Uint8Array {
  const head = Uint8Array.from(batch.subarray(0, header.BATCH_HEADER_BYTES))
  // Clear the attribute bits that only a broker may set, which a batch copied from another log can have. On a
  // LogAppendTime topic the timestamp type bit is kept, so that validation rejects the batch as Kafka does.
  const cleared = header.DELETE_HORIZON_BIT | (timestampType === 'CreateTime' ? header.TIMESTAMP_TYPE_BIT : 0)
  header.putInt16(head, header.ATTRIBUTES_FIELD_POS, header.attributesAt(head, 0) & ~cleared)
  // Clear an out-of-range maximum timestamp. The correct value is computed from the records when the batch is appended.
  if (!Number.isSafeInteger(header.int64At(head, header.MAX_TIMESTAMP_FIELD_POS))) {
    header.putInt64(head, header.MAX_TIMESTAMP_FIELD_POS, header.NO_TIMESTAMP)
  }
  const producerId = header.producerIdAt(head, 0)
  const hasNoEpoch = header.producerEpochAt(head, 0) === header.NO_PRODUCER_EPOCH && header.baseSequenceAt(head, 0) >= 0
  if (producerId < header.NO_PRODUCER_ID || (producerId >= 0 && hasNoEpoch)) {
    header.putInt64(head, header.PRODUCER_ID_FIELD_POS, header.NO_PRODUCER_ID)
  }
  return head
}

/**
 * Returns the repaired records, compressed with the batch's original codec, or undefined if they cannot be repaired.
 */
function repairedPayload(batch: Uint8Array, bytesMax: number): Uint8Array | undefined {
  const codec = codecOf(header.codecIdAt(batch, 0))
  if (codec === undefined) return undefined
  const sent = batch.subarray(header.BATCH_HEADER_BYTES)
  const strict = decompress(codec, sent, bytesMax)
  const payload = strict.kind === 'corrupt' ? decompress(codec, sent, bytesMax, 'lenient') : strict
  if (payload.kind !== 'ok') return undefined
  const count = header.recordCountAt(batch, 0)
  const records = areWellFormed(payload.bytes, count) ? payload.bytes : renumbered(payload.bytes, count)
  const isSame = strict.kind === 'ok' && records !== undefined && Buffer.compare(records, payload.bytes) === 0
  if (codec === 'none') return isSame ? sent : records
  if (records !== payload.bytes) freeBuffer(payload.bytes)
  if (records === undefined) return undefined
  const repaired = isSame ? sent : compress(codec, records)
  freeBuffer(records)
  return repaired
}

/** Such records are not re-encoded, which would take their memory a second time. */
function areWellFormed(payload: Uint8Array, count: number): boolean {
  const cursor = new RecordCursor(payload, 0, payload.length)
  let index = 0
  while (cursor.next()) if (cursor.offsetDelta !== index++) return false
  return count > 0 && index === count && cursor.fault === undefined && cursor.at === payload.length
}

/**
 * Re-encodes the records with offset deltas 0, 1, 2, … and length -1 for every null. It allocates nothing per record or
 * header, because a few compressed kilobytes can hold millions of them.
 */
function renumbered(payload: Uint8Array, count: number): Uint8Array | undefined {
  if (count <= 0 || count > payload.length / RECORD_BYTES_MIN) return undefined
  const out = new Uint8Array(payload.length + count * GROWTH_BYTES_MAX)
  const cursor = new RecordCursor(payload, 0, payload.length, 'lenient')
  let to = 0
  let length = 0
  const copy = (from: number, end: number): void => {
    for (let at = from; at < end; at++) out[to++] = payload[at]!
  }
  const measureField = (_at: number, bytes: number): void => {
    length += bytes < 0 ? 1 : varintBytes(bytes) + bytes
  }
  const putField = (at: number, bytes: number): void => {
    to = putVarint(out, to, Math.max(bytes, -1))
    copy(at, at + bytes)
  }
  for (let index = 0; index < count; index++) {
    const from = cursor.at
    if (!cursor.next()) return undefined
    const attributesAt = endOfVarint(payload, from)
    const timestampEnd = endOfVarint(payload, attributesAt + 1)
    length = timestampEnd - attributesAt + varintBytes(index) + varintBytes(cursor.headerCount)
    measureField(cursor.keyAt, cursor.keyBytes)
    measureField(cursor.valueAt, cursor.valueBytes)
    cursor.visitHeaders(measureField)
    to = putVarint(out, to, length)
    copy(attributesAt, timestampEnd)
    to = putVarint(out, to, index)
    putField(cursor.keyAt, cursor.keyBytes)
    putField(cursor.valueAt, cursor.valueBytes)
    to = putVarint(out, to, cursor.headerCount)
    cursor.visitHeaders(putField)
  }
  return cursor.at === payload.length ? out.subarray(0, to) : undefined
}
