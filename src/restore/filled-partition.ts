// One partition on its way from a backup into a log: what was read of it waits here, and is cut into what can follow the log's end.

import { assert } from '../base/assert.ts'
import { asLeaderEpoch, asOffset } from '../base/brand.ts'
import type { PartitionPieces, PlacedPiece } from '../backup/open-backup.ts'
import { baseOffsetAt, nextOffsetAt, wholeBatchBytesAt } from '../records/batch-header.ts'
import { FILLER_OFFSETS_MAX, fillerBatch, isFillerAt } from '../records/filler.ts'
import { hasTransactionalBatch } from '../records/markers.ts'
import { hasLiveProducerIdAt, retireProducerIds } from '../records/retired-producer-ids.ts'

/** Fillers that are made at once, where a log began far above 0. */
const FILLERS_MAX = 4096

type Contents = Omit<PartitionPieces, 'beforeLosses'>

interface ReadPiece {
  readonly piece: Pick<PlacedPiece, 'from' | 'to' | 'object'>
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

export class FilledPartition {
  readonly topic: string
  readonly partition: number
  /** Undefined: it never had a record. */
  readonly #pieces: Contents | undefined
  readonly #read: ReadPiece[] = []
  #next = 0
  #isRead = false
  #isTransactional: boolean

  constructor(
    of: { readonly topic: string; readonly partition: number },
    pieces: Contents | undefined,
  ) {
    this.topic = of.topic
    this.partition = of.partition
    this.#pieces = pieces
    this.#isTransactional = pieces?.pieces.some((piece) => piece.isTransactional) ?? false
  }

  /** The backup's index says that it has transactional batches, or one was read. */
  get isTransactional(): boolean {
    return this.#isTransactional
  }

  /** The log has everything below. */
  get next(): number {
    return this.#next
  }

  get end(): number {
    return this.#pieces?.next ?? 0
  }

  get logStart(): number {
    return this.#pieces?.logStart ?? 0
  }

  get isFull(): boolean {
    return this.#next >= this.end
  }

  /** To be read, in their order. */
  get missing(): readonly PlacedPiece[] {
    return (this.#pieces?.pieces ?? []).filter(({ to }) => to > this.#next)
  }

  /** Pieces come in their order. */
  take(piece: PlacedPiece, bytes: Uint8Array): void {
    this.#isTransactional ||= hasTransactionalBatch(bytes)
    this.#read.push({ piece, bytes, at: 0 })
  }

  /** There is no other piece. */
  endRead(): void {
    this.#isRead = true
  }

  /** Something can be sent. */
  get isReady(): boolean {
    return !this.isFull && (this.#read.length > 0 || this.#isRead)
  }

  /** The log goes so far. Returns how many bytes that were read are not needed any more. */
  reached(next: number): number {
    assert(next >= this.#next, () => `${this.topic}-${this.partition} ends before ${this.#next}`)
    this.#next = next
    let done = 0
    while (this.#read.length > 0 && this.#read[0]!.piece.to <= next) {
      done += this.#read.shift()!.bytes.length
    }
    return done
  }

  /** What follows the log's end: about so many bytes, and at least one batch. Throws DamagedPiece. */
  cut(bytesMax: number): CutBatches {
    const cut = new Cut(this.#next, bytesMax)
    for (const read of this.#read) {
      if (!cut.add(read)) return cut
    }
    // What lies between the last batch and the end went with compaction, or is below the log start.
    if (this.#isRead) cut.fillTo(this.end)
    return cut
  }
}

/** The backup holds what can't follow one another. */
export class DamagedPiece extends Error {
  override readonly name = 'DamagedPiece'
}

/** Nodes retire producer ids themselves, but those of version 0.2.0 do not. Copies, since the store may own the bytes that it returned. */
function retired(batch: Uint8Array): Uint8Array {
  if (!hasLiveProducerIdAt(batch, 0)) return batch
  const copy = new Uint8Array(batch)
  retireProducerIds(copy)
  return copy
}

class Cut implements CutBatches {
  readonly from: number
  readonly parts: Uint8Array[] = []
  to: number
  #room: number

  constructor(from: number, room: number) {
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
        if (base === this.to) this.#push(retired(bytes.subarray(at, at + length)), next)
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
