// Log compaction: keeps only the newest record of each key, preserving offsets and order (Kafka's documentation, "Log compaction";
// `LogCleaner`). It scans the sealed, committed segments twice. The first scan finds the newest offset of each key, within a memory
// limit. The second rewrites the segments without the superseded records, oldest first, so that a tombstone is never removed before
// the values that it deleted. Differences from Kafka:
//
// - Every offset stays covered by a batch: one empty filler batch replaces each run of removed batches.
// - At the first feature level, a tombstone is removed `delete.retention.ms` after its own timestamp, not after the pass that first
//   saw it (KIP-534).
//
// `../transactions/cleaner.ts` has the rules for aborted records and markers.

import { assert } from '../../base/assert.ts'
import { asOffset, type Offset } from '../../base/brand.ts'
import * as header from '../../records/batch-header.ts'
import { FILLER_BATCH_OFFSET_SPAN_MAX, isFillerAt } from '../../records/filler.ts'
import {
  deleteHorizonAt,
  emptiedBatch,
  filterBatch,
  type CompactionCandidateRecord,
  markerWithDeleteHorizon,
} from '../../records/filter.ts'
import { StoreError, type SegmentInfo, type StoredLog } from '../../storage/store.ts'
import { recordsWithoutHeaders } from '../../records/read.ts'
import { type CompactedBatch, CompactionOutput, NO_DELETE_HORIZON } from './compaction-output.ts'
import { KeyOffsetMap } from './key-offsets.ts'
import { BATCHES_PER_PRODUCER } from '../producers/producer-entry.ts'
import { type CompactionTransactionState, TransactionCleaner } from '../transactions/cleaner.ts'

/** Bounds the memory of a pass. All batches of further producers keep their sequences. */
const TRACKED_PRODUCERS_MAX = 50_000

export type CompactableLog = Pick<StoredLog, 'logStart' | 'localStart' | 'segments' | 'read' | 'rewriteSegments'>

export interface CompactionOptions {
  /** The exclusive end of compaction: the high watermark, or the last stable offset if that is lower. */
  readonly upTo: Offset
  /** Milliseconds since 1970. */
  readonly now: number
  readonly deleteRetentionMs: number
  /** Whether batches may carry a delete horizon (KIP-534). Defaults to false. */
  readonly deleteHorizons?: boolean
  /** segment.bytes. Small segments are merged up to this size. */
  readonly segmentBytes: number
  /** Where the key scan starts: the end of a previous pass that ran out of memory. Defaults to the local log start. */
  readonly dirtyFrom?: Offset
  /** Tombstones at or above this offset are retained. Defaults to no such limit. */
  readonly tombstonesUpTo?: Offset
  /** The log's last committed offset. A tombstone there is retained, or consumers could never reach the log end. */
  readonly lastOffset?: Offset
  /** Absent only for a log without transactional batches. */
  readonly transactions?: CompactionTransactionState
  /** The approximate memory limit for the keys of one pass. */
  readonly keyBytesMax?: number | undefined
  /** Awaited after each 128 KiB read, so that the caller can throttle compaction. It may throw to abort the pass. */
  readonly pause?: () => Promise<void>
  /** Checked before segments are replaced. Returns false if the log has changed since it was read. */
  readonly isCurrent?: () => boolean
}

export type CompactionResult =
  /** No sealed segment lies below `upTo`. */
  | { readonly kind: 'nothing' }
  | {
      readonly kind: 'compacted'
      /** The end of the key scan. If memory ran out it is below `sealedTo`, and the next pass resumes here. */
      readonly cleanedTo: Offset
      /** End of the sealed segments that could be compacted. */
      readonly sealedTo: Offset
      readonly records: number
      readonly kept: number
      readonly bytesBefore: number
      readonly bytesAfter: number
      /** When the last retained tombstone may be removed. Absent if none has a delete horizon. */
      readonly deleteHorizonMs?: number
      /** The offsets of the retained abort markers, ascending. Absent if there are none. */
      readonly abortsKept?: readonly Offset[]
    }
  /** Segments that were replaced before the interruption stay replaced. */
  | { readonly kind: 'interrupted'; readonly why: string }

/** As Kafka's `log.cleaner.dedupe.buffer.size`: four million keys. */
const KEY_BYTES_MAX = 128 * 1024 * 1024
const READ_BYTES = 128 * 1024
/** The estimated memory per tracked producer. */
const PRODUCER_BYTES = 128

const NO_TRANSACTIONS: CompactionTransactionState = {
  abortedIn() {
    assert(false, 'a log with transactional batches is compacted without its aborted index')
    return []
  },
  isRemembered: () => true,
}

