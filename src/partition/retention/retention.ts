// Which segments have outlived a limit of time or size: of the whole log, then the leader moves the log start to a segment's end and the
// log does the rest on every replica (law R10), or of what one replica keeps on its disk. Rules from Kafka's
// `UnifiedLog.deleteOldSegments`.

import { asOffset, type Offset } from '../../base/brand.ts'
import type { TopicConfigs } from '../../base/config/topic-configs.ts'
import type { SegmentInfo } from '../../storage/store.ts'

export interface RetentionLimits {
  /** retention.ms; -1: for ever. */
  readonly retentionMs: number
  /** retention.bytes; -1: no limit. */
  readonly retentionBytes: number
}

interface RetentionRules extends RetentionLimits {
  /** Of all segments. */
  readonly bytes: number
  readonly nowMs: number
  /** Nothing goes that ends above it. */
  readonly upTo: Offset
  /** Of a segment without a timestamp: how old it is at least, where that is known. */
  readonly untimedAgeMs?: ((segment: SegmentInfo) => number) | undefined
}

export interface RetentionInput extends Omit<RetentionRules, 'bytes' | 'upTo'> {
  readonly segments: readonly SegmentInfo[]
  readonly logStart: Offset
  readonly highWatermark: Offset
}

/** The new log start, or undefined when everything stays. Only whole segments below the high watermark go. */
export function retainedFrom(input: RetentionInput): Offset | undefined {
  const { segments, logStart, highWatermark } = input
  const walk = new RetentionWalk({ ...input, bytes: bytesOfSegments(segments), upTo: highWatermark })
  walk.through(segments)
  return walk.end > logStart ? walk.end : undefined
}

type RetentionConfigs = Pick<TopicConfigs, 'cleanup.policy' | 'retention.bytes' | 'retention.ms'>

/** Whether what expired under one config has expired under the other too. */
export const isSameRetention = (a: RetentionConfigs, b: RetentionConfigs): boolean =>
  a['retention.ms'] === b['retention.ms'] &&
  a['retention.bytes'] === b['retention.bytes'] &&
  a['cleanup.policy'].includes('delete') === b['cleanup.policy'].includes('delete')

export const bytesOfSegments = (segments: readonly SegmentInfo[]): number =>
  segments.reduce((bytes, segment) => bytes + segment.bytes, 0)

/** Is shown segment after segment, the oldest first, until one stays. */
export class RetentionWalk {
  /** Of the last segment that goes. */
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

  /** Whether those after it are to be looked at: it goes, or goes with the next one. */
  passes(segment: SegmentInfo): boolean {
    const { nowMs, retentionMs, retentionBytes, untimedAgeMs, upTo } = this.#rules
    if (this.#stopped) return false
    const tooLarge = retentionBytes >= 0 && this.#excess >= segment.bytes
    const isTimed = segment.maxTimestampMs >= 0
    const ageMs = isTimed ? nowMs - segment.maxTimestampMs : (untimedAgeMs?.(segment) ?? 0)
    const tooOld = retentionMs >= 0 && ageMs > retentionMs
    // A segment in which compaction left no record goes with the next one. Records that never had a timestamp don't: the next
    // segment's timestamps may be those of a backfill, and say nothing about when these were written.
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
