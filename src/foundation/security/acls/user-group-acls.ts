// The rules for ACLs whose principal is a group of users (decision 0138). Earlier versions stored such ACLs, but
// matched no client with them. An Allow from that time must not begin to grant access, so it is made inactive: its host
// gets a prefix that matches no client (`subnet-acls.ts`).

import { type AclBinding, Permission } from './acl-binding.ts'
import { USER_GROUP_PREFIX } from '../identity/principal.ts'
import { INACTIVE_HOST_PREFIX } from './subnet-acls.ts'

export const isUserGroupAcl = ({ principal, host }: AclBinding): boolean =>
  principal.startsWith(USER_GROUP_PREFIX) && !host.startsWith(INACTIVE_HOST_PREFIX)

export const isUserGroupAllow = (acl: AclBinding): boolean => acl.permission === Permission.allow && isUserGroupAcl(acl)
