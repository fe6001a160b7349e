// Follows one group in one topic: whether members read it, its partitions' trackers, and its lag history.

import { isAlarm, type LagCause, type ProgressStatus } from '#foundation/base/features/group-progress.ts'
import type { Group } from '#kafka/groups/group.ts'
import type { GroupFacts, TopicFacts } from './facts.ts'
import { learnSchedule, pauseLeftMsOf, STALL_MS_MIN } from './habits.ts'
import { LagHistory } from './lag-history.ts'
import type { PendingProbe } from './leader-probes.ts'
import { PartitionTracker } from './partition-tracker.ts'
import type { TopicPositions } from './positions.ts'
import type { RunsState, SavedTopic, TopicState } from './tracker-state.ts'

/** A topic counts as having a member for this long after its last one has left, so that a restart is no alarm. */
const RESTART_MS = 30_000
/** This many failed jobs in a row are more than a few bad records, once no success has followed for a while. */
const FAILING = { jobsMin: 5, msMin: 30_000 }
/** The `memberSinceMs` of a member that was there before any tracker. */
const LONG_AGO_MS = -1e9

export type CauseFinder = (status: ProgressStatus, throttled: PendingProbe['throttled']) => LagCause | null

export class TopicTracker {
  readonly name: string
  readonly state: TopicState
  readonly history: LagHistory
  readonly partitions: PartitionTracker[] = []

  private constructor(name: string, state: TopicState, history: LagHistory) {
    this.name = name
    this.state = state
    this.history = history
  }

  /** `wasRead` assumes that the topic has had a member all along, which may be restarting just now. */
  static create(name: string, wasRead: boolean): TopicTracker {
    const state: TopicState = {
      partitionCount: 0,
      memberSinceMs: wasRead ? LONG_AGO_MS : undefined,
      memberlessSinceMs: undefined,
      isUnsubscribed: false,
      failingSinceMs: undefined,
      schedule: undefined,
    }
    return new TopicTracker(name, state, new LagHistory())
  }

  static restore({ name, state, lags, partitions }: SavedTopic, savedAtMs: number, nowMs: number): TopicTracker {
    const tracker = new TopicTracker(name, state, LagHistory.restore(lags, savedAtMs, nowMs))
    const saved = new Map(partitions)
    for (let index = 0; index < state.partitionCount; index++)
      tracker.partitions.push(new PartitionTracker({ saved: saved.get(index) }))
    return tracker
  }

  get isSettled(): boolean {
    return this.state.failingSinceMs === undefined && this.partitions.every(({ isSettled }) => isSettled)
  }

  /** Whether the group has no offset yet in a partition that was added while it read the topic. */
  get hasAddedPartition(): boolean {
    return this.partitions.some(({ state }) => state.addedAtMs !== undefined)
  }

  grow(count: number, nowMs: number): void {
    const addedAtMs = this.partitions.length > 0 ? nowMs : undefined
    while (this.partitions.length < count) this.partitions.push(new PartitionTracker({ addedAtMs }))
    this.state.partitionCount = count
  }

