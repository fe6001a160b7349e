// Finds the segments that exceed a time or size limit, by the rules of Kafka's `UnifiedLog.deleteOldSegments`. For the
// whole log, the leader then moves the log start to a segment's end and every replica follows (law R10 in
// docs/laws.md). The same rules apply to one replica's local retention.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { SegmentInfo } from '#log/storage/store.ts'

export interface RetentionLimits {
  /** retention.ms; -1: for ever. */
  readonly retentionMs: number
  /** retention.bytes; -1: no limit. */
  readonly retentionBytes: number
}

interface RetentionRules extends RetentionLimits {
  /** The total size of all segments. */
  readonly bytes: number
  readonly nowMs: number
  /** No segment that ends above this offset is deleted. */
  readonly upTo: Offset
  /** Returns the minimum age of a segment without timestamps, if known. */
  readonly untimedAgeMs?: ((segment: SegmentInfo) => number) | undefined
}

export interface RetentionInput extends Omit<RetentionRules, 'bytes' | 'upTo'> {
  readonly segments: readonly SegmentInfo[]
  readonly logStart: Offset
  readonly highWatermark: Offset
}

/**
 * The new log start offset, or undefined if nothing has expired. Only whole segments below the high watermark are
 * deleted.
 */
export function logStartAfterRetention(input: RetentionInput): Offset | undefined {
  const { segments, logStart, highWatermark } = input
  const walk = new RetentionScan({ ...input, bytes: bytesOfSegments(segments), upTo: highWatermark })
  walk.through(segments)
  return walk.end > logStart ? walk.end : undefined
}

type RetentionConfigs = Pick<
  TopicConfigs,
  'chronik.queue.enable' | 'cleanup.policy' | 'retention.bytes' | 'retention.ms'
>

export const isSameRetention = (a: RetentionConfigs, b: RetentionConfigs): boolean =>
  a['chronik.queue.enable'] === b['chronik.queue.enable'] &&
  a['retention.ms'] === b['retention.ms'] &&
  a['retention.bytes'] === b['retention.bytes'] &&
  a['cleanup.policy'].includes('delete') === b['cleanup.policy'].includes('delete')

export const bytesOfSegments = (segments: readonly SegmentInfo[]): number =>
  segments.reduce((bytes, segment) => bytes + segment.bytes, 0)

/** Applies the retention rules to one segment after another, oldest first, until one is retained. */
export class RetentionScan {
  /** The end offset of the last segment to delete. */
  end = asOffset(0)
  readonly #rules: RetentionRules
  #excess: number
  #stopped = false

  constructor(rules: RetentionRules) {
    this.#rules = rules
    this.#excess = rules.retentionBytes < 0 ? -1 : rules.bytes - rules.retentionBytes
  }

  through(segments: readonly SegmentInfo[]): void {
    for (const segment of segments) if (!this.passes(segment)) return
  }

  /** Returns true if the walk continues, because this segment is deleted or would be deleted with the next one. */
  passes(segment: SegmentInfo): boolean {
    const { nowMs, retentionMs, retentionBytes, untimedAgeMs, upTo } = this.#rules
    if (this.#stopped) return false
    const tooLarge = retentionBytes >= 0 && this.#excess >= segment.bytes
    const isTimed = segment.maxTimestampMs >= 0
    const ageMs = isTimed ? nowMs - segment.maxTimestampMs : (untimedAgeMs?.(segment) ?? 0)
    const tooOld = retentionMs >= 0 && ageMs > retentionMs
    // A segment that compaction emptied has no timestamp, and is deleted together with the next one. A segment whose
    // records never had timestamps is not, because old timestamps in the next segment (a backfill) do not show that
    // these records are old.
    const asNext = retentionMs >= 0 && !isTimed && segment.firstTimestampMs !== -1
    if (segment.endOffset > upTo || (!tooLarge && !tooOld && !asNext)) {
      this.#stopped = true
      return false
    }
    this.#excess -= segment.bytes
    if (tooLarge || tooOld) this.end = segment.endOffset
    return true
  }
}
