// A group's committed offsets: fetch and commit.

import type { ResponseOf } from '#foundation/protocol/message.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { throwIfError } from '../client-error.ts'
import type { Coordinator } from '../coordinator.ts'
import { byTopic, type TopicPartition } from '../partition-offsets.ts'

export interface CommittedOffset extends TopicPartition {
  readonly offset: number
  /**
   * If every offset of a commit has one, none is stored for a later topic of the same name. The commit then fails with
   * `UNKNOWN_TOPIC_ID`.
   */
  readonly topicId?: string | undefined
}

export const haveTopicIds = (offsets: readonly CommittedOffset[]): boolean =>
  offsets.length > 0 && offsets.every(({ topicId }) => topicId !== undefined)

/**
 * The topics of a commit request. A consumer notices a recreated topic in one partition after another, so one name may
 * have two ids.
 */
export function topicsOfCommit(offsets: readonly (CommittedOffset & Partial<Pick<FetchedOffset, 'metadata'>>)[]) {
  const isById = haveTopicIds(offsets)
  return Array.from(Map.groupBy(offsets, ({ topic, topicId }) => (isById ? topicId : topic)).values(), (list) => ({
    name: list[0]!.topic,
    topicId: list[0]!.topicId ?? ZERO_UUID,
    partitions: list.map(({ partition, offset, metadata = '' }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedMetadata: metadata,
    })),
  }))
}

/** Throws KafkaError for the first partition that a commit's response refuses. */
export function throwIfRefused(
  what: string,
  offsets: readonly CommittedOffset[],
  topics: ResponseOf<typeof offsetCommit>['topics'],
): void {
  for (const { name, topicId, partitions } of topics) {
    const refused = partitions.find(({ errorCode }) => errorCode !== 0)
    if (refused === undefined) continue
    const topic = offsets.find((offset) => offset.topicId === topicId)?.topic ?? name
    throwIfError(refused.errorCode, `${what} in ${topic}-${refused.partitionIndex}`)
  }
}

export interface FetchedOffset extends CommittedOffset {
  /** The metadata string that was committed with the offset. */
  readonly metadata: string | null
}

/** The highest OffsetFetch and OffsetCommit version that identifies topics by name. Later ones use ids. */
const VERSION_MAX = 9
/** The first OffsetFetch version that takes several groups in one request. */
const FETCH_BATCHED_SINCE = 8
const REQUIRE_STABLE_SINCE = 7

/**
 * The identity in an offset commit: a member and its generation, or `NON_MEMBER_COMMITTER` for a group without members.
 */
export interface OffsetCommitter {
  readonly generationId: number
  readonly memberId: string
  readonly groupInstanceId: string | null
}

export const NON_MEMBER_COMMITTER: OffsetCommitter = { generationId: -1, memberId: '', groupInstanceId: null }

/**
 * Fetches committed offsets, for all partitions if `partitions` is null. Partitions without one are omitted. With
 * `requireStable`, throws UNSTABLE_OFFSET_COMMIT without retrying while an open transaction has pending offsets for one
 * of them (KIP-447).
 */
export async function fetchCommitted(...query: Parameters<typeof fetchCommittedWithEpochs>): Promise<FetchedOffset[]> {
  const found = await fetchCommittedWithEpochs(...query)
  return found.map(({ topic, partition, offset, metadata }) => ({ topic, partition, offset, metadata }))
}

/** Like `fetchCommitted`, with the leader epoch of each commit, or -1 if it has none. */
export function fetchCommittedWithEpochs(
  coordinator: Coordinator,
  groupId: string,
  partitions: readonly TopicPartition[] | null,
  timeoutMs: number,
  requireStable = false,
): Promise<(FetchedOffset & { readonly leaderEpoch: number })[]> {
  const topics =
    partitions === null
      ? null
      : byTopic(partitions).map(([name, list]) => ({ name, partitionIndexes: list.map(({ partition }) => partition) }))
  return coordinator.call({ timeoutMs, final: 'UNSTABLE_OFFSET_COMMIT' }, async (connection) => {
    const answer = await connection.request(
      offsetFetch,
      (version) => ({
        ...(version < FETCH_BATCHED_SINCE ? { groupId, topics } : { groups: [{ groupId, topics }] }),
        requireStable: requireStable && version >= REQUIRE_STABLE_SINCE,
      }),
      { versionMax: VERSION_MAX },
    )
    const group = answer.groups[0] ?? answer
    throwIfError(group.errorCode, `offsets of group ${groupId}`)
    const committed: (FetchedOffset & { readonly leaderEpoch: number })[] = []
    for (const { name, partitions: found } of group.topics) {
      for (const { partitionIndex, committedOffset, committedLeaderEpoch: leaderEpoch, metadata, errorCode } of found) {
        throwIfError(errorCode, `offset of group ${groupId} in ${name}-${partitionIndex}`)
        if (committedOffset < 0) continue
        committed.push({ topic: name, partition: partitionIndex, offset: committedOffset, leaderEpoch, metadata })
      }
    }
    return committed
  })
}

/**
 * Commits offsets for a group. Throws KafkaError; after `REBALANCE_IN_PROGRESS`, `ILLEGAL_GENERATION` and similar
 * errors the member must rejoin.
 */
export function commitOffsets(
  coordinator: Coordinator,
  groupId: string,
  offsets: readonly (CommittedOffset & Partial<Pick<FetchedOffset, 'metadata'>>)[],
  committer: OffsetCommitter,
  timeoutMs: number,
): Promise<void> {
  return coordinator.call({ timeoutMs, final: 'UNKNOWN_TOPIC_ID' }, async (connection) => {
    const answer = await connection.request(
      offsetCommit,
      () => ({
        groupId,
        generationIdOrMemberEpoch: committer.generationId,
        memberId: committer.memberId,
        ...(committer.groupInstanceId === null ? {} : { groupInstanceId: committer.groupInstanceId }),
        topics: topicsOfCommit(offsets),
      }),
      { versionMax: haveTopicIds(offsets) ? VERSION_MAX + 1 : VERSION_MAX },
    )
    throwIfRefused(`commit of group ${groupId}`, offsets, answer.topics)
  })
}
