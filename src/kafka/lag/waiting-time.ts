// How long a group's oldest unread record has waited. The leader knows that only for records that it saw arrive. After
// a restart it knows less than the coordinator, which has noted the log end from time to time.

import type { ProbedBacklog } from './probe-rpc.ts'
import type { PartitionState } from './tracker-state.ts'

const MARKS = { waitMsMin: 30_000, perWait: 8, max: 16 }

/** Call before `probeFrom` moves. */
export function noteWait(state: PartitionState, backlog: ProbedBacklog, unread: number, nowMs: number): number {
  if (unread === 0) {
    state.waitingSinceMs = state.marks = undefined
    return 0
  }
  const { next, end, isLowerBound } = backlog
  let marks = state.marks?.filter(([markedEnd]) => markedEnd > next)
  const knownSinceMs = next === state.probeFrom ? state.waitingSinceMs : undefined
  if (!isLowerBound || knownSinceMs === undefined) {
    const markedAtMs = (isLowerBound && marks?.[0]?.[1]) || Infinity
    state.waitingSinceMs = Math.min(markedAtMs, nowMs - backlog.waitMs)
    state.isWaitExact = !isLowerBound
  }
  const waitMs = nowMs - state.waitingSinceMs!
  const [lastEnd, lastAtMs] = marks?.at(-1) ?? [next, -Infinity]
  if (waitMs >= MARKS.waitMsMin && end > lastEnd && nowMs - lastAtMs >= waitMs / MARKS.perWait) {
    if (marks?.length === MARKS.max) marks = marks.filter((_, index) => index % 2 === 1)
    marks = [...(marks ?? []), [end, nowMs]]
  }
  state.marks = marks?.length ? marks : undefined
  return waitMs
}
