// Assertions that a change must pass before a log accepts it, because an invalid log can't be repaired later.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import type { Position } from '#foundation/base/position.ts'
import { type BatchSummary, leaderEpochAt } from '#foundation/records/batch-header.ts'
import type { LogInstallState, StoredLog } from '../store.ts'

type AcceptedLog = Pick<StoredLog, 'end' | 'logStart' | 'localStart' | 'epochs'>

export function checkContiguous(log: AcceptedLog, batches: Uint8Array, summary: readonly BatchSummary[]): void {
  const { end } = log
  assert(end.epoch !== NO_EPOCH, 'an append needs an epoch')
  assert(summary.length > 0, 'an append has batches')
  let next = startOf(log, summary[0]!)
  let bytes = 0
  for (const batch of summary) {
    assert(batch.baseOffset === next, () => `batch at ${batch.baseOffset}, the end is ${next}`)
    assert(batch.lastOffset >= batch.baseOffset, () => `empty batch at ${batch.baseOffset}`)
    next = asOffset(batch.lastOffset + 1)
    const epoch = leaderEpochAt(batches, bytes)
    assert(epoch === end.epoch, () => `batch of epoch ${epoch} in epoch ${end.epoch}`)
    bytes += batch.bytes
  }
  assert(bytes === batches.length, () => `summary of ${bytes} bytes for ${batches.length}`)
}

/**
 * The offset at which an append must start. That is the log end, except that the first batch after a snapshot install
 * may straddle the log start offset.
 */
function startOf({ end: { offset: end }, logStart }: AcceptedLog, first: BatchSummary): Offset {
  const { baseOffset, lastOffset } = first
  const straddles = end === logStart && baseOffset < end && lastOffset >= end
  return straddles ? baseOffset : end
}

/**
 * Asserts that a truncation leaves a valid log: the offset must lie between the start of its epoch and the start of the
 * next.
 */
export function checkTruncation({ end, logStart, localStart, epochs }: AcceptedLog, to: Position): void {
  assert(to.offset >= localStart, () => `truncation to ${to.offset} below the local start`)
  assert(to.offset <= end.offset, () => `truncation to ${to.offset} above the end`)
  const above = epochs.entries.find((entry) => entry.epoch > to.epoch)
  const kept = epochs.entries.findLast((entry) => entry.epoch <= to.epoch)
  assert(above === undefined || to.offset <= above.start, () => `epoch ${to.epoch} ended before ${to.offset}`)
  assert(
    kept === undefined ? to.offset === logStart : to.offset >= kept.start,
    () => `epoch ${to.epoch} starts after ${to.offset}`,
  )
}

/** An install empties the log, which continues at `begin`. Records from `logStart` to there are in tiered storage. */
export function checkSnapshotInstall({ logStart, begin = logStart, epochs }: LogInstallState): void {
  assert(logStart >= 0 && begin >= logStart, () => `install at ${logStart}, ${begin}`)
  const last = epochs.at(-1)
  assert((last?.start ?? 0) <= begin, () => `epoch ${last?.epoch} starts above ${begin}`)
  const first = epochs[0]?.start ?? Infinity
  // Readers may fetch offsets below `begin` from tiered storage, and need their epochs.
  assert(begin === logStart || first <= logStart, () => `no epoch at the log start ${logStart}`)
}
