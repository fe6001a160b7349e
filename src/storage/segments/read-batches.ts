// Reads whole batches from a segment file, with a single disk read if their position is known.

import { crc32c } from '../../base/crc32c.ts'
import { asOffset, type Offset } from '../../base/brand.ts'
import type { DiskFile } from '../../env/disk.ts'
import { ATTRIBUTES_FIELD_POS, BATCH_HEADER_BYTES, crcAt } from '../../records/batch-header.ts'
import { parseStoredBatchHeader, scanBatches } from './batch-scan.ts'
import type { IndexedSegment } from '../indexes/index-store.ts'
import type { MemoryPool } from '../cache/memory-pool.ts'
import type { SegmentScanStart } from '../indexes/segment-index.ts'
import { StoreError, type ReadRequest, type LogReadResult } from '../store.ts'

const READ_BYTES_MIN = 64 * 1024
const READ_BYTES_MAX = 8 * 1024 * 1024

/** The offset and file position at which a sequential reader will continue. */
export interface SequentialReadPosition {
  readonly segment: Offset
  readonly offset: Offset
  readonly position: number
}

export interface SegmentReadResult {
  readonly read: LogReadResult
  readonly hint: SequentialReadPosition
}

/** The first batch to read. `bytes` is its size, or 0 if unknown. */
interface First {
  readonly position: number
  readonly baseOffset: Offset
  readonly bytes: number
}

/** Reads from the batch that holds `request.from`. `start` must be at or before that batch. */
export async function readBatches(
  file: Pick<DiskFile, 'read'>,
  segment: IndexedSegment,
  request: ReadRequest,
  how: { readonly start: SegmentScanStart; readonly buffers: MemoryPool },
): Promise<SegmentReadResult> {
  const { start, buffers } = how
  const first =
    start.baseOffset === request.from
      ? { position: start.position, baseOffset: request.from, bytes: 0 }
      : await findFirst(file, segment, request.from, start)
  const { position, baseOffset } = first
  const left = segment.bytes - position
  if (left <= 0) throw noBatch(segment, request)
  let wanted = Math.max(Math.min(request.maxBytes, READ_BYTES_MAX), first.bytes, READ_BYTES_MIN)
  for (;;) {
    const { bytes: room, release } = buffers.lend(Math.min(wanted, left))
    const buffer = room.subarray(0, await file.read(room, position))
    const read = collect(buffer, segment, request, { position, baseOffset })
    if (read.bytes > 0) {
      const hint = { segment: segment.base, offset: read.next, position: position + read.bytes }
      return { read: { ...read, release }, hint }
    }
    // The first batch is returned whole, however large it is.
    const where = { position, end: segment.bytes, offsetMin: segment.base, baseOffset }
    const size = buffer.length < BATCH_HEADER_BYTES ? 0 : parseStoredBatchHeader(buffer, 0, where).bytes
    if (size <= buffer.length || size <= wanted) {
      throw noBatch(segment, request)
    }
    wanted = size
  }
}

function noBatch(segment: IndexedSegment, { from }: ReadRequest): StoreError {
  return new StoreError('corrupt', `segment ${segment.base} has no batch for offset ${from}`)
}

async function findFirst(
  file: Pick<DiskFile, 'read'>,
  segment: IndexedSegment,
  offset: Offset,
  start: SegmentScanStart,
): Promise<First> {
  let first: First = { position: start.position, baseOffset: segment.base, bytes: 0 }
  const range = { from: start, end: segment.bytes, base: segment.base }
  await scanBatches(file, range, (batch, position) => {
    const { baseOffset, bytes } = batch
    if (position === start.position && position > 0 && baseOffset > offset) {
      throw new StoreError('corrupt', `offset ${offset} is not at the position that the index gives`)
    }
    first = { position, baseOffset, bytes }
    if (batch.lastOffset >= offset) return false
    first = { position: position + bytes, baseOffset: asOffset(batch.lastOffset + 1), bytes: 0 }
    return true
  })
  return first
}

/** Returns the complete, verified batches at the start of `buffer` that the request covers. */
function collect(
  buffer: Uint8Array,
  segment: IndexedSegment,
  request: ReadRequest,
  at: { readonly position: number; readonly baseOffset: Offset },
): LogReadResult {
  let bytes = 0
  let next = request.from
  let { baseOffset } = at
  while (bytes + BATCH_HEADER_BYTES <= buffer.length) {
    // Don't parse beyond the requested range, where the bytes may be corrupt.
    if (bytes > 0 && next >= request.below) break
    const position = at.position + bytes
    const where = { position, end: segment.bytes, offsetMin: segment.base, baseOffset }
    const batch = parseStoredBatchHeader(buffer, bytes, where)
    const end = bytes + batch.bytes
    if (batch.baseOffset >= request.below || end > buffer.length) break
    if (bytes > 0 && end > request.maxBytes) break
    if (crc32c(buffer.subarray(bytes + ATTRIBUTES_FIELD_POS, end)) !== crcAt(buffer, bytes)) {
      throw new StoreError('corrupt', `the batch at offset ${batch.baseOffset} has a wrong CRC`)
    }
    bytes = end
    next = asOffset(batch.lastOffset + 1)
    baseOffset = next
  }
  const chunks = bytes === 0 ? [] : [buffer.subarray(0, bytes)]
  return { chunks, bytes, next }
}
