// Log compaction: keeps only the newest record of each key, preserving offsets and order (Kafka's documentation, "Log
// compaction"; `LogCleaner`). A pass first scans the sealed, committed segments for superseded records (`key-scan.ts`).
// It then rewrites the segments that change, oldest first, so that a tombstone is never removed before the values that
// it deleted. Differences from Kafka:
//
// - One pass handles any number of keys (decision 0126).
// - Segments whose copy does not fit on the disk are skipped. The rest of that pass then leaves tombstones and markers
//   alone.
// - Every offset stays covered by a batch: one empty filler batch replaces each run of removed batches.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import * as header from '#foundation/records/batch-header.ts'
import { FILLER_BATCH_OFFSET_SPAN_MAX } from '#foundation/records/filler.ts'
import { type SegmentInfo, type SegmentRange, type SegmentRewriter, StoreError } from '#log/storage/store.ts'
import { bytesOfSegments } from '../retention/retention.ts'
import { compactBatch, unchanged } from './batch-rules.ts'
import { CompactionOutput, NO_DELETE_HORIZON } from './compaction-output.ts'
import { KeyScan } from './key-scan.ts'
import { type CompactableLog, type CompactionOptions, Pass } from './pass.ts'

/** A segment of up to this size is merged with any neighbour. */
const SMALL_SEGMENT_BYTES = 256 * 1024

type CompactionIo = Readonly<Pick<Pass, 'readBytes' | 'writtenBytes'>>

export type CompactionResult =
  /** No sealed segment lies below `upTo`. */
  | { readonly kind: 'nothing' }
  | {
      readonly kind: 'compacted'
      /** The end of the key scan. It is below `sealedTo` only with `isDiskShort`. */
      readonly cleanedTo: Offset
      /** End of the sealed segments that could be compacted. */
      readonly sealedTo: Offset
      readonly records: number
      readonly kept: number
      readonly bytesBefore: number
      readonly bytesAfter: number
      readonly io: CompactionIo
      /** When the last retained tombstone may be removed. Absent if none has a delete horizon. */
      readonly deleteHorizonMs?: number
      /** The offsets of the retained abort markers, ascending. Absent if there are none. */
      readonly abortsKept?: readonly Offset[]
    }
  /** Segments that were replaced before the interruption stay replaced. */
  | {
      readonly kind: 'interrupted'
      readonly why: string
      /** True if the disk was too full for a pass with scratch files. */
      readonly lacksScratchSpace?: boolean
      /** Present if the pass ran to its end, but skipped segments for lack of disk space. */
      readonly skipped?: { readonly scannedTo: Offset; readonly freedBytes: number }
      readonly io: CompactionIo
    }

interface Totals {
  records: number
  kept: number
  bytesBefore: number
  bytesAfter: number
  /** The latest delete horizon, or `NO_DELETE_HORIZON`. */
  deleteHorizonMs: number
}

/** Runs one compaction pass. Rejects if `pause` throws or a batch cannot be decoded. */
export async function compactOnce(log: CompactableLog, options: CompactionOptions): Promise<CompactionResult> {
  const sealed = log
    .segments()
    .slice(0, -1)
    .filter((segment) => segment.endOffset <= options.upTo)
  const sealedTo = sealed.at(-1)?.endOffset
  if (sealedTo === undefined) return { kind: 'nothing' }
  const totals: Totals = { records: 0, kept: 0, bytesBefore: 0, bytesAfter: 0, deleteHorizonMs: NO_DELETE_HORIZON }
  const pass = new Pass(log, options, sealedTo)
  const io = (): CompactionIo => ({ readBytes: pass.readBytes, writtenBytes: pass.writtenBytes })
  try {
    const cleanedTo = await scanAndRewrite(pass, sealed, totals)
    if (cleanedTo === undefined) return { kind: 'interrupted', why: 'the segments could not be replaced', io: io() }
    if (pass.hasSkipped) {
      const skipped = { scannedTo: cleanedTo, freedBytes: totals.bytesBefore - totals.bytesAfter }
      return { kind: 'interrupted', why: 'the disk has no space for the live records of a segment', skipped, io: io() }
    }
    const { deleteHorizonMs, ...counts } = totals
    const { abortsKept } = pass.cleaner
    return {
      kind: 'compacted',
      cleanedTo,
      sealedTo,
      ...counts,
      io: io(),
      ...(deleteHorizonMs === NO_DELETE_HORIZON ? {} : { deleteHorizonMs }),
      ...(abortsKept.length === 0 ? {} : { abortsKept }),
    }
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    const lacksScratchSpace = error.code === 'storage-full' && pass.writtenBytes > pass.rewrittenBytes
    return { kind: 'interrupted', why: error.message, lacksScratchSpace, io: io() }
  }
}

