// Writes the segment that a compaction pass produces. Chronik's logs have no gaps in their offsets, so each run of
// removed batches is replaced by a filler. An expiry filler also tells a later rebuild of producer state that it may
// stand for batches of expired producers (`records/filler.ts`).

import { asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import { FILLER_BATCH_OFFSET_SPAN_MAX, fillerBatch } from '#foundation/records/filler.ts'

const WRITE_BYTES = 256 * 1024
export const NO_DELETE_HORIZON = -1

export interface CompactedBatch {
  readonly base: Offset
  /** Inclusive. */
  readonly last: Offset
  readonly epoch: LeaderEpoch
  /** Undefined if the batch was removed, so that a filler must cover its offsets. */
  readonly bytes: Uint8Array | undefined
  /** Whether the filler for this batch must be an expiry filler. */
  readonly isExpiry: boolean
  readonly records: number
  readonly kept: number
  /** The offset after the last removed tombstone; 0 if none was removed. */
  readonly tombstonesRemovedBelow: Offset
  /** When the retained tombstones may be removed, or `NO_DELETE_HORIZON`. */
  readonly deleteHorizonMs: number
  /** False if the segment need not be rewritten for this batch. */
  readonly isChanged: boolean
}

/** Buffers the retained batches and the fillers between them, and writes them in chunks. */
export class CompactionOutput {
  readonly #write: (bytes: Uint8Array) => Promise<void>
  #buffer = Buffer.alloc(0)
  #pending = 0
  /** The current run of removed offsets, for which no filler has been written yet. */
  #run: { readonly from: Offset; to: Offset; epoch: LeaderEpoch } | undefined
  /** Removed offsets below this one get an expiry filler. */
  #expiredBelow = 0
  #next: Offset
  bytes = 0
  tombstonesRemovedBelow = asOffset(0)

  constructor(from: Offset, write: (bytes: Uint8Array) => Promise<void>) {
    this.#next = from
    this.#write = write
  }

  /** Copies the batch's bytes. */
  add(batch: CompactedBatch): void {
    // Batches below the log start are not read, so cover their offsets with a filler.
    if (batch.base > this.#next) this.#skip(this.#next, asOffset(batch.base - 1), batch.epoch)
    this.#next = asOffset(batch.last + 1)
    if (batch.tombstonesRemovedBelow > this.tombstonesRemovedBelow) {
      this.tombstonesRemovedBelow = batch.tombstonesRemovedBelow
    }
    if (batch.bytes === undefined) {
      this.#skip(batch.base, batch.last, batch.epoch)
      if (batch.isExpiry) this.#expiredBelow = this.#next
      return
    }
    this.#endRun()
    this.#push(batch.bytes)
  }

  async writeIfFull(): Promise<void> {
    if (this.#pending >= WRITE_BYTES) await this.#writePending()
  }

  async flush(): Promise<void> {
    this.#endRun()
    await this.#writePending()
  }

  #skip(from: Offset, to: Offset, epoch: LeaderEpoch): void {
    const run = this.#run
    if (run?.epoch === epoch && to - run.from < FILLER_BATCH_OFFSET_SPAN_MAX) {
      run.to = to
      return
    }
    this.#endRun()
    this.#run = { from, to, epoch }
  }

  #endRun(): void {
    if (this.#run === undefined) return
    const { from, to, epoch } = this.#run
    this.#run = undefined
    // Write several fillers if needed, because the gap at the start of a segment that was copied from another cluster
    // or restored from a backup can exceed what one filler spans.
    for (let base = from; base <= to;) {
      const isExpiry = base < this.#expiredBelow
      const next = Math.min(isExpiry ? this.#expiredBelow : to + 1, base + FILLER_BATCH_OFFSET_SPAN_MAX)
      this.#push(fillerBatch(base, asOffset(next - 1), epoch, isExpiry))
      base = asOffset(next)
    }
  }

  #push(bytes: Uint8Array): void {
    const end = this.#pending + bytes.length
    if (end > this.#buffer.length) this.#buffer = Buffer.concat([this.#buffer], end + Math.min(end, WRITE_BYTES))
    this.#buffer.set(bytes, this.#pending)
    this.#pending += bytes.length
    this.bytes += bytes.length
  }

  async #writePending(): Promise<void> {
    if (this.#pending === 0) return
    const bytes = this.#buffer.subarray(0, this.#pending)
    this.#pending = 0
    await this.#write(bytes)
  }
}
