// The broker copies a share group's failed records to its dead-letter topic (KIP-1191) without an ACL check, which
// exposes them to that topic's readers. So a change of a group's configs needs Read on each topic whose failed
// records it sends somewhere new (decision 0197).

import { deadLetterListOf } from '#foundation/base/config/topic/queue-configs.ts'
import { DEAD_LETTER_TOPICS_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { type OverridesChange, overridesAfter } from '#kafka/controller/topic-rules/untied-copies.ts'
import { GroupError } from '#kafka/groups/group-write-batch.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  ACL_OPERATION_ALL,
  ACL_WILDCARD,
  type AclBinding,
  type AclBindingFilter,
  aclFilterMatchesPattern,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import { type AclIndex, MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclOperation, AclResource, SUBJECT_RESOURCE_PREFIX } from '#foundation/security/acls/acl-operations.ts'
import { ALLOWS_ALL, type Requester, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import type { Services } from '../../services.ts'

type Overrides = ReadonlyMap<string, string | null>

/** It names no topic, because the requester may lack Describe on it. */
const NEEDS_READ = new GroupError(
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  "This change needs the Read ACL on each topic that the group's members may read, because it copies their failed " +
    `records to a dead-letter topic. To copy only those of some topics, name them in ${DEAD_LETTER_TOPICS_CONFIG}.`,
)
/** Clients retry after this error. */
const UNCHECKED = new GroupError(
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  "The ACLs of the group's topics can't be checked, because a share coordinator is unavailable.",
)

export async function checkExposedRecords(
  { authorizer, controller, share }: Pick<Services, 'authorizer' | 'controller' | 'share'>,
  requester: Requester,
  change: OverridesChange,
): Promise<GroupError | undefined> {
  if (authorizer === ALLOWS_ALL) return undefined
  const before: Overrides = controller.image.groupConfigs.get(change.name) ?? new Map()
  const after = overridesAfter(before, change)
  const [was, willBe] = [routesOf(before), routesOf(after)]
  const isExposed = (topic: string | undefined): boolean => {
    const [old, next] = [was(topic), willBe(topic)]
    const startsCopying = old.copies !== next.copies && next.copies !== 'false'
    return next.target !== '' && (next.target !== old.target || startsCopying)
  }
  const topics = new Set([...deadLetterListOf(before).keys(), ...deadLetterListOf(after).keys()])
  if (isExposed(undefined)) {
    const { errorCode, states } = await share.state.list(change.name)
    if (errorCode !== ErrorCode.NONE) return UNCHECKED
    for (const { topicId } of states) {
      const topic = controller.image.topicsById.get(topicId)
      if (topic !== undefined) topics.add(topic.name)
    }
    const patterns = patternsOfOtherMembers(
      controller.image.accessRules,
      change.name,
      principalText(requester.principal),
    )
    // A user who may not join the group configures it for others, who may begin with any topic.
    const isForAny =
      states.length === 0 &&
      !withoutDenialLogging(authorizer).allows(requester, AclOperation.read, AclResource.group, change.name)
    // A name that ends in a null character stands for the future topics of a prefix.
    for (const { patternType, resourceName } of patterns)
      topics.add(patternType === PatternType.prefixed ? `${resourceName}\0` : resourceName)
    const broad = patterns.filter(
      (acl) => acl.patternType === PatternType.prefixed || acl.resourceName === ACL_WILDCARD,
    )
    for (const { name, isInternal } of controller.image.topics.values()) {
      const filter = { resourceName: name, patternType: PatternType.match }
      const isRead = isForAny || broad.some((acl) => aclFilterMatchesPattern(filter, acl.patternType, acl.resourceName))
      if (isRead && !isInternal) topics.add(name)
    }
  }
  const mayRead = (topic: string): boolean => authorizer.allows(requester, AclOperation.read, AclResource.topic, topic)
  return [...topics].filter(isExposed).every(mayRead) ? undefined : NEEDS_READ
}

/** The ACLs that let the other principals who may join the group read topics, and so bring those into the group. */
function patternsOfOtherMembers(acls: AclIndex, groupId: string, own: string): AclBinding[] {
  const readAllows = (filter: Partial<AclBindingFilter>): AclBinding[] =>
    [...acls.matching({ ...MATCH_ALL_ACL_FILTER, permission: Permission.allow, ...filter })].filter(
      ({ operation, principal }) =>
        principal !== own && (operation === AclOperation.read || operation === ACL_OPERATION_ALL),
    )
  const ofGroup = readAllows({ resourceType: AclResource.group, resourceName: groupId, patternType: PatternType.match })
  const members = new Set(ofGroup.map(({ principal }) => principal))
  return readAllows({ resourceType: AclResource.topic }).filter(
    ({ principal, resourceName }) =>
      (members.has(principal) || members.has('User:*')) && !resourceName.startsWith(SUBJECT_RESOURCE_PREFIX),
  )
}

/**
 * Returns what a group's own configs say for a topic, or for every topic that they do not list. A value that they leave
 * to a queue's defaults is undefined.
 */
function routesOf(overrides: Overrides) {
  const listed = deadLetterListOf(overrides)
  const groupWide = overrides.get('errors.deadletterqueue.topic.name')?.trim()
  const copies = overrides.get('errors.deadletterqueue.copy.record.enable')?.trim().toLowerCase()
  return (topic: string | undefined) => ({ target: listed.get(topic ?? '') ?? groupWide, copies })
}
