// Recognizes a group that has no offsets because its members keep dying before their first commit. A group that keeps
// its offsets elsewhere also loses members without a commit, in a deployment, but those members have lasted.

import type { Group } from '#kafka/groups/group.ts'
import { RESTART_BACKOFF_MS_MAX } from '#kafka/groups/rebalance-log.ts'
import type { CrashLoopState, GroupTrackerState } from './tracker-state.ts'

const DEPARTURES_MIN = 3
/** The next departure is expected within this range. A member may hang for five minutes before its back-off. */
const NEXT_MS = { min: 90_000, max: 2 * RESTART_BACKOFF_MS_MAX }
const LASTED_MS = RESTART_BACKOFF_MS_MAX

export class CrashLoopWatch {
  readonly #sinceMs: number
  #watched: { readonly memberId: string; readonly sinceMs: number } | undefined

  /** Members that left before `sinceMs` do not count, because the group still had offsets then. */
  constructor(sinceMs: number) {
    this.#sinceMs = sinceMs
  }

  /** `clockOffsetMs` converts from the monotonic clock to the group's. Returns whether the group is in a crash loop. */
  update(
    state: GroupTrackerState,
    group: Pick<Group, 'clients' | 'rebalances'>,
    nowMs: number,
    clockOffsetMs: number,
  ): boolean {
    const loop = (state.crashLoop ??= { departures: 0, departedAtMs: -NEXT_MS.max, gapMs: 0 })
    this.#watchMember(loop, group, nowMs)
    for (const event of group.rebalances.events) {
      const atMs = Math.round(event.atMs + clockOffsetMs)
      if (atMs <= Math.max(this.#sinceMs, loop.departedAtMs)) continue
      loop.gapMs = atMs - loop.departedAtMs
      loop.departures = loop.gapMs > NEXT_MS.max ? 1 : loop.departures + 1
      loop.departedAtMs = atMs
    }
    if (loop.lastedAtMs !== undefined && nowMs - loop.lastedAtMs < LASTED_MS) loop.departures = 0
    const expectedMs = Math.min(NEXT_MS.max, Math.max(NEXT_MS.min, 3 * loop.gapMs))
    return loop.departures >= DEPARTURES_MIN && nowMs - loop.departedAtMs <= expectedMs
  }

  /** A rebalance causes a sample, so the watched member was there until a moment ago. */
  #watchMember(loop: CrashLoopState, group: Pick<Group, 'clients'>, nowMs: number): void {
    if (this.#watched !== undefined && nowMs - this.#watched.sinceMs >= LASTED_MS) loop.lastedAtMs = nowMs
    let newest: string | undefined
    for (const { memberId } of group.clients()) {
      if (memberId === this.#watched?.memberId) return
      newest = memberId
    }
    this.#watched = newest === undefined ? undefined : { memberId: newest, sinceMs: nowMs }
  }
}
