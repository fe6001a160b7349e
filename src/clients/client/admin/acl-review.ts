// Reviews ACLs before they are added, for the command line and for cluster files.

import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import type { Cluster } from '../cluster.ts'
import { openCopyWarnings } from './open-copies.ts'
import { aclPrincipalWarnings, riskyAclProblems } from './user-groups.ts'

export interface AclReview {
  /** They need the operator's consent, such as a Deny that probably misses its target. */
  readonly risks: readonly string[]
  /** About principals that may match nobody, and about copies of a denied topic that stay readable. */
  readonly warnings: readonly string[]
}

export interface AclReviewOptions {
  /** The SCRAM users that the caller is about to create. */
  readonly newUsers?: readonly string[]
  /** All ACLs after the change, if the caller also removes some. */
  readonly after?: readonly AclBinding[]
}

/** Throws KafkaError, RequestError. */
export async function reviewNewAcls(
  cluster: Cluster,
  acls: readonly AclBinding[],
  { newUsers, after }: AclReviewOptions = {},
): Promise<AclReview> {
  const risks = await riskyAclProblems(cluster, acls, newUsers)
  const ofPrincipals = await aclPrincipalWarnings(cluster, acls, newUsers)
  return { risks, warnings: [...ofPrincipals, ...(await openCopyWarnings(cluster, acls, after))] }
}
