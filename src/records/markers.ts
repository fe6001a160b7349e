// Transaction markers (KIP-98): single-record control batches that commit or abort a producer's open transaction in a partition.
//
//   key: int16 version (0) · int16 type (0 abort, 1 commit)        value: int16 version (0) · int32 coordinator epoch

import * as header from './batch-header.ts'
import { buildBatch } from './build.ts'
import { RecordCursor } from './record-cursor.ts'

export interface EndTransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  /** True for a commit marker, false for an abort marker. */
  readonly committed: boolean
  readonly coordinatorEpoch: number
}

const ABORT = 0
const COMMIT = 1
const KEY_BYTES = 4
const VALUE_BYTES = 6

export function buildMarker(marker: EndTransactionMarker, timestampMs: number): Uint8Array {
  const { producerId, producerEpoch, committed, coordinatorEpoch } = marker
  const key = new Uint8Array(KEY_BYTES)
  header.putInt16(key, 2, committed ? COMMIT : ABORT)
  const value = new Uint8Array(VALUE_BYTES)
  header.putInt32(value, 2, coordinatorEpoch)
  return buildBatch([{ key, value, timestampMs }], {
    producer: { producerId, producerEpoch, baseSequence: header.NO_SEQUENCE },
    transactional: true,
    control: true,
  })
}

/** Parses the complete batch at `at` as a marker, or returns undefined. Later key and value versions may only add fields. Never throws. */
export function markerAt(bytes: Uint8Array, at: number): EndTransactionMarker | undefined {
  if (!header.isControlAt(bytes, at) || header.codecIdAt(bytes, at) !== 0) return undefined
  const end = at + header.batchBytesAt(bytes, at)
  const record = new RecordCursor(bytes, at + header.BATCH_HEADER_BYTES, end)
  if (!record.next() || record.keyBytes < KEY_BYTES || record.valueBytes < VALUE_BYTES) {
    return undefined
  }
  const type = header.int16At(bytes, record.keyAt + 2)
  if (type !== ABORT && type !== COMMIT) return undefined
  return {
    producerId: header.producerIdAt(bytes, at),
    producerEpoch: header.producerEpochAt(bytes, at),
    committed: type === COMMIT,
    coordinatorEpoch: header.int32At(bytes, record.valueAt + 2),
  }
}

/** Whether the batch at `at` belongs to a transaction, as data or as its marker. */
export const isTransactionalOrControlAt = (bytes: Uint8Array, at: number): boolean =>
  (header.attributesAt(bytes, at) & (header.TRANSACTIONAL_BIT | header.CONTROL_BIT)) !== 0

/** Whether any of the concatenated batches belongs to a transaction. */
export function hasTransactionalBatch(batches: Uint8Array): boolean {
  for (let at = 0; at < batches.length; at += header.batchBytesAt(batches, at)) {
    if (isTransactionalOrControlAt(batches, at)) return true
  }
  return false
}

/** Whether all of the concatenated batches are control batches. */
export function areControlBatches(batches: Uint8Array): boolean {
  for (let at = 0; at < batches.length; at += header.batchBytesAt(batches, at)) {
    if (!header.isControlAt(batches, at)) return false
  }
  return true
}
