// How an append is taken apart: in pieces no larger than a segment.

import type { BatchSummary } from '../../records/batch-header.ts'

/** Parts of at most `bytesMax` each, or of one batch: a segment is never larger than it must be. */
export function splitBatches(
  batches: Uint8Array,
  summary: readonly BatchSummary[],
  bytesMax: number,
): { bytes: Uint8Array; batches: readonly BatchSummary[] }[] {
  const parts: { bytes: Uint8Array; batches: BatchSummary[] }[] = []
  let at = 0
  let from = 0
  let current: BatchSummary[] = []
  for (const batch of summary) {
    if (current.length > 0 && at + batch.bytes - from > bytesMax) {
      parts.push({ bytes: batches.subarray(from, at), batches: current })
      from = at
      current = []
    }
    current.push(batch)
    at += batch.bytes
  }
  parts.push({ bytes: batches.subarray(from, at), batches: current })
  return parts
}
