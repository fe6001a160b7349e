// AlterShareGroupOffsets: resets the start offsets of a share group. A restore sets them this way too.

import { isRestoring } from '#foundation/base/config/topic/topic-configs.ts'
import { GroupError } from '#kafka/groups/group-write-batch.ts'
import { alterShareOffsets, type TopicStartOffsets } from '#kafka/groups/share/offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { alterShareGroupOffsets } from '#foundation/protocol/messages/alter-share-group-offsets.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { shareGroupIdProblem, UNSET_START_OFFSET } from '#foundation/protocol/share-state-port.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../../handler.ts'
import { BrokerHandler } from '../broker-handler.ts'
import { auditRequestItems } from '../audit-changes.ts'
import {
  errorCodeForAudit,
  refreshMetadataIfTopicUnknown,
  errorFieldsOf,
  callShareGroupCoordinator,
  shareGroupAccessError,
} from './coordinator.ts'
import { checkOffsetReset } from './protected-jobs.ts'

type Request = RequestOf<typeof alterShareGroupOffsets>
type Response = ResponseInputOf<typeof alterShareGroupOffsets>
type AskedTopic = Request['topics'][number]

interface CheckedTopic {
  readonly topicName: string
  readonly topicId: string
  readonly partitions: readonly (AskedTopic['partitions'][number] & { readonly refusal: GroupError | undefined })[]
}

export class AlterShareGroupOffsetsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'The group must have no members, and is created if it does not exist. A start offset of -1 lets `share.auto.offset.reset` ' +
    'choose again; lower values are rejected. Skipping jobs of a [protected queue](../operations/deletion-protection.md#queues) ' +
    'gets POLICY_VIOLATION.'

  async handle(context: RequestContext, { groupId, topics }: Request): Promise<Response> {
    const services = this.services
    const refusal = shareGroupAccessError(services, context, AclOperation.read, groupId)
    if (refusal !== undefined) return { ...errorFieldsOf(refusal), responses: [] }
    const problem = shareGroupIdProblem(groupId)
    if (problem !== undefined) {
      return { errorCode: ErrorCode.INVALID_GROUP_ID, errorMessage: problem, responses: [] }
    }
    const allowed = new Set(
      topics
        .map(({ topicName }) => topicName)
        .filter((name) => services.authorizer.allows(context, AclOperation.read, AclResource.topic, name)),
    )
    await refreshMetadataIfTopicUnknown(services, [...allowed])
    const checked = topics.map((topic) => this.#check(topic, allowed.has(topic.topicName)))
    const valid = validOffsets(checked)
    const isOfRestore = this.#isFromRestore(context, valid)
    const outcome =
      // Refuse to skip unfinished jobs of a queue topic that has deletion protection.
      (await checkOffsetReset(services, groupId, valid)) ??
      (await callShareGroupCoordinator(services, groupId, (host) =>
        alterShareOffsets(host, groupId, isOfRestore ? withShareStates(valid, checked) : valid, { isOfRestore }),
      ))
    const errorOf = (topicId: string) => (outcome instanceof GroupError ? outcome : outcome.get(topicId))
    const audited = valid.flatMap(({ topicId, topicName, startOffsets }) =>
      Array.from(
        startOffsets,
        ([partition, offset]) => [`${topicName}-${partition}=${offset}`, errorCodeForAudit(errorOf(topicId))] as const,
      ),
    )
    auditRequestItems(services, context, 'shareOffsetsReset', audited, { group: groupId })
    if (outcome instanceof GroupError) return { ...errorFieldsOf(outcome), responses: [] }
    const responses = checked.map(({ topicName, topicId, partitions }) => ({
      topicName,
      topicId,
      partitions: partitions.map((partition) => ({
        partitionIndex: partition.partitionIndex,
        ...errorFieldsOf(partition.refusal ?? errorOf(topicId)),
      })),
    }))
    return { errorCode: ErrorCode.NONE, responses }
  }

  failed(_request: Request, error: ErrorCode): Response {
    return { ...errorFieldsOf(new GroupError(error)), responses: [] }
  }

  #check({ topicName, partitions }: AskedTopic, isAllowed: boolean): CheckedTopic {
    const topic = isAllowed ? this.services.controller.image.topics.get(topicName) : undefined
    const refusalOf = (partition: number, startOffset: number): GroupError | undefined => {
      if (!isAllowed) return new GroupError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      if (topic?.partitions[partition] === undefined) return new GroupError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      if (startOffset >= UNSET_START_OFFSET) return undefined
      return new GroupError(ErrorCode.INVALID_REQUEST, 'A start offset must be at least -1.')
    }
    return {
      topicName,
      topicId: topic?.id ?? ZERO_UUID,
      partitions: partitions.map((partition) => ({
        ...partition,
        refusal: refusalOf(partition.partitionIndex, partition.startOffset),
      })),
    }
  }

  /** True if the request comes from a restore, which may set offsets even if the group has members waiting for them. */
  #isFromRestore(context: RequestContext, topics: readonly TopicStartOffsets[]): boolean {
    const { controller, authorizer } = this.services
    const isBeingRestored = ({ topicId }: TopicStartOffsets): boolean => {
      const topic = controller.image.topicsById.get(topicId)
      return topic !== undefined && isRestoring(controller.topicConfigs(topic))
    }
    return (
      topics.length > 0 &&
      topics.every(isBeingRestored) &&
      allowsOnCluster(withoutDenialLogging(authorizer), context, AclOperation.alter)
    )
  }
}

/** Adds each partition's delivery state above its start offset, which a restore sends in a tagged field. */
function withShareStates(valid: readonly TopicStartOffsets[], checked: readonly CheckedTopic[]): TopicStartOffsets[] {
  const asked = new Map(checked.map(({ topicId, partitions }) => [topicId, partitions]))
  return valid.map((topic) => ({
    ...topic,
    shareStates: new Map(
      asked.get(topic.topicId)!.map((partition) => [partition.partitionIndex, partition.shareState]),
    ),
  }))
}

/** If the request names a partition twice, the last offset wins. */
function validOffsets(checked: readonly CheckedTopic[]): TopicStartOffsets[] {
  const topics = new Map<string, TopicStartOffsets & { readonly startOffsets: Map<number, number> }>()
  for (const { topicId, topicName, partitions } of checked) {
    for (const { partitionIndex, startOffset, refusal } of partitions) {
      if (refusal !== undefined) continue
      const topic = topics.get(topicId) ?? { topicId, topicName, startOffsets: new Map<number, number>() }
      topic.startOffsets.set(partitionIndex, startOffset)
      topics.set(topicId, topic)
    }
  }
  return [...topics.values()]
}
