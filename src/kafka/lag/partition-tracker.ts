// Follows one group in one partition, and decides its status (decisions 0199 and 0216).
//
// After an overdue stall (`habits.ts`), the group is `stuck` if it has a member, and otherwise `stopped`. Either raises
// an *alarm*, which only evidence of progress ends: not a joining member, not a new coordinator, and not one record
// that gets through.

import {
  isAlarm,
  type LagCause,
  type PartitionVerdict,
  type ProgressStatus,
  UNKNOWN_VERDICT,
} from '#foundation/base/features/group-progress.ts'
import { RESTART_BACKOFF_MS_MAX } from '#kafka/groups/rebalance-log.ts'
import { CAUSES, isExpectedStop, keyOrderCause, shareCause, transactionCause } from './causes.ts'
import type { TopicFacts } from './facts.ts'
import { noteFailures, noteRetries } from './failed-jobs.ts'
import { learnStall, overdueMsOf, STALL_MS_MIN, UNKNOWN_HABIT_MS } from './habits.ts'
import { addToTrend, discountDeleted, hasFallen, isGrowing, newTrend } from './lag-trend.ts'
import type { ProbeFailure } from './leader-probes.ts'
import {
  autoResetJumpOf,
  type Jump,
  lateStartJumpOf,
  MISSED_SHOWN_MS,
  missedCountOf,
  nextMissed,
  nextSkipped,
  resetJumpOf,
  startsOf,
} from './missed-records.ts'
import type { PartitionPosition } from './positions.ts'
import type { ProbedBacklog, Probe } from './probe-rpc.ts'
import type { PartitionState } from './tracker-state.ts'
import { noteWait } from './waiting-time.ts'

const BEHIND_WAIT_MS_MIN = 10_000
/** How long an alarm outlasts failed probes, so that an overloaded leader does not hide it. */
const ALARM_KEPT_MS = 120_000
/** The time that consumers get to find a new coordinator. */
const RECONNECT_MS = 30_000
/** Groups may share a client id, so a fetch counts as a member's only this close to the first member's arrival. */
const FIRST_FETCH_MS = 20_000
/** Clients look for new partitions every five minutes by default. */
const DISCOVERY_MS = 330_000
const FIRST_LEADER_EPOCH = 1
const PRODUCTIVE_RECORDS_MIN = 10
const CRASH_LOOP_RETURNS_MIN = 2
const TRANSACTION_SHOWN_AFTER_MS = 30_000
const KEY_SHOWN_AFTER_MS = 30_000
const RETENTION_WARNING_SECONDS = { min: 3_600, max: 86_400 }
/** Growth that has lasted for this long is more than a burst. */
const LASTING_GROWTH_MS = 300_000

type StatusAndCause = [ProgressStatus, LagCause | null]

export interface ProbeResult {
  readonly backlog: ProbedBacklog
  readonly leaderEpoch: number
}

export interface Advance {
  /** The part of the ended stall that counts as usual. */
  readonly usualMs: number
  readonly hasCaughtUp: boolean
  /** In a share group: a job has succeeded. */
  readonly hasSucceeded: boolean
}

/** `offset` before the first sample. */
const UNSEEN = -2

const newState = (addedAtMs: number | undefined): PartitionState => ({
  status: 'unknown',
  statusSinceMs: 0,
  leaderEpoch: -1,
  offset: UNSEEN,
  finished: -1,
  probeFrom: -1,
  waitingSinceMs: undefined,
  isWaitExact: false,
  marks: undefined,
  stallSinceMs: 0,
  stallMs: 0,
  lastAdvancedMs: undefined,
  firstFetch: 'unseen',
  addedAtMs,
  habit: { usualMs: 0, overdueMs: 0 },
  trend: undefined,
  alarm: undefined,
  missed: undefined,
  skipped: undefined,
})

/** A new coordinator does not know the members that left just before it took over. */
const startsIn = (backlog: ProbedBacklog, { group }: TopicFacts): number[] | undefined =>
  startsOf(backlog, group, !group.isStandalone && group.inheritedMs >= RECONNECT_MS)

