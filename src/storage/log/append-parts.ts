// Splits an append into parts no larger than a segment.

import type { BatchSummary } from '../../records/batch-header.ts'

/** Splits batches into parts of at most `bytesMax`, or of a single batch, so that no segment is larger than necessary. */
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
