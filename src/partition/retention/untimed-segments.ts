// How old records are that carry no time, as some clients send them: retention.ms would keep them for ever. What counts is how long their
// segment has ended where it ends, as far as this node has seen, and before its start the time at which the file was last written, as in
// Kafka. So they may stay longer than retention.ms, never shorter.

import type { Offset } from '../../base/brand.ts'
import type { Clock } from '../../env/env.ts'
import type { SegmentInfo } from '../../storage/store.ts'

export class UntimedSegments {
  readonly #clock: Clock
  /** By the end of the segment, of those without a timestamp; by the monotonic clock. */
  #sinceMs: ReadonlyMap<Offset, number> = new Map()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Is told the segments of the log from time to time. */
  look(segments: readonly SegmentInfo[]): void {
    const untimed = segments.filter(({ maxTimestampMs, bytes }) => maxTimestampMs < 0 && bytes > 0)
    if (untimed.length === 0 && this.#sinceMs.size === 0) return
    this.#sinceMs = new Map(
      untimed.map((segment) => [segment.endOffset, this.#sinceMs.get(segment.endOffset) ?? this.#writtenMs(segment)]),
    )
  }

  /** At least so old; 0 where it was not seen yet. */
  ageMs({ endOffset }: SegmentInfo): number {
    const nowMs = this.#clock.monotonicMs()
    return nowMs - (this.#sinceMs.get(endOffset) ?? nowMs)
  }

  #writtenMs({ writtenMs }: SegmentInfo): number {
    const wallMs = this.#clock.nowMs()
    return this.#clock.monotonicMs() - Math.max(0, wallMs - (writtenMs ?? wallMs))
  }
}
