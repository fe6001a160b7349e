// The producer state snapshot format. Snapshots are stored beside the log, so that a restart replays only later
// batches. They are a cache: an invalid one is discarded, and the state is rebuilt from the log.
//
//   int8 version (1 to 4) · in version 4: packed entries · int32 count ·
//   count × (int64 producer id · int16 epoch · int64 last seen ms · int8 batches ·
//   batches × (int32 first sequence · int32 last sequence · int64 base offset · int64 last offset · int32 leader epoch ·
//   from version 2 on: int64 log append time in ms, -1 without LogAppendTime)) · from version 3 on: transactions · uint32 CRC-32C of all
//   preceding bytes
//
// Version 1 is only read. Version 3 is written for a log that has had a transaction (`../transactions/snapshot-section.ts`),
// and version 4 for a state with packed or evicted entries (`packed-section.ts`).
//
// Packed entries are those that memory holds in a compact encoding, and evicted ones were dropped to free memory.

import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import { int16At, int32At, int64At, int8At, putInt16, putInt32, putInt64 } from '#foundation/records/batch-header.ts'
import { ByteReader, FormatError } from '#log/storage/byte-io.ts'
import { decodePackedSection, encodePackedSection, type PackedSection } from './packed-section.ts'
import { BATCHES_PER_PRODUCER, type ProducedBatch, type ProducerEntry } from './producer-entry.ts'
import type { ProducerState } from './producer-state.ts'
import type { TransactionIndexSnapshot } from '../transactions/transaction-index.ts'
import { decodeTransactions, encodeTransactions } from '../transactions/snapshot-section.ts'

const VERSION_WITHOUT_TIMES = 1
const VERSION = 2
const TRANSACTIONAL_VERSION = 3
const PACKED_VERSION = 4
const HEAD_BYTES = 5
const ENTRY_BYTES = 19
const BATCH_BYTES_WITHOUT_TIMES = 28
const BATCH_BYTES = 36
const CRC_BYTES = 4

export interface ProducerSnapshotContents {
  /** The unpacked entries. They are decoded on each iteration, because all of them together may not fit in memory. */
  readonly entries: Iterable<ProducerEntry>
  readonly packed: PackedSection | undefined
  /** The open and recently ended transactions. Undefined if the log never had a transaction. */
  readonly transactionIndex: TransactionIndexSnapshot | undefined
}

export function encodeProducerSnapshot(state: ProducerState): Uint8Array {
  const { packed, evicted, transactionIndex } = state
  const isPacked = packed.size > 0 || !evicted.isEmpty
  const version = isPacked ? PACKED_VERSION : transactionIndex.isUnused ? VERSION : TRANSACTIONAL_VERSION
  const pieces = isPacked ? encodePackedSection({ pages: packed.pages, evicted: evicted.ranges }) : []
  const section =
    version >= TRANSACTIONAL_VERSION ? encodeTransactions(state.snapshotEntries(), transactionIndex.image()) : undefined
  let bytes = pieces.reduce((sum, { length }) => sum + length, HEAD_BYTES + (section?.length ?? 0) + CRC_BYTES)
  let count = 0
  for (const entry of state.snapshotEntries()) {
    bytes += ENTRY_BYTES + entry.batches.length * BATCH_BYTES
    count++
  }
  const out = new Uint8Array(bytes)
  out[0] = version
  let at = 1
  for (const piece of pieces) {
    out.set(piece, at)
    at += piece.length
  }
  putInt32(out, at, count)
  at += 4
  for (const entry of state.snapshotEntries()) at = encodeEntry(out, at, entry)
  if (section !== undefined) out.set(section, at)
  putInt32(out, bytes - CRC_BYTES, crc32c(out.subarray(0, bytes - CRC_BYTES)))
  return out
}

