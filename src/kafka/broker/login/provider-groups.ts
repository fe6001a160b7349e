// Keeps a user from evading a group's Deny ACL by choosing another listener or credential (decision 0160). Listeners
// may read different groups and user names from one OAuth token, and a delegation token has no groups. This file finds
// the groups that a credential does not show, and stores a token's groups in the cluster metadata.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { SeldomLog } from '#foundation/env/seldom-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ACL_NAME_LENGTH_MAX } from '#foundation/security/acls/acl-binding.ts'
import { groupKeyOf } from '#foundation/security/identity/group-key.ts'
import { changesSeenGroups, type SeenGroups } from '#foundation/security/identity/hidden-groups.ts'
import type { HiddenGroups } from '#foundation/security/identity/principal.ts'
import { readGroupsClaim } from '#foundation/security/sasl/groups-claim.ts'
import { isExpectedIssuer, tokenUserName } from '#foundation/security/sasl/token-claims.ts'
import { haveSameOAuthProvider, jwtRulesOf } from './access-token.ts'

/** An authentication must succeed without a majority, so it waits only this long for the groups to be stored. */
const REMEMBER_WAIT_MS_MAX = 1_000
/** A claim has at most 200 groups, but several listeners may read a token, and incomplete readings add up. */
export const REMEMBERED_GROUPS_MAX = 1_000

export interface TokenOfUser {
  readonly user: string
  readonly groups: readonly string[]
  readonly claims: Readonly<Record<string, unknown>>
  readonly issuedMs: number | undefined
  /** The OAUTHBEARER configs of the listener that verified it. */
  readonly configs: BrokerConfigs
}

export type ProviderGroupsMetadata = Pick<MetadataView, 'image' | 'rememberDeniedGroups'>

export class ProviderGroups {
  readonly #env: Pick<Env, 'clock' | 'log' | 'timers'>
  readonly #metadata: ProviderGroupsMetadata
  readonly #listeners: () => readonly BrokerConfigs[]
  readonly #log: SeldomLog
  /** By user and groups. */
  readonly #storing = new Map<string, Promise<void>>()

  /** `listeners` returns the OAUTHBEARER configs of each listener that accepts tokens. */
  constructor(
    env: Pick<Env, 'clock' | 'log' | 'timers'>,
    metadata: ProviderGroupsMetadata,
    listeners: () => readonly BrokerConfigs[],
  ) {
    this.#env = env
    this.#metadata = metadata
    this.#listeners = listeners
    this.#log = new SeldomLog(env)
  }

