// Fetches what a reader that goes through a log in order will ask for next, over the borders of segments.

import type { TieredSegment } from '../manifest.ts'
import type { ObjectCache } from './object-cache.ts'
import { partsBetween } from './tiered-object.ts'

export interface AheadOf {
  readonly segment: TieredSegment
  /** In its records: the reader is there. */
  readonly position: number
  /** How many to have, beside the one that the reader is in. */
  readonly parts: number
  readonly partBytes: number
  readonly caller: string
  readonly next: (segment: TieredSegment) => Promise<TieredSegment | undefined>
}

/** Rejects where the next segment can't be found. */
export async function readAhead(cache: ObjectCache, ahead: AheadOf): Promise<void> {
  const { partBytes, caller } = ahead
  let segment: TieredSegment | undefined = ahead.segment
  let from = ahead.position
  // The part that the reader is in is the first, unless it begins right there.
  let left = ahead.parts + 1
  while (segment !== undefined) {
    for (const part of partsBetween(segment, { from, to: segment.bytes }, partBytes)) {
      if (left-- === 0) return
      cache.readAhead(part, caller)
    }
    if (left === 0) return
    segment = await ahead.next(segment)
    from = 0
  }
}
