// A group's position in each partition of its topics. This is where group types differ. A new type that commits offsets
// needs no change here.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { MetadataImage, TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { LINKED_OFFSET_EPOCH } from '#kafka/groups/group-records.ts'
import type { CoordinatedGroup } from '#kafka/groups/group-coordinator.ts'
import { ShareGroup } from '#kafka/groups/share/share-group.ts'
import type { ObservedReset, UnseenResets } from '#kafka/groups/unseen-resets.ts'
import type { SharePartitionStats } from '#kafka/share/share-stats.ts'
import type { ShareManager } from '#kafka/share/share.ts'

export interface PartitionPosition {
  /** -1 if the group has none. */
  readonly offset: number
  /** When this offset was first committed, in Unix time. A consumer may commit it again and again. */
  readonly movedAtMs?: number | undefined
  /** A cluster link has copied the offset. */
  readonly isLinked?: boolean
  /** A reset that no sample has seen yet. */
  readonly reset?: ObservedReset | undefined
  /**
   * Counts of a share group's records. `waiting` ones await a delivery, `retrying` ones among them have failed before,
   * and `deleted` ones were removed unfinished. `isLimited` means that a rate or concurrency limit holds records back.
   */
  readonly share?:
    | Pick<
        SharePartitionStats,
        | 'lag'
        | 'endOffset'
        | 'waiting'
        | 'retrying'
        | 'hasDueRetries'
        | 'isLimited'
        | 'isPaused'
        | 'orderBlock'
        | 'deleted'
        | 'archived'
        | 'skippedBelow'
      >
    | undefined
  /** The share coordinator or the leader did not respond. */
  readonly isUnavailable?: boolean
}

export type ShareCounts = NonNullable<PartitionPosition['share']>

export interface TopicPositions {
  readonly topic: TopicImage
  /** By partition. */
  readonly positions: readonly PartitionPosition[]
}

/** The existing topics that the group has positions in, or subscribes to. */
export function topicsReadBy({ group, offsets }: CoordinatedGroup, { topics }: MetadataImage): TopicImage[] {
  if (group instanceof ShareGroup) {
    return group.statePartitions.initializedTopics.flatMap(({ topicId, topicName }) => {
      const topic = topics.get(topicName)
      return topic?.id === topicId ? [topic] : []
    })
  }
  const names = new Set([...offsets.topicsOf(group.groupId), ...group.subscribedTopics()])
  // A group whose members die before their first commit has neither offsets nor, most of the time, subscriptions.
  if (names.size === 0) for (const name of group.rebalances.topics) names.add(name)
  return [...names].toSorted().flatMap((name) => topics.get(name) ?? [])
}

export const unseenResetsOf = ({ group, offsets }: CoordinatedGroup): UnseenResets | undefined =>
  group instanceof ShareGroup ? group.resets : offsets.resetsOf(group.groupId)

export async function positionsOf(
  { group, offsets }: CoordinatedGroup,
  topics: readonly TopicImage[],
  share: Pick<ShareManager, 'describe'>,
): Promise<TopicPositions[]> {
  if (group instanceof ShareGroup) return sharePositionsOf(group, topics, share)
  return topics.map((topic) => ({
    topic,
    positions: topic.partitions.map(({ index }) => {
      const entry = offsets.get(group.groupId, topic.name, index)
      return {
        offset: Math.max(-1, entry?.offset ?? -1),
        movedAtMs: offsets.movedAtMsOf(group.groupId, topic.name, index),
        isLinked: entry?.leaderEpoch === LINKED_OFFSET_EPOCH,
        reset: offsets.resetsOf(group.groupId)?.get(topic.name, index),
      }
    }),
  }))
}

async function sharePositionsOf(
  group: ShareGroup,
  topics: readonly TopicImage[],
  shareManager: Pick<ShareManager, 'describe'>,
): Promise<TopicPositions[]> {
  const topicIds = new Set(topics.map(({ id }) => id))
  const existing = group.statePartitions.initializedTopics.filter(({ topicId }) => topicIds.has(topicId))
  if (existing.length === 0) return []
  const wanted = existing.flatMap(({ topicId, partitions }) => partitions.map((partition) => ({ topicId, partition })))
  const { errorCode, partitions } = await shareManager.describe(group.groupId, wanted)
  const stats = new Map(partitions.map((row) => [`${row.topicId} ${row.partition}`, row]))
  return topics.map((topic) => {
    const positions = topic.partitions.map(({ index }): PartitionPosition => {
      const share = stats.get(`${topic.id} ${index}`)
      if (share === undefined || share.startOffset < 0)
        return { offset: -1, isUnavailable: errorCode !== ErrorCode.NONE }
      const reset = group.resets.get(topic.name, index)
      // The response may be older than the reset.
      const isSeen = reset !== undefined && share.startOffset >= Math.min(reset.to, share.endOffset)
      return { offset: share.startOffset, share, isUnavailable: share.lag < 0, reset: isSeen ? reset : undefined }
    })
    return { topic, positions }
  })
}
