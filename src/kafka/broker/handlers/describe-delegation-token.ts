// DescribeDelegationToken: returns the tokens, with their HMACs, that the client owns or is authorized to describe
// (KIP-48).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeDelegationToken } from '#foundation/protocol/messages/describe-delegation-token.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { isTokenOwnerOrRenewer, type DelegationToken } from '#foundation/security/identity/delegation-token.ts'
import { type Principal, principalText } from '#foundation/security/identity/principal.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import { reportedExpiry, tokenRequestError, type DelegationTokenServices } from './delegation-tokens.ts'

type Request = RequestOf<typeof describeDelegationToken>
type Response = ResponseInputOf<typeof describeDelegationToken>

const inAnswer = ({ type, name }: Principal) => ({ principalType: type, principalName: name })

export class DescribeDelegationTokenHandler implements ApiHandler<Request, Response> {
  readonly notes =
    "A request with an empty list of owners returns all delegation tokens that the caller may describe. Kafka's own tool " +
    'expects all tokens for an empty list of owners, although a Kafka broker returns none. ' +
    'Unlike in Kafka, a principal that requested a token for another owner needs an ACL to describe it.'
  readonly #services: DelegationTokenServices

  constructor(services: DelegationTokenServices) {
    this.#services = services
  }

  handle(context: RequestContext, request: Request): Response {
    const { controller, tokenSecrets, env } = this.#services
    const refusal = tokenRequestError(context)
    if (refusal !== undefined) return this.failed(request, refusal)
    if (!tokenSecrets.areEnabled) {
      return this.failed(request, ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED)
    }
    const owners = (request.owners ?? []).map(({ principalType: type, principalName: name }) => ({ type, name }))
    const nowMs = env.clock.nowMs()
    const tokens = [...controller.image.delegationTokens.values()].filter(
      (token) =>
        token.expiresMs > nowMs &&
        (owners.length === 0 || owners.some((owner) => isTokenOwnerOrRenewer(token, owner))) &&
        this.#maySee(context, token),
    )
    return {
      errorCode: ErrorCode.NONE,
      tokens: tokens.map((token) => ({
        ...inAnswer(token.owner),
        tokenRequesterPrincipalType: token.requester.type,
        tokenRequesterPrincipalName: token.requester.name,
        issueTimestamp: token.madeMs,
        expiryTimestamp: reportedExpiry(token.expiresMs),
        maxTimestamp: reportedExpiry(token.endsMs),
        tokenId: token.id,
        hmac: tokenSecrets.secretOf(token.id),
        renewers: token.renewers.map(inAnswer),
      })),
      throttleTimeMs: 0,
    }
  }

  #maySee(context: RequestContext, token: DelegationToken): boolean {
    if (isTokenOwnerOrRenewer(token, context.principal)) return true
    const authorizer = withoutDenialLogging(this.#services.authorizer)
    return (
      authorizer.allows(context, AclOperation.describe, AclResource.delegationToken, token.id) ||
      authorizer.allows(context, AclOperation.describeTokens, AclResource.user, principalText(token.owner))
    )
  }

  failed(_request: Request, errorCode: ErrorCode): Response {
    return { errorCode, tokens: [], throttleTimeMs: 0 }
  }
}
