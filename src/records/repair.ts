// Kafka accepts some batches that break the format's rules, and either rewrites them or stores them as they are. Only well-formed batches
// enter our logs, so that every consumer, and every node of an older version, can read them. A batch that validation refuses is therefore
// rewritten here if Kafka would accept it, and then validated again. Keys, values, headers and timestamps never change.

import { crc32c } from '../base/crc32c.ts'
import * as header from './batch-header.ts'
import { sealBatch } from './build.ts'
import { codecOf, compress, decompress } from './codecs.ts'
import { RecordCursor } from './record-cursor.ts'
import { type InvalidBatch, validateProduced, type ValidationRules, type ValidBatch } from './validate.ts'
import { endOfVarint, putVarint, varintBytes } from './varint.ts'

/** A record grows by at most this: four bytes for its offset delta, and one for its length. */
const GROWTH_BYTES_MAX = 5
/** Length, attributes, timestamp, offset, key, value and headers take a byte each at least. */
const RECORD_BYTES_MIN = 7

/**
 * Validates a produced batch, repairing it if necessary. `records` is the batch that `valid` describes: the input, unless it was
 * rewritten.
 */
export function validateOrRepairBatch(
  sent: Uint8Array,
  rules: ValidationRules,
): { readonly records: Uint8Array; readonly valid: ValidBatch | InvalidBatch } {
  const valid = validateProduced(sent, rules)
  const isFinal = valid.kind === 'valid' || valid.recordErrors.length > 0
  const records = isFinal ? undefined : repairedBatch(sent, rules)
  if (records === undefined) return { records: sent, valid }
  return { records, valid: validateProduced(records, rules) }
}

/** Returns undefined if the batch is corrupt or has nothing to repair. */
function repairedBatch(sent: Uint8Array, rules: ValidationRules): Uint8Array | undefined {
  const length = header.wholeBatchBytesAt(sent, 0)
  if (length === undefined || length > rules.batchBytesMax) return undefined
  // Kafka also discards a truncated second batch and reports success. That would acknowledge records which are not stored.
  if (sent.length - length >= header.BATCH_LENGTH_OVERHEAD) return undefined
  const batch = sent.subarray(0, length)
  if (header.magicAt(batch, 0) !== header.MAGIC_V2) return undefined
  // The new CRC must not vouch for damaged bytes.
  if (crc32c(batch.subarray(header.ATTRIBUTES_AT)) !== header.crcAt(batch, 0)) return undefined
  const payload = repairedPayload(batch, rules.uncompressedBytesMax)
  if (payload === undefined) return undefined
  const repaired = sealBatch(repairedHead(batch, rules), payload)
  return Buffer.compare(repaired, sent) === 0 ? undefined : repaired
}

function repairedHead(batch: Uint8Array, { timestampType }: ValidationRules): Uint8Array {
  const head = Uint8Array.from(batch.subarray(0, header.BATCH_HEADER_BYTES))
  // Clear the bits that only a broker sets, as found in a batch copied from another log. As in Kafka, a LogAppendTime topic rejects
  // the timestamp type bit.
  const cleared = header.DELETE_HORIZON_BIT | (timestampType === 'CreateTime' ? header.TIMESTAMP_TYPE_BIT : 0)
  header.putInt16(head, header.ATTRIBUTES_AT, header.attributesAt(head, 0) & ~cleared)
  // The append computes the true maximum.
  if (!Number.isSafeInteger(header.int64At(head, header.MAX_TIMESTAMP_AT))) {
    header.putInt64(head, header.MAX_TIMESTAMP_AT, header.NO_TIMESTAMP)
  }
  const producerId = header.producerIdAt(head, 0)
  const hasNoEpoch = header.producerEpochAt(head, 0) === header.NO_PRODUCER_EPOCH && header.baseSequenceAt(head, 0) >= 0
  if (producerId < header.NO_PRODUCER_ID || (producerId >= 0 && hasNoEpoch)) {
    header.putInt64(head, header.PRODUCER_ID_AT, header.NO_PRODUCER_ID)
  }
  return head
}

/** Returns the repaired records, compressed with the batch's original codec, or undefined if they cannot be repaired. */
function repairedPayload(batch: Uint8Array, bytesMax: number): Uint8Array | undefined {
  const codec = codecOf(header.codecIdAt(batch, 0))
  if (codec === undefined) return undefined
  const sent = batch.subarray(header.BATCH_HEADER_BYTES)
  const strict = decompress(codec, sent, bytesMax)
  const payload = strict.kind === 'corrupt' ? decompress(codec, sent, bytesMax, 'lenient') : strict
  if (payload.kind !== 'ok') return undefined
  const records = renumbered(payload.bytes, header.recordCountAt(batch, 0))
  if (records === undefined) return undefined
  const isSame = strict.kind === 'ok' && Buffer.compare(records, payload.bytes) === 0
  return isSame ? sent : compress(codec, records)
}

/**
 * Re-encodes the records with offset deltas 0, 1, 2, … and length -1 for every null. It allocates nothing per record or header,
 * because a few compressed kilobytes can hold millions of them.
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
