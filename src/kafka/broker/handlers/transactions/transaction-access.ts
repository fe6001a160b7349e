// Helpers shared by the transaction handlers: the ACL check, and error codes for older clients.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { Requester, Authorizer } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'

export function mayUseTransactionalId(authorizer: Authorizer, requester: Requester, id: string): boolean {
  return authorizer.allows(requester, AclOperation.write, AclResource.transactionalId, id)
}

export function fencedErrorForVersion(error: ErrorCode, version: number, fencedSince: number): ErrorCode {
  const isUnknown = error === ErrorCode.PRODUCER_FENCED && version < fencedSince
  return isUnknown ? ErrorCode.INVALID_PRODUCER_EPOCH : error
}
