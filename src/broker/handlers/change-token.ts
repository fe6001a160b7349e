// Shared by RenewDelegationToken and ExpireDelegationToken: a token's owner or renewer changes its expiry time.

import type { ChangeToken } from '../../controller/token-commands.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { RequestContext } from '../handler.ts'
import {
  auditTokenChange,
  NO_TOKEN_TIMESTAMP,
  plainPrincipal,
  tokenRequestError,
  type TokenServices,
} from './delegation-tokens.ts'

export interface TokenChangeResponse {
  readonly errorCode: ErrorCode
  readonly expiryTimestampMs: number
  readonly throttleTimeMs: number
}

export const tokenErrorResponse = (errorCode: ErrorCode): TokenChangeResponse => ({
  errorCode,
  expiryTimestampMs: NO_TOKEN_TIMESTAMP,
  throttleTimeMs: 0,
})

/** Renews or expires the token whose HMAC is `secret`. */
export async function changeToken(
  services: TokenServices,
  context: RequestContext,
  { secret, ...asked }: Omit<ChangeToken, 'id' | 'by'> & { readonly secret: Uint8Array },
): Promise<TokenChangeResponse> {
  const { controller, tokenSecrets } = services
  const refusal = tokenRequestError(context)
  if (refusal !== undefined) return tokenErrorResponse(refusal)
  if (!tokenSecrets.areEnabled) return tokenErrorResponse(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED)
  const id = tokenSecrets.idOf(secret)
  if (id === undefined) return tokenErrorResponse(ErrorCode.DELEGATION_TOKEN_NOT_FOUND)
  const by = plainPrincipal(context.principal)
  const changed = await controller.changeToken({ id, by, ...asked })
  auditTokenChange(services, context, asked.change === 'renew' ? 'renewed' : 'ended', changed)
  const { errorCode, token } = changed
  if (token === null) return tokenErrorResponse(errorCode)
  return { errorCode, expiryTimestampMs: token.expiresMs, throttleTimeMs: 0 }
}
