import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { ACL_REACH, ACL_REACHES, aclReachOf } from '#foundation/base/features/acl-reach.ts'
import { FeatureLevel, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import {
  aclReachRecord,
  endsInheritedAclReach,
  extendsDenyAcls,
  NodeAclReach,
  strictAclReachRecords,
  waitForAclReachEvidence,
} from './acl-reach.ts'
import { bootstrapMetadataRecords, initialAclReachRecords } from './forming.ts'
import { applyRecord, EMPTY_METADATA } from './metadata/metadata-state.ts'

const members = [{ nodeId: asNodeId(1), directoryId: 'a' }]
const buildWith = (max: number | undefined) => () =>
  max === undefined ? undefined : { levels: { min: 1, max }, version: null }

test('the stored name and values of the reach keep their meaning', () => {
  const reachesAt = (level: number): string =>
    [1, 2, 3, 4]
      .map((code) => aclReachOf(new Map(Object.entries({ 'chronik.version': level, 'chronik.acl.reach': code }))))
      .join()
  assert.deepEqual([reachesAt(23), reachesAt(24)], ['direct,copies,strict,copies', 'direct,copies,strict,strict'])
})

test('a new cluster at the first level is strict if a founder was silent, but not if it runs 0.5.0', () => {
  const reaches = [undefined, 22].map((max) => {
    const founders = { members, own: SUPPORTED_FEATURE_LEVELS, buildOf: buildWith(max) }
    return aclReachOf(initialAclReachRecords(founders, FeatureLevel.FIRST).reduce(applyRecord, EMPTY_METADATA).features)
  })
  assert.deepEqual(reaches, ['strict', 'direct'])
})

test('a node with a new disk covers copies beside a node of 0.6.0', () => {
  const image = bootstrapMetadataRecords('c', members, 22).reduce(applyRecord, EMPTY_METADATA)
  const reaches = [22, 26, 28].map((max) => new NodeAclReach(new Map(), false, buildWith(max)).enforcedIn(image))
  assert.deepEqual(reaches, ['direct', 'copies', 'direct'])
})

test('a starting node waits for the build of a connected peer, but not for ever', async () => {
  const image = bootstrapMetadataRecords('c', members, 22).reduce(applyRecord, EMPTY_METADATA)
  for (const [max, waitMs] of [
    [22, 100],
    [undefined, 10_000],
  ] as const) {
    const time = new FakeClock()
    const peers = { isUp: () => true, buildOf: buildWith(undefined) }
    let isDone = false
    const waiting = waitForAclReachEvidence({ clock: time, timers: time }, { image, aclReach: 'direct' }, peers)
    void waiting.then(() => (isDone = true))
    await time.advance(2_000)
    assert.equal(isDone, false)
    peers.buildOf = buildWith(max)
    await time.advance(waitMs)
    assert.equal(isDone, true)
  }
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
