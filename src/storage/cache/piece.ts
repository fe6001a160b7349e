// One append, until it is in a segment. A node holds up to some hundred thousand of them for seconds, so each is one flat object: views
// and batch summaries are made from its memory when they are needed.

import type { Offset } from '../../base/brand.ts'
import { maxTimestampAt } from '../../records/batch-header.ts'

/** Where a blob lies in the journal. */
export interface JournalPlace {
  readonly sequence: number
  readonly position: number
  readonly bytes: number
  readonly crc: number
}

/** Whole batches that were appended together. A truncation may shorten it. */
export interface Piece {
  readonly base: Offset
  /** Exclusive. */
  end: Offset
  bytes: number
  readonly maxTimestampMs: number
  /** The batches begin at index `at`. Empty until recovery has loaded them. */
  memory: Uint8Array
  at: number
  /** The journal file and the position in it of the newest copy. */
  sequence: number
  position: number
  /** Of the blob as it was journaled, before any truncation; 0 bytes until then. */
  blobBytes: number
  blobCrc: number
}

type Batches = Pick<Piece, 'base' | 'end' | 'bytes' | 'maxTimestampMs'>

const NOT_LOADED = new Uint8Array(0)

export function newPiece(batches: Batches, memory: Uint8Array, at: number): Piece {
  const { base, end, bytes, maxTimestampMs } = batches
  return { base, end, bytes, maxTimestampMs, memory, at, sequence: 0, position: 0, blobBytes: 0, blobCrc: 0 }
}

/** A piece that recovery found in the checkpoint or the journal. */
export function storedPiece(batches: Batches, place: JournalPlace): Piece {
  const piece = newPiece(batches, NOT_LOADED, 0)
  piece.sequence = place.sequence
  piece.position = place.position
  piece.blobBytes = place.bytes
  piece.blobCrc = place.crc
  return piece
}

export const dataOf = ({ memory, at, bytes }: Piece): Uint8Array => memory.subarray(at, at + bytes)

/** The max timestamp of its first batch, by which Kafka tells a segment's age. */
export const firstTimestampOf = ({ memory, at }: Piece): number => maxTimestampAt(memory, at)

/** The bytes of consecutive pieces in few views: most pieces follow one another in memory. */
export function adjoined(pieces: readonly Piece[]): Uint8Array[] {
  const views: Uint8Array[] = []
  for (let i = 0; i < pieces.length;) {
    const { memory, at } = pieces[i]!
    let to = at
    while (pieces[i]?.memory === memory && pieces[i]!.at === to) to += pieces[i++]!.bytes
    views.push(memory.subarray(at, to))
  }
  return views
}
