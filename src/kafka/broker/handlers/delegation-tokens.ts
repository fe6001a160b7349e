// Helpers shared by the delegation token APIs.

import type { CommandResult } from '#kafka/controller/commands.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import { INT64_MAX } from '#foundation/protocol/reader.ts'
import { auditChange } from '#foundation/security/audit.ts'
import type { DelegationToken } from '#foundation/security/identity/delegation-token.ts'
import { ANONYMOUS, type Principal, principalText } from '#foundation/security/identity/principal.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'

export type DelegationTokenServices = Pick<Services, 'controller' | 'tokenSecrets' | 'env' | 'authorizer'>

export const NO_TOKEN_TIMESTAMP = -1

/** Returns an error if the client is anonymous, is not a user or authenticated with a token; otherwise undefined. */
export function tokenRequestError({ principal }: RequestContext): ErrorCode | undefined {
  const { type, name, isByToken } = principal
  const isKnown = type === ANONYMOUS.type && name !== ANONYMOUS.name && isByToken !== true
  return isKnown ? undefined : ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
}

export const plainPrincipal = ({ type, name }: Principal): Principal => ({ type, name })

const CHANGES = {
  made: ['token.create', 'delegation token created'],
  renewed: ['token.renew', 'delegation token renewed'],
  ended: ['token.expire', 'delegation token expired'],
} as const

/**
 * Audits a token change, with the reason for a failure because the response carries none. Logs the token id, never the
 * secret HMAC.
 */
export function auditTokenChange(
  { env }: Pick<Services, 'env'>,
  context: RequestContext,
  what: keyof typeof CHANGES,
  { errorCode, errorMessage, token }: CommandResult & { readonly token: DelegationToken | null },
): void {
  const [action, message] = CHANGES[what]
  if (token === null) {
    return auditChange(env.log, context, {
      action,
      message: 'a delegation token request failed',
      outcome: errorCode === ErrorCode.REQUEST_TIMED_OUT ? 'unknown' : 'failed',
      fields: { reason: errorMessage ?? errorName(errorCode) },
    })
  }
  const fields = { token: token.id, owner: principalText(token.owner) }
  auditChange(env.log, context, { action, message, outcome: 'done', fields })
}

/** A token that never expires is stored with the largest safe integer, and reported with Kafka's `Long.MAX_VALUE`. */
export const reportedExpiry = (timeMs: number): number => (timeMs === Number.MAX_SAFE_INTEGER ? INT64_MAX : timeMs)
