// Tests that an ACL which a link does not copy, or has not copied yet, leaves no topic open under allow.everyone.if.no.acl.found.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LINK_STAGING_TOPIC_PREFIX } from '#foundation/base/features/link-status.ts'
import { command } from '#commands/cli/commands/link.ts'
import type { LinkCliContext } from '#commands/cli/link/options.ts'
import { addAcls, removeAcls, readAcls } from '#clients/client/admin/acls.ts'
import { createTopic, deleteTopic, describeTopics } from '#clients/client/admin/topics.ts'
import { AclGate } from '#side-processes/link/copy/acl-gate.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import type { LinkMetadataSyncOptions } from '#side-processes/link/metadata/scope.ts'
import { failover } from '#side-processes/link/promotion.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { dumpLog, LinkedClusters, writeBatch } from '#node/server/testing/linked.ts'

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
const UNENFORCEABLE = { ...ALICE, principal: 'Role:guests', permission: Permission.deny }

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
    from,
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

/** Runs `link start` until it follows the topics `pay-a` and `free`. */
async function running(ofSource: Record<string, string>, ofDestination: Record<string, string>) {
  const pair = await LinkedClusters.start({ config: ofSource }, { config: ofDestination })
  const { source, to, settle } = pair
  for (const topic of ['pay-a', 'free']) await source.create(topic)
  const world: Partial<LinkCliContext> = {
    env: source.simulation.host('shell').boot(),
    environment: { CHRONIK_BOOTSTRAP: 'destination-1:9092' },
    say: () => undefined,
    onStop: () => () => undefined,
  }
  void command(() => world as LinkCliContext).parseAsync(['start', '--from', 'source-1:9092'], { from: 'user' })
  const untilLinked = async (topic: string): Promise<void> => {
    for (let waitedMs = 0; (await pair.stateOf(topic)) === undefined; waitedMs += 20) {
      assert.ok(waitedMs < 1_500, `${topic} is linked promptly`)
      await source.pass(20)
    }
  }
  await untilLinked('pay-a')
  return { pair, untilLinked, acls: () => settle(readAcls(to)) }
}

const AS_SUPER_USER = { ...OPEN, 'super.users': 'User:ANONYMOUS' }

test('a running link copies the ACLs of a new topic before it creates the topic', async () => {
  const { pair, untilLinked, acls } = await running(AS_SUPER_USER, AS_SUPER_USER)
  const deny = { ...BOB, resourceName: 'pay-b', permission: Permission.deny }
  await pair.settle(addAcls(pair.from, [deny]))
  await pair.source.create('pay-b')
  await untilLinked('pay-b')
  assert.deepEqual(await acls(), [deny])
})

test("after a promotion, a new topic gets its placeholder first, and this cluster's own topic gets none", async () => {
  const { pair, untilLinked, acls } = await running(AS_SUPER_USER, AS_SUPER_USER)
  await pair.settle(failover(pair.process({ includesTopic: (name) => name === 'pay-a' })))
  await pair.settle(addAcls(pair.from, [PREFIX]))
  await pair.destination.create('pay-own')
  for (const topic of ['pay-own', 'pay-b']) await pair.source.create(topic)
  await untilLinked('pay-b')
  assert.deepEqual(
    (await acls())!.map((acl) => `${acl.principal} ${acl.resourceName}`),
    ['Link:nobody pay-b'],
  )
})

for (const [what, change, acl] of [
  ['a new Deny', addAcls, { ...PREFIX, permission: Permission.deny }],
  ['a revoked Allow', removeAcls, PREFIX],
] as const) {
  test(`after a promotion, ${what} holds a new topic back until the operator applies it here`, async () => {
    const { pair, untilLinked } = await running(AS_SUPER_USER, AS_SUPER_USER)
    const { source, from, to, settle } = pair
    await settle(addAcls(from, [PREFIX]))
    await source.pass(6_000)
    await settle(failover(pair.process({ includesTopic: (name) => name === 'pay-a' })))
    await settle<unknown>(change(from, [acl]))
    for (const topic of ['pay-b', 'other']) await source.create(topic)
    await source.pass(8_000)
    await untilLinked('other')
    assert.equal(await pair.stateOf('pay-b'), undefined)
    assert.ok((await pair.problems()).includes('error topic pay-b'))
    await settle<unknown>(change(to, [acl]))
    await source.pass(6_000)
    await untilLinked('pay-b')
  })
}

