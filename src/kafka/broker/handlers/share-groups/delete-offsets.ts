// DeleteShareGroupOffsets: deletes a share group's state for whole topics.

import { GroupError } from '#kafka/groups/group-write-batch.ts'
import { deleteShareOffsets } from '#kafka/groups/share/offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { deleteShareGroupOffsets } from '#foundation/protocol/messages/delete-share-group-offsets.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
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
import { checkOffsetDeletion } from './protected-jobs.ts'

type Request = RequestOf<typeof deleteShareGroupOffsets>
type Response = ResponseInputOf<typeof deleteShareGroupOffsets>

export class DeleteShareGroupOffsetsHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'The group must have no members. If a coordinator fails during the deletion, the group coordinator completes it without a retry ' +
    'from the client.'

  async handle(context: RequestContext, { groupId, topics }: Request): Promise<Response> {
    const services = this.services
    const refusal = shareGroupAccessError(services, context, AclOperation.delete, groupId)
    if (refusal !== undefined) return { ...errorFieldsOf(refusal), responses: [] }
    const names = [...new Set(topics.map(({ topicName }) => topicName))]
    const allowed = new Set(
      names.filter((name) => services.authorizer.allows(context, AclOperation.read, AclResource.topic, name)),
    )
    await refreshMetadataIfTopicUnknown(services, [...allowed])
    const { image } = services.controller
    const known = [...allowed].flatMap((topicName) => {
      const topicId = image.topics.get(topicName)?.id
      return topicId === undefined ? [] : [{ topicId, topicName }]
    })
    const outcome =
      // A queue topic keeps its records until every share group has finished them. Refuse if retention could then
      // delete unfinished records of a queue that is protected against deletion.
      (await checkOffsetDeletion(services, groupId, known)) ??
      (await callShareGroupCoordinator(services, groupId, (host) => deleteShareOffsets(host, groupId, known)))
    const errorOf = (topicId: string) => (outcome instanceof GroupError ? outcome : outcome.get(topicId))
    const audited = known.map(({ topicId, topicName }) => [topicName, errorCodeForAudit(errorOf(topicId))] as const)
    auditRequestItems(services, context, 'shareOffsetsDeleted', audited, { group: groupId })
    if (outcome instanceof GroupError) return { ...errorFieldsOf(outcome), responses: [] }
    const responses = names.map((topicName) => {
      const isAllowed = allowed.has(topicName)
      const topicId = isAllowed ? image.topics.get(topicName)?.id : undefined
      if (topicId !== undefined) return { topicName, topicId, ...errorFieldsOf(errorOf(topicId)) }
      const errorCode = isAllowed ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.TOPIC_AUTHORIZATION_FAILED
      return { topicName, topicId: ZERO_UUID, ...errorFieldsOf(new GroupError(errorCode)) }
    })
    return { errorCode: ErrorCode.NONE, responses }
  }

  failed(_request: Request, error: ErrorCode): Response {
    return { ...errorFieldsOf(new GroupError(error)), responses: [] }
  }
}
