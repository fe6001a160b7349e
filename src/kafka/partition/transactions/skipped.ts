// The offsets that a reader skips, by its isolation level: markers, and under `read_committed` also aborted records.

import { asOffset } from '#foundation/base/brand.ts'
import type { Partition } from '../partition.ts'
import { countMarkerAndAbortedOffsets } from './undelivered.ts'

/** Counts the skipped offsets from `from` up to the high watermark. A lower bound, like `countUndelivered`. */
export function countSkippedOffsets(partition: Partition, from: number, readCommitted: boolean): Promise<number> {
  const { log, producers } = partition
  const end = log.highWatermark
  if (readCommitted) return partition.countUndelivered(asOffset(from), end)
  // A `read_uncommitted` reader skips only markers, so count as if every offset were stable and no transaction were
  // aborted.
  const stable = { lastStableOffset: end, abortedIn: () => [] }
  const transactionIndex = { isUnused: producers.state.transactionIndex.isUnused, recordsEnd: end }
  return countMarkerAndAbortedOffsets({ log, stable, transactionIndex }, asOffset(from), end)
}

/**
 * The offset range from the last committed record to the last stable offset, which readers skip entirely. Needs no
 * read.
 */
export function trailingSkippedOffsets({ producers, lastStableOffset }: Partition): [number, number] {
  return [producers.state.transactionIndex.recordsEnd, lastStableOffset ?? 0]
}