/** One call of `compactOnce`. */
interface Pass extends CompactionOptions {
  readonly cleaner: TransactionCleaner
}

/** Runs one compaction pass. Rejects if `pause` throws or a batch cannot be decoded. */
export async function compactOnce(log: CompactableLog, options: CompactionOptions): Promise<CompactionResult> {
  const sealed = log
    .segments()
    .slice(0, -1)
    .filter((segment) => segment.endOffset <= options.upTo)
  const sealedTo = sealed.at(-1)?.endOffset
  if (sealedTo === undefined) return { kind: 'nothing' }
  const totals = { records: 0, kept: 0, bytesBefore: 0, bytesAfter: 0 }
  let deleteHorizonMs = NO_DELETE_HORIZON
  const cleaner = new TransactionCleaner(options.transactions ?? NO_TRANSACTIONS)
  const pass = { ...options, cleaner }
  try {
    const newest = await findNewest(log, sealedTo, pass)
    const touched = sealed.filter((segment) => segment.baseOffset < newest.upTo)
    for (const group of groupSegments(touched, options.segmentBytes)) {
      const done = await rewriteGroup(log, group, newest, pass)
      if (done === undefined) return { kind: 'interrupted', why: 'the segments changed' }
      totals.records += done.records
      totals.kept += done.kept
      totals.bytesBefore += done.bytesBefore
      totals.bytesAfter += done.bytesAfter
      deleteHorizonMs = Math.max(deleteHorizonMs, done.deleteHorizonMs)
    }
    return {
      kind: 'compacted',
      cleanedTo: newest.upTo,
      sealedTo,
      ...totals,
      ...(deleteHorizonMs === NO_DELETE_HORIZON ? {} : { deleteHorizonMs }),
      ...(cleaner.abortsKept.length === 0 ? {} : { abortsKept: cleaner.abortsKept }),
    }
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    return { kind: 'interrupted', why: error.message }
  }
}

/** The result of the key scan: the offset of each key's newest record below `upTo`. */
export interface LatestOffsetsByKey {
  readonly offsets: Pick<KeyOffsetMap, 'get'>
  /**
   * Per producer, the base offsets of the last batches that it may still retry. These keep their sequences even if all their records
   * are removed.
   */
  readonly lastOfProducer: ReadonlyMap<number, readonly Offset[]>
  /** Exclusive. */
  readonly upTo: Offset
}

/**
 * Decides whether a record is retained. `outlived` means superseded by a newer record. `expired` is a tombstone that is its key's
 * newest record, and is old enough and below `tombstones.upTo`.
 */
export function compactionVerdictOf(
  record: CompactionCandidateRecord,
  newest: LatestOffsetsByKey,
  tombstones: { readonly upTo: Offset; readonly before: number },
): 'stays' | 'outlived' | 'expired' {
  if (record.offset >= newest.upTo) return 'stays'
  // As in Kafka, records without a key are removed.
  if (record.key === null) return 'outlived'
  const latest = newest.offsets.get(record.key)
  if (latest !== undefined && record.offset < latest) return 'outlived'
  if (record.hasValue) return 'stays'
  // Remove a tombstone only if this pass found it to be its key's newest record; otherwise it may still have older values to delete.
  const mayGo = latest === record.offset && record.offset < tombstones.upTo
  return mayGo && record.timestampMs < tombstones.before ? 'expired' : 'stays'
}

async function findNewest(log: CompactableLog, end: Offset, options: Pass): Promise<LatestOffsetsByKey> {
  const offsets = new KeyOffsetMap()
  const lastOfProducer = new Map<number, Offset[]>()
  const bytesMax = options.keyBytesMax ?? KEY_BYTES_MAX
  const from = asOffset(Math.max(log.localStart, options.dirtyFrom ?? 0))
  let upTo = from
  for await (const { chunk, at } of batchesOf(log, { from: upTo, end }, options)) {
    const baseOffset = header.baseOffsetAt(chunk, at)
    if (header.isControlAt(chunk, at)) {
      options.cleaner.noteMarker(baseOffset)
    } else if (!options.cleaner.isAborted(chunk, at)) {
      // At least one batch is always scanned, which guarantees progress.
      if (offsets.bytes + lastOfProducer.size * PRODUCER_BYTES > bytesMax) break
      for (const { key, offset } of recordsWithoutHeaders(chunk, at)) {
        if (key === null || offset < log.logStart) continue
        offsets.set(key, offset)
      }
    }
    const producerId = header.producerIdAt(chunk, at)
    if (producerId >= 0 && !header.isTransactionalAt(chunk, at)) {
      const last = lastOfProducer.get(producerId) ?? []
      if (last.length === BATCHES_PER_PRODUCER) last.shift()
      last.push(baseOffset)
      if (lastOfProducer.size < TRACKED_PRODUCERS_MAX) lastOfProducer.set(producerId, last)
    }
    upTo = header.nextOffsetAt(chunk, at)
  }
  // A resumed scan may have missed some of a producer's last batches. Drop that producer's entry, so that all its batches keep their
  // sequences.
  for (const [producerId, { length }] of from > log.localStart ? lastOfProducer : []) {
    if (length < BATCHES_PER_PRODUCER) lastOfProducer.delete(producerId)
  }
  return { offsets, lastOfProducer, upTo }
}

