// Verifies a segment's batches for the scrub, in one sequential read: the CRC, and the header fields outside it. The
// base offset must continue the previous batch, the length must lead to the next one, and the leader epoch must match
// the epoch table.

import { asOffset } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import {
  ATTRIBUTES_FIELD_POS,
  BATCH_HEADER_BYTES,
  type BatchSummary,
  crcAt,
  leaderEpochAt,
} from '#foundation/records/batch-header.ts'
import type { SegmentToVerify } from '../recovery/find-damage.ts'
import { parseStoredBatchHeader } from '../segments/batch-scan.ts'
import { StoreError } from '../store.ts'
import type { ScrubbedFile, ScrubReader } from './scrub-reader.ts'

export interface VerifiedBatch {
  readonly batch: BatchSummary
  readonly position: number
}

/**
 * Reads about one chunk from the batch at `start`, and returns the intact batches that begin in it, at least one.
 * Returns undefined if it meets anything else.
 */
export async function verifyNextBatches(
  { reader, file }: { readonly reader: ScrubReader; readonly file: ScrubbedFile },
  segment: SegmentToVerify,
  start: { readonly offset: number; readonly position: number },
): Promise<VerifiedBatch[] | undefined> {
  const chunk = await reader.chunk(file, start.position, segment.bytes)
  const verified: VerifiedBatch[] = []
  for (let at = 0, { offset } = start; at + BATCH_HEADER_BYTES <= chunk.length;) {
    const position = start.position + at
    const batch = expectedBatchAt(chunk, at, segment, { offset, position })
    if (batch === undefined) return undefined
    const stored = crcAt(chunk, at)
    const crc = crc32c(chunk.subarray(at + ATTRIBUTES_FIELD_POS, at + batch.bytes))
    verified.push({ batch, position })
    if (at + batch.bytes > chunk.length) {
      const rest = { from: start.position + chunk.length, to: position + batch.bytes }
      return (await reader.crc(file, rest, crc)) === stored ? verified : undefined
    }
    if (crc !== stored) return undefined
    at += batch.bytes
    offset = batch.lastOffset + 1
  }
  return verified.length > 0 ? verified : undefined
}

function expectedBatchAt(
  chunk: Uint8Array,
  at: number,
  segment: SegmentToVerify,
  { offset, position }: { readonly offset: number; readonly position: number },
): BatchSummary | undefined {
  try {
    const where = { position, end: segment.bytes, offsetMin: segment.base, baseOffset: offset }
    const batch = parseStoredBatchHeader(chunk, at, where)
    if (batch.lastOffset >= segment.end) return undefined
    const epoch = segment.epochAt(asOffset(batch.lastOffset))
    return epoch === undefined || epoch === leaderEpochAt(chunk, at) ? batch : undefined
  } catch (error) {
    if (error instanceof StoreError) return undefined
    throw error
  }
}