test('a withheld Deny is an error only if an Allow of the same user and operation covers a linked topic', async () => {
  const { add, sync } = await started()
  await add(PREFIX)
  await sync()
  await add(...['User:alice', 'User:bob'].map((principal) => ({ ...PREFIX, principal, permission: Permission.deny })))
  await add({ ...PREFIX, operation: AclOperation.delete, permission: Permission.deny })
  const { problems } = await sync({ promoted: ['pay-a'], linked: ['free', 'pay-b'] })
  const errors = problems.filter(({ severity }) => severity === 'error').map((one) => `${one.name}: ${one.message}`)
  assert.match(errors.join('\n'), /^User:alice deny .* on topic pay-b$/)
})

test('a Deny that cannot be enforced holds back the new topics that an Allow would open', async () => {
  const { add, sync } = await started()
  await add(PREFIX)
  await sync()
  await add(UNENFORCEABLE, { ...UNENFORCEABLE, resourceName: 'free' })
  assert.deepEqual([...(await sync({ newTopics: TOPICS })).heldTopics!.keys()], ['pay-a'])
})

test('while ACL rounds fail, a new topic waits and is reported, and the others are copied', async () => {
  const { pair, untilLinked } = await running(AS_SUPER_USER, {})
  const { source, from, to, settle } = pair
  const free = { topic: 'free', partition: 0 }
  await settle(addAcls(from, [PREFIX]))
  await source.create('pay-b')
  await source.pass(12_000)
  await settle(writeBatch(from, free, ['x']))
  await source.pass(3_000)
  assert.equal(await pair.stateOf('pay-b'), undefined)
  assert.equal((await settle(dumpLog(to, free))).end, 1)
  assert.deepEqual(await pair.problems(), ['error topic pay-b', 'error acl'])
  await settle(removeAcls(from, [PREFIX]))
  await source.pass(8_000)
  await untilLinked('pay-b')
  assert.deepEqual(await pair.problems(), [])
})

test('a source without an authorizer has its new topics linked promptly', async () => {
  const { pair, untilLinked } = await running({}, {})
  await pair.source.create('pay-b')
  await untilLinked('pay-b')
})

test('a round that began before a topic was discovered does not admit it', async () => {
  const { source, from, settle } = await LinkedClusters.start()
  await source.create('pay-a')
  const gate = new AclGate(from.env, () => undefined)
  await settle(
    gate.round(async () => {
      await gate.note(await describeTopics(from, ['pay-a']))
      return {}
    }),
  )
  assert.deepEqual([gate.admits('pay-a'), gate.isRoundDue], [false, true])
  await gate.round(() => Promise.resolve({}))
  assert.deepEqual([gate.admits('pay-a'), gate.isRoundDue], [true, false])
  await gate.round(async (names) => ({ heldTopics: new Map(names.map((name) => [name, 'a later Deny'])) }))
  assert.equal(gate.admits('pay-a'), false)
})

test('a placeholder stays while another link may rely on it', async () => {
  const { add, remove, sync, open } = await started()
  await add(UNENFORCEABLE, PREFIX)
  await sync()
  await remove(UNENFORCEABLE, PREFIX)
  await sync({ hasOtherLinks: true })
  assert.deepEqual(await open(), ['free'])
  await sync()
  assert.deepEqual(await open(), TOPICS)
})

test('a link that removes a placeholder restores it at once if the source has meanwhile closed the topic again', async () => {
  const { add, remove, sync, open, from } = await started()
  await add(UNENFORCEABLE, PREFIX)
  await sync()
  await remove(UNENFORCEABLE, PREFIX)
  await sync({ beforeChange: () => addAcls(from, [UNENFORCEABLE, PREFIX]) })
  assert.deepEqual(await open(), ['free'])
})

test('any access to a staging topic needs Alter on the cluster', async () => {
  const { to, settle } = await LinkedClusters.start({}, { config: OPEN })
  const place = { topic: `${LINK_STAGING_TOPIC_PREFIX}x`, partition: 0 }
  await settle(createTopic(to, { name: place.topic, partitions: 1 }))
  await settle(writeBatch(to, place, ['secret']))
  const everything = { ...ALICE, resourceName: '*', principal: 'User:*', operation: AclOperation.delete }
  const cluster = { ...ALICE, resourceType: AclResource.cluster, resourceName: 'kafka-cluster' }
  await settle(addAcls(to, [everything, { ...cluster, principal: 'User:*', operation: AclOperation.create }]))
  await assert.rejects(settle(describeTopics(to, [place.topic])), /TOPIC_AUTHORIZATION_FAILED/)
  await assert.rejects(settle(createTopic(to, { name: `${place.topic}2` })), /TOPIC_AUTHORIZATION_FAILED/)
  await assert.rejects(settle(deleteTopic(to, place.topic)), /TOPIC_AUTHORIZATION_FAILED/)
})
