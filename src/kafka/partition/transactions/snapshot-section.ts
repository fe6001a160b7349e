// The part of a producer snapshot (from version 3 on) that describes transactions.
//
//   for each producer, in order: int8 (0 no marker, 1 a marker, 2 a marker and an unknown sequence) · unless 0: int64 offset ·
//   int32 coordinator epoch
//   int64 offset of the last marker · int64 end of the records ·
//   uint32 count × (int64 producer id · int32 epoch · int64 first offset · int64 last offset · int64 started ms) of those that are open ·
//   uint32 count × (int64 first offset · int64 marker offset) of those whose marker may be uncommitted

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { ByteReader, ByteWriter } from '#log/storage/byte-io.ts'
import type { ProducerEntry, ProducerMarker } from '../producers/producer-entry.ts'
import type { EndingTransaction, TransactionIndexSnapshot, OpenTransaction } from './transaction-index.ts'

const WITHOUT_MARKER = 0
const WITH_MARKER = 1
const WITH_UNKNOWN_SEQUENCE = 2

export function encodeTransactions(
  entries: Iterable<ProducerEntry>,
  transactionIndex: TransactionIndexSnapshot,
): Uint8Array {
  const out = new ByteWriter()
  for (const { marker } of entries) {
    if (marker === undefined) {
      out.u8(WITHOUT_MARKER)
      continue
    }
    out.u8(marker.isSequenceUnknown ? WITH_UNKNOWN_SEQUENCE : WITH_MARKER)
    out.i64(marker.offset)
    out.i32(marker.coordinatorEpoch)
  }
  out.i64(transactionIndex.lastMarkerOffset)
  out.i64(transactionIndex.recordsEnd)
  out.u32(transactionIndex.open.length)
  for (const open of transactionIndex.open) {
    out.i64(open.producerId)
    out.i32(open.producerEpoch)
    out.i64(open.firstOffset)
    out.i64(open.lastOffset)
    out.i64(Math.floor(open.startedMs))
  }
  out.u32(transactionIndex.ending.length)
  for (const { firstOffset, markerOffset } of transactionIndex.ending) {
    out.i64(firstOffset)
    out.i64(markerOffset)
  }
  return out.view()
}

export interface TransactionSection {
  readonly transactionIndex: TransactionIndexSnapshot
  /** Returns a function that decodes the next producer's marker at each call. */
  markers(): () => ProducerMarker | undefined
}

/**
 * `input` reads `bytes`, and is at the start of a section for `producers` entries. Throws FormatError if the section is
 * malformed.
 */
export function decodeTransactions(input: ByteReader, bytes: Uint8Array, producers: number): TransactionSection {
  const start = input.position
  const offset = (): Offset => asOffset(input.i64())
  for (let left = producers; left > 0; left--) decodeMarker(input)
  const lastMarkerOffset = offset()
  const recordsEnd = offset()
  const open: OpenTransaction[] = []
  for (let left = input.u32(); left > 0; left--) {
    open.push({
      producerId: input.i64(),
      producerEpoch: input.i32(),
      firstOffset: offset(),
      lastOffset: offset(),
      startedMs: input.i64(),
    })
  }
  const ending: EndingTransaction[] = []
  for (let left = input.u32(); left > 0; left--) {
    ending.push({ firstOffset: offset(), markerOffset: offset() })
  }
  return {
    transactionIndex: { open, ending, lastMarkerOffset, recordsEnd },
    markers() {
      const markers = new ByteReader(bytes, start)
      return () => decodeMarker(markers)
    },
  }
}

function decodeMarker(input: ByteReader): ProducerMarker | undefined {
  const kind = input.u8()
  if (kind === WITHOUT_MARKER) return undefined
  const isSequenceUnknown = kind === WITH_UNKNOWN_SEQUENCE
  return { offset: asOffset(input.i64()), coordinatorEpoch: input.i32(), isSequenceUnknown }
}
