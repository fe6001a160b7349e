// Uploads one part of a log to the bucket as two objects: the records, and the extras (indexes and producer snapshot).
//
// The caller then adds the result to the manifest.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import type { ObjectBody, ObjectStore } from '#foundation/objects/object-store.ts'
import type { AbortedRange } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { SegmentInfo } from '#log/storage/store.ts'
import { encodeAbortedIndex } from '../aborted-index.ts'
import type { TieredSegment } from '../manifest.ts'
import type { TierObjectNamer } from '../object-names.ts'
import { type SegmentUploadRange, LogChanged, measureUploadRange, SegmentUploadBody } from './segment-body.ts'
import { encodeSegmentExtras } from '../segment-extras.ts'

/**
 * The range to upload: a whole local segment, or its remainder after a tiered segment that another replica uploaded.
 */
export interface SegmentPartToUpload {
  readonly from: Offset
  readonly of: SegmentInfo
  /** True for the tier's first segment, whose first batch may start below the log start offset. */
  readonly isFirst: boolean
}

/** The transaction state of a partition that an upload needs. */
export interface PartitionTxnState {
  /** Undefined while the partition's producer state is loading. */
  readonly lastStableOffset: Offset | undefined
  /**
   * The aborted transactions that overlap local offsets below the last stable offset; `to` is exclusive. Fails with
   * StoreError.
   */
  abortedIn(from: Offset, to: Offset): readonly AbortedRange[] | Promise<readonly AbortedRange[]>
}

/**
 * The most abort markers in one tiered segment. Readers download a segment's whole transaction index, so a segment with
 * more is uploaded in several parts.
 */
const ABORT_MARKERS_MAX = 100_000

export interface SegmentUploadOptions {
  readonly log: Pick<ReplicatedLog, 'id' | 'read' | 'snapshots'>
  readonly transactions: PartitionTxnState
  /** Overrides `ABORT_MARKERS_MAX` in tests. */
  readonly abortMarkersMax?: number
  readonly store: Pick<ObjectStore, 'put'>
  readonly names: Pick<TierObjectNamer, 'segment'>
  /** The rate limiter. Awaited with the number of bytes after each read, and throws to cancel the upload. */
  readonly pace: (bytes: number) => Promise<void>
  /** Called after a failure with the names of the objects that may have been written. */
  readonly onFailed: (names: readonly string[]) => void
}

export class SegmentUpload {
  readonly #options: SegmentUploadOptions
  /**
   * True once a segment's recorded size has proved wrong. From then on, every range is read once to measure it before
   * it is uploaded.
   */
  #measuresAll = false

  constructor(options: SegmentUploadOptions) {
    this.#options = options
  }

  /**
   * Uploads the part and returns its manifest entry. Fails with StoreError, ObjectStoreError, LogChanged, or whatever
   * `pace` throws.
   */
  async run(part: SegmentPartToUpload): Promise<TieredSegment> {
    try {
      const { to, aborted } = await this.#abortedIn(part)
      const range = await this.#rangeOf(part, to)
      if (range.from !== part.from && !part.isFirst) {
        throw new LogChanged(`a batch begins at ${range.from}, below ${part.from}`)
      }
      return await this.#copy(range, aborted, part.isFirst)
    } catch (error) {
      if (error instanceof LogChanged) this.#measuresAll = true
      throw error
    }
  }

  /** Returns the offset at which the upload ends, and the aborted transactions that overlap it. */
  async #abortedIn({ from, of }: SegmentPartToUpload) {
    const { log, transactions, abortMarkersMax = ABORT_MARKERS_MAX } = this.#options
    const all = await transactions.abortedIn(from, of.endOffset)
    // Require the last stable offset to have passed the segment. Otherwise an open transaction could still abort and
    // would be missing from the list.
    if ((transactions.lastStableOffset ?? -1) < of.endOffset) {
      throw new LogChanged(`${log.id}: the last stable offset is below ${of.endOffset}`)
    }
    const lastMarker = all.map((transaction) => transaction.lastOffset).toSorted((a, b) => a - b)[abortMarkersMax - 1]
    const to = asOffset(Math.min(of.endOffset, (lastMarker ?? Infinity) + 1))
    return { to, aborted: all.filter(({ firstOffset }) => firstOffset < to) }
  }

  async #rangeOf({ from, of }: SegmentPartToUpload, to: Offset): Promise<SegmentUploadRange> {
    const range = { readFrom: from, to }
    const isWhole = from === of.baseOffset && to === of.endOffset
    if (isWhole && !this.#measuresAll) return { ...range, from, bytes: of.bytes }
    return measureUploadRange(this.#options.log, range, this.#options.pace)
  }

  async #copy(range: SegmentUploadRange, aborted: readonly AbortedRange[], isFirst: boolean): Promise<TieredSegment> {
    const { log, store, names, pace, onFailed } = this.#options
    const { records, extras } = names.segment(range.from)
    const body = new SegmentUploadBody(log, range, pace)
    try {
      await store.put(records, body)
      const { index, firstTimestampMs, maxTimestampMs } = body
      index.seal()
      const known = await log.snapshots.latest(range.to)
      const isNew = known !== undefined && (isFirst || known.at.offset > range.from)
      const content = encodeSegmentExtras({
        offsetIndex: index.pendingOffsets(),
        timeIndex: index.pendingTimes(),
        producers: isNew ? known : undefined,
        abortedIndex: encodeAbortedIndex(aborted),
      })
      await store.put(extras, inMemoryBody(content))
      const { from, to, bytes } = range
      const segment = { from, to, bytes, maxTimestampMs, firstTimestampMs, records, extras }
      if (aborted.length === 0) return segment
      return { ...segment, aborted: { transactions: aborted.length, extrasBytes: content.length } }
    } catch (error) {
      onFailed([records, extras])
      throw error
    }
  }
}

export function inMemoryBody(content: Uint8Array): ObjectBody {
  return { bytes: content.length, read: ({ from, to }) => Promise.resolve([content.subarray(from, to)]) }
}
