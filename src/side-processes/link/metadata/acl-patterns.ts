// Relations between the resource patterns of ACLs.

import {
  ACL_WILDCARD,
  type AclBinding,
  aclFilterMatchesPattern,
  PatternType,
} from '#foundation/security/acls/acl-binding.ts'
import { AclResource, SUBJECT_RESOURCE_PREFIX } from '#foundation/security/acls/acl-operations.ts'

const isWildcard = ({ patternType, resourceName }: AclBinding): boolean =>
  patternType === PatternType.literal && resourceName === ACL_WILDCARD

const isOnOneResource = (acl: AclBinding): boolean => acl.patternType === PatternType.literal && !isWildcard(acl)

/** Excludes the ACLs of schema registry subjects, which are stored as topic ACLs with a name prefix. */
export const isAclOnTopics = ({ resourceType, resourceName }: AclBinding): boolean =>
  resourceType === AclResource.topic && !resourceName.startsWith(SUBJECT_RESOURCE_PREFIX)

export const isAclOnOneTopic = (acl: AclBinding): boolean => isAclOnTopics(acl) && isOnOneResource(acl)

export const aclCovers = (acl: AclBinding, resourceName: string): boolean =>
  aclFilterMatchesPattern({ resourceName, patternType: PatternType.match }, acl.patternType, acl.resourceName)

/** Whether some resource matches both ACLs. */
export const aclsOverlap = (a: AclBinding, b: AclBinding): boolean =>
  a.resourceType === b.resourceType && (aclCovers(a, b.resourceName) || aclCovers(b, a.resourceName))

/** Whether every resource that matches `inner` also matches `outer`. */
export function aclContains(outer: AclBinding, inner: AclBinding): boolean {
  if (outer.resourceType !== inner.resourceType || !aclCovers(outer, inner.resourceName)) return false
  return isWildcard(inner) ? isWildcard(outer) : isOnOneResource(inner) || !isOnOneResource(outer)
}

/** Whether the ACL may affect the clients of one of these topics. */
export const aclConcernsTopics = (acl: AclBinding, topics: readonly string[]): boolean =>
  topics.some((topic) => !isAclOnTopics(acl) || aclCovers(acl, topic))
