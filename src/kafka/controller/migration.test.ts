import assert from 'node:assert/strict'
import { test } from 'node:test'
import { aclReachOf, ACL_REACH, ACL_REACH_CODES } from '#foundation/base/features/acl-reach.ts'
import { OLDEST_RUNNING_LEVEL, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { inactiveAclOf } from '#foundation/security/acls/subnet-acls.ts'
import { activeFeatureLevelOf } from './metadata/metadata-image.ts'
import { applyRecord, EMPTY_METADATA, type MetadataState } from './metadata/metadata-state.ts'
import { migrationRecords } from './migration.ts'

const atLevel = (level: number): MetadataState => applyRecord(EMPTY_METADATA, { type: 'level', level })
const migrated = (state: MetadataState): MetadataState =>
  migrationRecords(state, SUPPORTED_FEATURE_LEVELS).reduce(applyRecord, state)

test('the migration ends at the oldest running level, and happens once', () => {
  const state = migrated(EMPTY_METADATA)
  assert.equal(activeFeatureLevelOf(state), OLDEST_RUNNING_LEVEL)
  assert.deepEqual(migrationRecords(state, SUPPORTED_FEATURE_LEVELS), [])
})

test('a stored reach is kept, and an unknown one is that of version 0.6.0', () => {
  const reachesFrom = (level: number): string =>
    [undefined, ...Object.values(ACL_REACH_CODES)]
      .map((code) => {
        const state = atLevel(level)
        const stored =
          code === undefined ? state : applyRecord(state, { type: 'feature', name: ACL_REACH, level: code })
        return aclReachOf(migrated(stored).features)
      })
      .join()
  assert.equal(reachesFrom(23), 'copies,direct,copies,strict,copies')
  assert.equal(reachesFrom(24), 'strict,direct,copies,strict,strict')
})

test('an Allow that its version did not enforce is inactive afterwards', () => {
  const allow = {
    resourceType: AclResource.topic,
    patternType: PatternType.literal,
    resourceName: 'pay',
    operation: AclOperation.read,
    permission: Permission.allow,
  }
  for (const [acl, enforcedFrom] of [
    [{ ...allow, principal: 'User:bob', host: '10.0.0.0/8' }, 17],
    [{ ...allow, principal: 'Group:guests', host: '*' }, 22],
  ] as const) {
    const rulesFrom = (level: number) => {
      const state = atLevel(level)
      return [...migrated({ ...state, accessRules: state.accessRules.with(acl) }).accessRules]
    }
    assert.deepEqual([rulesFrom(enforcedFrom - 1), rulesFrom(enforcedFrom)], [[inactiveAclOf(acl)], [acl]])
  }
})
