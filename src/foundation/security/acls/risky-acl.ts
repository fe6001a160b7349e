// Detects ACLs that probably do not do what their author means: one with a mistyped name, a Deny that misses its target,
// and an Allow for more hosts than it names. Unlike those of `unmatchable-acl.ts`, they can be right, so Chronik's tools
// store them with consent. The Kafka protocol accepts them, as Kafka does.

import { principalWarning, type UserGroupNames } from '../identity/user-group-names.ts'
import { ACL_WILDCARD, type AclBinding, PatternType, Permission } from './acl-binding.ts'
import { parseSubnet } from './subnet.ts'

export interface KnownPrincipals {
  readonly names: UserGroupNames
  readonly hasPassword: (user: string) => boolean
}

/** Why the ACL needs consent, if it does. Without `known`, the principal is judged only by its form. */
export function riskyAclProblem(acl: AclBinding, known: KnownPrincipals | undefined): string | undefined {
  const { principal, host, resourceName: name, patternType } = acl
  if (/^(User|Group):(User|Group|Webhook):/.test(principal)) return `${principal} names two types of principal`
  const padded = [principal.slice(principal.indexOf(':') + 1), name].find((text) => text !== text.trim())
  if (padded !== undefined) return `the name ${JSON.stringify(padded)} begins or ends with white space`
  if (acl.permission !== Permission.deny) {
    if (parseSubnet(host)?.hasHostBits !== true) return undefined
    return `${host} would allow its whole subnet; give the subnet's own address, or leave out the prefix length`
  }
  if (principal.includes(ACL_WILDCARD) && principal !== `User:${ACL_WILDCARD}`)
    return `* in ${principal} is not a wildcard; deny each user, or a group`
  if (name.includes(ACL_WILDCARD) && (name !== ACL_WILDCARD || patternType === PatternType.prefixed)) {
    return `* in ${name} is not a wildcard; deny a prefix without *`
  }
  // Without a provider or Kerberos, the people whom such a Deny misses can't authenticate at all.
  if (known === undefined || !(known.names.hasProvider || known.names.hasKerberos)) return undefined
  return principalWarning(known.names, principal, known.hasPassword)
}
