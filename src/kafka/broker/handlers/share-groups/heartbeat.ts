// ShareGroupHeartbeat: membership of share groups (KIP-932).

import { GroupError } from '#kafka/groups/group-write-batch.ts'
import {
  handleShareGroupHeartbeat,
  validateShareHeartbeat,
  type ShareHeartbeatRequest as Request,
  type ShareHeartbeatResponse as Response,
} from '#kafka/groups/share/heartbeat.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../../handler.ts'
import { BrokerHandler } from '../broker-handler.ts'
import { groupRequestContext } from '../group-apis.ts'
import { errorFieldsOf, callShareGroupCoordinator, shareGroupAccessError } from './coordinator.ts'

export class ShareGroupHeartbeatHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'The assignor is `simple`. While a new assignment is being prepared, members are given a shorter heartbeat interval than in ' +
    'Kafka, so that they receive it sooner. A member that sends its previous epoch gets its assignment again. Epochs rise ' +
    'faster than in Kafka, because each change of share partition state takes a new group epoch.'

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const response =
      this.#refusal(context, request) ??
      (await callShareGroupCoordinator(this.services, request.groupId, (host) =>
        handleShareGroupHeartbeat(host, request, groupRequestContext(context)),
      ))
    return response instanceof GroupError ? refused(response) : response
  }

  failed(_request: Request, error: ErrorCode): Response {
    return refused(new GroupError(error))
  }

  #refusal(context: RequestContext, request: Request): GroupError | undefined {
    const { authorizer, config } = this.services
    const refusal = shareGroupAccessError(this.services, context, AclOperation.read, request.groupId)
    if (refusal !== undefined) return refusal
    const problem = validateShareHeartbeat(request, config['chronik.topics.max'])
    if (problem !== undefined) return new GroupError(ErrorCode.INVALID_REQUEST, problem)
    const mayDescribe = (topic: string): boolean =>
      authorizer.allows(context, AclOperation.describe, AclResource.topic, topic)
    if ((request.subscribedTopicNames ?? []).every(mayDescribe)) return undefined
    return new GroupError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  }
}

function refused(error: GroupError): Response {
  return { ...errorFieldsOf(error), memberEpoch: 0, heartbeatIntervalMs: 0 }
}