  /** Reads a verified token as each listener of its provider would. */
  async ofAccessToken({ user, groups, claims, issuedMs, configs }: TokenOfUser): Promise<HiddenGroups> {
    const readers = this.#readers().filter((other) => isIssuerTrusted(other, configs, claims['iss']))
    if (readers.length === 0) return {}
    const readings = readers.map((reader) => groupsAt(reader, claims))
    const all = new Set([...groups, ...readings.flatMap((names) => names ?? [])])
    const isComplete = !readings.includes(undefined)
    // An incomplete list does not show that the user has left a group.
    const kept = isComplete ? [] : (this.#metadata.image.deniedGroups.get(user)?.groups ?? [])
    await this.#remember(user, [...all, ...kept], issuedMs ?? Math.floor(this.#env.clock.nowMs()))
    const own = new Set(groups)
    const otherGroups = [...all].filter((name) => !own.has(name))
    const unanswered = readers.filter((_reader, i) => readings[i] === undefined)
    return { ...(otherGroups.length > 0 && { otherGroups }), ...unknownGroupsOf(unanswered) }
  }

  /** The other names that listeners of its provider would give a verified token's user. */
  otherNamesOf({ user, claims, configs }: Pick<TokenOfUser, 'user' | 'claims' | 'configs'>): string[] {
    const names = this.#listeners()
      .filter((other) => isIssuerTrusted(other, configs, claims['iss']))
      .flatMap((other) => tokenUserName(claims, jwtRulesOf(other)) ?? [])
    return [...new Set(names)].filter((name) => name !== user)
  }

  /** A delegation token has no groups, but its owner may be a user of a provider. */
  ofDelegationToken(owner: string): HiddenGroups {
    if (this.#metadata.image.users.has(owner)) return {}
    const origins = this.#listeners().filter((listener) => owner.startsWith(listener['chronik.oauth.principal.prefix']))
    return unknownGroupsOf(this.#readers().filter((reader) => origins.some((origin) => mayShareTokens(reader, origin))))
  }

  /** The listeners that read groups. */
  #readers(): readonly BrokerConfigs[] {
    return this.#listeners().filter((configs) => configs['chronik.oauth.groups.claim'] !== '')
  }

  async #remember(user: string, names: readonly string[], issuedMs: number): Promise<void> {
    const { accessRules, deniedGroups } = this.#metadata.image
    const keys = names.map(groupKeyOf)
    const deniedFirst = new Set([...accessRules.groupsWithDenyAmong(keys).map(groupKeyOf), ...keys])
    const groups = [...deniedFirst].slice(0, REMEMBERED_GROUPS_MAX).toSorted()
    const seen = { groups, issuedMs }
    // No ACL can allow a longer name, so `hasUnknownGroups` is enough for it.
    if (user.length > ACL_NAME_LENGTH_MAX || !changesSeenGroups(deniedGroups.get(user), seen)) return
    const key = JSON.stringify([user, groups])
    const stored = this.#storing.getOrInsertComputed(key, () =>
      this.#store(user, seen).finally(() => this.#storing.delete(key)),
    )
    await raceTimeout(this.#env.timers, stored, REMEMBER_WAIT_MS_MAX)
  }

  async #store(user: string, seen: SeenGroups): Promise<void> {
    const { errorCode, errorMessage } = await this.#metadata.rememberDeniedGroups({ user, ...seen })
    if (errorCode === ErrorCode.NONE) return
    const message = "a user's groups could not be stored; the user's next authentication tries again"
    this.#log.write('warn', '', message, { user, reason: errorMessage ?? '' })
  }
}

function isIssuerTrusted(listener: BrokerConfigs, verifier: BrokerConfigs, issuer: unknown): boolean {
  if (haveSameOAuthProvider(listener, verifier)) return true
  const rules = jwtRulesOf(listener)
  const keys = 'sasl.oauthbearer.jwks.endpoint.url'
  return rules.issuer === '' ? listener[keys] === verifier[keys] : isExpectedIssuer(issuer, rules)
}

/** Whether `listener` could trust the issuer of some token that `verifier` accepts. */
function mayShareTokens(listener: BrokerConfigs, verifier: BrokerConfigs): boolean {
  const { issuer, additionalIssuers = [] } = jwtRulesOf(verifier)
  return (
    issuer === '' || [issuer, ...additionalIssuers].some((candidate) => isIssuerTrusted(listener, verifier, candidate))
  )
}

/** The user may be in any group that one of these listeners could read. */
function unknownGroupsOf(readers: readonly BrokerConfigs[]): HiddenGroups {
  if (readers.length === 0) return {}
  const prefixes = new Set(readers.map((reader) => reader['chronik.oauth.principal.prefix']))
  return { hasUnknownGroups: true, unknownGroupPrefixes: [...prefixes] }
}

/** Returns undefined if the token does not tell. */
function groupsAt(listener: BrokerConfigs, claims: TokenOfUser['claims']): readonly string[] | undefined {
  const isRequired = !listener['chronik.oauth.groups.omitted.when.empty']
  const read = readGroupsClaim(claims, listener['chronik.oauth.groups.claim'], isRequired, jwtRulesOf(listener))
  return 'problem' in read ? undefined : read.groups.map((name) => listener['chronik.oauth.principal.prefix'] + name)
}
