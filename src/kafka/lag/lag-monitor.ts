// The one place where the progress of groups is computed (decision 0199). It samples the groups that this node
// coordinates: in a periodic round those that may have changed, and at once those that a caller asks for.

import type { NodeId } from '#foundation/base/brand.ts'
import { type GroupProgress, UNKNOWN_VERDICT } from '#foundation/base/features/group-progress.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { filterInTurns, nextTurn } from '#foundation/env/turns.ts'
import type { MetadataChange, TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { CoordinatedGroup, GroupCoordinator } from '#kafka/groups/group-coordinator.ts'
import type { Group } from '#kafka/groups/group.ts'
import type { ShareManager } from '#kafka/share/share.ts'
import { CAUSES } from './causes.ts'
import { GroupTracker, trackerBytesOf } from './group-tracker.ts'
import type { LeaderProbes, ProbeFailure } from './leader-probes.ts'
import { positionsOf, topicsReadBy } from './positions.ts'

const ROUND_MS = 10_000
/** How long a stopping node waits for the saved progress to commit. */
const SAVE_MS_MAX = 500
/** A batch of groups is sampled in one turn of the event loop. */
const BATCH = { groupsMax: 100, partitionsMax: 1_000 }
/** Limits the calls of `describe`. The memory limit bounds the rows of the groups that have a tracker. */
const DESCRIBE = { runningMax: 4, pendingMax: 256, untrackedRowsMax: 10_000 }
/** Readers take a partition without a row as unknown. */
const NO_PROGRESS: GroupProgress = { partitions: [], history: [] }

interface GroupTopics {
  readonly source: CoordinatedGroup
  readonly topics: readonly TopicImage[]
}

export interface LagMonitorOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly controller: Pick<MetadataView, 'image'>
  readonly groups: Pick<GroupCoordinator, 'coordinatedGroups'>
  readonly share: Pick<ShareManager, 'describe'>
  readonly probes: LeaderProbes
  readonly bytesMax: number
}

export class LagMonitor {
  readonly #options: LagMonitorOptions
  /** A coordinator creates new group objects whenever it loads, so no tracker outlives a failover. */
  readonly #trackers = new Map<Group, GroupTracker>()
  /** The memory that each group without a tracker would need. */
  readonly #refused = new WeakMap<Group, number>()
  readonly #describes = new Limiter(DESCRIBE.runningMax)
  #pendingDescribes = 0
  #hasRoundFailed = false
  #bytes = 0
  #timer: Timer | undefined
  #isClosed = false

  constructor(options: LagMonitorOptions) {
    this.#options = options
  }

  get bytes(): number {
    return this.#bytes
  }

