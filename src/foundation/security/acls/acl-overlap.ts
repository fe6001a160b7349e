// What an ACL can apply to, for the checks that compare ACLs without a request.
// A user group ACL has a principal such as `Group:finance`, whose members an identity provider names.

import { ACL_WILDCARD, type AclBinding, PatternType } from './acl-binding.ts'
import { isUserGroupAcl } from './user-group-acls.ts'

export const EVERY_USER = 'User:*'

export function aclCoversName({ patternType, resourceName }: AclBinding, name: string): boolean {
  if (patternType === PatternType.prefixed) return name.startsWith(resourceName)
  return resourceName === name || resourceName === ACL_WILDCARD
}

/** Any user may be in any group. */
export const mayNameSameUser = (a: AclBinding, b: AclBinding): boolean =>
  a.principal === b.principal || [a, b].some((acl) => acl.principal === EVERY_USER || isUserGroupAcl(acl))
