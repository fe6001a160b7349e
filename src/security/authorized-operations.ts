// Computes the authorized operations of a resource for Metadata, DescribeCluster and DescribeGroups (KIP-430): a bit field in which
// bit n represents the operation with code n.

import { type Requester, type Authorizer, quietly } from './authorizer.ts'
import { type AclResource, OPERATIONS_ON } from './rights.ts'

/** The value of `authorizedOperations` when the client did not request it. */
export const NOT_REQUESTED = -2147483648

export function authorizedOperations(
  authorizer: Authorizer,
  requester: Requester,
  resource: AclResource,
  name: string,
): number {
  const asked = quietly(authorizer)
  let field = 0
  for (const operation of OPERATIONS_ON[resource]) {
    if (asked.allows(requester, operation, resource, name)) field |= 1 << operation
  }
  return field
}
