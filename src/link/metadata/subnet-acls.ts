// Decides what the source's ACLs for subnets mean in the destination. The destination grants a subnet only what the source grants it.

import { CHRONIK_FEATURE_NAME, FeatureLevel } from '../../base/format-level.ts'
import { findAclsWithFeatures } from '../../client/admin/acls.ts'
import { fetchClusterFeatureLevel } from '../../client/admin/feature-level.ts'
import type { AclBinding } from '../../security/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '../../security/acl-index.ts'
import { inactiveAclOf, isSubnetAcl, isSubnetAllow, subnetProblem } from '../../security/subnet-acls.ts'
import type { LinkClusters } from './scope.ts'

/** Kafka enforces subnets from `metadata.version` 4.4-IV1 on (KIP-1276). */
const KAFKA_SUBNETS_METADATA_VERSION = 32

export interface SourceAcls {
  /** An Allow for a subnet is inactive here unless both clusters enforce it. */
  readonly acls: readonly AclBinding[]
  /** False if the source has an ACL for a subnet, and the destination's feature level is too low for it. */
  readonly canEnforceSubnets: boolean
}

/** `acls` are all ACLs of the source. Throws KafkaError, RequestError. */
export async function resolveSubnetAcls(
  { source, destination }: LinkClusters,
  acls: readonly AclBinding[],
): Promise<SourceAcls> {
  if (!acls.some(isSubnetAcl)) return { acls, canEnforceSubnets: true }
  // Read the ACLs again after the features, because the source may just have been upgraded, which deactivates its Allows.
  const current = await findAclsWithFeatures(source, MATCH_ALL_ACL_FILTER)
  const isEnforcedInSource = enforcesSubnets(current.features)
  const canEnforceSubnets = (await fetchClusterFeatureLevel(destination)) >= FeatureLevel.SUBNET_ACLS
  const isActive = (acl: AclBinding): boolean =>
    isEnforcedInSource && canEnforceSubnets && subnetProblem(acl) === undefined
  return {
    acls: current.acls.map((acl) => (isSubnetAllow(acl) && !isActive(acl) ? inactiveAclOf(acl) : acl)),
    canEnforceSubnets,
  }
}

function enforcesSubnets(features: ReadonlyMap<string, number>): boolean {
  const level = features.get(CHRONIK_FEATURE_NAME)
  if (level !== undefined) return level >= FeatureLevel.SUBNET_ACLS
  return (features.get('metadata.version') ?? 0) >= KAFKA_SUBNETS_METADATA_VERSION
}
