// Tells from a node's configs which `Group:` principals a token can produce. A Deny for any other group denies nobody.

import { GROUPS_CLAIM_CONFIG, JWKS_URL_CONFIG, PRINCIPAL_PREFIX_CONFIG } from '../base/config/authentication-configs.ts'
import { effectiveListenerConfigValue, listenerOverrideValue } from '../base/config/listener-configs.ts'
import { USER_GROUP_PREFIX } from './principal.ts'

export interface UserGroupNames {
  /** Whether any listener has an identity provider. Without one, the members of a group can't connect at all. */
  readonly hasProvider: boolean
  /** Why no user can be in this group; undefined if one can. */
  problemOf(principal: string): string | undefined
}

/** `texts` are the node's static configs, or those that DescribeConfigs returns. */
export function userGroupNamesOf(texts: ReadonlyMap<string, string>): UserGroupNames {
  const valueOf = (listener: string, config: string): string =>
    (
      listenerOverrideValue(texts, listener, `oauthbearer.${config}`) ??
      effectiveListenerConfigValue(texts, listener, config) ??
      ''
    ).trim()
  const listeners = [...(texts.get('listener.security.protocol.map') ?? '').matchAll(/([^,]+):SASL_/g)]
    .map(([, name]) => name!)
    .filter((name) => valueOf(name, JWKS_URL_CONFIG) !== '')
  const prefixes = listeners
    .filter((name) => valueOf(name, GROUPS_CLAIM_CONFIG) !== '')
    .map((name) => USER_GROUP_PREFIX + valueOf(name, PRINCIPAL_PREFIX_CONFIG))
  return {
    hasProvider: listeners.length > 0,
    problemOf(principal) {
      if (prefixes.length === 0) return `no user has groups until ${GROUPS_CLAIM_CONFIG} is set`
      if (prefixes.some((prefix) => principal.startsWith(prefix))) return undefined
      return `every group begins with ${[...new Set(prefixes)].join(' or ')} (${PRINCIPAL_PREFIX_CONFIG})`
    },
  }
}
