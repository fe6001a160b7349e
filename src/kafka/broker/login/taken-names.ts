// Keeps an identity provider without a prefix from naming a user of another kind (decision 0241). All listeners share
// one set of names, so its `admin` would otherwise be the cluster's administrator.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { PRINCIPAL_PREFIX_CONFIG } from '#foundation/base/config/security/authentication-configs.ts'
import { SHARED_NAMES_CONFIG, sharesName } from '#foundation/base/config/security/oauth-provider-configs.ts'
import { parseSuperusers } from '#foundation/base/config/security/superusers.ts'
import { ANONYMOUS, principalText, userPrincipal } from '#foundation/security/identity/principal.ts'

export interface TokenNames {
  readonly user: string
  readonly groups?: readonly string[] | undefined
}

export interface TakenNames {
  readonly hasPassword: (user: string) => boolean
  /** The prefixes of the node's OAuth listeners. */
  readonly prefixes: readonly string[]
}

/** Returns why a verified token must be refused, if it must. `configs` are those of the listener that verified it. */
export function takenNameProblem(
  { user, groups = [] }: TokenNames,
  configs: BrokerConfigs,
  { hasPassword, prefixes }: TakenNames,
): string | undefined {
  // Without ACLs, no name gives more access than another.
  if (configs[PRINCIPAL_PREFIX_CONFIG] !== '' || configs['authorizer.class.name'] === '') return undefined
  const isSuperuser = parseSuperusers(configs['super.users']).includes(principalText(userPrincipal(user)))
  const isTaken = isSuperuser || hasPassword(user) || user === ANONYMOUS.name
  const hasPrefix = (name: string): boolean => prefixes.some((prefix) => prefix !== '' && name.startsWith(prefix))
  const taken = [...(isTaken ? [user] : []), ...[user, ...groups].filter(hasPrefix)]
  if (taken.every((name) => sharesName(configs, name))) return undefined
  return (
    'the token has the name of a superuser, of a user with a password, or of a user or group of another listener; ' +
    `set ${PRINCIPAL_PREFIX_CONFIG}, or add the name to ${SHARED_NAMES_CONFIG} if they are the same`
  )
}
