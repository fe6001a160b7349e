// OffsetFetch, for specific partitions or all of them. Version 8 adds multiple groups, and version 10 topic ids. With
// `requireStable`, an offset that an open transaction may change yields UNSTABLE_OFFSET_COMMIT, and the client retries.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CoordinatorRoute } from '#log/replicated-log/coordinator-router.ts'
import type { CommittedOffsetEntry } from './committed-offsets.ts'
import {
  type GroupMetadataPort,
  type GroupRequestContext,
  type OffsetFetchRequest,
  type OffsetFetchResponse,
  UNSTABLE_SINCE,
} from './group-api.ts'
import { type OffsetEntry, topicIdOf } from './group-records.ts'
import type { OffsetsPartition } from './offsets-partition.ts'

const TOP_LEVEL_ERROR_SINCE = 2
const SEVERAL_GROUPS_SINCE = 8
const TOPIC_IDS_SINCE = 10

interface RequestedTopic {
  readonly name: string | undefined
  readonly topicId: string
  readonly partitionIndexes: readonly number[]
}

interface GroupFetchRequest {
  readonly groupId: string
  /** Undefined to fetch all committed offsets. */
  readonly asked: readonly RequestedTopic[] | undefined
  readonly byId: boolean
  readonly requireStable: boolean
  /** The id is null and the epoch -1 if the caller is not a consumer group member. */
  readonly memberId: string | null
  readonly memberEpoch: number
  readonly connection: object | undefined
}

interface FetchedGroup {
  readonly groupId: string
  readonly errorCode: ErrorCode
  readonly topics: readonly FetchedTopic[]
}

interface FetchedTopic {
  readonly name: string
  readonly topicId: string
  readonly partitions: readonly FetchedPartition[]
}

interface FetchedPartition {
  readonly partitionIndex: number
  readonly committedOffset: number
  readonly committedLeaderEpoch: number
  readonly metadata: string
  readonly errorCode: ErrorCode
}

export async function fetchOffsets(
  routeOf: (groupId: string) => CoordinatorRoute<OffsetsPartition>,
  request: OffsetFetchRequest,
  { apiVersion, connection }: GroupRequestContext,
  metadata: GroupMetadataPort,
): Promise<OffsetFetchResponse> {
  const byId = apiVersion >= TOPIC_IDS_SINCE
  const { requireStable } = request
  if (apiVersion >= SEVERAL_GROUPS_SINCE) {
    const groups = request.groups.map(({ groupId, topics, memberId, memberEpoch }) => {
      const asked = topics?.map((topic) => ({ ...topic, name: byId ? metadata.topicName(topic.topicId) : topic.name }))
      const wanted = { groupId, asked, byId, requireStable, memberId, memberEpoch, connection }
      return fetchGroup(routeOf(groupId), wanted, metadata)
    })
    return { groups: await Promise.all(groups) }
  }
  const asked = request.topics?.map((topic) => ({ ...topic, topicId: '' }))
  const { groupId } = request
  const wanted = { groupId, asked, byId, requireStable, memberId: null, memberEpoch: -1, connection }
  const fetched = await fetchGroup(routeOf(groupId), wanted, metadata)
  // After a data loss, an offset is also unstable until the partition's leader has said where the loss begins (law
  // R17 in docs/laws.md).
  const mustWait = apiVersion < UNSTABLE_SINCE && hasUnstableOffset(fetched)
  const { errorCode, topics } = mustWait ? failedGroup(groupId, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS) : fetched
  if (errorCode === ErrorCode.NONE) return { errorCode, topics: topics.map(withoutId) }
  if (apiVersion >= TOP_LEVEL_ERROR_SINCE) return { errorCode, topics: [] }
  // Version 1 has only per-partition error codes.
  const failed = (asked ?? []).map((topic) => withoutId(fetchTopic(topic, () => absent(errorCode))))
  return { topics: failed }
}

function hasUnstableOffset({ topics }: FetchedGroup): boolean {
  return topics.some(({ partitions }) =>
    partitions.some(({ errorCode }) => errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT),
  )
}

