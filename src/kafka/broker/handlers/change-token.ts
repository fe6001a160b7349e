// Shared by RenewDelegationToken and ExpireDelegationToken: a token's owner or renewer changes its expiry time.

import type { RenewOrExpireTokenArgs } from '#kafka/controller/token-commands.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestContext } from '../handler.ts'
import {
  auditTokenChange,
  NO_TOKEN_TIMESTAMP,
  plainPrincipal,
  reportedExpiry,
  tokenRequestError,
  type DelegationTokenServices,
} from './delegation-tokens.ts'

export interface RenewOrExpireTokenResponse {
  readonly errorCode: ErrorCode
  readonly expiryTimestampMs: number
  readonly throttleTimeMs: number
}

export const tokenErrorResponse = (errorCode: ErrorCode): RenewOrExpireTokenResponse => ({
  errorCode,
  expiryTimestampMs: NO_TOKEN_TIMESTAMP,
  throttleTimeMs: 0,
})

export async function renewOrExpireToken(
  services: DelegationTokenServices,
  context: RequestContext,
  { secret, ...asked }: Omit<RenewOrExpireTokenArgs, 'id' | 'by'> & { readonly secret: Uint8Array },
): Promise<RenewOrExpireTokenResponse> {
  const { controller, tokenSecrets } = services
  const refusal = tokenRequestError(context)
  if (refusal !== undefined) return tokenErrorResponse(refusal)
  // A token from before the user had groups at the identity provider may avoid their Deny ACLs (`hidden-groups.ts`).
  if (asked.change === 'renew' && context.principal.groups !== undefined) {
    return tokenErrorResponse(ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
  }
  if (!tokenSecrets.areEnabled) return tokenErrorResponse(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED)
  const id = tokenSecrets.idOf(secret)
  if (id === undefined) return tokenErrorResponse(ErrorCode.DELEGATION_TOKEN_NOT_FOUND)
  const by = plainPrincipal(context.principal)
  const changed = await controller.onBehalfOf(context.caller).changeToken({ id, by, ...asked })
  auditTokenChange(services, context, asked.change === 'renew' ? 'renewed' : 'ended', changed)
  const { errorCode, token } = changed
  if (token === null) return tokenErrorResponse(errorCode)
  return { errorCode, expiryTimestampMs: reportedExpiry(token.expiresMs), throttleTimeMs: 0 }
}