  /** Returns the longest usual stall that has ended, or -1 if no partition has advanced. */
  update(
    { topic, positions }: TopicPositions,
    probes: readonly PendingProbe[],
    { group, facts: groupFacts, causeOf }: { group: Group; facts: GroupFacts; causeOf: CauseFinder },
  ): number {
    const { state } = this
    const { nowMs } = groupFacts
    this.#noteMembers(group, groupFacts)
    const facts: TopicFacts = {
      group: groupFacts,
      memberSinceMs: state.memberSinceMs,
      isUnsubscribed: state.isUnsubscribed,
      pauseLeftMs: pauseLeftMsOf(state.schedule, nowMs),
      isFailing: nowMs - (state.failingSinceMs ?? nowMs) >= FAILING.msMin,
      holdsRetention: group.type === 'share' && topic.configs.get('chronik.queue.enable')?.toLowerCase() === 'true',
    }
    let [usualMs, hasCaughtUp, hasSucceeded] = [-1, true, false]
    let lag: number | null = 0
    for (const [index, position] of positions.entries()) {
      const tracker = this.partitions[index]!
      const { result, leaderEpoch, throttled } = probes[index]!
      if (typeof result === 'string') tracker.fail(position, result, facts)
      else if (position.isUnavailable) tracker.fail(position, 'no-response', facts)
      else {
        const groupCause = (status: ProgressStatus): LagCause | null => causeOf(status, throttled)
        const advance = tracker.update(position, { backlog: result, leaderEpoch }, facts, groupCause)
        usualMs = Math.max(usualMs, advance?.usualMs ?? -1)
        hasCaughtUp &&= advance?.hasCaughtUp ?? true
        hasSucceeded ||= advance?.hasSucceeded ?? false
      }
      lag = lag === null || tracker.lag === null ? null : lag + tracker.lag
    }
    if (usualMs >= 0) state.schedule = learnSchedule(state.schedule, nowMs, hasCaughtUp)
    if (this.partitions.some((tracker) => tracker.state.status === 'stopped')) {
      state.schedule ??= this.#lastRunOf(positions, groupFacts)
      if (state.schedule) state.schedule.hasStopped = true
    }
    if (group.type === 'share') this.#noteFailures(hasSucceeded, nowMs)
    this.history.add(nowMs, lag)
    return usualMs
  }

  /** Whether a partition has a past that its offset and commit time do not tell. */
  static isNotable({ state, verdict }: PartitionTracker): boolean {
    const { alarm, marks, missed, skipped, addedAtMs, failures, firstFetch, habit } = state
    const hasHabit = habit.overdueMs > 0 || habit.usualMs > 20_000
    const hasPast = Boolean(alarm ?? marks ?? missed ?? skipped ?? failures) || addedAtMs !== undefined
    return hasPast || hasHabit || isAlarm(verdict.status) || firstFetch === 'seen'
  }

  /** A run that ended before the first sample is known by its commit. */
  #lastRunOf(positions: TopicPositions['positions'], { nowMs, unixMs }: GroupFacts): RunsState | undefined {
    const movedAtMs = positions.reduce((last, position) => Math.max(last, position.movedAtMs ?? 0), 0)
    if (movedAtMs === 0) return undefined
    const atMs = nowMs - Math.max(0, unixMs - movedAtMs)
    const hasCaughtUp = this.partitions.every(({ state }) => atMs - (state.waitingSinceMs ?? atMs) < STALL_MS_MIN)
    return learnSchedule(undefined, atMs, hasCaughtUp)
  }

  #noteMembers(group: Group, { nowMs, isStandalone }: GroupFacts): void {
    const { state } = this
    if (nowMs - (state.memberlessSinceMs ?? nowMs) >= RESTART_MS) state.memberSinceMs = undefined
    // The subscription is not known before the first generation, nor for other protocols than the consumer's.
    const [anyTopic] = group.subscribedTopics()
    if (group.memberCount > 0 && (anyTopic === undefined ? !state.isUnsubscribed : group.isSubscribedTo(this.name))) {
      state.memberSinceMs ??= nowMs
      state.memberlessSinceMs = undefined
      state.isUnsubscribed = false
      return
    }
    state.memberlessSinceMs ??= nowMs
    // It stays so when the members stop, because they would not read the topic if they started again.
    if (group.memberCount > 0 && state.memberSinceMs === undefined) state.isUnsubscribed = true
    if (isStandalone) state.isUnsubscribed = false
  }

  #noteFailures(hasSucceeded: boolean, nowMs: number): void {
    let failures = 0
    for (const { state } of this.partitions) {
      if (hasSucceeded) state.failures = 0
      failures += state.failures ?? 0
    }
    this.state.failingSinceMs = failures >= FAILING.jobsMin ? (this.state.failingSinceMs ?? nowMs) : undefined
  }
}
