// A `TailAppend` is one append that is not in a segment file yet. A node may hold a few hundred thousand of them for
// seconds, so each is a single flat object. Views and batch summaries are derived from its memory on demand.

import type { Offset } from '#foundation/base/brand.ts'
import { maxTimestampAt } from '#foundation/records/batch-header.ts'

export interface JournalLocation {
  readonly sequence: number
  readonly position: number
  readonly bytes: number
  readonly crc: number
}

/** The record batches of one append that is not in a segment file yet. A truncation may shorten it. */
export interface TailAppend {
  readonly base: Offset
  /** Exclusive. */
  end: Offset
  bytes: number
  maxTimestampMs: number
  /** The batches begin at index `at`. Empty until recovery has loaded them. */
  memory: Uint8Array
  at: number
  /** Where the append was last written in the journal: the file's sequence number, and the position in that file. */
  sequence: number
  position: number
  /** The size and CRC of the blob as journaled, before any truncation. The size is 0 until it is journaled. */
  blobBytes: number
  blobCrc: number
}

type Batches = Pick<TailAppend, 'base' | 'end' | 'bytes' | 'maxTimestampMs'>

const NOT_LOADED = new Uint8Array(0)

export function newTailAppend(batches: Batches, memory: Uint8Array, at: number): TailAppend {
  const { base, end, bytes, maxTimestampMs } = batches
  return { base, end, bytes, maxTimestampMs, memory, at, sequence: 0, position: 0, blobBytes: 0, blobCrc: 0 }
}

/** Creates an append that recovery found in the checkpoint or the journal. Its bytes are loaded later. */
export function recoveredTailAppend(batches: Batches, place: JournalLocation): TailAppend {
  const piece = newTailAppend(batches, NOT_LOADED, 0)
  piece.sequence = place.sequence
  piece.position = place.position
  piece.blobBytes = place.bytes
  piece.blobCrc = place.crc
  return piece
}

export const tailAppendBytes = ({ memory, at, bytes }: TailAppend): Uint8Array => memory.subarray(at, at + bytes)

/** The max timestamp of the append's first batch, which Kafka uses to determine a segment's age. */
export const firstBatchMaxTimestamp = ({ memory, at }: TailAppend): number => maxTimestampAt(memory, at)

/** Returns the bytes of consecutive appends, merging those that are adjacent in memory (most are) into one view. */
export function coalesceAppendBuffers(pieces: readonly TailAppend[]): Uint8Array[] {
  const views: Uint8Array[] = []
  for (let i = 0; i < pieces.length;) {
    const { memory, at } = pieces[i]!
    let to = at
    while (pieces[i]?.memory === memory && pieces[i]!.at === to) to += pieces[i++]!.bytes
    views.push(memory.subarray(at, to))
  }
  return views
}
