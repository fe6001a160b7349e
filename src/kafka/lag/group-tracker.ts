// Follows one group on its coordinator: how it commits, and the trackers of its topics.
//
// The tracker of an inherited group continues from what the last coordinator has saved, or else from the commit times
// in the log.

import {
  type GroupProgress,
  type GroupVerdict,
  type LagCause,
  summarizeProgress,
} from '#foundation/base/features/group-progress.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { shortenClientText } from '#kafka/groups/rebalance-log.ts'
import type { CoordinatedGroup } from '#kafka/groups/group-coordinator.ts'
import { CAUSES, quotaCause, rebalanceCause } from './causes.ts'
import { CrashLoopWatch } from './crash-loop.ts'
import type { GroupFacts } from './facts.ts'
import { nextUsualMs, COMMIT_TIMER_MS_MAX, UNKNOWN_HABIT_MS } from './habits.ts'
import type { PendingProbe } from './leader-probes.ts'
import { type TopicPositions, unseenResetsOf } from './positions.ts'
import { decodeSavedGroup, encodeSavedGroup, signatureOf } from './saved-progress.ts'
import { type CauseFinder, TopicTracker } from './topic-tracker.ts'
import type { GroupTrackerState } from './tracker-state.ts'

/** How many advances show a new coordinator how often a group commits. */
const ADVANCES_TO_LEARN = 3
/** A tool commits once or twice. More commits without a member are those of a consumer that assigns partitions itself. */
const STANDALONE_COMMITS_MIN = 3
/** Rebalances explain a stuck or slow group for longer, because the default max.poll.interval.ms is five minutes. */
const REBALANCE_WINDOW_MS = { healthy: 120_000, troubled: 1_200_000 }
/** The longest time between two samples of a group whose topics get no records. */
const QUIET_SAMPLE_MS = { stopped: 25_000, committing: 55_000, idle: 600_000 }
/** A group is saved once it is `firstMs` old, and then regularly while it changes. A stopping node saves it sooner. */
const SAVE = { firstMs: 120_000, everyMs: 300_000, atStopMs: 20_000 }
const PAST_CLIENTS_MAX = 100
/** Estimates of the heap. A topic includes its history. */
const BYTES = { group: 800, topic: 1_700, partition: 720 }

export const trackerBytesOf = (topics: readonly TopicImage[]): number =>
  topics.reduce((sum, { partitions }) => sum + BYTES.topic + partitions.length * BYTES.partition, BYTES.group)

export interface Sample {
  readonly probes: readonly PendingProbe[]
  /** Call once the probes have their results. */
  finish(): void
}

export class GroupTracker {
  /** The memory that the monitor has reserved for this tracker. */
  bytes = 0
  readonly #source: CoordinatedGroup
  readonly #clock: Clock
  /** The group's clock minus the monotonic one. */
  readonly #clockOffsetMs: number
  readonly #createdAtMs: number
  readonly #state: GroupTrackerState
  /** By topic id. */
  #topics = new Map<string, TopicTracker>()
  #sampleCount = 0
  #sampledAtMs = -Infinity
  #epoch = -1
  #lastCommitMs: number
  #advancesToLearn = 0
  #assumedStallMs = 0
  #notReadySinceMs: number | undefined
  #crashLoop: CrashLoopWatch | undefined
  /** The members' client ids in all samples since a partition was added, until the group has an offset in it. */
  #pastClients: Set<string> | undefined
  /** Whether no verdict can change by the mere passing of time. */
  #isSettled = false
  /** The group's clock begins at 0, so a young group counts as just saved. */
  #savedAtMs = 0
  #saveDueMs: number
  #savedSignature = ''
  #hasChangedSinceSave = true

