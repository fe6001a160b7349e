// One partition on its way from a backup into a log: what was read of it waits here, and is cut into what can follow the log's end.

import { assert } from '../base/assert.ts'
import type { PartitionPieces, PlacedPiece } from '../backup/open-backup.ts'
import { Level } from '../base/format-level.ts'
import { hasWideTimestamps, withClampedMaxTimestamp } from '../records/copied-batches.ts'
import { hasTransactionalBatch } from '../records/markers.ts'
import { hasLiveProducerIdAt, retireProducerIds } from '../records/retired-producer-ids.ts'
import { BatchCut, type CutBatches, type ReadPiece } from './batch-cut.ts'

type Contents = Omit<PartitionPieces, 'beforeLosses'>

export class PartitionRestore {
  readonly topic: string
  readonly partition: number
  /** Undefined: it never had a record. */
  readonly #pieces: Contents | undefined
  readonly #read: ReadPiece[] = []
  #next = 0
  #isRead = false
  #isAbandoned = false
  #isTransactional: boolean
  readonly #level: number
  #needsWideTimestamps = false

  /** `level`: the feature level of the cluster. */
  constructor(of: { readonly topic: string; readonly partition: number }, pieces: Contents | undefined, level: number) {
    this.#level = level
    this.topic = of.topic
    this.partition = of.partition
    this.#pieces = pieces
    this.#isTransactional = pieces?.pieces.some((piece) => piece.isTransactional) ?? false
  }

  /** The backup's index says that it has transactional batches, or one was read. */
  get isTransactional(): boolean {
    return this.#isTransactional
  }

  /** A record was read whose timestamp the cluster's feature level does not allow. */
  get needsWideTimestamps(): boolean {
    return this.#needsWideTimestamps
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
    this.#needsWideTimestamps ||= this.#level < Level.WIDE_TIMESTAMPS && hasWideTimestamps(bytes)
    this.#read.push({ piece, bytes, at: 0 })
  }

  /** There is no other piece. */
  endRead(): void {
    this.#isRead = true
  }

  /** Something can be sent. */
  get isReady(): boolean {
    return !this.isFull && !this.#isAbandoned && (this.#read.length > 0 || this.#isRead)
  }

  get isAbandoned(): boolean {
    return this.#isAbandoned
  }

  /** Its topic has failed: nothing more is read or sent. Returns how many bytes that were read are not needed any more. */
  abandon(): number {
    this.#isAbandoned = true
    return this.#read.splice(0).reduce((sum, { bytes }) => sum + bytes.length, 0)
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
    const cut = new BatchCut(this.#next, bytesMax, (batch) =>
      // Nodes of earlier versions crash on a maximum timestamp that is no safe integer.
      retired(this.#level < Level.WIDE_BATCH_HEADERS ? withClampedMaxTimestamp(batch) : batch),
    )
    for (const read of this.#read) {
      if (!cut.add(read)) return cut
    }
    // What lies between the last batch and the end went with compaction, or is below the log start.
    if (this.#isRead) cut.fillTo(this.end)
    return cut
  }
}

/** Nodes retire producer ids themselves, but those of version 0.2.0 do not. Copies, since the store may own the bytes that it returned. */
function retired(batch: Uint8Array): Uint8Array {
  if (!hasLiveProducerIdAt(batch, 0)) return batch
  const copy = new Uint8Array(batch)
  retireProducerIds(copy)
  return copy
}
