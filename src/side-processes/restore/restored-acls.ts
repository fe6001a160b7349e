// The ACLs that a restore creates. They grant nothing that the backed-up cluster did not grant. A cluster below the
// required feature level stores an Allow for a subnet or a user group without enforcing it. Such an ACL is restored in
// an inactive form that matches no client.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import { inactiveAclOf, isCopiedAsInactive } from '#foundation/security/acls/subnet-acls.ts'
import { isUserGroupAllow } from '#foundation/security/acls/user-group-acls.ts'

export interface RestoredAcls {
  readonly acls: readonly AclBinding[]
  /** The backup's ACLs for subnets and user groups that matched no client, and are inactive in `acls`. */
  readonly deactivated: readonly AclBinding[]
}

export function restoredAclsOf(metadata: Pick<MetadataState, 'accessRules' | 'features'>): RestoredAcls {
  const enforcedSubnets = activeFeatureLevelOf(metadata) >= FeatureLevel.SUBNET_ACLS
  const enforcedGroups = activeFeatureLevelOf(metadata) >= FeatureLevel.USER_GROUPS
  const staysInactive = (acl: AclBinding): boolean =>
    isCopiedAsInactive(acl, enforcedSubnets) || (isUserGroupAllow(acl) && !enforcedGroups)
  const all = [...metadata.accessRules]
  return {
    acls: all.map((acl) => (staysInactive(acl) ? inactiveAclOf(acl) : acl)),
    deactivated: all.filter(staysInactive),
  }
}