export class PartitionTracker {
  readonly state: PartitionState
  verdict: PartitionVerdict = UNKNOWN_VERDICT
  /** In offsets. Null if the last probe failed. */
  lag: number | null = null
  /** True until the first probe of a saved state has succeeded. */
  #isRestored: boolean
  /** Whether an earlier coordinator has seen the last advance. Compaction may have made it look more recent. */
  #hasInheritedAdvance = false
  #isRecord = false
  #deletedShareFrom: number | undefined
  #retryingMax: number | undefined
  /** The offset to which the group was reset, until a member joins. */
  #resetTo: number | undefined
  /** Whether the group was close to the log end at some time that this tracker knows of. */
  #hasKeptUp = false
  /** When the probes began to fail, and the verdict before that. */
  #failed: { readonly atMs: number; readonly verdict: PartitionVerdict } | undefined
  #offlineSinceMs: number | undefined

  constructor({ saved, addedAtMs }: { saved?: PartitionState | undefined; addedAtMs?: number | undefined } = {}) {
    this.state = saved ?? newState(addedAtMs)
    this.#isRestored = saved !== undefined
    if (saved) this.verdict = { ...UNKNOWN_VERDICT, status: saved.status, missedRecords: missedCountOf(saved) }
  }

  /** Whether the verdict stays as it is until a record is appended or the group changes. */
  get isSettled(): boolean {
    const { waitingSinceMs, missed, skipped, firstFetch } = this.state
    const { cause } = this.verdict
    const isLasting =
      cause === CAUSES.noCommit ||
      cause === CAUSES.unsubscribed ||
      (cause === CAUSES.noFirstCommit && firstFetch === 'unseen')
    return waitingSinceMs === undefined && !missed && !skipped && (cause === null || isLasting)
  }