/** Groups adjacent segments that fit into one (Kafka's `groupSegmentsBySize`). */
export function groupSegments(segments: readonly SegmentInfo[], bytesMax: number): (readonly SegmentInfo[])[] {
  const groups: SegmentInfo[][] = []
  let bytes = 0
  for (const segment of segments) {
    const group = groups.at(-1)
    const base = group?.[0]?.baseOffset ?? segment.baseOffset
    const fits = bytes + segment.bytes <= bytesMax && segment.endOffset - base < FILLER_BATCH_OFFSET_SPAN_MAX
    if (group !== undefined && fits) {
      group.push(segment)
      bytes += segment.bytes
    } else {
      groups.push([segment])
      bytes = segment.bytes
    }
  }
  return groups
}

interface GroupTotals {
  readonly records: number
  readonly kept: number
  readonly bytesBefore: number
  readonly bytesAfter: number
  /** The latest delete horizon, or `NO_DELETE_HORIZON`. */
  readonly deleteHorizonMs: number
}

/** Undefined when the segments can't be replaced now. */
async function rewriteGroup(
  log: CompactableLog,
  group: readonly SegmentInfo[],
  newest: LatestOffsetsByKey,
  options: Pass,
): Promise<GroupTotals | undefined> {
  const range = { from: group[0]!.baseOffset, to: group.at(-1)!.endOffset }
  const rewriter = await log.rewriteSegments(range)
  if (rewriter === undefined) return undefined
  try {
    const output = new CompactionOutput(range.from, (bytes) => rewriter.write(bytes))
    const from = asOffset(Math.max(range.from, log.localStart))
    for await (const { chunk, at } of batchesOf(log, { from, end: range.to }, options)) {
      const batch = header.isControlAt(chunk, at)
        ? compactMarker(chunk, at, newest, options)
        : compactBatch(chunk, at, newest, options, options.cleaner)
      await output.add(batch)
    }
    await output.flush()
    const bytesBefore = group.reduce((sum, segment) => sum + segment.bytes, 0)
    const { records, kept, bytes: bytesAfter, tombstonesRemovedBelow, deleteHorizonMs } = output
    const totals = { records, kept, bytesBefore, bytesAfter, deleteHorizonMs }
    // Do not replace a segment that would be unchanged.
    const isSame = bytesAfter === bytesBefore && records === kept && !output.saysMore
    if (group.length === 1 && isSame) return totals
    if (options.isCurrent?.() === false) return undefined
    return (await rewriter.commit({ tombstonesRemovedBelow })) ? totals : undefined
  } finally {
    await rewriter.abandon()
  }
}

function compactBatch(
  chunk: Uint8Array,
  at: number,
  newest: LatestOffsetsByKey,
  options: Pick<CompactionOptions, 'now' | 'deleteRetentionMs' | 'deleteHorizons' | 'tombstonesUpTo' | 'lastOffset'>,
  cleaner = new TransactionCleaner(NO_TRANSACTIONS),
): CompactedBatch {
  const same = unchanged(chunk, at)
  if (isFillerAt(chunk, at)) return { ...same, bytes: undefined }
  const { base, last, epoch } = same
  const upTo = asOffset(Math.min(options.tombstonesUpTo ?? newest.upTo, options.lastOffset ?? Infinity))
  const tombstones = { upTo, before: expiryOf(chunk, at, options) }
  // Only batches that this pass has scanned get a delete horizon.
  const horizonMs =
    options.deleteHorizons === true && last < newest.upTo
      ? horizonOf(options.now, options.deleteRetentionMs)
      : undefined
  let tombstonesRemovedBelow = 0
  const keep = (record: CompactionCandidateRecord): boolean => {
    const fate = compactionVerdictOf(record, newest, tombstones)
    if (fate === 'expired') tombstonesRemovedBelow = record.offset + 1
    return fate === 'stays'
  }
  const {
    batch,
    records,
    kept,
    tombstones: left,
  } = cleaner.isAborted(chunk, at)
    ? { batch: undefined, records: same.records, kept: 0, tombstones: 0 }
    : filterBatch(chunk, at, keep, horizonMs)
  const isTransactional = header.isTransactionalAt(chunk, at)
  const isNeeded = isTransactional ? cleaner.isRemembered(chunk, at) : keepsSequence(chunk, at, newest)
  const bytes = batch ?? (isNeeded ? emptiedBatch(chunk, at) : undefined)
  if (isTransactional) cleaner.noteBatch(header.producerIdAt(chunk, at), bytes !== undefined)
  const removed = asOffset(tombstonesRemovedBelow)
  const before = deleteHorizonAt(chunk, at)
  const after = batch && deleteHorizonAt(batch, 0)
  // Only a new record frees the last tombstone, so an idle log must not be compacted again and again for it.
  const waitsForRecord = last === options.lastOffset && left === 1 && tombstones.before === Infinity
  return {
    base,
    last,
    epoch,
    bytes,
    records,
    kept,
    tombstonesRemovedBelow: removed,
    deleteHorizonMs: left > 0 && !waitsForRecord ? (after ?? NO_DELETE_HORIZON) : NO_DELETE_HORIZON,
    saysMore: before === undefined && after !== undefined,
  }
}