  constructor(source: CoordinatedGroup, clock: Clock) {
    const { group, offsets } = source
    this.#source = source
    this.#clock = clock
    this.#lastCommitMs = offsets.lastCommitMsOf(group.groupId)
    const saved = group.rebalances.isInherited ? decodeSavedGroup(source.progress.get(group.groupId)) : undefined
    const nowMs = saved === undefined ? 0 : Math.round(saved.atMs + Math.max(0, clock.nowMs() - saved.unixMs))
    this.#createdAtMs = nowMs
    this.#clockOffsetMs = nowMs - clock.monotonicMs()
    this.#saveDueMs = nowMs + SAVE.firstMs
    this.#state = saved?.group ?? { usualStallMs: 0, memberlessCommits: 0, hasCommitter: false, crashLoop: undefined }
    if (saved !== undefined) {
      for (const topic of saved.topics) this.#topics.set(topic.id, TopicTracker.restore(topic, saved.atMs, nowMs))
      if (saved.group.crashLoop?.departures) group.rebalances.noteTopics(saved.topics.map(({ name }) => name))
      this.#savedSignature = signatureOf(this.#state, this.#topics.values())
      return
    }
    const isInUse = group.memberCount > 0 || clock.nowMs() - this.#lastCommitMs < UNKNOWN_HABIT_MS
    if (!group.rebalances.isInherited || !isInUse) return
    this.#advancesToLearn = ADVANCES_TO_LEARN
    this.#assumedStallMs = Math.min(UNKNOWN_HABIT_MS, offsets.commitIntervalMsOf(group.groupId) ?? Infinity)
  }

  get #nowMs(): number {
    return Math.round(this.#clock.monotonicMs() + this.#clockOffsetMs)
  }

