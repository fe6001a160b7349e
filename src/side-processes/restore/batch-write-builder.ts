// Assembles copied record batches into a write that starts at a log's end offset. Batches already in the log are
// skipped, and offset gaps are closed with empty filler batches. Restores and cluster links use it to preserve offsets.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { baseOffsetAt, nextOffsetAt, completeBatchSizeAt } from '#foundation/records/batch-header.ts'
import { FILLER_BATCH_OFFSET_SPAN_MAX, fillerBatch, isFillerAt } from '#foundation/records/filler.ts'

/** The most filler batches created at once, which matters for a log that starts far above offset 0. */
const FILLERS_MAX = 4096

export interface BufferedRecordRange {
  /** `to` is exclusive, and `object` names the origin in errors. */
  readonly piece: { readonly to: number; readonly object: string }
  readonly bytes: Uint8Array
  /** The read position in `bytes`. The batches before it are already in the log. */
  at: number
}

export interface BatchesToWrite {
  /** The first offset of the write. */
  readonly from: number
  /** Exclusive. */
  readonly to: number
  readonly parts: readonly Uint8Array[]
}

/** Thrown when copied batches are truncated or overlap. */
export class DamagedPiece extends Error {
  override readonly name = 'DamagedPiece'
}

export class BatchWriteBuilder implements BatchesToWrite {
  readonly from: number
  readonly parts: Uint8Array[] = []
  to: number
  #bytesLeft: number
  readonly #rewrite: (batch: Uint8Array) => Uint8Array

  constructor(from: number, room: number, rewrite = (batch: Uint8Array) => batch) {
    this.#rewrite = rewrite
    this.from = from
    this.to = from
    this.#bytesLeft = room
  }

  /** Appends the piece's batches. Returns false if they do not all fit. */
  add(read: BufferedRecordRange): boolean {
    const { bytes, piece } = read
    for (let at = read.at; at < bytes.length;) {
      const length = completeBatchSizeAt(bytes, at)
      if (length === undefined) throw new DamagedPiece(`${piece.object}: a batch is truncated`)
      const [base, next] = [baseOffsetAt(bytes, at), nextOffsetAt(bytes, at)]
      // Stop at the end of the range. The source lost the batches beyond it, and the next range holds their
      // replacements.
      if (base >= piece.to) break
      if (next <= this.from) read.at = at + length
      if (next > this.to) {
        if (!this.fillTo(base)) return false
        if (base === this.to) this.#push(this.#rewrite(bytes.subarray(at, at + length)), next)
        // Compaction may have merged fillers, so a filler can start before the current end.
        else if (isFillerAt(bytes, at)) this.fillTo(next)
        else throw new DamagedPiece(`${piece.object}: offset ${this.to} lies inside a batch`)
        if (this.#bytesLeft <= 0) return false
      }
      at += length
    }
    return this.fillTo(piece.to)
  }

  /** Appends filler batches up to `offset`, exclusive. Returns false if they do not all fit. */
  fillTo(offset: number): boolean {
    for (let i = 0; this.to < offset; i++) {
      if (i === FILLERS_MAX || this.#bytesLeft <= 0) return false
      const next = Math.min(offset, this.to + FILLER_BATCH_OFFSET_SPAN_MAX)
      this.#push(fillerBatch(asOffset(this.to), asOffset(next - 1), asLeaderEpoch(0)), next)
    }
    return true
  }

  #push(batch: Uint8Array, next: number): void {
    assert(baseOffsetAt(batch, 0) === this.to && nextOffsetAt(batch, 0) === next, 'a copied batch keeps its offsets')
    this.parts.push(batch)
    this.#bytesLeft -= batch.length
    this.to = next
  }
}
