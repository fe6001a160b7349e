// Tests that an ACL which a link does not copy leaves no topic open under allow.everyone.if.no.acl.found.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls, removeAcls } from '../../../src/client/admin/acls.ts'
import { describeTopics } from '../../../src/client/admin/topics.ts'
import { readAcls, syncAcls } from '../../../src/link/metadata/acls.ts'
import type { LinkMetadataSyncOptions } from '../../../src/link/metadata/scope.ts'
import { type AclBinding, PatternType, Permission } from '../../../src/security/acl-binding.ts'
import { AclOperation, AclResource } from '../../../src/security/acl-operations.ts'
import { LinkedClusters } from '../../../src/server/testing/linked.ts'

const OPEN = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}
const TOPICS = ['free', 'pay-a', 'pay-b']
const ALICE: AclBinding = {
  resourceType: AclResource.topic,
  resourceName: 'pay-a',
  patternType: PatternType.literal,
  principal: 'User:alice',
  host: '*',
  operation: AclOperation.read,
  permission: Permission.allow,
}
const BOB = { ...ALICE, principal: 'User:bob' }
const PREFIX = { ...ALICE, resourceName: 'pay-', patternType: PatternType.prefixed }
const UNENFORCEABLE = { ...ALICE, principal: 'Group:guests', permission: Permission.deny }

async function started(config: Readonly<Record<string, string>> = {}) {
  const pair = await LinkedClusters.start({ config: OPEN }, { config: { ...OPEN, ...config } })
  const { from, to, settle } = pair
  for (const topic of TOPICS) await pair.destination.create(topic)
  const scope = { ...pair.process(), sourceClusterId: 'source' }
  const ifOpen = (topic: string) =>
    describeTopics(to, [topic]).then(
      () => [topic],
      (error: unknown) => {
        assert.match(String(error), /TOPIC_AUTHORIZATION_FAILED/)
        return []
      },
    )
  return {
    add: (...acls: AclBinding[]) => settle(addAcls(from, acls)),
    remove: (...acls: AclBinding[]) => settle(removeAcls(from, acls)),
    sync: (options: Partial<LinkMetadataSyncOptions> = {}, includesTopic = () => true) =>
      settle(syncAcls({ ...scope, includesTopic }, { promoted: [], dryRun: false, ...options })),
    open: async () => (await settle(Promise.all(TOPICS.map(ifOpen)))).flat(),
    principals: async () => (await settle(readAcls(to)))!.map(({ principal }) => principal),
  }
}

test('topics stay closed while their Allow is held back, and get only that Allow afterwards', async () => {
  const { add, remove, sync, open, principals } = await started()
  await add(UNENFORCEABLE, PREFIX)
  await sync({ dryRun: true })
  await sync({ endsOnRefusal: true })
  assert.deepEqual(await open(), TOPICS)
  for (let round = 0; round < 2; round++) {
    const { problems } = await sync()
    assert.deepEqual(await open(), ['free'])
    assert.match(JSON.stringify(problems), /Link:nobody allow describe topic pay-…/)
  }
  await remove(UNENFORCEABLE)
  assert.deepEqual([(await sync()).problems, await principals()], [[], ['User:alice']])
})

test("neither the revocation of a topic's last copied ACL nor another link of the source opens it", async () => {
  const { add, remove, sync, open, principals } = await started()
  await add(ALICE)
  await sync()
  await add(UNENFORCEABLE)
  await remove(ALICE)
  for (const isChosen of [false, true, false]) {
    await sync({ linked: TOPICS }, () => isChosen)
    assert.deepEqual([await open(), await principals()], [['free', 'pay-b'], ['Link:nobody']])
  }
  await remove(UNENFORCEABLE)
  await sync()
  assert.deepEqual(await open(), TOPICS)
})

test('an ACL that is withheld for a promoted topic closes only the topics that are still linked', async () => {
  const { add, sync, open } = await started()
  await add(PREFIX)
  await sync({ promoted: ['pay-a'], linked: ['free', 'pay-b'] })
  assert.deepEqual(await open(), ['free', 'pay-a'])
})

test("a topic's last ACL stays if the cluster accepts no other", async () => {
  const { add, remove, sync, open } = await started({ 'chronik.acls.max': '1' })
  await add(ALICE)
  await sync()
  await add(BOB)
  await remove(ALICE)
  const { refusal } = await sync()
  assert.deepEqual(await open(), ['free', 'pay-b'])
  assert.match(refusal!, /open to everyone/)
})

test('a cluster that denies by default gets no placeholder', async () => {
  const config = { 'allow.everyone.if.no.acl.found': 'false', 'super.users': 'User:ANONYMOUS' }
  const { add, sync, principals } = await started(config)
  await add(UNENFORCEABLE, ALICE)
  await sync()
  assert.deepEqual(await principals(), [])
})