  probeFor(topicId: string, partition: number, { offset, share }: PartitionPosition): Probe {
    const { probeFrom, firstFetch, addedAtMs } = this.state
    const hasMoved = offset !== this.state.offset
    return {
      topicId,
      partition,
      offset: hasMoved ? offset : probeFrom,
      // A share group's offset follows the log start offset before its consumers skip the deleted records.
      previous: share?.deleted
        ? undefined
        : (this.#deletedShareFrom ?? (hasMoved && probeFrom >= 0 ? probeFrom : undefined)),
      isRecord: (!hasMoved && this.#isRecord) || undefined,
      wantsReaders: (offset < 0 && firstFetch !== 'seen') || addedAtMs !== undefined || undefined,
      wantsFirstFetches: addedAtMs !== undefined || undefined,
    }
  }

  fail({ offset, isUnavailable }: PartitionPosition, failure: ProbeFailure, facts: TopicFacts): void {
    const { nowMs } = facts.group
    const { state } = this
    this.#offlineSinceMs = failure === 'offline' ? (this.#offlineSinceMs ?? nowMs) : undefined
    const isLongOffline = nowMs - (this.#offlineSinceMs ?? nowMs) >= STALL_MS_MIN
    const { atMs, verdict } = (this.#failed ??= { atMs: nowMs, verdict: this.verdict })
    const recent = nowMs - atMs < ALARM_KEPT_MS ? verdict : UNKNOWN_VERDICT
    // What the group has lost or is about to lose stays true for as long as it does not move.
    const { missedRecords, skipped, retentionRisk: risk } = offset === state.offset && !isUnavailable ? verdict : recent
    let status: ProgressStatus = isAlarm(recent.status) ? recent.status : 'unknown'
    if (isLongOffline && state.waitingSinceMs !== undefined)
      status = facts.memberSinceMs === undefined ? 'stopped' : 'stuck'
    this.lag = null
    this.verdict = {
      ...UNKNOWN_VERDICT,
      status,
      lastAdvancedMs: state.lastAdvancedMs ?? null,
      missedRecords,
      skipped,
      cause: failure === 'no-response' && recent.cause?.kind === 'rebalancing' ? recent.cause : CAUSES[failure],
      retentionRisk: risk && {
        ...risk,
        secondsLeft: Math.max(0, risk.secondsLeft - Math.round((nowMs - atMs) / 1000)),
      },
    }
    if (facts.isUnsubscribed) this.verdict = { ...UNKNOWN_VERDICT, cause: CAUSES.unsubscribed }
  }

  /** `groupCause` finds a cause outside the partition. */
  update(
    position: PartitionPosition,
    result: ProbeResult,
    facts: TopicFacts,
    groupCause: (status: ProgressStatus) => LagCause | null,
  ): Advance | undefined {
    const { state } = this
    const { backlog } = result
    const { nowMs } = facts.group
    const { offset, share } = position
    const unread = Math.min(share?.lag ?? Infinity, Math.max(0, backlog.end - backlog.next))
    const isRewound = offset < state.offset
    // After a loss of committed records, their offsets belong to newer ones.
    if (backlog.end < (state.marks?.at(-1)?.[0] ?? 0)) state.marks = undefined
    const waitMs = noteWait(state, backlog, unread, nowMs)
    // Deleted records must be counted again by the next probe.
    if (!backlog.deleted) state.probeFrom = Math.max(offset, Math.min(backlog.next, backlog.end))
    else if (offset !== state.offset) state.probeFrom = offset
    this.#isRecord = backlog.isRecord === true
    if (!facts.group.wasEmpty) this.#resetTo = undefined
    if (position.reset?.isOfTool === true) this.#resetTo = position.reset.to
    const advance = this.#noteMove(position, backlog, waitMs, facts)
    if (share) this.#retryingMax = noteRetries(state, share, advance?.hasSucceeded ? undefined : this.#retryingMax)
    // Jobs that are being worked on or are in a back-off are not there to be read. Those that wait for their key are.
    const readable =
      share === undefined ? unread : Math.min(unread, share.waiting - (share.hasDueRetries ? 0 : share.retrying))
    this.#noteStall(readable, waitMs, facts)
    if (state.trend) discountDeleted(state.trend, backlog.start)
    if (readable <= 0 || isRewound) state.trend = undefined
    else if (state.trend === undefined) state.trend = newTrend(nowMs, readable, backlog.end)
    else if (advance !== undefined) addToTrend(state.trend, nowMs, readable, backlog.end)
    const deleted = this.#noteLosses(position, result, isRewound, facts)

    let [status, cause] = this.#withAlarm(this.#decide(position, backlog, facts, { unread, waitMs }), unread, facts)
    if (status === 'ok' && state.missed?.isInDoubt) [status, cause] = ['unknown', CAUSES.maybeMissed]
    if (status === 'stopped' && offset === this.#resetTo && !isExpectedStop(cause)) cause = CAUSES.reset
    if (status !== state.status) state.statusSinceMs = nowMs
    state.status = status
    if (deleted > 0 || (this.#hasLostLately(nowMs) && status !== 'stuck'))
      [status, cause] = ['missed', status === 'behind' ? CAUSES.alsoBehind : null]
    const isHeld = backlog.isHeld === true && status !== 'stopped' && waitMs >= TRANSACTION_SHOWN_AFTER_MS
    if (isHeld) cause = transactionCause(backlog.next)
    else if (cause !== CAUSES.failing && cause !== CAUSES.alsoBehind)
      cause = (share && shareCause(share)) ?? groupCause(status) ?? cause
    const block = share?.orderBlock
    const isOldest = waitMs >= KEY_SHOWN_AFTER_MS && (block?.stopsPartition || block?.offset === offset)
    const isUnexplained = cause === null || cause === CAUSES.noAdvance
    if (block && isUnexplained && (isAlarm(status) || isOldest)) cause = keyOrderCause(block)

    this.lag = offset < 0 ? 0 : (share?.lag ?? unread + deleted)
    this.#offlineSinceMs = this.#failed = undefined
    this.#isRestored = false
    this.verdict = this.#verdictOf([status, cause], backlog, facts, { unread, waitMs })
    this.#noteFirstFetch(offset, backlog, facts)
    return advance
  }

  #verdictOf(
    [status, cause]: StatusAndCause,
    backlog: ProbedBacklog,
    facts: TopicFacts,
    { unread, waitMs }: { readonly unread: number; readonly waitMs: number },
  ): PartitionVerdict {
    const { state } = this
    const { skipped, offset } = state
    const lastAdvancedMs = state.lastAdvancedMs ?? null
    if (facts.isUnsubscribed) return { ...UNKNOWN_VERDICT, lastAdvancedMs, cause: CAUSES.unsubscribed }
    // Without an offset, it may be unknown where the group reads, and so how long it lags.
    const isPlaced = offset >= 0 || (status !== 'unknown' && (status !== 'stuck' || unread > 0))
    const hasStart = offset >= 0 || state.firstFetch === 'seen'
    const hasUnread = hasStart && unread > 0
    return {
      status,
      lagSeconds: isPlaced ? Math.round(waitMs / 1000) : null,
      isLagSecondsLowerBound: isPlaced && unread > 0 && (!state.isWaitExact || !hasStart),
      lastAdvancedMs,
      oldestUnreadOffset: hasUnread ? backlog.next : null,
      missedRecords: missedCountOf(state),
      skipped: skipped
        ? {
            records: skipped.records,
            isUpperBound: skipped.isUpperBound,
            by: skipped.by,
            fromOffset: skipped.fromOffset,
          }
        : null,
      cause,
      retentionRisk:
        hasUnread && isPlaced && this.#isAtRisk(backlog, waitMs, facts, status === 'missed')
          ? backlog.retention!
          : null,
    }
  }

  #noteMove(
    position: PartitionPosition,
    backlog: ProbedBacklog,
    waitMs: number,
    facts: TopicFacts,
  ): Advance | undefined {
    const { state } = this
    const { offset, share, movedAtMs } = position
    const { nowMs, unixMs, inheritedMs } = facts.group
    const finished = share === undefined ? offset : share.endOffset - share.lag
    const isFirst = state.offset === UNSEEN
    const isRewound = offset < state.offset
    const hasAdvanced = !isFirst && !isRewound && !share?.deleted && finished > state.finished
    const isFirstCommit = state.offset < 0
    state.offset = offset
    if (!isFirst && !isRewound && !hasAdvanced) return undefined
    const finishedCount = hasAdvanced ? finished - state.finished : 0
    const hasSucceeded = share !== undefined && noteFailures(state, share, hasAdvanced, backlog)
    state.finished = finished
    const atMs = Math.min(unixMs, movedAtMs ?? Infinity)
    const sinceMs = nowMs - (unixMs - atMs)
    // The bound keeps a jump of the wall clock from making a stall longer than the one before it.
    state.stallSinceMs = isFirst ? sinceMs : Math.max(sinceMs, state.stallSinceMs + state.stallMs)
    // Compaction may have removed the commit that moved the offset, and left a later one that repeats it.
    const hasMoved = hasAdvanced || (isFirst && inheritedMs === Infinity && movedAtMs !== undefined)
    if (hasMoved && offset !== this.#resetTo) state.lastAdvancedMs = atMs
    if (!hasAdvanced) return undefined
    // Until a group has shown how often it commits, a long stall proves nothing.
    const { assumedStallMs, hasCommitter } = facts.group
    const isGuess = (isFirstCommit && state.alarm === undefined) || !hasCommitter
    const allowedMs = Math.max(this.#overdueMs(facts), overdueMsOf(isGuess ? UNKNOWN_HABIT_MS : assumedStallMs))
    // The stall that was saved may have gone on for long afterwards.
    const mayBeLonger = this.#isRestored || (this.#hasInheritedAdvance && finishedCount < PRODUCTIVE_RECORDS_MIN)
    this.#hasInheritedAdvance = this.#isRestored
    const isOverdue = state.stallMs >= allowedMs || (mayBeLonger && state.alarm?.wasStuck === true)
    const hasCaughtUp = waitMs < STALL_MS_MIN && (waitMs === 0 || state.isWaitExact)
    const isProductive = hasCaughtUp || finishedCount >= PRODUCTIVE_RECORDS_MIN
    const usualMs = learnStall(state.habit, { stallMs: state.stallMs, isOverdue, isProductive })
    if (!isOverdue || hasCaughtUp || usualMs > 0) state.alarm = undefined
    else state.alarm &&= { ...state.alarm, isCrawling: true }
    return { usualMs, hasCaughtUp, hasSucceeded }
  }

  #noteStall(readable: number, waitMs: number, { group, memberSinceMs }: TopicFacts): void {
    const { state } = this
    if (readable <= 0) state.stallSinceMs = group.nowMs
    const sinceMs = Math.max(state.stallSinceMs, memberSinceMs ?? -Infinity)
    const hasConsumer = memberSinceMs !== undefined || group.isStandalone
    state.stallMs = hasConsumer ? Math.round(Math.min(waitMs, group.nowMs - sinceMs)) : 0
    this.#hasKeptUp ||= readable <= 0 || (state.isWaitExact && waitMs < BEHIND_WAIT_MS_MIN)
  }

  /** Returns the number of deleted records ahead of the group. */
  #noteLosses(position: PartitionPosition, result: ProbeResult, isRewound: boolean, facts: TopicFacts): number {
    const { state } = this
    const { offset, share } = position
    const { backlog, leaderEpoch } = result
    const { nowMs, wasEmpty, isStandalone } = facts.group
    const deleted = offset < 0 ? 0 : (share?.deleted ?? backlog.deleted ?? 0)
    this.#deletedShareFrom = share?.deleted ? offset - share.deleted : undefined
    const isNewLeader = leaderEpoch !== state.leaderEpoch
    const reset = isStandalone && !position.reset?.isOfTool ? undefined : resetJumpOf(position, backlog)
    const isIntended = facts.holdsRetention || reset !== undefined || (wasEmpty && !(isStandalone && isNewLeader))
    // Another group may have asked for the same deleted offsets.
    state.missed = nextMissed(state.missed, reset ? { ...backlog, skipped: 0 } : backlog, {
      nowMs,
      deleted,
      isNewLeader,
      isIntended,
    })
    const lateStart = this.#lateStartOf(offset, result, facts)
    const jump = reset ?? (share ? undefined : (lateStart ?? autoResetJumpOf(backlog, facts.group)))
    state.skipped = nextSkipped(state.skipped, jump, { nowMs, offset, isRewound, hasGaps: backlog.hasGaps === true })
    state.leaderEpoch = leaderEpoch
    return deleted
  }

  /** The group commits in an added partition, whose only leader has not sent it the first records. */
  #lateStartOf(offset: number, { backlog, leaderEpoch }: ProbeResult, facts: TopicFacts): Jump | undefined {
    const { state } = this
    if (state.addedAtMs === undefined) return undefined
    const { inheritedMs, wasEmpty, isStandalone } = facts.group
    // A partition that the saved progress lacks may be much older than this coordinator, and than its leader.
    const isFirstLeader = leaderEpoch === FIRST_LEADER_EPOCH || inheritedMs >= RECONNECT_MS
    if (state.leaderEpoch === -1 ? !isFirstLeader : state.leaderEpoch !== leaderEpoch) state.hasLeaderChanged = true
    const starts = startsIn(backlog, facts)
    // A consumer that has left without a commit may start again further on, even over the same connection.
    if (offset < 0 && starts?.length && facts.memberSinceMs === undefined && !isStandalone) state.isStartInDoubt = true
    if (offset < 0) return undefined
    state.addedAtMs = undefined
    if (state.isStartInDoubt && starts?.length) starts.push(offset)
    const isOfTool = wasEmpty && !isStandalone
    return state.hasLeaderChanged || isOfTool ? undefined : lateStartJumpOf(backlog, starts, offset)
  }

  #hasLostLately(nowMs: number): boolean {
    const { skipped } = this.state
    const hasJumped = skipped?.by === 'auto.offset.reset' && nowMs - skipped.atMs <= MISSED_SHOWN_MS
    return hasJumped || missedCountOf(this.state) > 0
  }

  /** Without an offset, a member's fetch shows that the group starts at the first record. So does an empty log. */
  #noteFirstFetch(offset: number, backlog: ProbedBacklog, facts: TopicFacts): void {
    const { state } = this
    const { start, end, readers, lowestFetched = 0 } = backlog
    const { memberSinceMs = -Infinity, group } = facts
    if (offset >= 0) state.firstFetch = 'unseen'
    if (offset >= 0 || state.firstFetch === 'seen') return
    const isAdded = state.addedAtMs !== undefined
    // The members were there before an added partition, and begin to read it whenever they discover it.
    const starts = isAdded ? (startsIn(backlog, facts) ?? [lowestFetched]) : []
    if (starts.length > 0) state.probeFrom = Math.max(state.probeFrom, Math.min(...starts))
    const memberMs = group.nowMs - memberSinceMs
    const isOfMember = ([clientId, agoMs]: readonly [string, number]): boolean =>
      Math.abs(agoMs - memberMs) <= FIRST_FETCH_MS && group.hasClient(clientId)
    state.firstFetch = memberMs <= FIRST_FETCH_MS ? 'awaited' : 'unseen'
    // If no tracker saw the members arrive, the partition may have been added since.
    const mayBeUnassigned = memberSinceMs < (state.addedAtMs ?? (group.inheritedMs < DISCOVERY_MS ? 0 : -Infinity))
    const isEmpty = !isAdded && start === end && facts.memberSinceMs !== undefined
    if (mayBeUnassigned || !(isEmpty || readers?.some(isOfMember))) return
    state.firstFetch = 'seen'
    state.probeFrom = start
    this.#isRecord = false
  }

  /** Raises or keeps the alarm, which forbids the `ok` that one sample may suggest. */
  #withAlarm([status, cause]: StatusAndCause, unread: number, facts: TopicFacts): StatusAndCause {
    const { state } = this
    const { nowMs } = facts.group
    const hasMember = facts.memberSinceMs !== undefined
    const isRaised = (status === 'stopped' || status === 'stuck') && cause !== CAUSES.failing
    if (unread === 0 || facts.isUnsubscribed) state.alarm = undefined
    if (unread === 0 || facts.isUnsubscribed || (!isRaised && state.alarm === undefined)) return [status, cause]
    const known = state.alarm ?? {
      wasStuck: false,
      isCrawling: false,
      returns: 0,
      isAway: false,
      memberSeenAtMs: nowMs,
    }
    const { wasStuck, isCrawling, returns, memberSeenAtMs } = (state.alarm = {
      wasStuck: known.wasStuck || status === 'stuck',
      isCrawling: known.isCrawling,
      returns: known.returns + Number(hasMember && known.isAway),
      isAway: !hasMember,
      memberSeenAtMs: hasMember ? nowMs : known.memberSeenAtMs,
    })
    if (returns >= CRASH_LOOP_RETURNS_MIN && nowMs - memberSeenAtMs < RESTART_BACKOFF_MS_MAX)
      return ['stuck', CAUSES.crashLoop]
    if (status === 'stopped' && wasStuck) return [status, CAUSES.leftStuck]
    if (isCrawling && (status === 'ok' || status === 'behind'))
      return [hasMember ? 'stuck' : 'stopped', CAUSES.noAdvance]
    return status === 'ok' ? ['unknown', CAUSES.noAdvance] : [status, cause]
  }

  #decide(
    { offset }: PartitionPosition,
    backlog: ProbedBacklog,
    facts: TopicFacts,
    { unread, waitMs }: { readonly unread: number; readonly waitMs: number },
  ): StatusAndCause {
    const { state } = this
    const { group } = facts
    if (facts.isUnsubscribed) return ['unknown', CAUSES.unsubscribed]
    const hasMember = facts.memberSinceMs !== undefined
    const hasRecords = offset < 0 ? backlog.end > backlog.start : unread > 0
    const isOverdue = state.stallMs >= this.#overdueMs(facts)
    const hasStart = state.firstFetch === 'seen'
    // Members without tasks read nothing, wherever they would start. Creating the internal topics takes far less time.
    if (hasMember && group.notReadyMs >= STALL_MS_MIN) return [hasRecords ? 'stuck' : 'unknown', CAUSES.notReady]
    if (hasRecords && group.isInCrashLoop) return ['stuck', CAUSES.crashLoop]
    if (facts.isFailing && (state.failures ?? 0) > 0) return ['stuck', CAUSES.failing]
    // A consumer without an offset may have started at the log end, or may keep its offsets elsewhere.
    if (offset < 0 && hasRecords && !(hasMember && group.hasOffsets && isOverdue))
      return ['unknown', hasStart ? CAUSES.firstRecords : hasMember ? CAUSES.noFirstCommit : CAUSES.noCommit]
    if (offset > backlog.end) return ['unknown', CAUSES.beyondEnd]
    if (unread === 0) return ['ok', null]
    if (!hasMember && !group.isStandalone) return ['stopped', facts.pauseLeftMs > 0 ? CAUSES.periodic : null]
    if (isOverdue && state.alarm === undefined && this.#mayBeFailover(facts)) return ['unknown', CAUSES.failover]
    if (isOverdue && hasMember) return ['stuck', offset < 0 && hasStart ? CAUSES.firstRecords : null]
    if (isOverdue && !group.hasCommitter) return ['stopped', CAUSES.noConsumer]
    if (isOverdue) return ['stopped', facts.pauseLeftMs > 0 ? CAUSES.periodic : null]
    if (!hasMember && !group.hasCommitter) return ['unknown', CAUSES.noSecondCommit]
    const isLate = waitMs - state.stallMs >= BEHIND_WAIT_MS_MIN + state.habit.usualMs
    // A restarted leader may shorten the wait, which does not end the growth.
    if ((isLate || state.status === 'behind') && state.trend && isGrowing(state.trend)) return ['behind', null]
    const isUnproven = group.assumedStallMs > 0 && !this.#hasKeptUp && !(state.trend && hasFallen(state.trend))
    return isUnproven ? ['unknown', CAUSES.failover] : ['ok', null]
  }

  /** A consumer may have missed a commit while the group had no coordinator, or may commit more rarely than known. */
  #mayBeFailover({ group }: TopicFacts): boolean {
    const { stallMs, habit } = this.state
    const usualMs = Math.max(habit.usualMs, group.usualStallMs)
    return group.inheritedMs < RECONNECT_MS + usualMs || stallMs < overdueMsOf(group.assumedStallMs)
  }

