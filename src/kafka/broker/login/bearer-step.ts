// SASL/OAUTHBEARER: authentication with a token from an identity provider.

import { isTokenRevoked } from '#foundation/security/identity/revocation.ts'
import { readBearerToken } from '#foundation/security/sasl/bearer.ts'
import { type AccessTokenServices, type TokenVerifierNode, verifyAccessToken } from './access-token.ts'
import { EMPTY_SASL_TOKEN, type SaslStepResult } from './step.ts'

export async function authenticateBearerToken(
  services: AccessTokenServices,
  node: TokenVerifierNode,
  message: Uint8Array,
): Promise<SaslStepResult> {
  const bearer = readBearerToken(message)
  if (bearer === undefined) return { kind: 'refused', why: 'the OAUTHBEARER message is malformed' }
  const verdict = await verifyAccessToken(services, node, bearer.token)
  if (!verdict.ok) return { ...verdict, kind: 'refused' }
  // `hidden` describes the user's groups that this listener does not read, but whose Deny ACLs still apply.
  const { user, groups, hidden, expiresMs } = verdict
  const prefix = services.configs('OAUTHBEARER')['chronik.oauth.principal.prefix']
  if (bearer.authorizationId !== '' && prefix + bearer.authorizationId !== user) {
    return { kind: 'refused', why: 'the authorization id is not the user of the token' }
  }
  // The session calls this later, to learn whether the token is still valid.
  const counts = (): boolean => !isTokenRevoked(node.image().revocations, verdict)
  return { kind: 'proven', token: EMPTY_SASL_TOKEN, user, groups, hidden, expiresMs, counts }
}
