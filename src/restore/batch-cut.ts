// Cuts copied batches into a write that can follow a log's end: batches that the log has are left out, and offset gaps become fillers.

import { asLeaderEpoch, asOffset } from '../base/brand.ts'
import { baseOffsetAt, nextOffsetAt, wholeBatchBytesAt } from '../records/batch-header.ts'
import { FILLER_OFFSETS_MAX, fillerBatch, isFillerAt } from '../records/filler.ts'

/** Fillers that are made at once, where a log began far above 0. */
const FILLERS_MAX = 4096

export interface ReadPiece {
  /** `to` is exclusive, and `object` names the origin in errors. */
  readonly piece: { readonly to: number; readonly object: string }
  readonly bytes: Uint8Array
  /** Batches before it are in the log. */
  at: number
}

/** Batches that follow one another. */
export interface CutBatches {
  /** Where they begin. */
  readonly from: number
  /** Exclusive. */
  readonly to: number
  readonly parts: readonly Uint8Array[]
}

/** The batches are truncated, or overlap. */
export class DamagedPiece extends Error {
  override readonly name = 'DamagedPiece'
}

export class BatchCut implements CutBatches {
  readonly from: number
  readonly parts: Uint8Array[] = []
  to: number
  #room: number
  readonly #rewrite: (batch: Uint8Array) => Uint8Array

  constructor(from: number, room: number, rewrite = (batch: Uint8Array) => batch) {
    this.#rewrite = rewrite
    this.from = from
    this.to = from
    this.#room = room
  }

  /** False: there is no room for all of it. */
  add(read: ReadPiece): boolean {
    const { bytes, piece } = read
    for (let at = read.at; at < bytes.length;) {
      const length = wholeBatchBytesAt(bytes, at)
      if (length === undefined) throw new DamagedPiece(`${piece.object}: a batch is truncated`)
      const [base, next] = [baseOffsetAt(bytes, at), nextOffsetAt(bytes, at)]
      // Others took the place of what is there from here on.
      if (base >= piece.to) break
      if (next <= this.from) read.at = at + length
      if (next > this.to) {
        if (!this.fillTo(base)) return false
        if (base === this.to) this.#push(this.#rewrite(bytes.subarray(at, at + length)), next)
        // Compaction may have joined what only stands for offsets, also those before.
        else if (isFillerAt(bytes, at)) this.fillTo(next)
        else throw new DamagedPiece(`${piece.object}: offset ${this.to} lies inside a batch`)
        if (this.#room <= 0) return false
      }
      at += length
    }
    return this.fillTo(piece.to)
  }

  /** Offsets without records up to there, exclusive. False: there is no room for all. */
  fillTo(offset: number): boolean {
    for (let i = 0; this.to < offset; i++) {
      if (i === FILLERS_MAX || this.#room <= 0) return false
      const next = Math.min(offset, this.to + FILLER_OFFSETS_MAX)
      this.#push(fillerBatch(asOffset(this.to), asOffset(next - 1), asLeaderEpoch(0)), next)
    }
    return true
  }

  #push(batch: Uint8Array, next: number): void {
    this.parts.push(batch)
    this.#room -= batch.length
    this.to = next
  }
}
