// Prefetches from tiered storage what a sequential reader will need next, across segment boundaries.

import type { TieredSegment } from '../manifest.ts'
import type { ObjectCache } from './object-cache.ts'
import type { ReaderShare } from './reader-shares.ts'
import { objectPartsInRange } from './tiered-object.ts'

export interface ReadAheadRequest {
  readonly segment: TieredSegment
  /** The reader's byte position in the segment's records object. */
  readonly position: number
  /** How many parts to prefetch, besides the one that the reader is in. */
  readonly parts: number
  readonly share: ReaderShare
  /** Identifies the reader. Requests to the object store are queued fairly between callers. */
  readonly caller: string
  readonly next: (segment: TieredSegment) => Promise<TieredSegment | undefined>
}

/** Starts fetching the parts after the reader's position. Rejects if the next segment cannot be found. */
export async function readAhead(cache: ObjectCache, ahead: ReadAheadRequest): Promise<void> {
  const { share, caller } = ahead
  let segment: TieredSegment | undefined = ahead.segment
  let from = ahead.position
  // Both limits are needed, because a small segment is one part of few bytes. Add one for the segment that the reader
  // is in.
  let segmentsLeft = ahead.parts + 1
  let bytesLeft = Math.min(share.bytes, ahead.parts * share.partBytes)
  while (segment !== undefined) {
    const to = Math.min(segment.bytes, from + bytesLeft)
    for (const part of objectPartsInRange(segment, { from, to }, { cache, share })) cache.readAhead(part, caller)
    bytesLeft -= to - from
    if (bytesLeft === 0 || --segmentsLeft === 0) return
    segment = await ahead.next(segment)
    from = 0
  }
}
