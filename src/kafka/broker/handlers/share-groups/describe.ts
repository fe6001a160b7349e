// ShareGroupDescribe: the members of share groups and their assignments.

import { GroupError } from '#kafka/groups/group-write-batch.ts'
import { type DescribedShareGroup, describeShareGroup } from '#kafka/groups/share/describe.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { shareGroupDescribe } from '#foundation/protocol/messages/share-group-describe.ts'
import { authorizedOperations } from '#foundation/security/acls/authorized-operations.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../../handler.ts'
import { BrokerHandler } from '../broker-handler.ts'
import { errorFieldsOf, callShareGroupCoordinator, shareGroupAccessError } from './coordinator.ts'

type Request = RequestOf<typeof shareGroupDescribe>
type Response = ResponseInputOf<typeof shareGroupDescribe>

export class ShareGroupDescribeHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'A group is described only to a client that may describe every topic assigned to its members. A group that the request names ' +
    'twice is described once.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const groups = [...new Set(request.groupIds)].map(async (groupId) => {
      const group = await this.#describe(context, groupId)
      if (group instanceof GroupError) return undescribed(groupId, group)
      if (!request.includeAuthorizedOperations) return group
      const { authorizer } = this.services
      return { ...group, authorizedOperations: authorizedOperations(authorizer, context, AclResource.group, groupId) }
    })
    return { groups: await Promise.all(groups) }
  }

  failed(request: Request, error: ErrorCode): Response {
    return { groups: request.groupIds.map((groupId) => undescribed(groupId, new GroupError(error))) }
  }

  async #describe(context: RequestContext, groupId: string): Promise<DescribedShareGroup | GroupError> {
    const services = this.services
    const { describe } = AclOperation
    const group =
      shareGroupAccessError(services, context, describe, groupId) ??
      (await callShareGroupCoordinator(services, groupId, (host) => describeShareGroup(host, groupId)))
    if (group instanceof GroupError) return group
    const assigned = group.members.flatMap(({ assignment }) => assignment.topicPartitions)
    const topics = [...new Set(assigned.map(({ topicName }) => topicName))]
    if (topics.every((topic) => services.authorizer.allows(context, describe, AclResource.topic, topic))) return group
    return new GroupError(
      ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      'The group reads a topic that the client is not authorized to describe.',
    )
  }
}

function undescribed(groupId: string, error: GroupError): DescribedShareGroup {
  return {
    ...errorFieldsOf(error),
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
  }
}
