// SASL/OAUTHBEARER: authentication with a token from an identity provider.

import type { BrokerConfigs } from '../../base/config/broker-configs.ts'
import { readBearerToken } from '../../security/sasl/bearer.ts'
import { EMPTY_SASL_TOKEN, type SaslStepResult } from './step.ts'
import type { JwksCache } from './jwks-cache.ts'

interface BearerServices {
  readonly configs: (mechanism: 'OAUTHBEARER') => BrokerConfigs
  readonly tokenKeys: JwksCache
}

export async function authenticateBearerToken(
  { configs, tokenKeys }: BearerServices,
  message: Uint8Array,
): Promise<SaslStepResult> {
  const activeConfig = configs('OAUTHBEARER')
  const url = activeConfig['sasl.oauthbearer.jwks.endpoint.url']
  const bearer = readBearerToken(message)
  if (bearer === undefined) return { kind: 'refused', why: 'the OAUTHBEARER message is malformed' }
  if (url === '') {
    return { kind: 'refused', why: 'sasl.oauthbearer.jwks.endpoint.url is not set' }
  }
  const rules = {
    issuer: activeConfig['sasl.oauthbearer.expected.issuer'],
    audiences: activeConfig['sasl.oauthbearer.expected.audience'],
    nameClaim: activeConfig['sasl.oauthbearer.sub.claim.name'],
    skewMs: activeConfig['sasl.oauthbearer.clock.skew.seconds'] * 1000,
  }
  let verdict = await (await tokenKeys.cachedKeys())?.verify(bearer.token, rules)
  if (verdict === undefined || (verdict !== 'unchecked' && !verdict.ok && verdict.mayBeNewer === true)) {
    const newer = await tokenKeys.reload()
    if (newer === undefined) {
      const why = 'the token is not signed by a cached key, and the JWKS can not be read'
      return { kind: 'refused', why, isUnchecked: true }
    }
    verdict = await newer.verify(bearer.token, rules)
  }
  if (verdict === 'unchecked') {
    return { kind: 'refused', why: 'too many token verifications are queued', isUnchecked: true }
  }
  if (!verdict.ok) return { kind: 'refused', why: verdict.why }
  const { user, expiresMs } = verdict
  if (bearer.authorizationId !== '' && bearer.authorizationId !== user) {
    return { kind: 'refused', why: 'the authorization id is not the user of the token' }
  }
  return { kind: 'proven', token: EMPTY_SASL_TOKEN, user, expiresMs }
}
