// Buffers one partition's batches for a cluster link, from their fetch in the source until their commit in the
// destination. Each entry is a run of batches of one leader epoch, and `piece.to` is its end offset. `nextWrite` slices
// off the next write.
//
// The destination stamps its own leader epoch on every batch, but a restarted link needs the source's epoch at the log
// end to detect a truncation. So a batch is written only after the start of its epoch is stored in the destination's
// metadata.

import { assert } from '#foundation/base/assert.ts'
import {
  type LinkBatchFingerprint,
  type PartitionLink,
  SOURCE_EPOCHS_MAX,
  type SourceEpoch,
} from '#foundation/base/features/topic-link.ts'
import { baseOffsetAt, batchBytesAt, batchPositionsIn, nextOffsetAt } from '#foundation/records/batch-header.ts'
import {
  BatchWriteBuilder,
  type BatchesToWrite,
  type BufferedRecordRange,
} from '#side-processes/restore/batch-write-builder.ts'
import type { SameEpochBatches } from './source-batches.ts'

interface Queued extends BufferedRecordRange, Pick<SameEpochBatches, 'records' | 'anchor'> {
  readonly epoch: SourceEpoch
}

export interface QueuedBatch {
  readonly bytes: Uint8Array
  readonly at: number
  readonly offset: number
  /** The offset after the batch. */
  readonly next: number
}

/** The memory that a queued run costs in addition to its bytes. */
const RUN_OVERHEAD_BYTES = 256

export class WriteQueue {
  /** Batches from this offset on must wait. `CommitGate` sets it to keep transactions atomic across partitions. */
  limit = Infinity
  #queue: Queued[] = []
  #epochs: SourceEpoch[]
  #stored: readonly SourceEpoch[] = []
  #end: number
  #anchor: LinkBatchFingerprint | null
  #bytes = 0

  /**
   * Ignores epochs stored beyond `end`: their batches were never written, and the source may have other records there
   * by now.
   */
  constructor(end: number, { epochs, anchor }: Pick<PartitionLink, 'epochs' | 'anchor'>) {
    this.#end = end
    this.#epochs = epochs.filter(({ startOffset }) => startOffset < end).slice(-1)
    this.#anchor = anchor !== null && anchor.offset < end ? anchor : null
  }

  /** The destination's committed log end offset. */
  get end(): number {
    return this.#end
  }

  /** The offset after the last queued batch. */
  get next(): number {
    return this.#queue.at(-1)?.piece.to ?? this.#end
  }

  /** The source's leader epoch just below `next`, or -1 if unknown. */
  get lastEpoch(): number {
    return this.#epochs.at(-1)?.epoch ?? -1
  }

  /**
   * The batch that the link refetches to recognize the source's log: the last committed one, or else one that is about
   * to be written.
   */
  get anchor(): LinkBatchFingerprint | null {
    return this.#anchor ?? this.#queue[0]?.anchor ?? null
  }

  /** The last fetched batch with records, whether or not it has been written. */
  get lastFetched(): LinkBatchFingerprint | null {
    return this.#queue.findLast(({ anchor }) => anchor !== null)?.anchor ?? this.#anchor
  }

  get bytes(): number {
    return this.#bytes
  }

  get epochsToStore(): readonly SourceEpoch[] {
    return this.#epochs.slice(0, SOURCE_EPOCHS_MAX)
  }

  get isReady(): boolean {
    return this.#queue.length > 0 && this.#end < this.limit && this.isStored(this.#queue[0]!.epoch)
  }

  /** True if batches are waiting for a progress report to store their epoch. */
  get isBlocked(): boolean {
    const waiting = this.#end < this.limit ? this.#queue[0] : this.#queue.at(-1)
    return waiting !== undefined && !this.isStored(waiting.epoch)
  }

  hasStoredEpochsBelow(offset: number): boolean {
    return offset <= this.#end || this.#epochs.every((epoch) => epoch.startOffset >= offset || this.isStored(epoch))
  }

