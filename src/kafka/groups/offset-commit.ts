// OffsetCommit and TxnOffsetCommit: validates each offset, appends the valid ones as one batch, and returns a result
// per partition.
//
// `isOfLink` marks offsets that a cluster link copies from another cluster, which never rewind an offset that was
// committed in this one. `isOfRestore` marks offsets that are restored from a backup, without a membership check.

import { asLeaderEpoch } from '#foundation/base/brand.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CoordinatorRoute } from '#log/replicated-log/coordinator-router.ts'
import type { CommittedOffsetEntry } from './committed-offsets.ts'
import type {
  GroupCoordinatorOptions,
  GroupMetadataPort,
  GroupRequestContext,
  OffsetCommitRequest,
  OffsetCommitResponse,
} from './group-api.ts'
import type { OffsetAdmission } from './group-limits.ts'
import { LINKED_OFFSET_EPOCH } from './group-records.ts'
import type { OffsetsPartition, OffsetCommit } from './offsets-partition.ts'
import { isToolClientId } from './unseen-resets.ts'

/** The first version of OffsetCommit that names topics by id. */
const TOPIC_IDS_SINCE = 10

type RequestTopic = OffsetCommitRequest['topics'][number]
type RequestPartition = RequestTopic['partitions'][number]

/** How the offsets of a request get into the log. */
export interface OffsetCommitStrategy {
  readonly byId: boolean
  readonly isTransactional: boolean
  /** Validates the member and appends, both synchronously. */
  readonly append: (commit: OffsetCommit) => Promise<ErrorCode>
  /** Checks that there is memory for an offset. Undefined if this node is not the coordinator. */
  readonly admit: OffsetAdmission | undefined
  /** If this returns true, the offset is rejected with OFFSET_OUT_OF_RANGE. */
  readonly isAhead?: ((topic: string, partition: number, offset: number) => boolean) | undefined
}

export async function commitGroupOffsets(
  routeOf: () => CoordinatorRoute<OffsetsPartition>,
  request: OffsetCommitRequest,
  context: GroupRequestContext,
  options: GroupCoordinatorOptions,
): Promise<OffsetCommitResponse> {
  const byId = context.apiVersion >= TOPIC_IDS_SINCE
  const { metadata } = options
  if (needsMetadataCatchUp(request, byId, metadata) && !(await refreshMetadataForCommit(metadata))) {
    return offsetCommitErrorResponse(request, ErrorCode.COORDINATOR_NOT_AVAILABLE)
  }
  // A non-member may still hold a position from before a loss, so its commit is compared with the log end.
  const isTrusted = request.generationIdOrMemberEpoch >= 0 || context.isOfLink === true || context.isOfRestore === true
  const preparing = isTrusted ? undefined : routeOf().coordinatorPartition?.mender?.prepareCommit(request.groupId)
  const isBeyondLogEnd = preparing && (await preparing)
  const { coordinatorPartition: offsetsPartition, errorCode } = routeOf()
  const append: OffsetCommitStrategy['append'] = (commit) =>
    offsetsPartition?.commit(commit) ?? Promise.resolve(errorCode)
  const isAhead = context.isOfLink === true ? offsetsPartition?.offsets.localAheadTest(request.groupId) : isBeyondLogEnd
  const admit = offsetsPartition?.host.limits.offsetAdmission(offsetsPartition.offsets, request.groupId, false)
  return appendOffsets(request, context, options, { byId, isTransactional: false, append, admit, isAhead })
}

/**
 * Whether metadata must be refreshed before the commit. That is the case if a partition is unknown, because the client
 * may have newer metadata and would treat a rejection as final. It is also the case without a controller, because this
 * node may have missed that a topic was recreated, and would later drop the new offsets.
 */
export function needsMetadataCatchUp(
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

/** Refreshes the metadata. Returns false if this node is cut off from the controller. */
export async function refreshMetadataForCommit(metadata: GroupMetadataPort): Promise<boolean> {
  const hadController = metadata.hasController()
  return (await metadata.caughtUp()) || hadController
}

/**
 * Validates the offsets and appends the valid ones in the same event loop turn. So if a topic is deleted concurrently,
 * its offset is either rejected here or removed by the deletion.
 */
export async function appendOffsets(
  request: OffsetCommitRequest,
  context: GroupRequestContext,
  options: GroupCoordinatorOptions,
  { byId, isTransactional, append, admit, isAhead }: OffsetCommitStrategy,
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
  const offsets: CommittedOffsetEntry[] = []
  /** The result for each partition, unless the append itself fails. */
  const answers = request.topics.map((topic) => {
    const name = byId ? metadata.topicName(topic.topicId) : topic.name
    const partitions = topic.partitions.map((partition) => {
      const refused = validatePartition(name, partition, context, options)
      if (refused === ErrorCode.NONE && name !== undefined) {
        const { partitionIndex, committedOffset } = partition
        if (isAhead?.(name, partitionIndex, committedOffset) === true) {
          return { partitionIndex, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
        }
        const errorCode =
          admit?.(name, partitionIndex, partition.committedMetadata ?? '', committedOffset) ?? ErrorCode.NONE
        if (errorCode !== ErrorCode.NONE) return { partitionIndex, errorCode }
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
  const { apiVersion, connection, isOfRestore = false } = context
  const isOfTool = isToolClientId(context.clientId)
  const outcome = await append({ ...request, offsets, apiVersion, isOfRestore, isOfTool, isTransactional, connection })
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
 * Returns the leader epoch to store with the offset, or -1 if the epoch may come from another cluster. A foreign epoch
 * misleads consumers: they find no leader while the partition's epoch is lower, and they rewind if the epoch ends
 * before the offset (KIP-320). Without an epoch, consumers trust the offset.
 */
function epochOf(
  topic: string,
  { partitionIndex, committedOffset, committedLeaderEpoch: epoch }: RequestPartition,
  isOfMember: boolean,
  metadata: GroupMetadataPort,
): number {
  const current = metadata.leaderEpoch(topic, partitionIndex) ?? NO_EPOCH
  if (epoch < 0 || epoch > current) return NO_EPOCH
  // Keep the epoch where it can't cause a false truncation: a group member got it from this cluster, the current epoch
  // has not ended, and epoch 0 is reported as ending at the log end (`EpochTable.endOf`).
  if (isOfMember || epoch === current || epoch === 0) return epoch
  // With an epoch of an earlier era, the offset may lie among lost records. The mender drops the epoch if it does not.
  if (epochEraOf(asLeaderEpoch(epoch)) < epochEraOf(asLeaderEpoch(current))) return epoch
  // The commit has no generation, so it may come from a tool that copies offsets between clusters, or from a consumer
  // that uses `assign()`. Keep the epoch only if the local log agrees with it.
  const endOffset = metadata.endOfEpoch(topic, partitionIndex, epoch)
  return endOffset !== undefined && committedOffset <= endOffset ? epoch : NO_EPOCH
}

export function offsetCommitErrorResponse(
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
function validatePartition(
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
  // Like Kafka, compare the length in characters with a limit in bytes.
  if ((committedMetadata?.length ?? 0) > configs()['offset.metadata.max.bytes']) {
    return ErrorCode.OFFSET_METADATA_TOO_LARGE
  }
  return ErrorCode.NONE
}
