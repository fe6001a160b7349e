// Tells the target where an earlier copy of a schedule can be, so that the search for it is short (law R14). One per leadership.

import type { DueSchedule } from './due-schedule.ts'
import { CLOCK_SKEW_MS_MAX } from './peer-status.ts'
import type { CopySearchRange, TargetTopic } from './ports.ts'

/** Two clocks that each agree with a majority, with the error of their samples. */
export const LEADER_SKEW_MS_MAX = 2 * CLOCK_SKEW_MS_MAX + 1000

/** A copy's timestamp is never before its due time, unless the target's leader sets it. */
export const earliestCopyMsOf = ({ config }: TargetTopic, dueMs: number): number =>
  dueMs - (config['message.timestamp.type'] === 'LogAppendTime' ? LEADER_SKEW_MS_MAX : 0)

export class SearchBounds {
  readonly #inheritedBelow: number
  readonly #inheritedUntilMs: number
  #topicId = ''
  /** By partition of the target: an offset below which it is committed. */
  readonly #committedEnds = new Map<number, number>()

  /** `nowMs` must agree with the majority's clocks. */
  constructor(start: { readonly logEnd: number; readonly nowMs: number }) {
    this.#inheritedBelow = start.logEnd
    this.#inheritedUntilMs = start.nowMs + LEADER_SKEW_MS_MAX
  }

  noteCommitted({ topicId, partition }: { readonly topicId: string; readonly partition: number }, end: number): void {
    if (topicId !== this.#topicId) this.#committedEnds.clear()
    this.#topicId = topicId
    this.#committedEnds.set(partition, Math.max(end, this.#committedEnds.get(partition) ?? 0))
  }

  /**
   * Call it before a round's read barrier. Any later leader then appends its copies above the offsets that are committed now. The
   * function returns undefined for a batch that needs no search.
   */
  forRound(target: TargetTopic): (batch: readonly DueSchedule[], partition: number) => CopySearchRange | undefined {
    const ends = new Map(target.topicId === this.#topicId ? this.#committedEnds : [])
    return (batch, partition) => {
      const unique = batch.filter(({ route }) => route !== undefined)
      if (unique.length === 0) return undefined
      return {
        fromOffset: unique.some((one) => this.mayHaveCopy(one)) ? 0 : (ends.get(partition) ?? 0),
        sinceMs: earliestCopyMsOf(target, Math.min(...unique.map(({ ref }) => ref.dueMs))),
      }
    }
  }

  /** A client's record may have replaced the same occurrence during its delivery. */
  mayHaveCopy({ ref, occurrence }: DueSchedule): boolean {
    const isInherited = ref.offset < this.#inheritedBelow && ref.dueMs <= this.#inheritedUntilMs
    return isInherited || ref.failures > 0 || occurrence?.count === 1
  }
}
