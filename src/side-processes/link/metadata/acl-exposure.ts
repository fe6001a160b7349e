// Finds the topics that a cluster link leaves with more access in the destination than in the source, because an ACL
// change was not copied. The link's placeholder ACLs allow nobody, so they are ignored.

import { ACL_OPERATION_ALL, ACL_WILDCARD, type AclBinding, Permission } from '#foundation/security/acls/acl-binding.ts'
import { normalizeAclHost } from '#foundation/security/acls/acl-host.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { aclCovers, isAclOnTopics } from './acl-patterns.ts'
import { isPlaceholderAcl } from './acl-placeholders.ts'

/** Any other principal, such as `User:*` or a group, may stand for every user. */
const isOneUser = ({ principal }: AclBinding): boolean => principal.startsWith('User:') && principal !== 'User:*'

const mayShareUser = (a: AclBinding, b: AclBinding): boolean =>
  a.principal === b.principal || !isOneUser(a) || !isOneUser(b)

const isOneHost = ({ host }: AclBinding): boolean => host !== ACL_WILDCARD && !host.includes('/')

const mayShareHost = (a: AclBinding, b: AclBinding): boolean =>
  !isOneHost(a) || !isOneHost(b) || normalizeAclHost(a.host) === normalizeAclHost(b.host)

/** The operations that an Allow of another operation can imply. */
const IMPLIED: readonly number[] = [AclOperation.describe, AclOperation.describeConfigs]

const mayAllow = (allow: AclBinding, operation: number): boolean =>
  allow.operation === ACL_OPERATION_ALL || [allow.operation, ACL_OPERATION_ALL, ...IMPLIED].includes(operation)

/**
 * Returns a test of whether a topic is exposed by not following `restriction`, which is a Deny that the source added or
 * an Allow that it revoked. A missing Deny exposes a topic only if one of the destination's ACLs, `present`, may allow
 * what it denies.
 */
export function exposedBy(restriction: AclBinding, present: readonly AclBinding[]): (topic: string) => boolean {
  const allows = (restriction.permission === Permission.allow ? [restriction] : present).filter(
    (acl) =>
      acl.permission === Permission.allow &&
      isAclOnTopics(acl) &&
      !isPlaceholderAcl(acl) &&
      mayShareUser(acl, restriction) &&
      mayShareHost(acl, restriction) &&
      mayAllow(acl, restriction.operation),
  )
  return (topic) =>
    isAclOnTopics(restriction) && aclCovers(restriction, topic) && allows.some((acl) => aclCovers(acl, topic))
}
