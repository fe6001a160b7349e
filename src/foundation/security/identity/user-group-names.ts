// Tells from a node's configs which principals a token can produce. A Deny for a name without the provider's prefix
// misses its user or group.
//
// The token is an OAuth token. A listener may put a prefix before its names: with `sso:`, alice becomes
// `User:sso:alice`. A Deny for a whole Kerberos principal misses too, because alice@REALM becomes `User:alice`.

import {
  GROUPS_CLAIM_CONFIG,
  PRINCIPAL_PREFIX_CONFIG,
} from '#foundation/base/config/security/authentication-configs.ts'
import { KERBEROS_CONFIGS, listsGssapi } from '#foundation/base/config/security/kerberos-configs.ts'
import { ACL_WILDCARD } from '../acls/acl-binding.ts'
import { ANONYMOUS, USER_GROUP_PREFIX } from './principal.ts'
import { providerListenersOf } from './provider-listeners.ts'

export interface UserGroupNames {
  /** Whether any listener has an identity provider. Without one, the members of a group can't connect at all. */
  readonly hasProvider: boolean
  /** Whether any listener offers GSSAPI. */
  readonly hasKerberos: boolean
  /** Why no user can be in this group; undefined if one can. */
  problemOf(principal: string): string | undefined
  /**
   * The names that a user of a provider would have instead of this one. Empty if the name needs no prefix, or has one.
   */
  prefixedNamesOf(user: string): readonly string[]
}

/**
 * Returns a warning if the principal of an ACL or a revocation probably misses whom it is meant for. `hasPassword`
 * tells whether the cluster has, or is about to get, a SCRAM user of that name.
 */
export function principalWarning(
  names: UserGroupNames,
  principal: string,
  hasPassword: (user: string) => boolean,
): string | undefined {
  if (principal.startsWith(USER_GROUP_PREFIX)) {
    const problem = names.problemOf(principal)
    return problem === undefined ? undefined : `${principal} matches nobody: ${problem}`
  }
  const user = /^User:(.+)$/s.exec(principal)?.[1]
  // The subject of a certificate has an equals sign.
  if (user === undefined || user === ACL_WILDCARD || user === ANONYMOUS.name || user.includes('=')) return undefined
  // An identity provider's names may be e-mail addresses. Unlike their domains, realms are usually in upper case.
  const kerberosPrincipal = names.hasProvider ? /@[A-Z\d.-]+$/ : /[/@]/
  if (names.hasKerberos && kerberosPrincipal.test(user) && !hasPassword(user)) {
    return (
      `${principal} matches no Kerberos user, because their names have neither host nor realm; ` +
      `use ${user.split(/[/@]/)[0]}, unless ${KERBEROS_CONFIGS.rules} gives another name`
    )
  }
  const meant = names.prefixedNamesOf(user)
  if (meant.length === 0 || hasPassword(user)) return undefined
  return (
    `${principal} has no password, and matches no user of the identity provider; ` +
    `did you mean ${meant.join(' or ')} (${PRINCIPAL_PREFIX_CONFIG})?`
  )
}

/** `texts` are the node's static configs, or those that DescribeConfigs returns. */
export function userGroupNamesOf(texts: ReadonlyMap<string, string>): UserGroupNames {
  const listeners = providerListenersOf(texts)
  const prefixes = listeners.filter(({ readsGroups }) => readsGroups).map(({ prefix }) => USER_GROUP_PREFIX + prefix)
  const userPrefixes = [...new Set(listeners.map(({ prefix }) => prefix))]
  return {
    hasProvider: listeners.length > 0,
    hasKerberos: [...texts].some(([name, text]) => name.endsWith('sasl.enabled.mechanisms') && listsGssapi(text)),
    prefixedNamesOf: (user) =>
      userPrefixes.some((prefix) => user.startsWith(prefix)) ? [] : userPrefixes.map((prefix) => prefix + user),
    problemOf(principal) {
      if (prefixes.length === 0) return `no user has groups until ${GROUPS_CLAIM_CONFIG} is set`
      if (prefixes.some((prefix) => principal.startsWith(prefix))) return undefined
      return `every group begins with ${[...new Set(prefixes)].join(' or ')} (${PRINCIPAL_PREFIX_CONFIG})`
    },
  }
}
