// What somebody may do with one resource, as Metadata, DescribeCluster and DescribeGroups tell it (KIP-430): a field in which bit n
// stands for the operation of number n.

import { type Requester, type Authorizer, quietly } from './authorizer.ts'
import { type AclResource, OPERATIONS_ON } from './rights.ts'

/** Not asked for. */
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
