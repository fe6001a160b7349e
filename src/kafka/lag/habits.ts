// What is normal for a group: how long it usually stalls between two commits, and whether it runs on a schedule.
// Something that raised an alarm becomes normal only by happening again and again, with nothing healthier in between.

import type { HabitState, RunsState } from './tracker-state.ts'

export const STALL_MS_MIN = 60_000
/** The longest commit interval that is allowed for before the real one is known. */
export const UNKNOWN_HABIT_MS = 600_000
/** The longest period of a commit timer that is believed on little evidence. */
export const COMMIT_TIMER_MS_MAX = 200_000
const HABIT_MS_MAX = 3_600_000
/** Each advance shrinks the usual stall by this factor. */
const DECAY = 0.9

/** A consumer that commits rarely does so by a timer, and needs less slack. */
export const overdueMsOf = (usualMs: number): number =>
  Math.max(STALL_MS_MIN, Math.min(3 * usualMs, 1.25 * usualMs + 75_000))

const areSimilar = (aMs: number, bMs: number): boolean => aMs > 0 && Math.max(aMs, bMs) <= 1.3 * Math.min(aMs, bMs)

export const nextUsualMs = (usualMs: number, stallMs: number): number => Math.max(stallMs, Math.floor(usualMs * DECAY))

/**
 * Returns how much of the ended stall counts as usual. A rare commit ends a stall with all that was read meanwhile, so
 * only two similar overdue stalls in a row that are `isProductive` become a habit.
 */
export function learnStall(
  habit: HabitState,
  { stallMs, isOverdue, isProductive }: { stallMs: number; isOverdue: boolean; isProductive: boolean },
): number {
  const previousMs = habit.overdueMs
  habit.overdueMs = isOverdue && isProductive ? stallMs : 0
  const usualMs = Math.min(HABIT_MS_MAX, stallMs)
  // The first of two stalls between timed commits may be short, because its record came late.
  const isTimed = previousMs > 0 && habit.overdueMs > 0 && stallMs <= COMMIT_TIMER_MS_MAX
  if (isOverdue && !isTimed && !areSimilar(previousMs, habit.overdueMs)) return 0
  habit.overdueMs = 0
  habit.usualMs = nextUsualMs(habit.usualMs, usualMs)
  return usualMs
}

const PAUSE_MS = { min: 120_000, max: 26 * 3_600_000 }
/** A group that has caught up, and goes on for this long without a stop, runs all the time. */
const CONTINUOUS_MS = 3_600_000

/** How many similar pauses in a row make a schedule: the first, or one that is slower than the group has been. */
const PAUSES_MIN = { first: 2, slower: 5 }

/**
 * A *periodic* group starts, catches up and stops, and pauses for longer than it runs. Similar pauses in a row establish
 * that. Two outages can be similar too, so a group that has run more often, or all the time, needs more of them. Call
 * it with each advance.
 */
export function learnSchedule(known: RunsState | undefined, nowMs: number, hasCaughtUp: boolean): RunsState {
  const run = { runSinceMs: nowMs, advancedAtMs: nowMs, hasCaughtUp, hasStopped: false }
  if (known === undefined) return { ...run, lastPauseMs: 0, usualPauseMs: 0 }
  const pauseMs = nowMs - known.advancedAtMs
  if (!known.hasStopped || pauseMs < PAUSE_MS.min) {
    if (known.hasCaughtUp && nowMs - known.runSinceMs >= CONTINUOUS_MS) known.provenPauseMs = 0
    known.advancedAtMs = nowMs
    known.hasCaughtUp ||= hasCaughtUp
    if (nowMs - known.runSinceMs > known.lastPauseMs) known.lastPauseMs = known.usualPauseMs = 0
    return known
  }
  const { provenPauseMs, lastPauseMs } = known
  const isRegular = known.hasCaughtUp && known.advancedAtMs - known.runSinceMs < pauseMs && pauseMs <= PAUSE_MS.max
  if (!isRegular) return { ...run, lastPauseMs: 0, usualPauseMs: 0, provenPauseMs }
  const similarPauses = areSimilar(pauseMs, lastPauseMs) ? (known.similarPauses ?? 1) + 1 : 1
  const shorterMs = Math.min(pauseMs, lastPauseMs)
  const isSlower = provenPauseMs !== undefined && shorterMs > provenPauseMs && !areSimilar(provenPauseMs, shorterMs)
  const next = { ...run, lastPauseMs: pauseMs, similarPauses }
  if (similarPauses >= (provenPauseMs === undefined ? PAUSES_MIN.first : PAUSES_MIN.slower))
    return { ...next, usualPauseMs: shorterMs, provenPauseMs: shorterMs }
  // A few extra runs may look like a faster schedule, and must not make the proven one count as slower.
  const isUsual = similarPauses >= PAUSES_MIN.first && !isSlower
  return { ...next, usualPauseMs: isUsual ? shorterMs : known.usualPauseMs, provenPauseMs }
}

/** The time until a periodic group's next run is overdue. Not positive if it is, or if the group is not periodic. */
export function pauseLeftMsOf(schedule: RunsState | undefined, nowMs: number): number {
  if (schedule === undefined || schedule.usualPauseMs === 0) return 0
  return schedule.advancedAtMs + overdueMsOf(schedule.usualPauseMs) - nowMs
}
