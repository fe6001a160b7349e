// Validates the batches that a cluster link fetches from its source, and splits them into runs of one leader epoch.

import { crc32c } from '#foundation/base/crc32c.ts'
import type { LinkBatchFingerprint } from '#foundation/base/features/topic-link.ts'
import * as header from '#foundation/records/batch-header.ts'
import { copiedBatchHeaderProblem } from '#foundation/records/copied-batches.ts'
import { isFillerAt } from '#foundation/records/filler.ts'
import { BadBatchError } from '#foundation/records/read.ts'

/** Consecutive batches of one leader epoch of the source. */
export interface SameEpochBatches {
  readonly epoch: number
  /** Exclusive. */
  readonly to: number
  readonly bytes: Uint8Array
  readonly records: number
  /** The last batch that has records. */
  readonly anchor: LinkBatchFingerprint | null
}

export interface ScannedBatches {
  readonly runs: readonly SameEpochBatches[]
  /** Why the batch after the runs can't be copied. */
  readonly problem?: string | undefined
}

/**
 * Splits fetched batches into runs by leader epoch. Offsets below `end` were read before. A truncated last batch is
 * left out. Throws BadBatchError.
 */
export function splitBatchesByEpoch(bytes: Uint8Array, end: number): ScannedBatches {
  const runs: { -readonly [K in keyof SameEpochBatches]: SameEpochBatches[K] }[] = []
  let runAt = 0
  for (let at = 0, next = end; at + header.MAGIC_FIELD_POS < bytes.length;) {
    const offset = header.baseOffsetAt(bytes, at)
    const magic = header.magicAt(bytes, at)
    if (magic !== header.MAGIC_V2) {
      return {
        runs,
        problem: `offset ${offset} has record format v${magic}, but only v2 (Kafka 0.11 and later) can be linked`,
      }
    }
    const length = header.completeBatchSizeAt(bytes, at)
    if (length === undefined) break
    const crc = header.crcAt(bytes, at)
    if (crc32c(bytes.subarray(at + header.ATTRIBUTES_FIELD_POS, at + length)) !== crc) {
      throw new BadBatchError(`the batch at offset ${offset} has a wrong CRC`)
    }
    const problem = copiedBatchHeaderProblem(bytes, at)
    if (problem !== undefined) return { runs, problem }
    // A batch that overlaps copied offsets means divergence, unless it is a filler batch: compaction in a Chronik
    // source may merge those.
    if (offset < next && !isFillerAt(bytes, at)) {
      return { runs, problem: `the source has diverged: the copy ends at offset ${next}, inside one of its batches` }
    }
    next = Math.max(next, header.nextOffsetAt(bytes, at))
    const epoch = header.leaderEpochAt(bytes, at)
    if (runs.at(-1)?.epoch !== epoch) {
      runs.push({ epoch, to: next, bytes, records: 0, anchor: null })
      runAt = at
    }
    const run = runs.at(-1)!
    const recordCount = header.recordCountAt(bytes, at)
    if (recordCount > 0) run.anchor = { offset, crc, recordCount }
    at += length
    run.records += recordCount
    run.to = next
    run.bytes = bytes.subarray(runAt, at)
  }
  return { runs }
}

/** Whether the first fetched batch is the already copied batch `anchor`, allowing for changes by compaction. */
export function startsWithCopiedBatch(bytes: Uint8Array, anchor: LinkBatchFingerprint): boolean {
  const offset = header.baseOffsetAt(bytes, 0)
  if (offset > anchor.offset || isFillerAt(bytes, 0)) return true
  if (offset < anchor.offset) return false
  if (header.crcAt(bytes, 0) === anchor.crc) return true
  const recordCount = header.recordCountAt(bytes, 0)
  const hasHorizon = (header.attributesAt(bytes, 0) & header.DELETE_HORIZON_BIT) !== 0
  const hasLostRecords = recordCount <= header.lastOffsetDeltaAt(bytes, 0)
  return recordCount <= anchor.recordCount && (hasHorizon || hasLostRecords)
}

/** Whether compaction has set the expiry of a tombstone or marker in these batches. The last batch may be truncated. */
export function hasDeleteHorizon(bytes: Uint8Array): boolean {
  for (let at = 0, size; (size = header.completeBatchSizeAt(bytes, at)) !== undefined; at += size) {
    if ((header.attributesAt(bytes, at) & header.DELETE_HORIZON_BIT) !== 0) return true
  }
  return false
}
