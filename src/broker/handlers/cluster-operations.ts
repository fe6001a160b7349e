// The requester's authorized operations on the cluster, as reported by Metadata and DescribeCluster.

import { authorizedOperations, NOT_REQUESTED } from '../../security/authorized-operations.ts'
import { allowsOnCluster, type Requester, type Authorizer, quietly } from '../../security/authorizer.ts'
import { AclOperation, AclResource, CLUSTER_NAME } from '../../security/rights.ts'

const NONE_TOLD = 0

/** Returns a bit field. Without Describe on the cluster it is empty, even if other operations are allowed. */
export function operationsOnCluster(authorizer: Authorizer, requester: Requester, isRequested: boolean): number {
  if (!isRequested) return NOT_REQUESTED
  if (!allowsOnCluster(quietly(authorizer), requester, AclOperation.describe)) return NONE_TOLD
  return authorizedOperations(authorizer, requester, AclResource.cluster, CLUSTER_NAME)
}
