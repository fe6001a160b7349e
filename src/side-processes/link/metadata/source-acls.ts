// Translates ACLs for subnets and user groups before a cluster link copies them. A cluster may store such an Allow
// without enforcing it, and the copy must not grant more than the original. So unless both clusters enforce it, it is
// copied in an inactive form that matches no client.
//
// What a Deny covers beyond what it names, such as a topic's companions, depends on each cluster's `chronik.acl.reach`.

import { ACL_REACHES, aclReachDifference, aclReachOf } from '#foundation/base/features/acl-reach.ts'
import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import { findAclsWithFeatures } from '#clients/client/admin/acls.ts'
import { fetchClusterFeatures } from '#clients/client/admin/feature-level.ts'
import { describeUserGroupNames } from '#clients/client/admin/user-groups.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { inactiveAclOf, isSubnetAcl, isSubnetAllow, subnetProblem } from '#foundation/security/acls/subnet-acls.ts'
import { isUserGroupAcl, isUserGroupAllow } from '#foundation/security/acls/user-group-acls.ts'
import { type LinkClusters, withAclHint } from './scope.ts'

/** Kafka enforces subnets from `metadata.version` 4.4-IV1 on (KIP-1276). */
const KAFKA_SUBNETS_METADATA_VERSION = 32

export interface SourceAcls {
  /** An Allow for a subnet or a user group is inactive here unless both clusters enforce it. */
  readonly acls: readonly AclBinding[]
  /** Why the destination can't enforce the source's Deny for a user group. */
  readonly userGroupProblem?: (principal: string) => string | undefined
}

/** `acls` are all ACLs of the source. Throws KafkaError, RequestError. */
export async function resolveSourceAcls(
  { source, destination }: LinkClusters,
  acls: readonly AclBinding[],
): Promise<SourceAcls> {
  if (!acls.some(isSubnetAcl) && !acls.some(isUserGroupAcl)) return { acls }
  // Read the ACLs again after the features, because an upgrade of the source changes which of them it enforces.
  const current = await findAclsWithFeatures(source, MATCH_ALL_ACL_FILTER)
  const isChronik = current.features.has(CHRONIK_FEATURE_NAME)
  const enforcesSubnets = isChronik || (current.features.get('metadata.version') ?? 0) >= KAFKA_SUBNETS_METADATA_VERSION
  const names = current.acls.some(isUserGroupAcl)
    ? await withAclHint('DescribeConfigs on this cluster', describeUserGroupNames(destination))
    : undefined
  const isActive = (acl: AclBinding): boolean => enforcesSubnets && subnetProblem(acl) === undefined
  const isInactive = (acl: AclBinding): boolean =>
    (isSubnetAllow(acl) && !isActive(acl)) || (isUserGroupAllow(acl) && !isChronik)
  return {
    acls: current.acls.map((acl) => (isInactive(acl) ? inactiveAclOf(acl) : acl)),
    userGroupProblem: (principal) => {
      // Kafka has groups only through a plug-in, which may also put users with passwords or certificates in them.
      if (!isChronik) return "the members of the source's user groups are not known here"
      return names?.hasProvider === true ? names.problemOf(principal) : undefined
    },
  }
}

/**
 * Says how the reach differs, as an error if the destination's is narrower. A link never changes the reach, which also
 * governs the destination's own topics. Throws KafkaError, RequestError.
 */
export async function aclReachProblem(clusters: LinkClusters): Promise<LinkProblem | undefined> {
  const features = await fetchClusterFeatures(clusters.source)
  // Kafka has neither companion topics nor user groups.
  if (!features.has(CHRONIK_FEATURE_NAME)) return undefined
  const [source, target] = [aclReachOf(features), aclReachOf(await fetchClusterFeatures(clusters.destination))]
  if (source === target) return undefined
  const severity = ACL_REACHES.indexOf(target) < ACL_REACHES.indexOf(source) ? 'error' : 'warning'
  return { kind: 'acl', severity, name: null, message: aclReachDifference({ source, target }) }
}
