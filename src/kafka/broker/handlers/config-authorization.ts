// Authorization for describing and altering configs. Broker and client metrics configs are authorized against the
// cluster resource.

import { deadLetterTopicsIn } from '#foundation/base/config/topic/queue-configs.ts'
import { setsAclReach } from '#foundation/base/features/acl-reach.ts'
import { missingAclForConfigs } from '#kafka/controller/topic-rules/acls.ts'
import { untiedCopyDenial } from '#kafka/controller/topic-rules/untied-copies.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { allowsOnCluster, type Requester, type Authorizer } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import type { Services } from '../services.ts'
import { BROKER_LOGGER } from './broker-loggers.ts'

/** Kafka's config resource types. Any other type is rejected later as invalid. */
const TOPIC = 2
const BROKER = 4
const CLIENT_METRICS = 16
const GROUP = 32

export function configAuthorizationError(
  authorizer: Authorizer,
  requester: Requester,
  operation: AclOperation,
  { resourceType, resourceName }: { readonly resourceType: number; readonly resourceName: string },
): ErrorCode | undefined {
  const unless = (resource: AclResource, name: string, refusal: ErrorCode): ErrorCode | undefined =>
    authorizer.allows(requester, operation, resource, name) ? undefined : refusal
  switch (resourceType) {
    case TOPIC:
      return unless(AclResource.topic, resourceName, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    case GROUP:
      return unless(AclResource.group, resourceName, ErrorCode.GROUP_AUTHORIZATION_FAILED)
    case BROKER:
    case BROKER_LOGGER:
    case CLIENT_METRICS:
      return unless(AclResource.cluster, CLUSTER_RESOURCE_NAME, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    default:
      return undefined
  }
}

interface AlteredResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly { readonly name: string; readonly value: string | null }[]
}

/**
 * Returns undefined if the change is authorized. The broker writes dead letters without an ACL check, so setting a
 * group's dead-letter topic needs Write on it. Otherwise the owner of any queue could inject records into other groups'
 * dead-letter topics.
 */
export function alterConfigsAuthorizationError(
  authorizer: Authorizer,
  requester: Requester,
  resource: AlteredResource,
): ErrorCode | undefined {
  const refusal = configAuthorizationError(authorizer, requester, AclOperation.alterConfigs, resource)
  if (refusal !== undefined) return refusal
  // `chronik.acl.reach` decides what a Deny ACL covers beyond its own resource, so it is authorized like an ACL change.
  if (resource.resourceType === BROKER && setsAclReach(resource.configs)) {
    return allowsOnCluster(authorizer, requester, AclOperation.alter)
      ? undefined
      : ErrorCode.CLUSTER_AUTHORIZATION_FAILED
  }
  if (resource.resourceType !== GROUP) return undefined
  const isAllowed = deadLetterTopicsIn(resource.configs).every((topic) =>
    authorizer.allows(requester, AclOperation.write, AclResource.topic, topic),
  )
  return isAllowed ? undefined : ErrorCode.TOPIC_AUTHORIZATION_FAILED
}

/** Returns the error message if the change would let the requester read a copy of a denied topic. */
export function untyingDenial(
  { authorizer, controller }: Pick<Services, 'authorizer' | 'controller'>,
  requester: Requester,
  { resourceType, resourceName: name, configs }: AlteredResource,
  { replacesAll }: { readonly replacesAll: boolean },
): string | undefined {
  if (authorizer.isDeniedAsCopy === undefined || (resourceType !== TOPIC && resourceType !== GROUP)) return undefined
  const change = { type: resourceType === TOPIC ? 'topic' : 'group', name, configs, replacesAll } as const
  return untiedCopyDenial(controller, change, (topic) => authorizer.isDeniedAsCopy?.(requester, topic) === true)
}

/**
 * Returns the error message if the requester lacks an ACL that these topic configs need. Configs that copy records
 * elsewhere, such as to a dead-letter topic, need Read on the source and Write on a target topic.
 */
export function topicConfigsDenial(
  { authorizer, controller }: Pick<Services, 'authorizer' | 'controller'>,
  requester: Requester,
  name: string,
  configs: AlteredResource['configs'],
): string | undefined {
  return missingAclForConfigs(controller, { name, configs }, (operation, topic) =>
    authorizer.allows(requester, operation, AclResource.topic, topic),
  )?.message
}
