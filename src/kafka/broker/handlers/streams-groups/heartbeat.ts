// StreamsGroupHeartbeat (0-1): checks the request and its ACLs, and creates the repartition and changelog topics that
// the group coordinator finds missing (KIP-1071).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { StreamsStatusCode } from '#foundation/protocol/messages/streams-group-heartbeat.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { internalTopicSpec } from '#kafka/controller/internal-topics.ts'
import { handleStreamsGroupHeartbeat, type StreamsHeartbeatResponse } from '#kafka/groups/streams/heartbeat.ts'
import { checkStreamsHeartbeat, type StreamsHeartbeatRequest } from '#kafka/groups/streams/heartbeat-request.ts'
import { topicsOf } from '#kafka/groups/streams/topology.ts'
import type { RequestContext } from '../../handler.ts'
import { BrokerHandler } from '../broker-handler.ts'
import { groupRequestContext } from '../group-apis.ts'
import { InternalTopicCreator } from './internal-topics.ts'

export class StreamsGroupHeartbeatHandler extends BrokerHandler<StreamsHeartbeatRequest, StreamsHeartbeatResponse> {
  readonly notes = [
    'As in Kafka 4.4, there are no patterns, topology updates, warm-up tasks or placement by tags. The broker never ' +
      'asks for a topology description.',
    'Missing internal topics are created as the caller, with the ACLs, quota and audit entry of CreateTopics.',
    'A member that waits for tasks gets a shorter heartbeat interval than the configured one. A changed assignment ' +
      'is repeated until the member reports it.',
    'The endpoint information has one entry for each endpoint, and its epoch is a checksum.',
    'An empty group of the consumer protocol becomes a streams group, and the reverse. Kafka converts only ' +
      'classic groups.',
    'Reported tasks that do not exist are ignored, where Kafka returns INVALID_REQUEST.',
  ]
  readonly #creator = new InternalTopicCreator(this.services)

  async handle(context: RequestContext, request: StreamsHeartbeatRequest): Promise<StreamsHeartbeatResponse> {
    const { authorizer, groups } = this.services
    if (!authorizer.allows(context, AclOperation.read, AclResource.group, request.groupId)) {
      return { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }
    }
    const error = checkStreamsHeartbeat(request, (topic) => internalTopicSpec(topic) !== undefined)
    if (error !== undefined) return { errorCode: error.errorCode, errorMessage: error.errorMessage }
    const topics = topicsOf(request.topology?.subtopologies ?? [])
    const mayDescribe = (topic: string): boolean =>
      authorizer.allows(context, AclOperation.describe, AclResource.topic, topic)
    if (!topics.every(mayDescribe)) return { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }
    const { coordinatorPartition, errorCode } = groups.route(request.groupId)
    if (coordinatorPartition === undefined) return { errorCode }
    const groupContext = { ...groupRequestContext(context), mayDescribe }
    coordinatorPartition.host.memberUsers.note(coordinatorPartition.group(request.groupId), groupContext.user)
    const result = await handleStreamsGroupHeartbeat(coordinatorPartition.host, request, groupContext)
    const { missingTopics = [], ...response } = result
    const obstacle = missingTopics.length === 0 ? undefined : this.#creator.create(context, missingTopics)
    if (obstacle === undefined) return response
    const status = (response.status ?? []).map(({ statusCode, statusDetail }) => ({
      statusCode,
      statusDetail:
        statusCode === StreamsStatusCode.MISSING_INTERNAL_TOPICS ? `${statusDetail}; ${obstacle}` : statusDetail,
    }))
    return { ...response, status }
  }

  failed(_request: StreamsHeartbeatRequest, errorCode: ErrorCode): StreamsHeartbeatResponse {
    return { errorCode }
  }
}