/** Returns the position after the entry. */
function encodeEntry(out: Uint8Array, from: number, entry: ProducerEntry): number {
  putInt64(out, from, entry.producerId)
  putInt16(out, from + 8, entry.producerEpoch)
  putInt64(out, from + 10, entry.lastSeenMs)
  out[from + 18] = entry.batches.length
  let at = from + ENTRY_BYTES
  for (const batch of entry.batches) {
    putInt32(out, at, batch.firstSequence)
    putInt32(out, at + 4, batch.lastSequence)
    putInt64(out, at + 8, batch.baseOffset)
    putInt64(out, at + 16, batch.lastOffset)
    putInt32(out, at + 24, batch.leaderEpoch)
    putInt64(out, at + 28, batch.logAppendTimeMs ?? -1)
    at += BATCH_BYTES
  }
  return at
}

/**
 * Undefined when the bytes are damaged or of a version that this program does not know. The result refers to `bytes`.
 */
export function decodeProducerSnapshot(bytes: Uint8Array): ProducerSnapshotContents | undefined {
  const end = bytes.length - CRC_BYTES
  const version = bytes[0] ?? 0
  if (end < HEAD_BYTES || version < VERSION_WITHOUT_TIMES || version > PACKED_VERSION) return undefined
  if (int32At(bytes, end) >>> 0 !== crc32c(bytes.subarray(0, end))) return undefined
  try {
    return decodeContents(new ByteReader(bytes.subarray(0, end), 1), bytes, version)
  } catch (error) {
    if (error instanceof FormatError) return undefined
    throw error
  }
}

function decodeContents(input: ByteReader, bytes: Uint8Array, version: number): ProducerSnapshotContents | undefined {
  const packed = version === PACKED_VERSION ? decodePackedSection(input) : undefined
  const batchBytes = version >= VERSION ? BATCH_BYTES : BATCH_BYTES_WITHOUT_TIMES
  const count = input.i32()
  const first = input.position
  for (let i = 0; i < count; i++) {
    input.bytes(ENTRY_BYTES - 1)
    const batchCount = input.u8()
    if (batchCount > BATCHES_PER_PRODUCER) return undefined
    input.bytes(batchCount * batchBytes)
  }
  const section = version >= TRANSACTIONAL_VERSION ? decodeTransactions(input, bytes, count) : undefined
  if (input.remaining > 0) return undefined
  function* entries(): Iterator<ProducerEntry> {
    const nextMarker = section?.markers()
    for (let i = 0, at = first; i < count; i++) {
      const entry = decodeEntry(bytes, at, batchBytes)
      const marker = nextMarker?.()
      if (marker !== undefined) entry.marker = marker
      at += ENTRY_BYTES + entry.batches.length * batchBytes
      yield entry
    }
  }
  return { entries: { [Symbol.iterator]: entries }, packed, transactionIndex: section?.transactionIndex }
}

function decodeEntry(bytes: Uint8Array, at: number, batchBytes: number): ProducerEntry {
  const batches: ProducedBatch[] = []
  for (let left = int8At(bytes, at + 18), b = at + ENTRY_BYTES; left > 0; left--, b += batchBytes) {
    const batch = decodeBatch(bytes, b)
    const logAppendTimeMs = batchBytes === BATCH_BYTES ? int64At(bytes, b + 28) : -1
    batches.push(logAppendTimeMs < 0 ? batch : { ...batch, logAppendTimeMs })
  }
  const [producerId, producerEpoch] = [int64At(bytes, at), int16At(bytes, at + 8)]
  return { producerId, producerEpoch, batches, lastSeenMs: int64At(bytes, at + 10), earlierRecords: 0 }
}

function decodeBatch(bytes: Uint8Array, at: number): ProducedBatch {
  return {
    firstSequence: int32At(bytes, at),
    lastSequence: int32At(bytes, at + 4),
    baseOffset: asOffset(int64At(bytes, at + 8)),
    lastOffset: asOffset(int64At(bytes, at + 16)),
    leaderEpoch: asLeaderEpoch(int32At(bytes, at + 24)),
  }
}
