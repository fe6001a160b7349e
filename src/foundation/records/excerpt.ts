// Copies consecutive records of a batch into a batch of their own. The result looks as if compaction had removed the
// other records: the header keeps its base offset, last offset delta and timestamps, so every client reads it.

import * as header from './batch-header.ts'
import { RecordCursor } from './record-cursor.ts'
import { updateBatchCrc } from './rewrite.ts'

export interface BatchPosition {
  readonly index: number
  /** The record's first byte, counted from the start of the batch. */
  readonly position: number
}

const FIRST_RECORD: BatchPosition = { index: 0, position: header.BATCH_HEADER_BYTES }

/**
 * Returns the records at the `wanted` offsets of the batch at `at`, whose CRC must have been checked, and the position
 * after them. The search begins at `hint` if that is not beyond them. Returns undefined if the batch is compressed, has
 * gaps in its offsets, or is malformed.
 */
export function excerptOfBatch(
  bytes: Uint8Array,
  at: number,
  wanted: { readonly firstOffset: number; readonly lastOffset: number },
  hint = FIRST_RECORD,
): { readonly bytes: Uint8Array; readonly next: BatchPosition } | undefined {
  const isDense = header.recordCountAt(bytes, at) === header.lastOffsetDeltaAt(bytes, at) + 1
  if (header.codecIdAt(bytes, at) !== 0 || !isDense) return undefined
  const first = wanted.firstOffset - header.baseOffsetAt(bytes, at)
  const end = first + wanted.lastOffset - wanted.firstOffset + 1
  if (first < 0) return undefined
  const start = hint.index <= first ? hint : FIRST_RECORD
  const cursor = new RecordCursor(bytes, at + start.position, at + header.batchBytesAt(bytes, at))
  let from = cursor.at
  for (let index = start.index; index < end; index++) {
    if (index === first) from = cursor.at
    if (!cursor.next() || cursor.offsetDelta !== index) return undefined
  }
  const excerpt = Buffer.concat([bytes.subarray(at, at + header.BATCH_HEADER_BYTES), bytes.subarray(from, cursor.at)])
  return { bytes: sealExcerpt(excerpt, end - first), next: { index: end, position: cursor.at - at } }
}

/** Makes the header of another batch fit the `count` records that follow it. */
export function sealExcerpt(excerpt: Uint8Array, count: number): Uint8Array {
  header.putInt32(excerpt, header.BATCH_LENGTH_FIELD_POS, excerpt.length - header.BATCH_LENGTH_OVERHEAD)
  header.putInt32(excerpt, header.RECORD_COUNT_FIELD_POS, count)
  updateBatchCrc(excerpt, 0)
  return excerpt
}