  /** Whether the group needs a new sample. A topic is active if it may have had appends lately. */
  isDue(activeTopicIds: ReadonlySet<string>): boolean {
    const { group, offsets } = this.#source
    if (group.epoch !== this.#epoch) return true
    for (const topicId of this.#topics.keys()) if (activeTopicIds.has(topicId)) return true
    const ageMs = this.#nowMs - this.#sampledAtMs
    const hasCommitted = offsets.lastCommitMsOf(group.groupId) !== this.#lastCommitMs
    if (!this.#isSettled) return group.memberCount > 0 || hasCommitted || ageMs >= QUIET_SAMPLE_MS.stopped
    return ageMs >= (hasCommitted ? QUIET_SAMPLE_MS.committing : QUIET_SAMPLE_MS.idle)
  }

  /** Lets the next sample take the topic's further partitions as added, even if no sample has seen the topic yet. */
  notePartitionCount({ id, name, partitions }: TopicImage): void {
    this.#topicTrackerOf(id, name).grow(partitions.length, this.#nowMs)
  }

  #topicTrackerOf(topicId: string, name: string): TopicTracker {
    const wasRead = this.#sampleCount === 0 && this.#advancesToLearn > 0 && this.#source.group.protocolType !== null
    return this.#topics.getOrInsertComputed(topicId, () => TopicTracker.create(name, wasRead))
  }

  begin(topics: readonly TopicPositions[]): Sample {
    const tracked = new Map<string, TopicTracker>()
    const probes = topics.map(({ topic, positions }) => {
      const tracker = this.#topicTrackerOf(topic.id, topic.name)
      tracked.set(topic.id, tracker)
      tracker.grow(positions.length, this.#nowMs)
      return positions.map((position, index): PendingProbe => {
        const probe = tracker.partitions[index]!.probeFor(topic.id, index, position)
        return { topic, probe, result: 'no-response', leaderEpoch: -1, throttled: undefined }
      })
    })
    const sampleCount = this.#sampleCount
    const finish = (): void => {
      // Of two overlapping samples, only the first to finish counts. The probes of the other are out of date.
      if (sampleCount !== this.#sampleCount) return
      this.#sampleCount++
      this.#topics = tracked
      this.#update(topics, probes)
    }
    return { probes: probes.length === 1 ? probes[0]! : probes.flat(), finish }
  }

  progress(includeHistory: boolean): GroupProgress {
    const topics = [...this.#topics.values()]
    return {
      partitions: topics.flatMap(({ name, partitions }) =>
        partitions.map(({ verdict }, partition) => ({ topic: name, partition, ...verdict })),
      ),
      history: includeHistory ? topics.map(({ name, history }) => ({ topic: name, lags: history.lags })) : [],
    }
  }

  *verdictsByTopic(): Iterable<readonly [string, GroupVerdict]> {
    if (this.#sampleCount === 0) return
    for (const { name, partitions } of this.#topics.values())
      yield [name, summarizeProgress(partitions.map(({ verdict }) => verdict))]
  }

  /** Saves the progress if it has changed in kind, or if a save is due. Resolves when the write has ended. */
  saveIfDue(isStopping = false): Promise<unknown> | undefined {
    if (this.#sampleCount === 0 || this.#topics.size === 0) return undefined
    const nowMs = this.#nowMs
    const signature = signatureOf(this.#state, this.#topics.values())
    const { group, progress } = this.#source
    // The history of a quiet group would otherwise end at its last change.
    const isDue = isStopping
      ? nowMs - this.#savedAtMs >= SAVE.atStopMs
      : this.#hasChangedSinceSave && nowMs >= this.#saveDueMs
    if (signature === this.#savedSignature && !(isDue && this.#isHabitKnown)) return undefined
    const encode = () => encodeSavedGroup(this.#state, this.#topics, { nowMs, unixMs: this.#clock.nowMs() })
    const written = progress.save(group.groupId, encode)
    if (written === undefined) return undefined
    this.#savedSignature = signature
    this.#savedAtMs = nowMs
    this.#saveDueMs = nowMs + SAVE.everyMs
    this.#hasChangedSinceSave = false
    return written
  }

  /** A successor takes the saved habit for the group's real one. */
  get #isHabitKnown(): boolean {
    return this.#advancesToLearn === 0
  }

  #update(topics: readonly TopicPositions[], probes: readonly (readonly PendingProbe[])[]): void {
    const { group } = this.#source
    const facts = this.#factsOf(topics)
    const context = { group, facts, causeOf: this.#causeFinder() }
    let usualMs = -1
    this.#isSettled = !facts.isInCrashLoop
    for (const [index, positions] of topics.entries()) {
      const tracker = this.#topics.get(positions.topic.id)!
      const lagBefore = tracker.history.last
      usualMs = Math.max(usualMs, tracker.update(positions, probes[index]!, context))
      this.#isSettled &&= tracker.isSettled
      this.#hasChangedSinceSave ||= usualMs >= 0 || tracker.history.last !== lagBefore
      for (const [partition, { reset }] of positions.positions.entries())
        if (reset && tracker.partitions[partition]!.lag !== null) unseenResetsOf(this.#source)?.forget(reset)
    }
    if (usualMs >= 0) {
      this.#state.usualStallMs = nextUsualMs(this.#state.usualStallMs, usualMs)
      if (this.#advancesToLearn > 0) this.#advancesToLearn--
    }
    this.#notePastClients()
    this.#epoch = group.epoch
    this.#sampledAtMs = facts.nowMs
  }

  #notePastClients(): void {
    const isNeeded = [...this.#topics.values()].some(({ hasAddedPartition }) => hasAddedPartition)
    this.#pastClients = isNeeded ? (this.#pastClients ?? new Set()) : undefined
    if (this.#pastClients === undefined) return
    for (const { clientId } of this.#source.group.clients())
      if (this.#pastClients.size < PAST_CLIENTS_MAX) this.#pastClients.add(shortenClientText(clientId))
  }

  /** A member that came and went between two samples is known only by the rebalance that it caused. */
  #hadClient(clientId: string): boolean {
    const past = this.#pastClients
    if (past !== undefined && (past.has(clientId) || past.size === PAST_CLIENTS_MAX)) return true
    return this.#source.group.rebalances.events.some((event) => event.clientId === clientId)
  }

  #factsOf(topics: readonly TopicPositions[]): GroupFacts {
    const { group } = this.#source
    const state = this.#state
    const nowMs = this.#nowMs
    const wasEmpty = group.memberCount === 0 && group.epoch === this.#epoch
    this.#noteCommits(topics, wasEmpty)
    this.#notReadySinceMs = group.state === 'NotReady' ? (this.#notReadySinceMs ?? nowMs) : undefined
    const hasOffsets = this.#lastCommitMs > 0
    if (hasOffsets || group.type === 'share') this.#crashLoop = state.crashLoop = undefined
    else this.#crashLoop ??= new CrashLoopWatch(this.#sampledAtMs)
    let clientIds: ReadonlySet<string> | undefined
    return {
      nowMs,
      unixMs: this.#clock.nowMs(),
      id: shortenClientText(group.groupId),
      hasClient: (clientId) =>
        (clientIds ??= new Set(Array.from(group.clients(), (member) => shortenClientText(member.clientId)))).has(
          clientId,
        ),
      hadClient: (clientId) => this.#hadClient(clientId),
      wasEmpty,
      isStandalone: group.protocolType === null || state.memberlessCommits >= STANDALONE_COMMITS_MIN,
      hasCommitter: state.hasCommitter,
      hasOffsets,
      isInCrashLoop: this.#crashLoop?.update(state, group, nowMs, this.#clockOffsetMs) ?? false,
      notReadyMs: nowMs - (this.#notReadySinceMs ?? nowMs),
      inheritedMs: group.rebalances.isInherited ? nowMs - this.#createdAtMs : Infinity,
      assumedStallMs: this.#advancesToLearn > 0 ? Math.max(1, this.#assumedStallMs) : 0,
      usualStallMs: state.usualStallMs,
    }
  }

  /** Commits show that a consumer lives, whether or not it is a member. */
  #noteCommits(topics: readonly TopicPositions[], wasEmpty: boolean): void {
    const { group, offsets } = this.#source
    const state = this.#state
    const lastCommitMs = offsets.lastCommitMsOf(group.groupId)
    if (group.memberCount > 0) state.memberlessCommits = 0
    else if (wasEmpty && lastCommitMs !== this.#lastCommitMs) state.memberlessCommits++
    if (this.#lastCommitMs === 0 && lastCommitMs > 0) this.#noteFirstCommit(topics, lastCommitMs)
    this.#lastCommitMs = lastCommitMs
    // An idle consumer shows its commit interval before it has ever stalled.
    const repeatMs = this.#isSettled ? offsets.repeatIntervalMsOf(group.groupId) : 0
    if (repeatMs <= UNKNOWN_HABIT_MS) state.usualStallMs = Math.max(state.usualStallMs, repeatMs)
    state.hasCommitter ||=
      group.protocolType !== null ||
      (offsets.commitIntervalMsOf(group.groupId) !== undefined &&
        topics.some(({ positions }) => positions.some(({ offset, isLinked }) => offset >= 0 && !isLinked)))
  }

  /** A new group that commits before it has read anything does so by a timer, which began with the group's clock. */
  #noteFirstCommit(topics: readonly TopicPositions[], commitMs: number): void {
    const timerMs = this.#nowMs - (this.#clock.nowMs() - commitMs)
    if (timerMs <= COMMIT_TIMER_MS_MAX && topics.every(({ positions }) => positions.every(({ offset }) => offset <= 0)))
      this.#state.usualStallMs = Math.max(this.#state.usualStallMs, timerMs)
  }

  #causeFinder(): CauseFinder {
    const { group } = this.#source
    if (group.state === 'NotReady') return () => CAUSES.notReady
    const nowMs = this.#clock.monotonicMs()
    const constant = rebalanceCause(group.rebalances.events, nowMs, REBALANCE_WINDOW_MS.healthy)
    const repeated = rebalanceCause(group.rebalances.events, nowMs, REBALANCE_WINDOW_MS.troubled)
    let quotas: Map<PendingProbe['throttled'], LagCause | null> | undefined
    return (status, throttled) => {
      if (constant !== null || status === 'ok' || status === 'unknown' || status === 'stopped') return constant
      return (
        (throttled &&
          (quotas ??= new Map()).getOrInsertComputed(throttled, () => quotaCause(this.#source, throttled))) ??
        repeated
      )
    }
  }
}
