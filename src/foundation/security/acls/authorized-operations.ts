// Computes the authorized operations of a resource for Metadata, DescribeCluster and DescribeGroups (KIP-430): a bit
// field in which bit n represents the operation with code n.

import { type Requester, type Authorizer, withoutDenialLogging } from './authorizer.ts'
import { type AclResource, ACL_OPERATIONS_BY_RESOURCE } from './acl-operations.ts'

/** The value of `authorizedOperations` when the client did not request it. */
export const AUTHORIZED_OPERATIONS_OMITTED = -2147483648

export function authorizedOperations(
  authorizer: Authorizer,
  requester: Requester,
  resource: AclResource,
  name: string,
): number {
  const asked = withoutDenialLogging(authorizer)
  let field = 0
  for (const operation of ACL_OPERATIONS_BY_RESOURCE[resource]) {
    if (asked.allows(requester, operation, resource, name)) field |= 1 << operation
  }
  return field
}
