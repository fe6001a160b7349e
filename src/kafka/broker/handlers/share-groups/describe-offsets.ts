// DescribeShareGroupOffsets: the start offsets and the lag of share groups, from the share coordinators and the
// partitions' leaders.

import { GroupError } from '#kafka/groups/group-write-batch.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeShareGroupOffsets } from '#foundation/protocol/messages/describe-share-group-offsets.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { NO_COPIED_STATE } from '#foundation/protocol/share-state-port.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { SharePartitionStats } from '#kafka/share/share-stats.ts'
import type { RequestContext } from '../../handler.ts'
import { BrokerHandler } from '../broker-handler.ts'
import { errorFieldsOf, shareGroupAccessError } from './coordinator.ts'

type Request = RequestOf<typeof describeShareGroupOffsets>
type Response = ResponseInputOf<typeof describeShareGroupOffsets>
type AskedGroup = Request['groups'][number]
type DescribedGroup = Response['groups'][number]
type DescribedTopic = DescribedGroup['topics'][number]
type DescribedPartition = DescribedTopic['partitions'][number]

/** Limits concurrency, because describing one group may need an RPC to every partition of `__share_group_state`. */
const CONCURRENT_GROUPS = 16

export class DescribeShareGroupOffsetsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    "Any node responds. If a partition's leader is unavailable, its start offset is returned with a lag of -1. Tagged fields of " +
    'each partition count the records that are in flight (10000), redelivered (10001), dead-lettered (10002) and archived (10003), ' +
    'and say why dead letters cannot be written (10004). Further ones give the offset below which the group skipped records (10005), ' +
    'the records that await a retry (10006), the dead-letter topic (10007), the state that backups and links copy (10008), ' +
    'the offset after the last failed record without a copy (10009), an offset above all failed records (10010), ' +
    'and a digest of them (10011). A tagged field of each topic that the request names says whether it is a queue (10000).'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    // Drop repeated requests for all topics of a group, so that a small request cannot produce a huge response.
    const whole = new Set<string>()
    const asked = request.groups.filter(({ groupId, topics }) => {
      if (topics !== null) return true
      const isFirst = !whole.has(groupId)
      whole.add(groupId)
      return isFirst
    })
    const groups: DescribedGroup[] = []
    for (let i = 0; i < asked.length; i += CONCURRENT_GROUPS) {
      const some = asked.slice(i, i + CONCURRENT_GROUPS)
      groups.push(...(await Promise.all(some.map((group) => this.#describe(context, group, request)))))
    }
    return { groups }
  }

  failed(request: Request, error: ErrorCode): Response {
    return { groups: request.groups.map(({ groupId }) => described(groupId, new GroupError(error))) }
  }

  async #describe(context: RequestContext, { groupId, topics }: AskedGroup, request: Request): Promise<DescribedGroup> {
    const refusal = shareGroupAccessError(this.services, context, AclOperation.describe, groupId)
    if (refusal !== undefined) return described(groupId, refusal)
    return described(
      groupId,
      await (topics === null ? this.#all(context, groupId, request) : this.#named(context, groupId, topics)),
    )
  }

  /** Leaves out the topics that the client may not describe. */
  async #all(
    context: RequestContext,
    groupId: string,
    { withShareState, withFailureHistory }: Request,
  ): Promise<DescribedTopic[] | GroupError> {
    const { share, authorizer } = this.services
    const { errorCode, partitions } = await (withShareState ? share.export(groupId) : share.describe(groupId))
    if (errorCode !== ErrorCode.NONE) return new GroupError(errorCode)
    // Backups and cluster links copy `shareState`. If it holds only the failure history, it is sent only on request.
    const figuresOf = (stats: SharePartitionStats): DescribedPartition =>
      withState(
        withFailureHistory || stats.shareState.endOffset > 0 ? stats : { ...stats, shareState: NO_COPIED_STATE },
      )
    return [...Map.groupBy(partitions, ({ topic }) => topic)]
      .filter(([name]) =>
        withoutDenialLogging(authorizer).allows(context, AclOperation.describe, AclResource.topic, name),
      )
      .map(([topicName, ofTopic]) => ({ topicName, topicId: ofTopic[0]!.topicId, partitions: ofTopic.map(figuresOf) }))
  }

  async #named(
    context: RequestContext,
    groupId: string,
    asked: NonNullable<AskedGroup['topics']>,
  ): Promise<DescribedTopic[] | GroupError> {
    const { share, authorizer, controller } = this.services
    const topics = asked.map(({ topicName, partitions }) => {
      const isAllowed = authorizer.allows(context, AclOperation.describe, AclResource.topic, topicName)
      const image = isAllowed ? controller.image.topics.get(topicName) : undefined
      const error = isAllowed ? undefined : new GroupError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
      return { topicName, topicId: image?.id ?? ZERO_UUID, partitions, image, error }
    })
    const existing = new Map(
      topics.flatMap(({ topicId, partitions, image }) =>
        partitions
          .filter((partition) => image?.partitions[partition] !== undefined)
          .map((partition) => [`${topicId}-${partition}`, { topicId, partition }] as const),
      ),
    )
    const found = existing.size === 0 ? undefined : await share.describe(groupId, [...existing.values()])
    if (found !== undefined && found.errorCode !== ErrorCode.NONE) return new GroupError(found.errorCode)
    const figures = new Map(
      found?.partitions.map((partition) => [`${partition.topicId}-${partition.partition}`, partition]),
    )
    return topics.map(({ topicName, topicId, partitions, image, error }) => ({
      topicName,
      topicId,
      isQueue: image !== undefined && share.configsOf({ groupId, topicId }).queue !== undefined,
      partitions: partitions.map((partitionIndex) => {
        const partition = figures.get(`${topicId}-${partitionIndex}`)
        if (partition !== undefined) return withState(partition)
        // Dead letters outlast a group's offsets.
        const deadLetterTopic = image === undefined ? '' : share.deadLetterTopicOf({ groupId, topicId })
        return { partitionIndex, startOffset: -1, leaderEpoch: 0, deadLetterTopic, ...errorFieldsOf(error) }
      }),
    }))
  }
}

function described(groupId: string, topics: readonly DescribedTopic[] | GroupError): DescribedGroup {
  if (topics instanceof GroupError) return { groupId, topics: [], ...errorFieldsOf(topics) }
  return { groupId, topics, errorCode: ErrorCode.NONE }
}

function withState(figures: SharePartitionStats): DescribedPartition {
  const { partition, startOffset, leaderEpoch, lag, inFlight, redelivered, deadLettered, archived, deadLetterError } =
    figures
  const { skippedBelow, uncopiedBelow, failedBelow, failureDigest, retrying, deadLetterTopic, shareState } = figures
  return {
    partitionIndex: partition,
    startOffset,
    leaderEpoch,
    lag,
    errorCode: ErrorCode.NONE,
    inFlight,
    redelivered,
    deadLettered,
    archived,
    deadLetterError,
    skippedBelow,
    uncopiedBelow,
    failedBelow,
    failureDigest,
    retrying,
    deadLetterTopic,
    shareState,
    orderBlock: figures.orderBlock,
  }
}
