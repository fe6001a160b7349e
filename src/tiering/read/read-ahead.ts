// Prefetches what a sequential reader will need next, across segment boundaries.

import type { TieredSegment } from '../manifest.ts'
import type { ObjectCache } from './object-cache.ts'
import { objectPartsInRange } from './tiered-object.ts'

export interface ReadAheadRequest {
  readonly segment: TieredSegment
  /** The reader's byte position in the segment's records object. */
  readonly position: number
  /** How many parts to prefetch, besides the one that the reader is in. */
  readonly parts: number
  readonly partBytes: number
  readonly caller: string
  readonly next: (segment: TieredSegment) => Promise<TieredSegment | undefined>
}

/** Starts fetching the parts after the reader's position. Rejects if the next segment cannot be found. */
export async function readAhead(cache: ObjectCache, ahead: ReadAheadRequest): Promise<void> {
  const { partBytes, caller } = ahead
  let segment: TieredSegment | undefined = ahead.segment
  let from = ahead.position
  // Add one for the part that contains the reader's position.
  let left = ahead.parts + 1
  while (segment !== undefined) {
    for (const part of objectPartsInRange(segment, { from, to: segment.bytes }, partBytes)) {
      if (left-- === 0) return
      cache.readAhead(part, caller)
    }
    if (left === 0) return
    segment = await ahead.next(segment)
    from = 0
  }
}