  #overdueMs({ group }: TopicFacts): number {
    const { habit, addedAtMs } = this.state
    return overdueMsOf(Math.max(habit.usualMs, group.usualStallMs)) + (addedAtMs === undefined ? 0 : DISCOVERY_MS)
  }

  /**
   * A group in trouble is warned at half of a record's life. One that catches up is warned in the last fifth. A warning
   * stays while the forecast merely wavers.
   */
  #isAtRisk({ retention }: ProbedBacklog, waitMs: number, facts: TopicFacts, isMissing: boolean): boolean {
    if (retention === undefined || facts.holdsRetention) return false
    const { status, statusSinceMs, alarm, stallMs, isWaitExact } = this.state
    const { min, max } = RETENTION_WARNING_SECONDS
    const secondsLeft = retention.secondsLeft / (this.verdict.retentionRisk === null ? 1 : 2)
    if (facts.pauseLeftMs > 0) return secondsLeft <= facts.pauseLeftMs / 1000
    const halfLife = Math.min(max, waitMs / 1000)
    const overdueMs = this.#overdueMs(facts)
    const isStill = alarm !== undefined || stallMs >= overdueMs || status === 'stuck'
    // A record of unknown age may be at the end of a long life.
    if (isStill || isMissing) return secondsLeft <= (isWaitExact ? Math.max(min, halfLife) : max)
    if (status === 'behind')
      return secondsLeft <= Math.max(halfLife, facts.group.nowMs - statusSinceMs >= LASTING_GROWTH_MS ? min : 0)
    return waitMs - stallMs >= overdueMs && secondsLeft <= Math.min(max, waitMs / 4_000)
  }
}