  *batchesFrom(offset: number): Generator<QueuedBatch, undefined> {
    for (const { bytes } of this.#runsFrom(offset)) {
      for (const at of batchPositionsIn(bytes)) {
        const next = nextOffsetAt(bytes, at)
        if (next > offset) yield { bytes, at, offset: baseOffsetAt(bytes, at), next }
      }
    }
  }

  /** The memory of the runs that end after `offset`. */
  bytesFrom(offset: number): number {
    return this.#runsFrom(offset).reduce((sum, { bytes }) => sum + bytes.length + RUN_OVERHEAD_BYTES, 0)
  }

  /** The batches from the committed log end up to `to`, in slices of several batches. */
  slicesUpTo(to: number): Uint8Array[] {
    const ranges: { readonly bytes: Uint8Array; readonly start: number; end: number }[] = []
    for (const { bytes, at, offset } of this.batchesFrom(this.#end)) {
      if (offset >= to) break
      if (ranges.at(-1)?.bytes !== bytes) ranges.push({ bytes, start: at, end: at })
      ranges.at(-1)!.end = at + batchBytesAt(bytes, at)
    }
    return ranges.map(({ bytes, start, end }) => bytes.subarray(start, end))
  }

  #runsFrom(offset: number): Queued[] {
    return this.#queue.slice(this.#queue.findLastIndex(({ piece }) => piece.to <= offset) + 1)
  }

  isStored(epoch: SourceEpoch): boolean {
    return this.#stored.includes(epoch)
  }

  /** Marks epochs as stored in the destination's metadata. `epochs` is an earlier value of `epochsToStore`. */
  markStored(epochs: readonly SourceEpoch[]): void {
    this.#stored = epochs
  }

  push({ epoch, to, bytes, records, anchor }: SameEpochBatches): void {
    assert(Number.isSafeInteger(to) && to >= this.next, 'a link queues batches out of order')
    // Start a new epoch at the end of the previous batch, so that any offset gap before this batch belongs to the new
    // epoch.
    if (this.#epochs.at(-1)?.epoch !== epoch) this.#epochs.push({ epoch, startOffset: this.next })
    // Copy small slices when the queue backs up, because each would otherwise keep its whole fetch response in memory.
    const isPinning = this.#queue.length > 2 && bytes.length < bytes.buffer.byteLength / 4
    this.#queue.push({
      piece: { to, object: 'the source' },
      at: 0,
      records,
      anchor,
      bytes: isPinning ? new Uint8Array(bytes) : bytes,
      epoch: this.#epochs.at(-1)!,
    })
    this.#bytes += bytes.length + RUN_OVERHEAD_BYTES
  }

  nextWrite(bytesMax: number): BatchesToWrite {
    const builder = new BatchWriteBuilder(this.#end, bytesMax)
    for (const queued of this.#queue) {
      const isLast = queued.piece.to > this.limit
      const range = isLast ? { ...queued, piece: { ...queued.piece, to: this.limit } } : queued
      if (!this.isStored(queued.epoch) || !builder.add(range) || isLast) break
    }
    return builder
  }

  /** Removes everything below `end`, which the destination has committed. Returns the bytes and records removed. */
  commit(end: number): { bytes: number; records: number } {
    const done = { bytes: 0, records: 0 }
    assert(end <= this.next, 'the destination has committed what the link has not read')
    this.#end = end
    while ((this.#queue[0]?.piece.to ?? Infinity) <= end) {
      const { bytes, records, anchor } = this.#queue.shift()!
      this.#anchor = anchor ?? this.#anchor
      this.#bytes -= bytes.length + RUN_OVERHEAD_BYTES
      done.bytes += bytes.length
      done.records += records
    }
    while ((this.#epochs[1]?.startOffset ?? Infinity) < end) this.#epochs.shift()
    assert(this.#queue.length > 0 || this.#bytes === 0, 'an empty write queue holds bytes')
    return done
  }
}
