// What the requester may do with the cluster, as Metadata and DescribeCluster tell it.

import { authorizedOperations, NOT_REQUESTED } from '../../security/authorized-operations.ts'
import { allowsOnCluster, type Requester, type Authorizer, quietly } from '../../security/authorizer.ts'
import { AclOperation, AclResource, CLUSTER_NAME } from '../../security/rights.ts'

const NONE_TOLD = 0

/** Who may not know the cluster hears of nothing, also where it may do something. */
export function operationsOnCluster(authorizer: Authorizer, requester: Requester, isRequested: boolean): number {
  if (!isRequested) return NOT_REQUESTED
  if (!allowsOnCluster(quietly(authorizer), requester, AclOperation.describe)) return NONE_TOLD
  return authorizedOperations(authorizer, requester, AclResource.cluster, CLUSTER_NAME)
}