  start(): void {
    if (this.#isClosed) return
    this.#timer = this.#options.env.timers.after(ROUND_MS, () => void this.#runRound())
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  /** A group may have begun to read a topic so shortly before it grew that no round has sampled it. */
  onMetadataChange({ before, image, topicsChanged }: MetadataChange): void {
    const grown = topicsChanged.flatMap(({ name, id, partitions }) => {
      const former = before.topics.get(name)
      return former?.id === id && former.partitions.length < partitions.length ? former : []
    })
    if (grown.length === 0) return
    for (const source of this.#options.groups.coordinatedGroups()) {
      const read = grown.filter(({ name }) => source.group.isSubscribedTo(name))
      const tracker = read.length === 0 ? undefined : this.#reserve(source, topicsReadBy(source, image))
      for (const topic of read) tracker?.notePartitionCount(topic)
    }
  }

  /** Saves what the next coordinators should know. Call it before this node gives up its leaderships. */
  async handOver(): Promise<void> {
    const writes = [...this.#trackers.values()].flatMap((tracker) => tracker.saveIfDue(true) ?? [])
    if (writes.length > 0) await raceTimeout(this.#options.env.timers, Promise.all(writes), SAVE_MS_MAX)
  }

  /** Has the verdicts of the last sample. Undefined after a failed round, because they may be out of date. */
  trackerOf(group: Group): Pick<GroupTracker, 'verdictsByTopic'> | undefined {
    return this.#hasRoundFailed ? undefined : this.#trackers.get(group)
  }

  /** Leaves out the groups that this node does not coordinate. */
  async describe(groupIds: ReadonlySet<string>, includeHistory: boolean): Promise<Map<string, GroupProgress>> {
    if (this.#pendingDescribes >= DESCRIBE.pendingMax)
      return new Map(this.#coordinated(groupIds).map(({ group }) => [group.groupId, NO_PROGRESS]))
    const described = new Map<string, GroupProgress>()
    let untrackedRows = 0
    const onSampled = ({ source: { group }, topics }: GroupTopics): void => {
      const tracked = this.#trackers.get(group)?.progress(includeHistory)
      if (tracked === undefined) untrackedRows += partitionCountOf(topics)
      const hasRoom = untrackedRows <= DESCRIBE.untrackedRowsMax
      described.set(group.groupId, tracked ?? (hasRoom ? untrackedProgress(topics) : NO_PROGRESS))
    }
    this.#pendingDescribes++
    try {
      await this.#describes.within(async () => this.#sample(this.#coordinated(groupIds), onSampled))
    } finally {
      this.#pendingDescribes--
    }
    return described
  }

  /** The first of the groups that does not fit into one batch with those before it. The very first always fits. */
  firstBeyondBatch(groupIds: ReadonlySet<string>): string | undefined {
    const sources = new Map(this.#coordinated(groupIds).map((source) => [source.group.groupId, source]))
    let total = 0
    for (const groupId of groupIds) {
      const source = sources.get(groupId)
      const count = source === undefined ? 0 : partitionCountOf(topicsReadBy(source, this.#options.controller.image))
      if (total > 0 && total + count > BATCH.partitionsMax) return groupId
      total += count
    }
    return undefined
  }

  #coordinated(groupIds: ReadonlySet<string>): CoordinatedGroup[] {
    return [...this.#options.groups.coordinatedGroups()].filter(({ group }) => groupIds.has(group.groupId))
  }

  async #runRound(): Promise<void> {
    try {
      await this.#round()
      this.#hasRoundFailed = false
    } catch (error) {
      this.#hasRoundFailed = true
      this.#options.env.log.error('measuring the progress of groups failed unexpectedly', {
        error: stackOfError(error),
      })
    }
    this.start()
  }

  async #round(): Promise<void> {
    const { env, groups, probes, bytesMax } = this.#options
    const coordinated = [...groups.coordinatedGroups()]
    const current = new Set(coordinated.map(({ group }) => group))
    for (const group of this.#trackers.keys()) if (!current.has(group)) this.#forget(group)
    if (coordinated.length === 0) return
    const active = await probes.activeTopicIds()
    const isDue = ({ group }: CoordinatedGroup): boolean =>
      this.#trackers.get(group)?.isDue(active) ??
      (!group.isEmpty || this.#bytes + (this.#refused.get(group) ?? 0) <= bytesMax)
    await this.#sample(await filterInTurns(env, coordinated, isDue))
  }

  async #sample(groups: readonly CoordinatedGroup[], onSampled?: (sampled: GroupTopics) => void): Promise<void> {
    const { env, controller, share, probes } = this.#options
    const failed = new Map<NodeId, ProbeFailure>()
    for (const batch of batchesOf(groups, controller)) {
      if (this.#isClosed) return
      const samples = await Promise.all(
        batch.map(async ({ source, topics }) => {
          const tracker = this.#reserve(source, topics)
          // A new tracker may have found the topics of a group without offsets in its saved progress.
          const read = topics.length > 0 ? topics : topicsReadBy(source, controller.image)
          return tracker && tracker.begin(await positionsOf(source, read, share))
        }),
      )
      await probes.send(
        samples.flatMap((sample) => sample?.probes ?? []),
        failed,
      )
      for (const sample of samples) sample?.finish()
      for (const sampled of batch) {
        void this.#trackers.get(sampled.source.group)?.saveIfDue()
        onSampled?.(sampled)
      }
      await nextTurn(env.timers)
    }
  }

  /** Undefined if the group does not fit into the memory. Groups with members displace those without. */
  #reserve(source: CoordinatedGroup, topics: readonly TopicImage[]): GroupTracker | undefined {
    const { group } = source
    const tracker = this.#trackers.get(group) ?? new GroupTracker(source, this.#options.env.clock)
    const bytes = trackerBytesOf(topics)
    const fits = (): boolean => this.#bytes - tracker.bytes + bytes <= this.#options.bytesMax
    if (!group.isEmpty && bytes <= this.#options.bytesMax) {
      for (const other of this.#trackers.keys()) {
        if (fits()) break
        if (other.isEmpty) this.#forget(other)
      }
    }
    if (!fits()) {
      this.#forget(group)
      this.#refused.set(group, bytes)
      return undefined
    }
    this.#bytes += bytes - tracker.bytes
    tracker.bytes = bytes
    this.#trackers.set(group, tracker)
    return tracker
  }

  #forget(group: Group): void {
    this.#bytes -= this.#trackers.get(group)?.bytes ?? 0
    this.#trackers.delete(group)
  }
}

const partitionCountOf = (topics: readonly TopicImage[]): number =>
  topics.reduce((sum, { partitions }) => sum + partitions.length, 0)

/** Share groups come last and apart, because other groups' positions would age while a share coordinator is slow. */
function* batchesOf(
  groups: readonly CoordinatedGroup[],
  controller: LagMonitorOptions['controller'],
): Iterable<readonly GroupTopics[]> {
  for (const isShare of [false, true]) {
    let batch: GroupTopics[] = []
    let partitionCount = 0
    for (const source of groups) {
      if ((source.group.type === 'share') !== isShare) continue
      const topics = topicsReadBy(source, controller.image)
      partitionCount += partitionCountOf(topics)
      if (batch.push({ source, topics }) < BATCH.groupsMax && partitionCount < BATCH.partitionsMax) continue
      yield batch
      batch = []
      partitionCount = 0
    }
    if (batch.length > 0) yield batch
  }
}

function untrackedProgress(topics: readonly TopicImage[]): GroupProgress {
  const partitions = topics.flatMap((topic) =>
    topic.partitions.map((_, partition) => ({
      topic: topic.name,
      partition,
      ...UNKNOWN_VERDICT,
      cause: CAUSES.memory,
    })),
  )
  return { partitions, history: [] }
}
