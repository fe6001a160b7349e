// StreamsGroupDescribe (0-1): checks the ACLs of each group, and of the topics in its topology (KIP-1071).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { streamsGroupDescribe } from '#foundation/protocol/messages/streams-group-describe.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { authorizedOperations } from '#foundation/security/acls/authorized-operations.ts'
import { GroupError } from '#kafka/groups/group-write-batch.ts'
import { streamsGroupDescribeError, type StreamsGroupDescription } from '#kafka/groups/streams/describe.ts'
import { topicsOf } from '#kafka/groups/streams/topology.ts'
import type { RequestContext } from '../../handler.ts'
import { BrokerHandler } from '../broker-handler.ts'

type Request = RequestOf<typeof streamsGroupDescribe>
type Response = ResponseInputOf<typeof streamsGroupDescribe>

/** The status of a topology description (KIP-1331) on a broker without a plugin that stores them. */
const DESCRIPTION_NOT_STORED = 1

export class StreamsGroupDescribeHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'A group that is named several times is described once. A topology description is always `NOT_STORED`, as in a ' +
    'Kafka without a plugin for them.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const groups = Array.from(new Set(request.groupIds), (groupId) => this.#describe(context, request, groupId))
    return { groups: await Promise.all(groups) }
  }

  failed({ groupIds }: Request, errorCode: ErrorCode): Response {
    return { groups: groupIds.map((groupId) => streamsGroupDescribeError(groupId, new GroupError(errorCode))) }
  }

  async #describe(context: RequestContext, request: Request, groupId: string): Promise<StreamsGroupDescription> {
    const { authorizer, groups } = this.services
    if (!authorizer.allows(context, AclOperation.describe, AclResource.group, groupId)) {
      return streamsGroupDescribeError(groupId, new GroupError(ErrorCode.GROUP_AUTHORIZATION_FAILED))
    }
    const group = await groups.describeStreamsGroup(groupId)
    if (group.errorCode !== ErrorCode.NONE) return group
    const topics = topicsOf(group.topology?.subtopologies ?? [])
    if (!topics.every((topic) => authorizer.allows(context, AclOperation.describe, AclResource.topic, topic))) {
      const message = "The group's topology has a topic that the client is not authorized to describe."
      return streamsGroupDescribeError(groupId, new GroupError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, message))
    }
    return {
      ...group,
      ...(!request.includeNotReadyReason && { notReadyReason: null }),
      ...(request.includeTopologyDescription && { topologyDescriptionStatus: DESCRIPTION_NOT_STORED }),
      ...(request.includeAuthorizedOperations && {
        authorizedOperations: authorizedOperations(authorizer, context, AclResource.group, groupId),
      }),
    }
  }
}
