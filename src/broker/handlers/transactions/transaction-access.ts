// What the handlers of transactional producers share: the ACL check, and error codes that older clients do not know.

import { ErrorCode } from '../../../protocol/error-codes.ts'
import type { Requester, Authorizer } from '../../../security/authorizer.ts'
import { AclOperation, AclResource } from '../../../security/rights.ts'

export function mayUseTransactionalId(authorizer: Authorizer, requester: Requester, id: string): boolean {
  return authorizer.allows(requester, AclOperation.write, AclResource.transactionalId, id)
}

/** `fencedSince`: the first version of the API that has PRODUCER_FENCED. */
export function fencedErrorFor(error: ErrorCode, version: number, fencedSince: number): ErrorCode {
  const isUnknown = error === ErrorCode.PRODUCER_FENCED && version < fencedSince
  return isUnknown ? ErrorCode.INVALID_PRODUCER_EPOCH : error
}
