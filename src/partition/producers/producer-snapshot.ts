// The producer state snapshot format. Snapshots are stored beside the log, so that a restart replays only later batches. They are a
// cache: an invalid one is discarded, and the state is rebuilt from the log.
//
//   int8 version (1 to 3) · int32 count · count × (int64 producer id · int16 epoch · int64 last seen ms · int8 batches ·
//   batches × (int32 first sequence · int32 last sequence · int64 base offset · int64 last offset · int32 leader epoch ·
//   from version 2 on: int64 log append time in ms, -1 without LogAppendTime)) · in version 3: transactions · uint32 CRC-32C of all
//   preceding bytes
//
// Version 3 is written only for a log that has had a transaction (`FeatureLevel.TRANSACTIONS`); see `../transactions/snapshot-section.ts`.

import { asLeaderEpoch, asOffset } from '../../base/brand.ts'
import { FeatureLevel } from '../../base/format-level.ts'
import { crc32c } from '../../base/crc32c.ts'
import { int16At, int32At, int64At, int8At, putInt16, putInt32, putInt64 } from '../../records/batch-header.ts'
import { TRANSACTIONAL_SNAPSHOT_VERSION } from '../../replication/group/transaction-level.ts'
import { BATCHES_PER_PRODUCER, type ProducedBatch, type ProducerEntry, type ProducerState } from './producer-state.ts'
import type { TransactionLedgerSnapshot } from '../transactions/ledger.ts'
import { decodeTransactions, encodeTransactions } from '../transactions/snapshot-section.ts'

const VERSION_WITHOUT_TIMES = 1
const VERSION = 2
const HEAD_BYTES = 5
const ENTRY_BYTES = 19
const BATCH_BYTES_WITHOUT_TIMES = 28
const BATCH_BYTES = 36
const CRC_BYTES = 4

export interface ProducerSnapshotContents {
  readonly entries: ProducerEntry[]
  /** Undefined: the log never had a transaction. */
  readonly ledger: TransactionLedgerSnapshot | undefined
}

/** `level` is the feature level, which decides the snapshot version. */
export function encodeProducerSnapshot(state: ProducerState, level: number): Uint8Array {
  const isTransactional = !state.ledger.isUnused
  const timed = isTransactional || level >= FeatureLevel.PRODUCERS_APPEND_TIMES
  const batchBytes = timed ? BATCH_BYTES : BATCH_BYTES_WITHOUT_TIMES
  const entries = [...state.snapshotEntries()]
  const section = isTransactional ? encodeTransactions(entries, state.ledger.image()) : undefined
  let bytes = HEAD_BYTES + (section?.length ?? 0) + CRC_BYTES
  for (const entry of entries) bytes += ENTRY_BYTES + entry.batches.length * batchBytes
  const out = new Uint8Array(bytes)
  out[0] = timed ? VERSION : VERSION_WITHOUT_TIMES
  putInt32(out, 1, entries.length)
  let at = HEAD_BYTES
  for (const entry of entries) {
    putInt64(out, at, entry.producerId)
    putInt16(out, at + 8, entry.producerEpoch)
    putInt64(out, at + 10, entry.lastSeenMs)
    out[at + 18] = entry.batches.length
    at += ENTRY_BYTES
    for (const batch of entry.batches) {
      putInt32(out, at, batch.firstSequence)
      putInt32(out, at + 4, batch.lastSequence)
      putInt64(out, at + 8, batch.baseOffset)
      putInt64(out, at + 16, batch.lastOffset)
      putInt32(out, at + 24, batch.leaderEpoch)
      if (timed) putInt64(out, at + 28, batch.logAppendTimeMs ?? -1)
      at += batchBytes
    }
  }
  if (section !== undefined) {
    out[0] = TRANSACTIONAL_SNAPSHOT_VERSION
    out.set(section, at)
    at += section.length
  }
  putInt32(out, at, crc32c(out.subarray(0, at)))
  return out
}

/** Decodes only the producer entries, without the transactions. */
export function decodeProducerSnapshot(bytes: Uint8Array): ProducerEntry[] | undefined {
  return decodeFullProducerSnapshot(bytes)?.entries
}

/** Undefined when the bytes are damaged or of a version that this program does not know. */
export function decodeFullProducerSnapshot(bytes: Uint8Array): ProducerSnapshotContents | undefined {
  const end = bytes.length - CRC_BYTES
  const version = bytes[0] ?? 0
  const isKnown = version >= VERSION_WITHOUT_TIMES && version <= TRANSACTIONAL_SNAPSHOT_VERSION
  if (end < HEAD_BYTES || !isKnown) return undefined
  const timed = version >= VERSION
  const batchBytes = timed ? BATCH_BYTES : BATCH_BYTES_WITHOUT_TIMES
  if (int32At(bytes, end) >>> 0 !== crc32c(bytes.subarray(0, end))) return undefined
  const count = int32At(bytes, 1)
  const entries: ProducerEntry[] = []
  let at = HEAD_BYTES
  for (let i = 0; i < count; i++) {
    if (at + ENTRY_BYTES > end) return undefined
    const batchCount = int8At(bytes, at + 18)
    const next = at + ENTRY_BYTES + batchCount * batchBytes
    if (batchCount < 0 || batchCount > BATCHES_PER_PRODUCER || next > end) return undefined
    const batches: ProducedBatch[] = []
    for (let b = at + ENTRY_BYTES; b < next; b += batchBytes) {
      const batch = decodeBatch(bytes, b)
      const logAppendTimeMs = timed ? int64At(bytes, b + 28) : -1
      batches.push(logAppendTimeMs < 0 ? batch : { ...batch, logAppendTimeMs })
    }
    entries.push({
      producerId: int64At(bytes, at),
      producerEpoch: int16At(bytes, at + 8),
      lastSeenMs: int64At(bytes, at + 10),
      batches,
    })
    at = next
  }
  if (version < TRANSACTIONAL_SNAPSHOT_VERSION) {
    return at === end ? { entries, ledger: undefined } : undefined
  }
  const ledger = decodeTransactions(bytes.subarray(at, end), entries)
  return ledger === undefined ? undefined : { entries, ledger }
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
