// Compacts one batch. The key scan has already marked the offsets of superseded records and of batches with tombstones
// (`offset-marks.ts`). `../transactions/cleaner.ts` has the rules for aborted records and transaction markers, and
// `producer-sequences.ts` decides whether a batch that has lost all its records keeps its header.
//
// A removed batch is replaced by a filler. With `isExpiry`, the filler also records that the batch's producer had
// expired. `hasSkipped` means that the pass has left an earlier segment uncompacted, so tombstones and transaction
// markers must stay.

import { asOffset } from '#foundation/base/brand.ts'
import * as header from '#foundation/records/batch-header.ts'
import { isExpiryFillerAt, isFillerAt } from '#foundation/records/filler.ts'
import {
  type CompactionCandidateRecord,
  deleteHorizonAt,
  emptiedBatch,
  filterBatch,
  markerWithDeleteHorizon,
} from '#foundation/records/filter.ts'
import { type CompactedBatch, NO_DELETE_HORIZON } from './compaction-output.ts'
import { Mark } from './offset-marks.ts'
import type { Pass } from './pass.ts'

/** Call once for each batch of the log, in order. */
export function compactBatch(chunk: Uint8Array, at: number, pass: Pass): CompactedBatch {
  if (header.isControlAt(chunk, at)) return compactMarker(chunk, at, pass)
  if (isFillerAt(chunk, at)) return unchanged(chunk, at)
  const { cleaner, sequences } = pass
  const producerId = header.producerIdAt(chunk, at)
  const isTransactional = header.isTransactionalAt(chunk, at)
  let batch = compactRecords(chunk, at, pass)
  if (batch.bytes === undefined && producerId >= 0) {
    // `fateOf` tells whether the producer's state still needs this batch, or has expired. It does not apply to a
    // coordinator's transactional batches, which have no sequence. Nor is it used for a transaction without
    // `options.producers`: it would keep the last batches for ever, and with them their markers.
    const hasFate = !isTransactional || (header.baseSequenceAt(chunk, at) >= 0 && pass.options.producers !== undefined)
    const fate = hasFate ? sequences.fateOf(producerId, batch.base) : undefined
    const isNeeded = hasFate ? fate === 'needed' : cleaner.isRemembered(chunk, at)
    if (isNeeded) batch = batch.records === 0 ? unchanged(chunk, at) : { ...batch, bytes: emptiedBatch(chunk, at) }
    else if (fate === 'expired') batch = { ...batch, isExpiry: true }
  }
  if (isTransactional) cleaner.noteBatch(producerId, batch.bytes !== undefined)
  return batch
}

/** Decodes the batch only if it has a tombstone, or loses some of its records but not all. */
function compactRecords(chunk: Uint8Array, at: number, { cleaner, marks, options, hasSkipped }: Pass): CompactedBatch {
  const same = unchanged(chunk, at)
  const { base, last, records } = same
  const removed = cleaner.isAborted(chunk, at) ? records : marks.count(Mark.SUPERSEDED, base, last)
  if (removed === records) return { ...same, bytes: undefined, kept: 0, isChanged: true }
  // Batches beyond the end of the key scan have no marks, so this return also keeps their tombstones.
  if (removed === 0 && marks.count(Mark.HAS_TOMBSTONE, base) === 0) return same
  const removableBelow = Math.min(options.tombstonesUpTo ?? Infinity, options.lastOffset ?? Infinity)
  const haveExpired = !hasSkipped && hasDeleteHorizonPassed(chunk, at, options.now)
  let tombstonesRemovedBelow = asOffset(0)
  const keep = ({ offset, hasValue }: CompactionCandidateRecord): boolean => {
    if (marks.count(Mark.SUPERSEDED, offset) > 0) return false
    if (hasValue || offset >= removableBelow || !haveExpired) return true
    tombstonesRemovedBelow = asOffset(offset + 1)
    return false
  }
  // A consumer that reads a deleted value must have all of delete.retention.ms to reach its tombstone.
  // With `followsSkip`, an earlier pass skipped a segment, which may still hold such a value.
  const newHorizonMs =
    !hasSkipped && options.followsSkip !== true ? horizonOf(options.now, options.deleteRetentionMs) : undefined
  const { batch, kept, tombstones } = filterBatch(chunk, at, keep, newHorizonMs)
  const horizonMs = batch && deleteHorizonAt(batch, 0)
  // A tombstone at the log's last offset stays until another record follows it. Don't report its expired horizon, or an
  // idle log would be compacted again and again.
  const waitsForRecord = last === options.lastOffset && tombstones === 1 && haveExpired
  return {
    ...same,
    bytes: batch,
    kept,
    tombstonesRemovedBelow,
    deleteHorizonMs: tombstones > 0 && !waitsForRecord ? (horizonMs ?? NO_DELETE_HORIZON) : NO_DELETE_HORIZON,
    isChanged: kept < records || horizonMs !== deleteHorizonAt(chunk, at),
  }
}

function compactMarker(
  chunk: Uint8Array,
  at: number,
  { cleaner, options, sealedTo, hasSkipped }: Pass,
): CompactedBatch {
  const { now, deleteRetentionMs, tombstonesUpTo = sealedTo } = options
  const same = unchanged(chunk, at)
  if (hasSkipped) return same
  const fate = cleaner.fateOfMarker(chunk, at, { nowMs: now, removableBelow: tombstonesUpTo })
  if (fate === 'stays') return same
  if (fate === 'waits') return { ...same, deleteHorizonMs: header.baseTimestampAt(chunk, at) }
  if (fate === 'goes') {
    return { ...same, bytes: undefined, kept: 0, isChanged: true, tombstonesRemovedBelow: asOffset(same.last + 1) }
  }
  const deleteHorizonMs = horizonOf(now, deleteRetentionMs)
  const bytes = markerWithDeleteHorizon(chunk, at, deleteHorizonMs)
  return { ...same, bytes, deleteHorizonMs, isChanged: true }
}

const horizonOf = (nowMs: number, deleteRetentionMs: number): number =>
  Math.min(nowMs + deleteRetentionMs, Number.MAX_SAFE_INTEGER)

export function unchanged(chunk: Uint8Array, at: number): CompactedBatch {
  const records = header.recordCountAt(chunk, at)
  return {
    base: header.baseOffsetAt(chunk, at),
    last: header.lastOffsetAt(chunk, at),
    epoch: header.leaderEpochAt(chunk, at),
    bytes: isFillerAt(chunk, at) ? undefined : chunk.subarray(at, at + header.batchBytesAt(chunk, at)),
    isExpiry: isExpiryFillerAt(chunk, at),
    records,
    kept: records,
    tombstonesRemovedBelow: asOffset(0),
    deleteHorizonMs: NO_DELETE_HORIZON,
    isChanged: false,
  }
}

/** Whether the batch's tombstones may be removed. A batch gets its delete horizon in the first pass that sees them (KIP-534). */
export const hasDeleteHorizonPassed = (bytes: Uint8Array, at: number, nowMs: number): boolean =>
  nowMs > (deleteHorizonAt(bytes, at) ?? Infinity)
