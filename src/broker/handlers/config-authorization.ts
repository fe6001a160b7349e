// Authorization for describing and altering configs. Broker and client metrics configs are authorized against the cluster resource.

import { enablesIceberg } from '../../base/config/iceberg-configs.ts'
import { deadLetterTopicsIn } from '../../base/config/queue-configs.ts'
import { scheduleTargetsIn } from '../../base/config/schedule-configs.ts'
import { QUEUE_DEAD_LETTER_TOPIC_CONFIG } from '../../base/features/queue-terms.ts'
import { aclsForQueue } from '../../controller/queue-rules.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { Requester, Authorizer } from '../../security/authorizer.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '../../security/acl-operations.ts'
import type { Services } from '../services.ts'

/** Kafka's config resource types. Any other type is rejected later as invalid. */
const TOPIC = 2
const BROKER = 4
const BROKER_LOGGER = 8
const CLIENT_METRICS = 16
const GROUP = 32

/** Returns the authorization error, or undefined if the operation is allowed. */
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
 * Returns undefined if the change is authorized. The broker writes dead letters without an ACL check, so setting a group's
 * dead-letter topic needs Write on it. Otherwise the owner of any queue could inject records into other groups' dead-letter topics.
 */
export function alterConfigsAuthorizationError(
  authorizer: Authorizer,
  requester: Requester,
  resource: AlteredResource,
): ErrorCode | undefined {
  const refusal = configAuthorizationError(authorizer, requester, AclOperation.alterConfigs, resource)
  if (refusal !== undefined || resource.resourceType !== GROUP) return refusal
  const isAllowed = deadLetterTopicsIn(resource.configs).every((topic) =>
    authorizer.allows(requester, AclOperation.write, AclResource.topic, topic),
  )
  return isAllowed ? undefined : ErrorCode.TOPIC_AUTHORIZATION_FAILED
}

const ICEBERG_NEEDS_READ = 'Setting chronik.iceberg.mode to raw or schema needs the Read ACL on the topic.'
const SCHEDULE_NEEDS =
  'Setting chronik.schedule.target.topic needs the Read ACL on the topic, and the Write ACL on the target.'
const QUEUE_NEEDS =
  'Setting chronik.queue.enable needs the Read ACL on an existing topic, and Write on its existing dead-letter topic.'
const DEAD_LETTERS_NEED = `Setting ${QUEUE_DEAD_LETTER_TOPIC_CONFIG} needs the Read ACL on the queue, and the Write ACL on that topic.`

/**
 * Returns the message for a missing ACL, if the configs make the topic's records go elsewhere: into an Iceberg table, where Chronik's
 * ACLs do not reach, the target of a schedule topic, or a dead-letter topic. An unchanged value needs the ACLs too, because this
 * node's metadata may be stale.
 */
export function missingAclForConfigs(
  { authorizer, controller }: Pick<Services, 'authorizer' | 'controller'>,
  requester: Requester,
  topic: string,
  configs: AlteredResource['configs'],
): string | undefined {
  const may = (operation: AclOperation, name: string): boolean =>
    authorizer.allows(requester, operation, AclResource.topic, name)
  if (configs.some(enablesIceberg) && !may(AclOperation.read, topic)) return ICEBERG_NEEDS_READ
  if (!aclsForQueue(controller, topic, configs).every((acl) => may(...acl))) return QUEUE_NEEDS
  const mayCopyTo = (target: string): boolean => may(AclOperation.read, topic) && may(AclOperation.write, target)
  if (!deadLetterTopicsIn(configs).every(mayCopyTo)) return DEAD_LETTERS_NEED
  return scheduleTargetsIn(configs).every(mayCopyTo) ? undefined : SCHEDULE_NEEDS
}
