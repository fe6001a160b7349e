// The metadata record that activates a feature level (`base/format-level.ts`). It is a separate record type so that
// builds without feature levels stop here, instead of replaying on into formats that they cannot read.

import { assert } from '#foundation/base/assert.ts'
import { FeatureLevel, CHRONIK_FEATURE_NAME, unsupportedLevelProblem } from '#foundation/base/format-level.ts'
import { field, int16 } from '#foundation/protocol/schema.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import type { AclIndex } from '#foundation/security/acls/acl-index.ts'
import { inactiveAclOf, isSubnetAllow } from '#foundation/security/acls/subnet-acls.ts'
import { isUserGroupAllow } from '#foundation/security/acls/user-group-acls.ts'
import { activeFeatureLevelOf } from '../metadata/metadata-image.ts'
import { defineRecord, recordFormat } from './definition.ts'

export const featureLevelRecord = defineRecord({
  id: 12,
  form: recordFormat('LevelRecord', [field('level', int16)]),
  problem: (record, known) => unsupportedLevelProblem(known, record.level, "the cluster's metadata"),
  apply: (state, record) => {
    assert(
      record.level > activeFeatureLevelOf(state),
      () => `level ${record.level} after ${activeFeatureLevelOf(state)}`,
    )
    const enables = (level: number): boolean => activeFeatureLevelOf(state) < level && record.level >= level
    let { accessRules } = state
    if (enables(FeatureLevel.SUBNET_ACLS)) accessRules = withInactive(accessRules, isSubnetAllow)
    if (enables(FeatureLevel.USER_GROUPS)) accessRules = withInactive(accessRules, isUserGroupAllow)
    return { ...state, features: state.features.with(CHRONIK_FEATURE_NAME, record.level), accessRules }
  },
  snapshot: {
    ofCluster: (state) =>
      activeFeatureLevelOf(state) > FeatureLevel.FIRST ? [{ level: activeFeatureLevelOf(state) }] : [],
  },
  changes: 'nothing',
})

/**
 * Below `SUBNET_ACLS` and `USER_GROUPS`, an Allow ACL for a subnet or a user group is stored but not enforced. These
 * ACLs have allowed nobody so far, and must not grant access just because the level rises (decision 0089). Each is
 * replaced by an inactive form.
 */
function withInactive(rules: AclIndex, wasIgnored: (acl: AclBinding) => boolean): AclIndex {
  return [...rules].filter(wasIgnored).reduce((after, acl) => after.without(acl).with(inactiveAclOf(acl)), rules)
}
