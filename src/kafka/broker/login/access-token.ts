// Verifies an OAuth access token by the settings of a listener. SASL and HTTP share this, so a token means the same on
// every port.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { HiddenGroups } from '#foundation/security/identity/principal.ts'
import { CREDENTIAL_REVOKED, isTokenRevoked, type RevocableToken } from '#foundation/security/identity/revocation.ts'
import type { JwtValidationRules, VerifiedToken } from '#foundation/security/sasl/json-web-token.ts'
import type { JwksCache } from './jwks-cache.ts'
import type { ProviderGroups } from './provider-groups.ts'
import type { TokenNames } from './taken-names.ts'

export interface AccessTokenServices {
  readonly configs: (mechanism: 'OAUTHBEARER') => BrokerConfigs
  readonly tokenKeys: JwksCache
  readonly providerGroups: Pick<ProviderGroups, 'ofAccessToken' | 'otherNamesOf'>
  /** See `taken-names.ts`. */
  readonly takenNameProblem: (names: TokenNames) => string | undefined
}

/** The node that verifies a token. `image` is a function, because a verification takes time. */
export interface TokenVerifierNode {
  readonly clock: Clock
  readonly image: () => Pick<MetadataImage, 'features' | 'revocations'>
}

export interface AcceptedToken extends VerifiedToken, RevocableToken {
  /** The user's groups that this credential does not show, but whose Deny ACLs still apply. */
  readonly hidden: HiddenGroups
}

/** `isUnchecked` means that the token may be valid, so the client may retry. */
export type AccessTokenVerdict =
  | AcceptedToken
  | { readonly ok: false; readonly why: string; readonly isUnchecked?: true }

export const jwtRulesOf = (configs: BrokerConfigs): JwtValidationRules => ({
  issuer: configs['sasl.oauthbearer.expected.issuer'],
  additionalIssuers: configs['chronik.oauth.additional.issuers'],
  audiences: configs['sasl.oauthbearer.expected.audience'],
  clientIds: configs['chronik.oauth.client.ids'],
  requiredClaims: configs['chronik.oauth.required.claims'],
  nameClaim: configs['sasl.oauthbearer.sub.claim.name'],
  refusesUnverifiedEmail: configs['chronik.oauth.id.tokens.enable'],
  applicationClaims: configs['chronik.oauth.application.claims'],
  applicationMarker: configs['chronik.oauth.application.marker'],
  groupSeparator: configs['chronik.oauth.groups.separator'],
  unusedClaims: configs['chronik.oauth.unused.claims'],
  groupsClaim: configs['chronik.oauth.groups.claim'],
  requiresGroups: configs['chronik.oauth.groups.required'],
  prefix: configs['chronik.oauth.principal.prefix'],
  skewMs: configs['sasl.oauthbearer.clock.skew.seconds'] * 1000,
})

/** Both must be equal: the tenants of one provider may share keys, and whoever has the keys can claim any issuer. */
export function haveSameOAuthProvider(a: BrokerConfigs, b: BrokerConfigs): boolean {
  return (['sasl.oauthbearer.expected.issuer', 'sasl.oauthbearer.jwks.endpoint.url'] as const).every(
    (name) => a[name] === b[name],
  )
}

export async function verifyAccessToken(
  { configs, tokenKeys, providerGroups, takenNameProblem }: AccessTokenServices,
  { clock, image }: TokenVerifierNode,
  token: string,
  changedRules?: Partial<JwtValidationRules>,
): Promise<AccessTokenVerdict> {
  const activeConfig = configs('OAUTHBEARER')
  if (activeConfig['sasl.oauthbearer.jwks.endpoint.url'] === '') {
    return { ok: false, why: 'sasl.oauthbearer.jwks.endpoint.url is not set' }
  }
  const rules = { ...jwtRulesOf(activeConfig), ...changedRules }
  let verdict = await (await tokenKeys.cachedKeys())?.verify(token, rules)
  if (verdict === undefined || (verdict !== 'unchecked' && !verdict.ok && verdict.mayBeNewer === true)) {
    const newer = await tokenKeys.reload()
    if (newer === undefined) return unchecked('the token is not signed by a cached key, and the JWKS can not be read')
    verdict = await newer.verify(token, rules)
  }
  if (verdict === 'unchecked') return unchecked('too many token verifications are queued')
  if (!verdict.ok) return verdict
  const why = takenNameProblem(verdict)
  if (why !== undefined) return { ok: false, why }
  const { user, groups = [] } = verdict
  const claims = claimsOf(token)
  const issuedMs = earliestIssueMs(claims['iat'], clock.nowMs(), rules.skewMs)
  const ofUser = { user, groups, claims, issuedMs, configs: activeConfig }
  // Other listeners may give this user other names, and a revocation of any of them applies.
  const otherNames = providerGroups.otherNamesOf(ofUser)
  const hidden = await providerGroups.ofAccessToken(ofUser)
  const accepted = { ...verdict, issuedMs, hidden, ...(otherNames.length > 0 && { otherNames }) }
  return isTokenRevoked(image().revocations, accepted) ? { ok: false, why: CREDENTIAL_REVOKED } : accepted
}

/** The token must have been verified. */
function claimsOf(token: string): Readonly<Record<string, unknown>> {
  return JSON.parse(new TextDecoder().decode(Buffer.from(token.split('.')[1]!, 'base64url'))) as Record<string, unknown>
}

/** The provider's clock may be ahead by `skewMs`. Whatever `iat` says, a token that has arrived was issued by now. */
function earliestIssueMs(iat: unknown, nowMs: number, skewMs: number): number | undefined {
  return typeof iat === 'number' ? Math.floor(Math.max(0, Math.min(iat * 1000, nowMs) - skewMs)) : undefined
}

const unchecked = (why: string): AccessTokenVerdict => ({ ok: false, why, isUnchecked: true })
