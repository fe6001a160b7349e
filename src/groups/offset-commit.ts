// OffsetCommit: checks each offset, commits those that may be, and answers for all. Since version 10 topics go by id.

import { NO_EPOCH } from '../base/epoch-table.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import type { Route } from '../replicated/shard-router.ts'
import type {
  GroupCoordinatorOptions,
  GroupMetadataPort,
  GroupRequestContext,
  OffsetCommitRequest,
  OffsetCommitResponse,
} from './group-api.ts'
import type { CommittedEntry } from './committed-offsets.ts'
import type { GroupShard } from './group-shard.ts'

const TOPIC_IDS_SINCE = 10

type RequestTopic = OffsetCommitRequest['topics'][number]
type RequestPartition = RequestTopic['partitions'][number]

export async function commitGroupOffsets(
  routeOf: () => Route<GroupShard>,
  request: OffsetCommitRequest,
  context: GroupRequestContext,
  options: GroupCoordinatorOptions,
): Promise<OffsetCommitResponse> {
  const { metadata } = options
  // Clients may have heard of a new topic before this node has, and take its refusal for final. Without a controller it may not
  // have heard either that a topic is another one by now, and would drop its offsets when it does.
  const cutOff = !metadata.hasController()
  if (cutOff || request.topics.some((topic) => isUnknown(topic, context, options))) {
    const caughtUp = await metadata.caughtUp()
    if (cutOff && !caughtUp) return refusedAll(request, ErrorCode.COORDINATOR_NOT_AVAILABLE)
  }
  const { shard, errorCode } = routeOf()
  const nowMs = options.env.clock.nowMs()
  const { retentionTimeMs } = request
  const times = {
    commitTimestampMs: nowMs,
    expireTimestampMs:
      retentionTimeMs < 0 ? -1 : Math.min(nowMs + retentionTimeMs, Number.MAX_SAFE_INTEGER),
  }
  const isOfMember = request.generationIdOrMemberEpoch >= 0
  const offsets: CommittedEntry[] = []
  /** What each partition is told unless the commit itself fails. */
  const answers = request.topics.map((topic) => {
    const name = nameOf(topic, context, options)
    const partitions = topic.partitions.map((partition) => {
      const refused = refusal(name, partition, context, options)
      if (refused === ErrorCode.NONE && name !== undefined) {
        const { partitionIndex, committedOffset } = partition
        const entry = {
          offset: committedOffset,
          leaderEpoch: isOfMember ? epochOf(name, partition, metadata) : NO_EPOCH,
          metadata: partition.committedMetadata ?? '',
          topicId: options.metadata.topicId(name),
          ...times,
        }
        offsets.push({ topic: name, partition: partitionIndex, entry })
      }
      return { partitionIndex: partition.partitionIndex, errorCode: refused }
    })
    return { name: topic.name, topicId: topic.topicId, partitions }
  })
  const { apiVersion, isOfRestore = false } = context
  const commit = { ...request, offsets, apiVersion, isOfRestore, isTransactional: false }
  const outcome = shard === undefined ? errorCode : await shard.commit(commit)
  if (outcome === ErrorCode.NONE) return { topics: answers }
  const topics = answers.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((partition) =>
      partition.errorCode === ErrorCode.NONE ? { ...partition, errorCode: outcome } : partition,
    ),
  }))
  return { topics }
}

/**
 * -1 where the partition's log can't have the epoch. Offsets may have been brought from Apache Kafka, with the epochs of the log there, by
 * tools (which commit without a generation) or by members. Consumers compare them with the log here: they would reset their position for
 * an epoch that it never had, and find no leader while its epoch seems older. Without one they trust the offset.
 */
function epochOf(
  topic: string,
  { partitionIndex, committedLeaderEpoch }: RequestPartition,
  metadata: GroupMetadataPort,
): number {
  const current = metadata.leaderEpoch(topic, partitionIndex) ?? NO_EPOCH
  return committedLeaderEpoch <= current ? committedLeaderEpoch : NO_EPOCH
}

function refusedAll({ topics }: OffsetCommitRequest, errorCode: ErrorCode): OffsetCommitResponse {
  const refusedPartition = ({ partitionIndex }: RequestPartition) => ({ partitionIndex, errorCode })
  return {
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(refusedPartition),
    })),
  }
}

function nameOf(
  topic: RequestTopic,
  { apiVersion }: GroupRequestContext,
  { metadata }: GroupCoordinatorOptions,
): string | undefined {
  return apiVersion >= TOPIC_IDS_SINCE ? metadata.topicName(topic.topicId) : topic.name
}

/** Or a partition of it. */
function isUnknown(
  topic: RequestTopic,
  context: GroupRequestContext,
  options: GroupCoordinatorOptions,
): boolean {
  const name = nameOf(topic, context, options)
  const count = name === undefined ? 0 : (options.metadata.partitionCount(name) ?? 0)
  return topic.partitions.some(({ partitionIndex }) => partitionIndex >= count)
}

function refusal(
  topic: string | undefined,
  { partitionIndex, committedMetadata }: RequestPartition,
  { apiVersion, mayCommit }: GroupRequestContext,
  { metadata, configs }: GroupCoordinatorOptions,
): ErrorCode {
  const count = topic === undefined ? undefined : metadata.partitionCount(topic)
  if (topic === undefined && apiVersion >= TOPIC_IDS_SINCE) return ErrorCode.UNKNOWN_TOPIC_ID
  if (topic !== undefined && mayCommit?.(topic) === false) {
    return ErrorCode.TOPIC_AUTHORIZATION_FAILED
  }
  if (count === undefined || partitionIndex < 0 || partitionIndex >= count) {
    return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  }
  // Kafka compares the length of the text with a limit of bytes.
  if ((committedMetadata?.length ?? 0) > configs()['offset.metadata.max.bytes']) {
    return ErrorCode.OFFSET_METADATA_TOO_LARGE
  }
  return ErrorCode.NONE
}
