// What an ACL can apply to, for the checks that compare ACLs without a request.
// A user group ACL has a principal such as `Group:finance`, whose members an identity provider names.

import { ACL_WILDCARD, type AclBinding, PatternType, Permission } from './acl-binding.ts'
import { AclResource } from './acl-operations.ts'
import { isUserGroupAcl } from './user-group-acls.ts'

export const EVERY_USER = 'User:*'

export function aclCoversName({ patternType, resourceName }: AclBinding, name: string): boolean {
  if (patternType === PatternType.prefixed) return name.startsWith(resourceName)
  return resourceName === name || resourceName === ACL_WILDCARD
}

/** The Denies among `acls` that cover the source topic, and that none of `covering` repeats for its copy. */
export function escapedDenies(
  acls: readonly AclBinding[],
  source: string,
  covering: readonly AclBinding[],
): AclBinding[] {
  const isRepeated = ({ principal, host, operation }: AclBinding): boolean =>
    covering.some(
      (acl) => isTopicDeny(acl) && acl.principal === principal && acl.host === host && acl.operation === operation,
    )
  return acls.filter((acl) => isTopicDeny(acl) && aclCoversName(acl, source) && !isRepeated(acl))
}

const isTopicDeny = ({ permission, resourceType }: AclBinding): boolean =>
  permission === Permission.deny && resourceType === AclResource.topic

/** Any user may be in any group. */
export const mayNameSameUser = (a: AclBinding, b: AclBinding): boolean =>
  a.principal === b.principal || [a, b].some((acl) => acl.principal === EVERY_USER || isUserGroupAcl(acl))
