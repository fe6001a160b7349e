import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { ACL_REACH, ACL_REACHES, aclReachOf } from '#foundation/base/features/acl-reach.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { aclReachRecord, endsInheritedAclReach, extendsDenyAcls, strictAclReachRecords } from './acl-reach.ts'
import { bootstrapMetadataRecords } from './forming.ts'
import { applyRecord, EMPTY_METADATA } from './metadata/metadata-state.ts'

const members = [{ nodeId: asNodeId(1), directoryId: 'a' }]

test('the stored name and values of the reach keep their meaning', () => {
  const reachesAt = (level: number): string =>
    [1, 2, 3, 4]
      .map((code) => aclReachOf(new Map(Object.entries({ 'chronik.version': level, 'chronik.acl.reach': code }))))
      .join()
  assert.deepEqual([reachesAt(23), reachesAt(24)], ['direct,copies,strict,copies', 'direct,copies,strict,strict'])
})

test('the level of the safe defaults ends a narrow reach, unless the config has chosen it', () => {
  const kept = [...bootstrapMetadataRecords('c', members, 36), aclReachRecord('direct')].reduce(
    applyRecord,
    EMPTY_METADATA,
  )
  const configured = (value: string) => applyRecord(kept, { type: 'brokerConfig', broker: '', name: ACL_REACH, value })
  const ends = [kept, configured('current'), configured('direct')].map((image) =>
    endsInheritedAclReach(image, FeatureLevel.SAFE_DEFAULTS),
  )
  assert.deepEqual(ends, [true, true, false])
  assert.equal(endsInheritedAclReach(kept, FeatureLevel.SAFE_DEFAULTS - 1), false)
  assert.equal(aclReachOf(strictAclReachRecords(kept).reduce(applyRecord, kept).features), 'strict')
})

test("a user's Deny is extended only from the reach direct, a group's also from copies, and an Allow never", () => {
  const image = bootstrapMetadataRecords('c', members, 36).reduce(applyRecord, EMPTY_METADATA)
  const onTopic = { resourceType: AclResource.topic, patternType: PatternType.literal, resourceName: 'pay' }
  const extendedFrom = (principal: string, permission: number): string[] => {
    const accessRules = image.accessRules.with({
      ...onTopic,
      host: '*',
      operation: AclOperation.read,
      principal,
      permission,
    })
    return ACL_REACHES.filter((reach) => extendsDenyAcls({ ...image, accessRules }, reach, FeatureLevel.SAFE_DEFAULTS))
  }
  assert.deepEqual(extendedFrom('User:bob', Permission.deny), ['direct'])
  assert.deepEqual(extendedFrom('Group:guests', Permission.deny), ['direct', 'copies'])
  assert.deepEqual(extendedFrom('Group:guests', Permission.allow), [])
})
