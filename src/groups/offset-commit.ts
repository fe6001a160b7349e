// OffsetCommit and TxnOffsetCommit: checks each offset, appends those that are valid as one batch, and answers for all.

import { NO_EPOCH } from '../base/epoch-table.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import type { Route } from '../replicated-log/partition-router.ts'
import type { CommittedEntry } from './committed-offsets.ts'
import type {
  GroupCoordinatorOptions,
  GroupMetadataPort,
  GroupRequestContext,
  OffsetCommitRequest,
  OffsetCommitResponse,
} from './group-api.ts'
import { LINKED_OFFSET_EPOCH } from './group-records.ts'
import type { OffsetsPartition, OffsetCommit } from './offsets-partition.ts'

/** The first version of OffsetCommit that names topics by id. */
const TOPIC_IDS_SINCE = 10

type RequestTopic = OffsetCommitRequest['topics'][number]
type RequestPartition = RequestTopic['partitions'][number]

/** How the offsets of a request get into the log. */
export interface CommitPath {
  readonly byId: boolean
  readonly isTransactional: boolean
  /** Checks the member and appends, before it returns. */
  readonly append: (commit: OffsetCommit) => Promise<ErrorCode>
  /** True refuses the offset with OFFSET_OUT_OF_RANGE. */
  readonly isAhead?: ((topic: string, partition: number, offset: number) => boolean) | undefined
}

export async function commitGroupOffsets(
  routeOf: () => Route<OffsetsPartition>,
  request: OffsetCommitRequest,
  context: GroupRequestContext,
  options: GroupCoordinatorOptions,
): Promise<OffsetCommitResponse> {
  const byId = context.apiVersion >= TOPIC_IDS_SINCE
  const { metadata } = options
  if (needsCatchUp(request, byId, metadata) && !(await catchUpForCommit(metadata))) {
    return refusedCommit(request, ErrorCode.COORDINATOR_NOT_AVAILABLE)
  }
  const { shard, errorCode } = routeOf()
  const append: CommitPath['append'] = (commit) => shard?.commit(commit) ?? Promise.resolve(errorCode)
  const isAhead = context.isOfLink === true ? shard?.offsets.localLead(request.groupId) : undefined
  return appendOffsets(request, context, options, { byId, isTransactional: false, append, isAhead })
}

/**
 * A client may know a new topic before this node does, and clients treat a refusal as final. Without a controller this node may not
 * know that a topic was recreated either, and would drop its offsets when it finds out.
 */
export function needsCatchUp(
  { topics }: Pick<OffsetCommitRequest, 'topics'>,
  byId: boolean,
  metadata: GroupMetadataPort,
): boolean {
  const isUnknown = (topic: RequestTopic): boolean => {
    const name = byId ? metadata.topicName(topic.topicId) : topic.name
    const count = name === undefined ? 0 : (metadata.partitionCount(name) ?? 0)
    return topic.partitions.some(({ partitionIndex }) => partitionIndex >= count)
  }
  return !metadata.hasController() || topics.some(isUnknown)
}

/** False if this node is cut off from the controller. */
export async function catchUpForCommit(metadata: GroupMetadataPort): Promise<boolean> {
  const hadController = metadata.hasController()
  return (await metadata.caughtUp()) || hadController
}

/** Topics are checked in the turn of the append, so a topic's deletion either refuses an offset or covers it. */
export async function appendOffsets(
  request: OffsetCommitRequest,
  context: GroupRequestContext,
  options: GroupCoordinatorOptions,
  { byId, isTransactional, append, isAhead }: CommitPath,
): Promise<OffsetCommitResponse> {
  const { metadata } = options
  const nowMs = options.env.clock.nowMs()
  const { retentionTimeMs } = request
  const times = {
    commitTimestampMs: nowMs,
    expireTimestampMs: retentionTimeMs < 0 ? -1 : Math.min(nowMs + retentionTimeMs, Number.MAX_SAFE_INTEGER),
  }
  const isOfMember = request.generationIdOrMemberEpoch >= 0
  const isOfLink = context.isOfLink === true && !isOfMember
  const offsets: CommittedEntry[] = []
  /** What each partition is told unless the commit itself fails. */
  const answers = request.topics.map((topic) => {
    const name = byId ? metadata.topicName(topic.topicId) : topic.name
    const partitions = topic.partitions.map((partition) => {
      const refused = refusal(name, partition, context, options)
      if (refused === ErrorCode.NONE && name !== undefined) {
        const { partitionIndex, committedOffset } = partition
        if (isAhead?.(name, partitionIndex, committedOffset) === true) {
          return { partitionIndex, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
        }
        const entry = {
          offset: committedOffset,
          leaderEpoch: isOfLink ? LINKED_OFFSET_EPOCH : epochOf(name, partition, isOfMember, metadata),
          metadata: partition.committedMetadata ?? '',
          topicId: metadata.topicId(name),
          ...times,
        }
        offsets.push({ topic: name, partition: partitionIndex, entry })
      }
      return { partitionIndex: partition.partitionIndex, errorCode: refused }
    })
    return { name: topic.name, topicId: topic.topicId, partitions }
  })
  const { apiVersion, isOfRestore = false } = context
  const outcome = await append({ ...request, offsets, apiVersion, isOfRestore, isTransactional })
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
 * The committed leader epoch, or -1 where it may be another cluster's and would mislead a consumer. A consumer finds no leader while the
 * partition's epoch is below the committed one, and takes an epoch that ends below the offset for a truncation, so it moves back
 * (KIP-320). Without an epoch it trusts the offset.
 */
function epochOf(
  topic: string,
  { partitionIndex, committedOffset, committedLeaderEpoch: epoch }: RequestPartition,
  isOfMember: boolean,
  metadata: GroupMetadataPort,
): number {
  const current = metadata.leaderEpoch(topic, partitionIndex) ?? NO_EPOCH
  if (epoch < 0 || epoch > current) return NO_EPOCH
  // A member has read its records here. The current epoch has not ended, and epoch 0 ends at the log end (`EpochTable.endOf`).
  if (isOfMember || epoch === current || epoch === 0) return epoch
  // Tools that copy offsets between clusters commit without a generation, as do consumers that use `assign()`.
  const endOffset = metadata.endOfEpoch(topic, partitionIndex, epoch)
  return endOffset !== undefined && committedOffset <= endOffset ? epoch : NO_EPOCH
}

export function refusedCommit(
  { topics }: Pick<OffsetCommitRequest, 'topics'>,
  errorCode: ErrorCode,
): OffsetCommitResponse {
  const refusedPartition = ({ partitionIndex }: RequestPartition) => ({ partitionIndex, errorCode })
  return {
    topics: topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(refusedPartition),
    })),
  }
}

/** `topic` is undefined if the request names an unknown topic id. */
function refusal(
  topic: string | undefined,
  { partitionIndex, committedMetadata }: RequestPartition,
  { mayCommit }: GroupRequestContext,
  { metadata, configs }: GroupCoordinatorOptions,
): ErrorCode {
  if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID
  if (mayCommit?.(topic) === false) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
  if (partitionIndex < 0 || partitionIndex >= (metadata.partitionCount(topic) ?? 0)) {
    return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  }
  // Kafka compares the length of the text with a limit of bytes.
  if ((committedMetadata?.length ?? 0) > configs()['offset.metadata.max.bytes']) {
    return ErrorCode.OFFSET_METADATA_TOO_LARGE
  }
  return ErrorCode.NONE
}
