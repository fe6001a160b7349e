// CreateDelegationToken: an authenticated client gets a token with which others can authenticate as its owner for a
// limited time (KIP-48).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { createDelegationToken } from '#foundation/protocol/messages/create-delegation-token.ts'
import { isSamePrincipal } from '#foundation/security/identity/delegation-token.ts'
import { type Principal, principalText } from '#foundation/security/identity/principal.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import {
  auditTokenChange,
  NO_TOKEN_TIMESTAMP,
  plainPrincipal,
  reportedExpiry,
  tokenRequestError,
  type DelegationTokenServices,
} from './delegation-tokens.ts'

type Request = RequestOf<typeof createDelegationToken>
type Response = ResponseInputOf<typeof createDelegationToken>

export class CreateDelegationTokenHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'Creating a delegation token requires `delegation.token.secret.key`. ' +
    'When the node rejects a CreateDelegationToken request, it logs the reason. ' +
    "A user whose OAuth token names groups can't create delegation tokens."
  readonly #services: DelegationTokenServices

  constructor(services: DelegationTokenServices) {
    this.#services = services
  }

  async handle(context: RequestContext, request: Request): Promise<Response> {
    const { controller, tokenSecrets, authorizer } = this.#services
    const refusal = tokenRequestError(context)
    if (refusal !== undefined) return this.failed(request, refusal, context)
    // These are groups of users, from the identity provider's OAuth token.
    if (context.principal.groups !== undefined) {
      const errorCode = ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
      const errorMessage = "The user has groups, and a delegation token would not be subject to the groups' Deny ACLs."
      auditTokenChange(this.#services, context, 'made', { errorCode, errorMessage, token: null })
      return this.failed(request, errorCode, context)
    }
    const requester = plainPrincipal(context.principal)
    const owner = ownerOf(request, context)
    const { user } = AclResource
    if (
      !isSamePrincipal(owner, requester) &&
      !authorizer.allows(context, AclOperation.createTokens, user, principalText(owner))
    ) {
      return this.failed(request, ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED, context)
    }
    if (!tokenSecrets.areEnabled) {
      return this.failed(request, ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED, context)
    }
    const made = await controller
      .onBehalfOf(context.caller)
      .createToken({
        owner,
        requester,
        lifetimeMs: request.maxLifetimeMs,
        renewers: request.renewers.map(({ principalType: type, principalName: name }) => ({ type, name })),
      })
    auditTokenChange(this.#services, context, 'made', made)
    const { token } = made
    if (token === null) return this.failed(request, made.errorCode, context)
    return {
      ...this.failed(request, ErrorCode.NONE, context),
      issueTimestampMs: token.madeMs,
      expiryTimestampMs: reportedExpiry(token.expiresMs),
      maxTimestampMs: reportedExpiry(token.endsMs),
      tokenId: token.id,
      hmac: tokenSecrets.secretOf(token.id),
    }
  }

  failed(request: Request, errorCode: ErrorCode, context: RequestContext): Response {
    const owner = ownerOf(request, context)
    return {
      errorCode,
      principalType: owner.type,
      principalName: owner.name,
      tokenRequesterPrincipalType: context.principal.type,
      tokenRequesterPrincipalName: context.principal.name,
      issueTimestampMs: NO_TOKEN_TIMESTAMP,
      expiryTimestampMs: NO_TOKEN_TIMESTAMP,
      maxTimestampMs: NO_TOKEN_TIMESTAMP,
      tokenId: '',
      hmac: new Uint8Array(0),
      throttleTimeMs: 0,
    }
  }
}

function ownerOf(
  { ownerPrincipalType: type, ownerPrincipalName: name }: Request,
  { principal }: RequestContext,
): Principal {
  return name === null || name === '' ? plainPrincipal(principal) : { type: type ?? '', name }
}
