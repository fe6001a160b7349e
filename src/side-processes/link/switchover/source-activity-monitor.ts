// Detects whether clients still use the source of a cluster link, by comparing samples of its end offsets and group
// offsets. A promotion stops copying, so it must wait until the source is quiet.

import { crc32c } from '#foundation/base/crc32c.ts'
import { isLinkStoppedPermanently, type PartitionLink } from '#foundation/base/features/topic-link.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { type GroupCommittedOffsets, UNSTABLE_OFFSET } from '#clients/client/admin/all-offsets.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { describeGroupsAtCoordinator } from '#clients/client/admin/group-descriptions.ts'
import { findOffsets, type FoundOffset, clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { STOPPED_PARTITION_ADVICE } from '../copy/partition-copy.ts'
import { MISSED_TOMBSTONES_MESSAGE } from '../copy/source-cursor.ts'
import { readAllSourceGroupOffsets } from '../copy/source-groups.ts'
import {
  isSameTopic,
  readSourceTopics,
  type SourceTopics,
  SOURCE_TOPIC_MISSING_MESSAGE,
  SOURCE_TOPIC_RECREATED_MESSAGE,
} from '../copy/source-topics.ts'
import { mapConcurrently } from '../inspect/map-concurrently.ts'
import { hasOnlyMarkers } from '../inspect/only-markers.ts'
import {
  type LinkedTopic,
  LinkError,
  type PromotionObstacle,
  type PromoteOptions,
  PromotionRefused,
} from '../link-types.ts'

/** Each sampling round counts as at least this long toward the timeout. */
const PAUSE_MS_MIN = 100
const GROUPS_AT_ONCE = 100

export interface SourceOffsetsSample {
  /** The high watermarks of all partitions. */
  readonly ends: readonly FoundOffset[]
  /** The last stable offsets, in the same order. */
  readonly stableEnds: readonly FoundOffset[]
  /** The offsets of the selected groups in the watched topics. */
  readonly committed: readonly GroupCommittedOffsets[]
}

/** Every method throws PromotionRefused, LinkError, KafkaError or RequestError. */
export class SourceActivityMonitor {
  readonly #options: PromoteOptions
  readonly #links: readonly LinkedTopic[]
  #waitedMs = 0

  /** `links` must not be empty, and must all have the same source. */
  constructor(options: PromoteOptions, links: readonly LinkedTopic[]) {
    this.#options = options
    this.#links = links
  }

  /** Whether the calls of `untilQuiet` have together used up the timeout. */
  get isTimedOut(): boolean {
    return this.#waitedMs >= this.#options.timeoutMs
  }

  async untilQuiet(): Promise<SourceOffsetsSample> {
    const { source, quietMs, onWaiting } = this.#options
    const { timers } = source.env
    let before = await this.sample()
    // Count only the pauses towards the timeout, because sampling itself can be slow with many groups and partitions.
    for (;;) {
      this.#waitedMs += Math.max(quietMs, PAUSE_MS_MIN)
      await sleepFor(timers, quietMs)
      const after = await this.sample()
      const changes = this.compare(before, after)
      const obstacles = changes.length > 0 ? changes : await this.#unfinishedReaders(after)
      if (obstacles.length === 0) return after
      if (this.isTimedOut) throw new PromotionRefused(obstacles)
      onWaiting?.(obstacles)
      before = after
    }
  }

  async sample(): Promise<SourceOffsetsSample> {
    const { source, includesGroup, copiesGroups = true } = this.#options
    const names = new Set(this.#links.map(({ name }) => name))
    const all = copiesGroups ? await this.#committed() : []
    const committed = all
      .filter(({ group }) => includesGroup(group))
      .map((group) => ({ ...group, topics: group.topics.filter(({ name }) => names.has(name)) }))
    const places = await retryKafkaRequest(source, { timeoutMs: source.requestTimeoutMs }, () => this.#partitions())
    const ends = await findOffsets(source, places)
    const stableEnds = await findOffsets(source, places, source.requestTimeoutMs, 'read_committed')
    return { ends, stableEnds, committed }
  }

  /** Reads all groups' offsets. Throws an error that names every group whose offsets cannot be read. */
  async #committed(): Promise<GroupCommittedOffsets[]> {
    const { source } = this.#options
    const { committed, unreadable } = await readAllSourceGroupOffsets(source, {
      requireStable: true,
      withShareState: true,
    })
    if (unreadable.size > 0) throw groupOffsetsCopyError(unreadable)
    return committed
  }

  /** Returns the signs that the source was in use between two samples. */
  compare(before: SourceOffsetsSample, after: SourceOffsetsSample): PromotionObstacle[] {
    const obstacles: PromotionObstacle[] = []
    const ends = new Map(before.ends.map((end) => [clientPartitionKey(end), end.offset]))
    for (const [i, { topic, partition, offset }] of after.ends.entries()) {
      const earlier = ends.get(clientPartitionKey({ topic, partition }))
      const stable = after.stableEnds[i]!.offset
      if (earlier !== offset || stable > offset) {
        const message =
          earlier === undefined
            ? 'the partition was just added in the source'
            : `still written to in the source: its end moved from offset ${earlier} to ${Math.max(offset, stable)}`
        obstacles.push({ kind: 'written', topic, partition, message })
      } else if (stable < offset) {
        obstacles.push({
          kind: 'open-transaction',
          topic,
          partition,
          message: `a transaction is open in the source since offset ${stable}`,
        })
      }
    }
    const committed = new Set(offsetsOf(before).map((position) => JSON.stringify(position)))
    for (const position of offsetsOf(after)) {
      const { group, topic, partition, offset } = position
      if (offset === UNSTABLE_OFFSET) {
        const message = `a transaction with offsets of group ${group} is open in the source`
        obstacles.push({ kind: 'open-transaction', topic, partition, message })
      } else if (!committed.has(JSON.stringify(position))) {
        const message = `group ${group} still commits offsets in the source`
        obstacles.push({ kind: 'consumed', topic, partition, message })
      }
    }
    return obstacles
  }

  /**
   * Whether the source has changed only by transaction markers since it was quiet. A transaction that has added
   * partitions but written no records does not hold back the last stable offset, so nothing shows it until its timeout
   * writes the markers.
   */
  async hasOnlyNewMarkers(quiet: SourceOffsetsSample, after: SourceOffsetsSample): Promise<boolean> {
    const changes = this.compare(quiet, after)
    if (changes.length === 0 || changes.some(({ kind }) => kind !== 'written')) return false
    const starts = new Map(quiet.ends.map((end) => [clientPartitionKey(end), end.offset]))
    for (const [i, end] of after.ends.entries()) {
      const from = starts.get(clientPartitionKey(end))
      const to = Math.max(end.offset, after.stableEnds[i]!.offset)
      if (from === undefined || (from !== to && !(await this.#areMarkers(end, from, to)))) return false
    }
    return true
  }

  #areMarkers({ topic, partition }: FoundOffset, from: number, to: number): Promise<boolean> {
    const { source, log } = this.#options
    return hasOnlyMarkers(source, { topic, partition, from, to }, (reason) =>
      log.warn('new batches in the source could not be read, and count as writes', { topic, partition, reason }),
    )
  }

  /**
   * Finds groups with lag on partitions that their members still hold. Such a member may be consuming without having
   * committed yet, and would reprocess records in the destination.
   */
  async #unfinishedReaders(sample: SourceOffsetsSample): Promise<PromotionObstacle[]> {
    const ends = new Map(sample.ends.map((end) => [clientPartitionKey(end), end.offset]))
    const behind = offsetsOf(sample).filter(
      (position) => position.offset < (ends.get(clientPartitionKey(position)) ?? 0),
    )
    const byGroup = await mapConcurrently(
      [...Map.groupBy(behind, ({ group }) => group)],
      async ([group, places]) => {
        const assigned = await this.#assignedIn(group)
        const message = `group ${group} is still reading in the source: stop its members`
        return places
          .filter((place) => assigned.has(clientPartitionKey(place)))
          .map(({ topic, partition }) => ({ kind: 'consumed' as const, topic, partition, message }))
      },
      GROUPS_AT_ONCE,
    )
    return byGroup.flat()
  }

  /**
   * Returns the group's assigned partitions by `clientPartitionKey`. Empty if the group is gone or of a type that the
   * client cannot describe.
   */
  #assignedIn(group: string): Promise<Set<string>> {
    const { source } = this.#options
    return new Coordinator(source, group).call({ timeoutMs: source.requestTimeoutMs }, async (connection) => {
      const found = (await describeGroupsAtCoordinator(connection, [group])).get(group)
      if (found instanceof KafkaError && found.error !== 'GROUP_ID_NOT_FOUND') throw found
      const members = found === undefined || found instanceof KafkaError ? [] : found.members
      return new Set(members.flatMap(({ assignment }) => assignment.map(clientPartitionKey)))
    })
  }

  async #partitions(): Promise<{ topic: string; partition: number; at: 'end' }[]> {
    const source = await readSourceTopics(this.#options, this.#links[0]!.sourceClusterId)
    const obstacles = this.#links.flatMap((link) => findLastingPromotionObstacles(link, source))
    if (obstacles.length > 0) throw new PromotionRefused(obstacles)
    return this.#links.flatMap(({ name: topic, partitionCount }) => {
      const length = Math.max(partitionCount, source.topics.get(topic)!.partitions.length)
      return Array.from({ length }, (_, partition) => ({ topic, partition, at: 'end' as const }))
    })
  }
}

