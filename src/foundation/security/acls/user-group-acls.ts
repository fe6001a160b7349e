// The rules for ACLs whose principal is a group of users (decision 0138). Earlier versions stored such ACLs, but
// matched no client with them. An Allow from that time must not begin to grant access, so it is made inactive: its host
// gets a prefix that matches no client (`subnet-acls.ts`).

import { CHRONIK_FEATURE_NAME, FeatureLevel } from '#foundation/base/format-level.ts'
import { type AclBinding, Permission } from './acl-binding.ts'
import { USER_GROUP_PREFIX } from '../identity/principal.ts'
import { INACTIVE_HOST_PREFIX, isSubnetAcl, SUBNET_LEVEL_NEEDED } from './subnet-acls.ts'

export const USER_GROUPS_LEVEL_NEEDED =
  `user groups need ${CHRONIK_FEATURE_NAME} ${FeatureLevel.USER_GROUPS}: ` + `run "chronik cluster upgrade"`

export const isUserGroupAcl = ({ principal, host }: AclBinding): boolean =>
  principal.startsWith(USER_GROUP_PREFIX) && !host.startsWith(INACTIVE_HOST_PREFIX)

export const isUserGroupAllow = (acl: AclBinding): boolean => acl.permission === Permission.allow && isUserGroupAcl(acl)

/** Returns an error message if a cluster at this feature level may have a node that would ignore the ACL. */
export function aclLevelProblem(acl: AclBinding, level: number): string | undefined {
  if (isUserGroupAcl(acl) && level < FeatureLevel.USER_GROUPS) return USER_GROUPS_LEVEL_NEEDED
  return isSubnetAcl(acl) && level < FeatureLevel.SUBNET_ACLS ? SUBNET_LEVEL_NEEDED : undefined
}
