// Reads from a node's configs how each listener names the users and groups of its identity provider.

import {
  GROUPS_CLAIM_CONFIG,
  JWKS_URL_CONFIG,
  PRINCIPAL_PREFIX_CONFIG,
  saslConfigs,
} from '#foundation/base/config/security/authentication-configs.ts'
import {
  effectiveListenerConfigValue,
  listenerOverrideValue,
} from '#foundation/base/config/security/listener-configs.ts'

export interface ProviderListener {
  readonly name: string
  /** Equal for the listeners of one provider. */
  readonly provider: string
  /** Put before the names in a token: with `sso:`, alice becomes `User:sso:alice`. */
  readonly prefix: string
  readonly nameClaim: string
  readonly readsGroups: boolean
  readonly skewMs: number
}

/** `texts` are the node's static configs, or those that DescribeConfigs returns. */
export function providerListenersOf(texts: ReadonlyMap<string, string>): ProviderListener[] {
  return [...(texts.get('listener.security.protocol.map') ?? '').matchAll(/([^,]+):SASL_/g)].flatMap(
    ([, name = '']) => {
      const valueOf = (config: string): string =>
        (
          listenerOverrideValue(texts, name, `oauthbearer.${config}`) ??
          effectiveListenerConfigValue(texts, name, config) ??
          ''
        ).trim()
      const valueOrDefault = (config: keyof typeof saslConfigs): string =>
        valueOf(config) || (saslConfigs[config].defaultText ?? '')
      if (valueOf(JWKS_URL_CONFIG) === '') return []
      return {
        name,
        provider: `${valueOf('sasl.oauthbearer.expected.issuer')} ${valueOf(JWKS_URL_CONFIG)}`,
        prefix: valueOf(PRINCIPAL_PREFIX_CONFIG),
        nameClaim: valueOrDefault('sasl.oauthbearer.sub.claim.name'),
        readsGroups: valueOf(GROUPS_CLAIM_CONFIG) !== '',
        skewMs: Number(valueOrDefault('sasl.oauthbearer.clock.skew.seconds')) * 1000,
      }
    },
  )
}

export interface NamesOfPerson {
  /** The listeners of the provider that the name may come from. */
  readonly listeners: readonly ProviderListener[]
  /** The names that certainly belong to the same person, under the provider's other prefixes. */
  readonly certain: readonly string[]
  /**
   * These may be the same person. A name without a prefix may also belong to another user's password or certificate.
   */
  readonly possible: readonly string[]
  /** Listeners that take the name from another claim, so that it can't be derived. */
  readonly underivable: readonly ProviderListener[]
}

/** Finds the names that the other listeners of a provider give the same person. */
export function namesOfPerson(all: readonly ProviderListener[], user: string): NamesOfPerson {
  const matching = all.filter(({ prefix }) => user.startsWith(prefix))
  const length = Math.max(0, ...matching.map(({ prefix }) => prefix.length))
  const origins = matching.filter(({ prefix }) => prefix.length === length)
  const listeners = all.filter(({ provider }) => origins.some((origin) => origin.provider === provider))
  const underivable = listeners.filter(({ nameClaim }) => !origins.some((origin) => origin.nameClaim === nameClaim))
  const bare = user.slice(length)
  const derived = listeners.filter((listener) => !underivable.includes(listener)).map(({ prefix }) => prefix + bare)
  const others = [...new Set(derived)].filter((name) => name !== user)
  // With two claims behind one prefix, the name may come from either.
  const isAmbiguous = length === 0 || origins.some(({ nameClaim }) => nameClaim !== origins[0]!.nameClaim)
  const certain = isAmbiguous ? [] : others.filter((name) => name !== bare)
  return { listeners, certain, possible: others.filter((name) => !certain.includes(name)), underivable }
}
