// The requester's authorized operations on the cluster, as reported by Metadata and DescribeCluster.

import { authorizedOperations, AUTHORIZED_OPERATIONS_OMITTED } from '#foundation/security/acls/authorized-operations.ts'
import {
  allowsOnCluster,
  type Requester,
  type Authorizer,
  withoutDenialLogging,
} from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'

const NO_OPERATIONS = 0

/** Returns a bit field. Without Describe on the cluster it is empty, even if other operations are allowed. */
export function authorizedClusterOperations(
  authorizer: Authorizer,
  requester: Requester,
  isRequested: boolean,
): number {
  if (!isRequested) return AUTHORIZED_OPERATIONS_OMITTED
  if (!allowsOnCluster(withoutDenialLogging(authorizer), requester, AclOperation.describe)) return NO_OPERATIONS
  return authorizedOperations(authorizer, requester, AclResource.cluster, CLUSTER_RESOURCE_NAME)
}