/** Builds the error for groups whose offsets could not be copied. `failed` maps group ids to reasons. */
export function groupOffsetsCopyError(failed: ReadonlyMap<string, string>): LinkError {
  const lines = Array.from(
    Map.groupBy(failed, ([, reason]) => reason),
    ([reason, same]) => `  ${same.map(([group]) => escapeControlCharacters(group)).join(', ')}: ${reason}`,
  )
  const title =
    'nothing was promoted, because the offsets of these groups could not be copied (--skip groups leaves all groups out):'
  return new LinkError([title, ...lines].join('\n'))
}

/**
 * Returns the obstacles that waiting will not remove, as far as the stored state and the source's metadata show them.
 */
export function findLastingPromotionObstacles(
  link: LinkedTopic,
  { clusterId, topics, unreadable }: SourceTopics,
): PromotionObstacle[] {
  const { name: topic, sourceClusterId } = link
  if (sourceClusterId !== clusterId) {
    const message = `it is linked to cluster ${sourceClusterId}, but the given source is cluster ${clusterId}`
    return [{ kind: 'not-linked', topic, partition: null, message }]
  }
  const reason = unreadable.get(topic)
  if (reason !== undefined) return [{ kind: 'behind', topic, partition: null, message: reason }]
  const info = topics.get(topic)
  if (info === undefined || !isSameTopic(link.sourceTopicId, info)) {
    const message = `${info === undefined ? SOURCE_TOPIC_MISSING_MESSAGE : SOURCE_TOPIC_RECREATED_MESSAGE}. ${STOPPED_PARTITION_ADVICE}`
    return Array.from({ length: link.partitionCount }, (_, partition) => ({
      kind: 'stopped',
      topic,
      partition,
      message,
    }))
  }
  return [...link.partitions.values()].flatMap((state) => obstacleIfCopyStopped(topic, state) ?? [])
}

/** Returns undefined if the copy can still catch up with the source. */
export function obstacleIfCopyStopped(topic: string, state: PartitionLink): PromotionObstacle | undefined {
  const obstacle = { kind: 'stopped', topic, partition: state.index } as const
  if (isLinkStoppedPermanently(state)) return { ...obstacle, message: state.stopped! }
  return state.mayLackTombstones
    ? { ...obstacle, message: `${MISSED_TOMBSTONES_MESSAGE}. ${STOPPED_PARTITION_ADVICE}` }
    : undefined
}

function offsetsOf({ committed }: SourceOffsetsSample) {
  return committed.flatMap(({ group, topics }) =>
    topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition, offset, shareState }) => ({
        group,
        topic,
        partition,
        offset,
        stateChecksum: shareState && crc32c(shareState.data),
      })),
    ),
  )
}