function compactMarker(
  chunk: Uint8Array,
  at: number,
  newest: LatestOffsetsByKey,
  { cleaner, now, deleteRetentionMs, tombstonesUpTo = newest.upTo }: Pass,
): CompactedBatch {
  const same = unchanged(chunk, at)
  const fate = cleaner.fateOfMarker(chunk, at, { nowMs: now, removableBelow: tombstonesUpTo })
  if (fate === 'stays') return same
  if (fate === 'waits') return { ...same, deleteHorizonMs: header.baseTimestampAt(chunk, at) }
  if (fate === 'goes') {
    return { ...same, bytes: undefined, kept: 0, tombstonesRemovedBelow: asOffset(same.last + 1) }
  }
  const deleteHorizonMs = horizonOf(now, deleteRetentionMs)
  const bytes = markerWithDeleteHorizon(chunk, at, deleteHorizonMs)
  return { ...same, bytes, deleteHorizonMs, saysMore: true }
}

const horizonOf = (nowMs: number, deleteRetentionMs: number): number =>
  Math.min(nowMs + deleteRetentionMs, Number.MAX_SAFE_INTEGER)

function unchanged(chunk: Uint8Array, at: number): CompactedBatch {
  const records = header.recordCountAt(chunk, at)
  return {
    base: header.baseOffsetAt(chunk, at),
    last: header.lastOffsetAt(chunk, at),
    epoch: header.leaderEpochAt(chunk, at),
    bytes: chunk.subarray(at, at + header.batchBytesAt(chunk, at)),
    records,
    kept: records,
    tombstonesRemovedBelow: asOffset(0),
    deleteHorizonMs: NO_DELETE_HORIZON,
    saysMore: false,
  }
}

/** Tombstones in the batch with a timestamp before the returned time may be removed. */
function expiryOf(
  bytes: Uint8Array,
  at: number,
  options: Pick<CompactionOptions, 'now' | 'deleteRetentionMs' | 'deleteHorizons'>,
): number {
  const { now, deleteRetentionMs, deleteHorizons = false } = options
  const horizonMs = deleteHorizonAt(bytes, at)
  if (horizonMs !== undefined) return now > horizonMs ? Infinity : -Infinity
  return deleteHorizons ? -Infinity : now - deleteRetentionMs
}

/** True if the batch may be one of its producer's last, so that its sequence must be retained. */
function keepsSequence(bytes: Uint8Array, at: number, newest: LatestOffsetsByKey): boolean {
  const producerId = header.producerIdAt(bytes, at)
  if (producerId < 0) return false
  const oldest = newest.lastOfProducer.get(producerId)?.[0]
  return oldest === undefined || header.baseOffsetAt(bytes, at) >= oldest
}

async function* batchesOf(
  log: CompactableLog,
  range: { readonly from: Offset; readonly end: Offset },
  { pause, cleaner }: Pass,
): AsyncGenerator<{ readonly chunk: Uint8Array; readonly at: number }> {
  for (let { from } = range; from < range.end;) {
    const read = await log.read({ from, below: range.end, maxBytes: READ_BYTES })
    if (read.bytes === 0) throw new StoreError('offset-out-of-range', `nothing at offset ${from}`)
    await cleaner.prepare(from, read)
    for (const chunk of read.chunks) {
      for (const at of header.batchPositionsIn(chunk)) yield { chunk, at }
    }
    from = read.next
    await pause?.()
  }
}
