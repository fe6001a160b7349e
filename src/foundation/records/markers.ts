// Transaction markers (KIP-98): single-record control batches that commit or abort a producer's open transaction in a
// partition.
//
//   key: int16 version (0) · int16 type (0 abort, 1 commit)        value: int16 version (0) · int32 coordinator epoch
//
// The value of a commit marker may continue with a stamp (law R13 in docs/laws.md), which
// Kafka's readers ignore and `cut.ts` interprets. The key can't grow, because librdkafka rejects any other key size.

import { assert } from '#foundation/base/assert.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { decodeVersioned, defineVersionedRecord, encodeVersioned } from '#foundation/protocol/message.ts'
import { field, int32, int64, string, uuid } from '#foundation/protocol/schema.ts'
import * as header from './batch-header.ts'
import { buildBatch } from './build.ts'
import { RecordCursor } from './record-cursor.ts'
import { updateBatchCrc } from './rewrite.ts'

/**
 * Where a transaction's PrepareCommit record lies in `__transaction_state`. All of its commit markers carry the same
 * stamp.
 */
export interface CommitStamp {
  readonly clusterId: string
  readonly stateTopicId: string
  readonly partition: number
  /**
   * The leader epoch in which the record was written. Unlike the coordinator epoch, it stays the same after a failover.
   */
  readonly epoch: number
  readonly offset: number
}

export const STAMP_FIELDS = [
  field('clusterId', string),
  field('stateTopicId', uuid),
  field('partition', int32),
  field('epoch', int32),
  field('offset', int64),
] as const

const storedStamp = defineVersionedRecord({ name: 'Stamp', versions: [0, 0], flexibleSince: 0, fields: STAMP_FIELDS })

export interface EndTransactionMarker {
  readonly producerId: number
  readonly producerEpoch: number
  readonly committed: boolean
  readonly coordinatorEpoch: number
}

const ABORT = 0
const COMMIT = 1
const KEY_BYTES = 4
const VALUE_BYTES = 6

export interface StampedMarker extends EndTransactionMarker {
  readonly stamp?: CommitStamp | null | undefined
}

export function buildMarker(marker: StampedMarker, timestampMs: number): Uint8Array {
  const { producerId, producerEpoch, committed, coordinatorEpoch } = marker
  const key = new Uint8Array(KEY_BYTES)
  header.putInt16(key, 2, committed ? COMMIT : ABORT)
  const stamp = marker.stamp ? encodeVersioned(storedStamp, 0, marker.stamp) : []
  const value = new Uint8Array(VALUE_BYTES + stamp.length)
  value.set(stamp, VALUE_BYTES)
  header.putInt32(value, 2, coordinatorEpoch)
  return buildBatch([{ key, value, timestampMs }], {
    producer: { producerId, producerEpoch, baseSequence: header.NO_SEQUENCE },
    transactional: true,
    control: true,
  })
}

/**
 * Parses the complete batch at `at` as a marker, or returns undefined. Later key and value versions may only add
 * fields. Never throws.
 */
export function markerAt(bytes: Uint8Array, at: number): EndTransactionMarker | undefined {
  const record = controlRecordAt(bytes, at)
  if (record === undefined) return undefined
  const type = header.int16At(bytes, record.keyAt + 2)
  if (type !== ABORT && type !== COMMIT) return undefined
  return {
    producerId: header.producerIdAt(bytes, at),
    producerEpoch: header.producerEpochAt(bytes, at),
    committed: type === COMMIT,
    coordinatorEpoch: header.int32At(bytes, record.valueAt + 2),
  }
}

/** Returns undefined unless the complete batch at `at` is a commit marker with a stamp. Never throws. */
export function stampAt(bytes: Uint8Array, at: number): CommitStamp | undefined {
  const record = controlRecordAt(bytes, at)
  if (record === undefined || header.int16At(bytes, record.keyAt + 2) !== COMMIT) return undefined
  const { valueAt, valueBytes } = record
  // In a later value version, the further bytes are fields of Kafka's.
  if (valueBytes === VALUE_BYTES || header.int16At(bytes, valueAt) !== 0) return undefined
  try {
    return decodeVersioned(storedStamp, bytes.subarray(valueAt + VALUE_BYTES, valueAt + valueBytes)).value
  } catch (error) {
    // A topic that a cluster link copies from another cluster may hold the markers of any broker.
    if (error instanceof ProtocolError) return undefined
    throw error
  }
}

/** Changes the marker at `at` in place. Its CRC is recomputed, so the caller must verify it first. */
export function turnIntoAbortMarker(bytes: Uint8Array, at: number): void {
  const record = controlRecordAt(bytes, at)
  assert(record !== undefined, 'the batch is not a marker')
  header.putInt16(bytes, record.keyAt + 2, ABORT)
  updateBatchCrc(bytes, at)
}

function controlRecordAt(bytes: Uint8Array, at: number): RecordCursor | undefined {
  if (!header.isControlAt(bytes, at) || header.codecIdAt(bytes, at) !== 0) return undefined
  const end = at + header.batchBytesAt(bytes, at)
  const record = new RecordCursor(bytes, at + header.BATCH_HEADER_BYTES, end)
  return record.next() && record.keyBytes >= KEY_BYTES && record.valueBytes >= VALUE_BYTES ? record : undefined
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

export function areControlBatches(batches: Uint8Array): boolean {
  for (let at = 0; at < batches.length; at += header.batchBytesAt(batches, at)) {
    if (!header.isControlAt(batches, at)) return false
  }
  return true
}
