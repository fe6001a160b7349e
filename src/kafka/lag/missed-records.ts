// Accounts for the records of one partition that a group has not read and will not: those that were deleted first,
// and those that it jumped over. The evidence comes from the leader, which remembers the fetches of deleted offsets
// and where each of those consumers went on, and from the coordinator, which sees resets.

import type { GroupFacts } from './facts.ts'
import type { PartitionPosition } from './positions.ts'
import type { ProbedBacklog } from './probe-rpc.ts'
import type { MissedState, PartitionState, SkippedState } from './tracker-state.ts'

/** How long a loss, or the doubt about one, decides the status after the group has moved on. */
export const MISSED_SHOWN_MS = 600_000
/** Skipped records are still in the log, so there is longer to act on them. */
const SKIPPED_SHOWN_MS = 3_600_000

export const missedCountOf = ({ missed }: PartitionState): number => (missed ? missed.ahead + missed.passed : 0)

/** `isIntended` means that a tool has moved the offset, or that retention waits for the group. */
export function nextMissed(
  known: MissedState | undefined,
  { skipped, hasDroppedSkips }: ProbedBacklog,
  sample: { nowMs: number; deleted: number; isNewLeader: boolean; isIntended: boolean },
): MissedState | undefined {
  const shown = known !== undefined && sample.nowMs - known.passedAtMs <= MISSED_SHOWN_MS ? known : undefined
  // A leader keeps only its last few skips, and only in memory.
  const maySkipBeLost = (known?.ahead ?? 0) > 0 || sample.isNewLeader || hasDroppedSkips === true
  const isNewDoubt = skipped === 0 && maySkipBeLost && !sample.isIntended
  const passed = (shown?.passed ?? 0) + (skipped ?? 0)
  const isInDoubt = isNewDoubt || shown?.isInDoubt === true
  if (sample.deleted === 0 && passed === 0 && !isInDoubt) return undefined
  const passedAtMs = skipped || isNewDoubt ? sample.nowMs : (shown?.passedAtMs ?? sample.nowMs)
  return { ahead: sample.deleted, passed, isInDoubt, passedAtMs }
}

export interface Jump {
  readonly from: number
  readonly to: number
  readonly by: SkippedState['by']
  readonly isCertain: boolean
}

export function resetJumpOf({ reset }: PartitionPosition, { start, end }: ProbedBacklog): Jump | undefined {
  if (reset === undefined) return undefined
  return {
    from: Math.max(start, reset.from),
    to: Math.min(end, reset.to),
    by: 'reset',
    isCertain: !reset.hasFinishedSome,
  }
}

/**
 * Where the group's consumer went on after it had asked for a deleted offset. A fetch names no group, and several
 * groups may have asked for the same offset. The jump is certain if all fetches that may be this group's agree.
 */
export function autoResetJumpOf(
  { resumes = [] }: ProbedBacklog,
  group: { readonly id: string; readonly hasClient: (clientId: string) => boolean },
): Jump | undefined {
  const narrowings: ((resume: (typeof resumes)[number]) => boolean)[] = [
    ({ groupId }) => groupId === group.id,
    ({ groupId }) => groupId === undefined,
    ({ clientId }) => group.hasClient(clientId),
  ]
  const candidates = narrowings.reduce((left, fits) => (left.some(fits) ? left.filter(fits) : left), resumes)
  const jumps = candidates.filter(({ start, offset }) => offset > start)
  if (jumps.length === 0) return undefined
  return {
    from: Math.min(...jumps.map(({ start }) => start)),
    to: Math.max(...jumps.map(({ offset }) => offset)),
    by: 'auto.offset.reset',
    isCertain: candidates.every(({ offset }) => offset === jumps[0]!.offset),
  }
}

/**
 * The offsets at which the group may have begun to read an added partition. Undefined if the leader has forgotten them.
 * `knowsClients` means that the coordinator knows the client ids of all consumers that may have read it.
 */
export function startsOf(
  { firstFetches }: ProbedBacklog,
  group: GroupFacts,
  knowsClients: boolean,
): number[] | undefined {
  return firstFetches
    ?.filter(({ groupId = group.id }) => groupId === group.id)
    .filter(({ clientId }) => !knowsClients || group.hasClient(clientId) || group.hadClient(clientId))
    .map(({ offset }) => offset)
}

/** There is a jump only if none of the group's possible starts is the first record, and it is certain if they agree. */
export function lateStartJumpOf(
  { start, lowestFetched = start }: ProbedBacklog,
  starts: readonly number[] | undefined,
  committed: number,
): Jump | undefined {
  const possible = starts?.filter((offset) => offset <= committed) ?? [lowestFetched, committed]
  const [lowest, highest] = [Math.min(...possible), Math.max(...possible)]
  if (possible.length === 0 || lowest <= start) return undefined
  return { from: start, to: Math.min(committed, highest), by: 'auto.offset.reset', isCertain: lowest === highest }
}

/** `hasGaps` means that some offsets hold no record. Rewinding to the skipped records ends the report. */
export function nextSkipped(
  known: SkippedState | undefined,
  jump: Jump | undefined,
  sample: { nowMs: number; offset: number; isRewound: boolean; hasGaps: boolean },
): SkippedState | undefined {
  const isOver = (state: SkippedState): boolean =>
    sample.nowMs - state.atMs > SKIPPED_SHOWN_MS || (sample.isRewound && sample.offset <= state.fromOffset)
  const shown = known === undefined || isOver(known) ? undefined : known
  if (jump === undefined || jump.to <= jump.from) return shown
  const earlier = shown?.by === jump.by ? shown : undefined
  return {
    atMs: sample.nowMs,
    records: (earlier?.records ?? 0) + jump.to - jump.from,
    fromOffset: Math.min(earlier?.fromOffset ?? Infinity, jump.from),
    by: jump.by,
    isUpperBound: sample.hasGaps || !jump.isCertain || earlier?.isUpperBound === true,
  }
}
