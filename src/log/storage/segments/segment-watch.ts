// Tells a scan of a segment's file, which takes no lock, whether the segment has changed meanwhile.

import type { SegmentState } from '../journal/log-state.ts'
import type { Log } from '../log/log.ts'

export const isGone = (log: Log, segment: SegmentState): boolean =>
  log.lifecycle.isDropped || !log.state.segments.includes(segment)

/**
 * Returns a test of whether the segment's file still holds what its state says now. Appends don't count as a change.
 */
export function watchSegment(log: Log, segment: SegmentState): () => boolean {
  const { truncations } = log
  const { baseOffset, endOffset, bytes, revision } = segment
  const isClosed = segment !== log.state.segments.at(-1)
  return () => {
    if (isGone(log, segment) || segment.revision !== revision || log.cleanBelow < endOffset) return false
    if (log.files.swapOf(baseOffset) !== undefined || segment.bytes < bytes) return false
    // `truncations` also rises when compaction replaces another segment. That must not restart the scan of a closed
    // segment, so compare its bounds instead.
    return log.truncations === truncations || (isClosed && segment.endOffset === endOffset && segment.bytes === bytes)
  }
}
