// ConsumerGroupHeartbeat (0-1) and ConsumerGroupDescribe (0-1): the ACLs of the consumer protocol (KIP-848). The group
// coordinator does the rest.

import { type ConsumerGroupDescription, consumerGroupDescribeError } from '#kafka/groups/consumer/describe.ts'
import { handleConsumerGroupHeartbeat, type ConsumerHeartbeatResponse } from '#kafka/groups/consumer/heartbeat.ts'
import type { ConsumerHeartbeatRequest } from '#kafka/groups/consumer/heartbeat-request.ts'
import { PatternMatcher } from '#kafka/groups/consumer/pattern-matcher.ts'
import { GroupError } from '#kafka/groups/group-write-batch.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { consumerGroupDescribe } from '#foundation/protocol/messages/consumer-group-describe.ts'
import { authorizedOperations } from '#foundation/security/acls/authorized-operations.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { groupRequestContext } from './group-apis.ts'

type ConsumerServices = Pick<Services, 'authorizer' | 'groups' | 'env'>
type DescribeRequest = RequestOf<typeof consumerGroupDescribe>
type DescribeResponse = ResponseInputOf<typeof consumerGroupDescribe>

const { read, describe } = AclOperation

export class ConsumerGroupHeartbeatHandler implements ApiHandler<ConsumerHeartbeatRequest, ConsumerHeartbeatResponse> {
  readonly notes = [
    'A member that waits for partitions, or whose assignment has just changed, gets a shorter heartbeat interval ' +
      'than the configured one.',
    'A pattern may have 8,000 characters, with its counted repetitions written out.',
    'A member whose group has become a classic group gets UNKNOWN_MEMBER_ID and rejoins, where Kafka returns ' +
      'GROUP_ID_NOT_FOUND. So does an unknown member of a full group, and one whose group does not exist.',
    'A changed assignment is repeated in every response until the member reports it as owned.',
    'The conversion of a classic group raises the group epoch by one more than in Kafka.',
  ]
  readonly #services: ConsumerServices
  readonly #matcher: PatternMatcher

  constructor(services: ConsumerServices) {
    this.#services = services
    this.#matcher = new PatternMatcher(services.env)
  }

  handle(
    context: RequestContext,
    request: ConsumerHeartbeatRequest,
  ): ConsumerHeartbeatResponse | Promise<ConsumerHeartbeatResponse> {
    const { authorizer, groups } = this.#services
    if (!authorizer.allows(context, read, AclResource.group, request.groupId)) {
      return { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }
    }
    const isDenied = (topic: string): boolean => !authorizer.allows(context, describe, AclResource.topic, topic)
    if (request.subscribedTopicNames?.some(isDenied) === true) {
      return { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }
    }
    if (request.groupId === '') {
      return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: 'groupId must not be empty.' }
    }
    // `shard` is the group's partition of `__consumer_offsets`, if this node coordinates it.
    const { coordinatorPartition: shard, errorCode } = groups.route(request.groupId)
    if (shard === undefined) return { errorCode }
    return handleConsumerGroupHeartbeat(shard.host, request, {
      ...groupRequestContext(context),
      matcher: this.#matcher,
      mayDescribe: (topic) => withoutDenialLogging(authorizer).allows(context, describe, AclResource.topic, topic),
    })
  }

  failed(_request: ConsumerHeartbeatRequest, errorCode: ErrorCode): ConsumerHeartbeatResponse {
    return { errorCode }
  }
}

export class ConsumerGroupDescribeHandler implements ApiHandler<DescribeRequest, DescribeResponse> {
  readonly notes = 'A group that is named several times is described once.'
  readonly #services: ConsumerServices

  constructor(services: ConsumerServices) {
    this.#services = services
  }

  async handle(context: RequestContext, request: DescribeRequest): Promise<DescribeResponse> {
    const { authorizer } = this.#services
    const groups = Array.from(new Set(request.groupIds), async (groupId) => {
      const group = await this.#describe(context, groupId)
      if (!request.includeAuthorizedOperations || group.errorCode !== ErrorCode.NONE) return group
      const operations = authorizedOperations(authorizer, context, AclResource.group, groupId)
      return { ...group, authorizedOperations: operations }
    })
    return { groups: await Promise.all(groups) }
  }

  failed({ groupIds }: DescribeRequest, errorCode: ErrorCode): DescribeResponse {
    return { groups: groupIds.map((id) => consumerGroupDescribeError(id, new GroupError(errorCode))) }
  }

  async #describe(context: RequestContext, groupId: string): Promise<ConsumerGroupDescription> {
    const { authorizer, groups } = this.#services
    const refused = (errorCode: ErrorCode, message: string | null = null) =>
      consumerGroupDescribeError(groupId, new GroupError(errorCode, message))
    if (!authorizer.allows(context, describe, AclResource.group, groupId)) {
      return refused(ErrorCode.GROUP_AUTHORIZATION_FAILED)
    }
    const group = await groups.describeConsumerGroup(groupId)
    const topics = group.members
      .flatMap(({ assignment, targetAssignment }) => [assignment, targetAssignment])
      .flatMap(({ topicPartitions }) => topicPartitions.map(({ topicName }) => topicName))
    const isAllowed = [...new Set(topics)].every((topic) =>
      authorizer.allows(context, describe, AclResource.topic, topic),
    )
    if (isAllowed) return group
    const message = 'The group is assigned a topic that the client is not authorized to describe.'
    return refused(ErrorCode.TOPIC_AUTHORIZATION_FAILED, message)
  }
}