async function fetchGroup(
  { coordinatorPartition: offsetsPartition, errorCode }: CoordinatorRoute<OffsetsPartition>,
  { groupId, asked, byId, requireStable, memberId, memberEpoch, connection }: GroupFetchRequest,
  metadata: GroupMetadataPort,
): Promise<FetchedGroup> {
  let error =
    offsetsPartition === undefined ? errorCode : (await offsetsPartition.confirm()) || offsetsPartition.unavailable
  if (offsetsPartition === undefined || error !== ErrorCode.NONE) return failedGroup(groupId, error)
  const isOutlived = ({ topic, entry }: CommittedOffsetEntry): boolean => {
    const id = topicIdOf(entry)
    const exists = metadata.partitionCount(topic) !== undefined
    return exists && id !== undefined && id !== metadata.topicId(topic)
  }
  // On a topic id mismatch, either the topic was recreated and these offsets await deletion, or this node's metadata is
  // stale.
  if (committedOf(offsetsPartition, groupId, asked).some(isOutlived)) {
    error = (await metadata.caughtUp()) ? offsetsPartition.unavailable : ErrorCode.COORDINATOR_NOT_AVAILABLE
    if (error !== ErrorCode.NONE) return failedGroup(groupId, error)
  }
  const { mender } = offsetsPartition
  const mending = mender?.mendNow(groupId, () => committedOf(offsetsPartition, groupId, asked))
  if (mending !== undefined) {
    await mending
    if (offsetsPartition.unavailable !== ErrorCode.NONE) return failedGroup(groupId, offsetsPartition.unavailable)
  }
  error = offsetsPartition.group(groupId)?.checkFetch(memberId, memberEpoch) ?? ErrorCode.NONE
  if (error !== ErrorCode.NONE) return failedGroup(groupId, error)
  const { offsets } = offsetsPartition
  const isUnstable = (topic: string, partition: number): boolean =>
    requireStable && offsets.isUnstable(groupId, topic, partition)
  /** Returns undefined if the group has no offset for the partition. */
  const answer = (topic: string | undefined, partition: number) => {
    if (topic === undefined) return absent(ErrorCode.UNKNOWN_TOPIC_ID)
    if (isUnstable(topic, partition)) return absent(ErrorCode.UNSTABLE_OFFSET_COMMIT)
    const entry = offsets.committed.get(groupId, topic, partition)
    if (asked !== undefined) mender?.noteStart({ groupId, connection }, { topic, partition }, entry)
    if (entry === undefined || isOutlived({ topic, partition, entry })) return undefined
    const reported = mender === undefined ? entry : mender.reported({ topic, partition, entry })
    if (reported === undefined) return absent(ErrorCode.UNSTABLE_OFFSET_COMMIT)
    if (entry.mendedAtMs !== undefined) mender?.fetchers.note({ groupId, connection }, { topic, partition })
    return present(reported)
  }
  const topics =
    asked?.map((topic) => fetchTopic(topic, (name, partition) => answer(name, partition) ?? absent(ErrorCode.NONE))) ??
    allTopics(offsets.latest(groupId), answer, byId ? metadata : undefined)
  return { groupId, errorCode: ErrorCode.NONE, topics }
}

/**
 * Maps COORDINATOR_NOT_AVAILABLE to NOT_COORDINATOR, as Kafka does. Consumers before 3.9 would throw the former from
 * `poll`, whereas the latter makes them rediscover the coordinator and retry.
 */
function failedGroup(groupId: string, error: ErrorCode): FetchedGroup {
  const isExpected = error !== ErrorCode.COORDINATOR_NOT_AVAILABLE
  return { groupId, errorCode: isExpected ? error : ErrorCode.NOT_COORDINATOR, topics: [] }
}

function committedOf(
  offsetsPartition: OffsetsPartition,
  groupId: string,
  asked: readonly RequestedTopic[] | undefined,
): readonly CommittedOffsetEntry[] {
  if (asked === undefined) return [...offsetsPartition.offsets.committed.of(groupId)]
  return asked.flatMap(({ name: topic, partitionIndexes }) =>
    partitionIndexes.flatMap((partition) => {
      if (topic === undefined) return []
      const entry = offsetsPartition.offsets.committed.get(groupId, topic, partition)
      return entry === undefined ? [] : [{ topic, partition, entry }]
    }),
  )
}

function allTopics(
  keys: Iterable<CommittedOffsetEntry>,
  answer: (topic: string, partition: number) => Omit<FetchedPartition, 'partitionIndex'> | undefined,
  ids: GroupMetadataPort | undefined,
): FetchedTopic[] {
  const partitions = new Map<string, FetchedPartition[]>()
  for (const { topic, partition } of keys) {
    const found = answer(topic, partition)
    if (found === undefined) continue
    const fetched = { partitionIndex: partition, ...found }
    const others = partitions.get(topic)
    if (others === undefined) partitions.set(topic, [fetched])
    else others.push(fetched)
  }
  return [...partitions]
    // A deleted topic has no id, so omit it from responses that use topic ids.
    .filter(([name]) => ids === undefined || ids.partitionCount(name) !== undefined)
    .map(([name, fetched]) => ({ name, topicId: ids?.topicId(name) ?? '', partitions: fetched }))
}

function fetchTopic(
  { name, topicId, partitionIndexes }: RequestedTopic,
  answer: (name: string | undefined, partition: number) => Omit<FetchedPartition, 'partitionIndex'>,
): FetchedTopic {
  const partitions = partitionIndexes.map((partitionIndex) => ({ partitionIndex, ...answer(name, partitionIndex) }))
  return { name: name ?? '', topicId, partitions }
}

function present(entry: OffsetEntry): Omit<FetchedPartition, 'partitionIndex'> {
  return {
    committedOffset: entry.offset,
    committedLeaderEpoch: Math.max(entry.leaderEpoch, -1),
    metadata: entry.metadata,
    errorCode: ErrorCode.NONE,
  }
}

function absent(errorCode: ErrorCode): Omit<FetchedPartition, 'partitionIndex'> {
  return { committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode }
}

function withoutId({ name, partitions }: FetchedTopic): Omit<FetchedTopic, 'topicId'> {
  return { name, partitions }
}
