// How the handlers of share groups reach a group's coordinator.

import { GroupError } from '#kafka/groups/group-write-batch.ts'
import type { CoordinatedGroups } from '#kafka/groups/coordinated-groups.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import { AclResource, type AclOperation } from '#foundation/security/acls/acl-operations.ts'
import type { RequestContext } from '../../handler.ts'
import type { Services } from '../../services.ts'

/** Checks the group ACL. Returns the error, or undefined if the request may proceed. */
export function shareGroupAccessError(
  { authorizer }: Services,
  context: RequestContext,
  operation: AclOperation,
  groupId: string,
): GroupError | undefined {
  if (authorizer.allows(context, operation, AclResource.group, groupId)) return undefined
  return new GroupError(ErrorCode.GROUP_AUTHORIZATION_FAILED)
}

/** Runs `act` on the groups of this group's `__consumer_offsets` partition (`shard`), if this node coordinates it. */
export function callShareGroupCoordinator<Response>(
  { groups }: Services,
  groupId: string,
  act: (host: CoordinatedGroups) => Promise<Response | GroupError>,
): Promise<Response | GroupError> {
  const { coordinatorPartition: shard, errorCode } = groups.route(groupId)
  return shard === undefined ? Promise.resolve(new GroupError(errorCode)) : act(shard.host)
}

/**
 * Refreshes metadata to find a topic that was just created on another node. Without a controller, the names stay
 * unknown.
 */
export async function refreshMetadataIfTopicUnknown(
  { controller, metadataBarrier }: Services,
  names: readonly string[],
): Promise<void> {
  if (names.some((name) => !controller.image.topics.has(name))) await metadataBarrier()
}

export function errorFieldsOf(error: GroupError | undefined): {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
} {
  if (error === undefined) return { errorCode: ErrorCode.NONE, errorMessage: null }
  return { errorCode: error.errorCode, errorMessage: error.errorMessage ?? errorMessage(error.errorCode) }
}

/**
 * The error code to audit. A share state change takes several steps, so it may have taken effect despite a coordinator
 * failure.
 */
export function errorCodeForAudit(error: GroupError | undefined): ErrorCode {
  if (error === undefined) return ErrorCode.NONE
  return error.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.REQUEST_TIMED_OUT : error.errorCode
}