/** Returns the end of the scan, or undefined if some segments can't be replaced now. */
async function scanAndRewrite(pass: Pass, sealed: readonly SegmentInfo[], totals: Totals): Promise<Offset | undefined> {
  try {
    const scannedTo = await new KeyScan(pass, bytesOfSegments(sealed)).run()
    const scanned = sealed.filter(({ baseOffset }) => baseOffset < scannedTo)
    for (const group of groupSegments(scanned, pass.options.segmentBytes)) {
      // Skip the segments that retention has deleted meanwhile. If a deletion aborted the pass, a long pass would never
      // finish.
      const left = group.filter(({ endOffset }) => endOffset > pass.log.localStart)
      if (left.length > 0 && !(await rewriteOrSkip(pass, left, totals))) return undefined
    }
    return scannedTo
  } finally {
    await pass.close()
  }
}

async function rewriteOrSkip(pass: Pass, group: readonly SegmentInfo[], totals: Totals): Promise<boolean> {
  try {
    return await rewriteGroup(pass, group, totals)
  } catch (error) {
    if (!(error instanceof StoreError) || error.code !== 'storage-full') throw error
    pass.hasSkipped = true
    return true
  }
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
  return groups.flatMap(withLargeSegmentsApart)
}

/**
 * Merges a segment only with at least as many later bytes, or each pass would copy a large clean segment to add a few
 * records.
 */
function withLargeSegmentsApart(group: readonly SegmentInfo[]): (readonly SegmentInfo[])[] {
  const [first, ...rest] = group
  if (rest.length === 0 || first!.bytes <= Math.max(SMALL_SEGMENT_BYTES, bytesOfSegments(rest))) return [group]
  return [[first!], ...withLargeSegmentsApart(rest)]
}

/**
 * Writes nothing for a single segment until one of its batches changes. Returns false if the segments can't be replaced
 * now.
 */
async function rewriteGroup(pass: Pass, group: readonly SegmentInfo[], totals: Totals): Promise<boolean> {
  const range = { from: group[0]!.baseOffset, to: group.at(-1)!.endOffset }
  const start = asOffset(Math.max(range.from, pass.log.localStart))
  let rewriter: SegmentRewriter | undefined
  const output = new CompactionOutput(range.from, (bytes) => {
    pass.rewrittenBytes += bytes.length
    return rewriter!.write(bytes)
  })
  try {
    for await (const { from, read } of pass.reads({ from: start, to: range.to })) {
      await pass.cleaner.prepare(from, read)
      for (const chunk of read.chunks) {
        for (const at of header.batchPositionsIn(chunk)) {
          const loading = pass.marks.seek(header.lastOffsetAt(chunk, at))
          if (loading !== undefined) await loading
          const batch = compactBatch(chunk, at, pass)
          totals.records += batch.records
          totals.kept += batch.kept
          totals.deleteHorizonMs = Math.max(totals.deleteHorizonMs, batch.deleteHorizonMs)
          if (rewriter === undefined) {
            if (group.length === 1 && !batch.isChanged) continue
            rewriter = await pass.log.rewriteSegments(range)
            if (rewriter === undefined) return false
            await copyUnchanged(pass, { from: start, to: batch.base }, output)
          }
          output.add(batch)
        }
      }
      await output.writeIfFull()
    }
    await output.flush()
    if (rewriter !== undefined) {
      const { tombstonesRemovedBelow } = output
      // See law R10 in docs/laws.md.
      assert(!pass.hasSkipped || tombstonesRemovedBelow === 0, 'R10: a tombstone outlasts the values before it')
      if (pass.options.isCurrent?.() === false || !(await rewriter.commit({ tombstonesRemovedBelow }))) return false
    }
    totals.bytesBefore += bytesOfSegments(group)
    totals.bytesAfter += rewriter === undefined ? bytesOfSegments(group) : output.bytes
    return true
  } finally {
    await rewriter?.abandon()
  }
}

async function copyUnchanged(pass: Pass, range: SegmentRange, output: CompactionOutput): Promise<void> {
  for await (const { read } of pass.reads(range)) {
    for (const chunk of read.chunks) for (const at of header.batchPositionsIn(chunk)) output.add(unchanged(chunk, at))
    await output.writeIfFull()
  }
}
