// Computes where the search for an earlier copy of a schedule may begin (law R14 in docs/laws.md). A repeating or
// deduplicated schedule, which has a `route`, must be copied only once. So the target's leader searches its log before
// each append.
//
// Most schedules can only have been copied by a later leader that this one does not know of yet. Such a copy lies above
// every offset that was committed before this leader's last read barrier, so the search is short. A longer search is
// needed after a failed attempt, and for a schedule that an earlier leader may have copied. One instance serves one
// leader epoch.

import type { Env } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { CopySender } from './copy-sender.ts'
import type { DueSchedule } from './due-schedule.ts'
import { CLOCK_SKEW_MS_MAX } from './peer-status.ts'
import type { CopySearchRange, ScheduleReplica, TargetTopic } from './ports.ts'

/** How far two leaders' clocks can differ if each agrees with a majority, including the error of measurement. */
export const LEADER_SKEW_MS_MAX = 2 * CLOCK_SKEW_MS_MAX + 1000
/** An end that was noted this long ago may be in tiered storage by now. */
const END_AGE_MS_MAX = 5000
const END_TIMEOUT_MS = 1000
/** The most failed schedules for which the searched range is remembered. For the others, the search starts over. */
export const RESUMED_MAX = 10_000

/** A copy's timestamp is never before its due time, unless the target's leader sets it. */
export const earliestCopyMsOf = ({ config }: TargetTopic, dueMs: number): number =>
  dueMs - (config['message.timestamp.type'] === 'LogAppendTime' ? LEADER_SKEW_MS_MAX : 0)

export interface BoundsSources {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly sender: Pick<CopySender, 'committedEndOf'>
}

interface SearchedPartition {
  readonly topicId: string
  readonly partition: number
  readonly search: CopySearchRange | undefined
}

type ScheduleLog = Pick<ScheduleReplica['log'], 'logEnd' | 'readBarrier'>

export class SearchBounds {
  readonly #sources: BoundsSources
  readonly #log: ScheduleLog
  readonly #inheritedBelow: number
  readonly #inheritedUntilMs: number
  #topicId = ''
  /** By partition of the target: an offset below which it is committed. */
  readonly #committedEnds = new Map<number, { readonly offset: number; readonly notedAtMs: number }>()
  /**
   * By the offset of a schedule that has failed, oldest first: the committed part of its partition that has no copy of
   * it.
   */
  readonly #searched = new Map<number, { readonly partition: number; readonly below: number }>()

  /** The clock must agree with the majority's. */
  constructor(sources: BoundsSources, log: ScheduleLog) {
    this.#sources = sources
    this.#log = log
    this.#inheritedBelow = log.logEnd.offset
    this.#inheritedUntilMs = sources.env.clock.nowMs() + LEADER_SKEW_MS_MAX
  }

  /**
   * An end below the start of the search means that the target has lost records (law R17). Its leader reports that
   * before it appends, so no copy gets an offset below a bound that is still remembered.
   */
  noteCommitted({ topicId, partition, search }: SearchedPartition, end: number): void {
    this.#follow(topicId)
    if (end < (search?.fromOffset ?? 0)) this.#forget(partition)
    const offset = Math.max(end, this.#committedEnds.get(partition)?.offset ?? 0)
    this.#committedEnds.set(partition, { offset, notedAtMs: this.#sources.env.clock.monotonicMs() })
  }

  /** An attempt has failed. Its copies can't be below the start of its search, so the next search may begin there. */
  noteFailed(batch: readonly DueSchedule[], { topicId, partition, search }: SearchedPartition): void {
    if (search === undefined || search.fromOffset === 0) return
    this.#follow(topicId)
    for (const schedule of batch) {
      if (schedule.route === undefined) continue
      const below = Math.max(search.fromOffset, this.#searchedBelow(schedule, topicId, partition))
      this.#searched.set(schedule.ref.offset, { partition, below })
      if (this.#searched.size > RESUMED_MAX) this.#searched.delete(this.#searched.keys().next().value!)
    }
  }

  /**
   * Call it before a round's read barrier. Any later leader then appends its copies above the offsets that are
   * committed now. The function returns undefined for a batch that needs no search.
   */
  forRound(target: TargetTopic): (batch: readonly DueSchedule[], partition: number) => CopySearchRange | undefined {
    const ends = new Map(target.topicId === this.#topicId ? this.#committedEnds : [])
    return (batch, partition) => {
      const unique = batch.filter(({ route }) => route !== undefined)
      if (unique.length === 0) return undefined
      const startOf = (schedule: DueSchedule): number =>
        this.mayHaveCopy(schedule)
          ? this.#searchedBelow(schedule, target.topicId, partition)
          : (ends.get(partition)?.offset ?? 0)
      return {
        fromOffset: Math.min(...unique.map(startOf)),
        sinceMs: earliestCopyMsOf(target, Math.min(...unique.map(({ ref }) => ref.dueMs))),
      }
    }
  }

  /** True if the search might reach into tiered storage, and `fromCurrentEnd` could avoid that. */
  isOutdated(batch: readonly DueSchedule[], { topicId, partition, search }: SearchedPartition): boolean {
    if (search === undefined || batch.some((schedule) => this.needsHistory(schedule))) return false
    const end = topicId === this.#topicId ? this.#committedEnds.get(partition) : undefined
    if (end === undefined || search.fromOffset === 0) return true
    return this.#sources.env.clock.monotonicMs() - end.notedAtMs > END_AGE_MS_MAX
  }

  /**
   * Moves the start of the search to the target's current committed end, and then passes a read barrier. No schedule of
   * the batch may be one that `needsHistory`. Returns `to` if either step fails.
   */
  async fromCurrentEnd<To extends SearchedPartition>(to: To): Promise<To> {
    const { env, sender } = this.#sources
    if (to.search === undefined) return to
    const end = await raceTimeout(env.timers, sender.committedEndOf(to), END_TIMEOUT_MS)
    if (end === undefined || (await this.#log.readBarrier()).kind !== 'committed') return to
    return { ...to, search: { ...to.search, fromOffset: end } }
  }

  /** True if the schedule must be copied once, and may have been copied before this attempt. */
  needsHistory(schedule: DueSchedule): boolean {
    return schedule.route !== undefined && this.mayHaveCopy(schedule)
  }

  /**
   * Whether an earlier leader or attempt may have copied the schedule. That includes the first occurrence (due time) of
   * a repeating one, because a client may have written it again while the same occurrence was being delivered.
   */
  mayHaveCopy({ ref, occurrence }: DueSchedule): boolean {
    const isInherited = ref.offset < this.#inheritedBelow && ref.dueMs <= this.#inheritedUntilMs
    return isInherited || ref.failures > 0 || occurrence?.count === 1
  }

  #searchedBelow({ ref }: DueSchedule, topicId: string, partition: number): number {
    const searched = topicId === this.#topicId ? this.#searched.get(ref.offset) : undefined
    return searched?.partition === partition ? searched.below : 0
  }

  #forget(partition: number): void {
    this.#committedEnds.delete(partition)
    for (const [offset, searched] of this.#searched) if (searched.partition === partition) this.#searched.delete(offset)
  }

  #follow(topicId: string): void {
    if (topicId === this.#topicId) return
    this.#topicId = topicId
    this.#committedEnds.clear()
    this.#searched.clear()
  }
}
