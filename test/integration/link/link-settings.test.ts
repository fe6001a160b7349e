// Tests that a link's copies behave like their originals, and are as closed: configs, revocations and inherited denials.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterConfig, type ConfigResource, describeConfig } from '#clients/client/admin/configs.ts'
import { listRevocations, reinstateUser, revokeUser } from '#clients/client/admin/revocations.ts'
import { jobEventsTopicConfigs } from '#foundation/base/features/job-events.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { LINK_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { LinkedClusters } from '#node/server/testing/linked.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { syncGroupConfigs, syncQueueConfigs } from '#side-processes/link/metadata/configs.ts'
import { syncRevocations } from '#side-processes/link/metadata/revocations.ts'
import type { LinkMetadataSyncOptions } from '#side-processes/link/metadata/scope.ts'
import { TopicPlanner } from '#side-processes/link/metadata/topic-planner.ts'
import { LinkTopicSelection } from '#side-processes/link/topic-selection.ts'

const OPEN = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}
const TAKES_DEAD_LETTERS = { 'errors.deadletterqueue.group.enable': 'true' }

const acl = (resourceName: string, other: Partial<AclBinding> = {}): AclBinding => ({
  resourceType: AclResource.topic,
  resourceName,
  patternType: PatternType.literal,
  principal: 'User:alice',
  host: '*',
  operation: AclOperation.read,
  permission: Permission.allow,
  ...other,
})

async function started(selected: readonly string[], configs: readonly Record<string, string>[] = [{}, {}]) {
  const pair = await LinkedClusters.start({ config: configs[0]! }, { config: configs[1]! })
  const { from, to, settle } = pair
  const patterns = { isMatched: (name: string) => selected.includes(name), isExcluded: () => false }
  const topicSelection = new LinkTopicSelection(from, patterns)
  const scope = { ...pair.process(), sourceClusterId: 'source', topicSelection, includesTopic: topicSelection.includes }
  return {
    pair,
    from,
    to,
    settle,
    topicSelection,
    create: (name: string, configs = {}) => settle(createTopic(from, { name, partitions: 1, configs })),
    link: async () => {
      const planner = new TopicPlanner(scope)
      pair.link({ includesTopic: scope.includesTopic, planTopics: (topics) => planner.plan(topics) })
      await pair.source.pass(3_000)
    },
    /** Returns the round's problems. */
    sync: async (round: typeof syncAcls, options: Partial<LinkMetadataSyncOptions> = {}) => {
      const { problems, refusal } = await settle(round(scope, { promoted: [], dryRun: false, ...options }))
      const lines = problems.map(({ severity, name, message }) => `${severity} ${name}: ${message}`)
      return [...lines, ...(refusal === undefined ? [] : ['refused'])].join('\n')
    },
    overridesHere: async (resource: ConfigResource) =>
      (await settle(describeConfig(to, resource)))
        .filter(({ isDefault }) => !isDefault)
        .map(({ name, value }) => `${name}=${value}`)
        .join(' '),
  }
}

test('group configs follow the source, except those that the operator has set', async () => {
  const limited = { 'group.share.max.delivery.count.limit': '6' }
  const { from, to, settle, create, sync, overridesHere } = await started(['orders'], [{}, limited])
  const group = { type: 'group', name: 'g' } as const
  const set = (cluster: Cluster, configs: Record<string, string | null>) => settle(alterConfig(cluster, group, configs))
  await set(from, { 'share.isolation.level': 'read_committed', 'share.auto.offset.reset': 'earliest' })
  assert.equal(await sync(syncGroupConfigs, { dryRun: true }), '')
  assert.equal(await overridesHere(group), '')
  await sync(syncGroupConfigs)
  assert.equal(await overridesHere(group), 'share.auto.offset.reset=earliest share.isolation.level=read_committed')

  await create('dlq.unselected', TAKES_DEAD_LETTERS)
  await set(to, { 'share.auto.offset.reset': 'latest' })
  await set(from, {
    'share.isolation.level': null,
    'share.delivery.count.limit': '9',
    'chronik.share.retry.backoff.ms': '5',
    'errors.deadletterqueue.topic.name': 'dlq.unselected',
  })
  assert.match(await sync(syncGroupConfigs), /^warning g: .*set to latest here\nerror g: .*delivery.count.limit=9: .*$/)
  assert.equal(await overridesHere(group), 'chronik.share.retry.backoff.ms=5 share.auto.offset.reset=latest')
  await sync(syncGroupConfigs, { promoted: ['dlq.unselected'] })
  assert.match(await overridesHere(group), /topic.name=dlq.unselected/)
})

test('a linked topic becomes a queue with its original, and never loses its protection', async () => {
  const { from, settle, create, link, sync, overridesHere } = await started(['jobs'])
  const topic = { type: 'topic', name: 'jobs' } as const
  await create('jobs')
  await link()
  const follow = async (changes: Record<string, string | null>): Promise<string> => {
    await settle(alterConfig(from, topic, changes))
    assert.equal(await sync(syncQueueConfigs, { linked: ['jobs'] }), '')
    return overridesHere(topic)
  }
  assert.match(
    await follow({
      'chronik.queue.enable': 'true',
      'chronik.queue.attempts': '3',
      'chronik.deletion.protection': 'true',
    }),
    /protection=true .*attempts=3 chronik.queue.enable=true/,
  )
  await follow({ 'chronik.deletion.protection': 'false' })
  assert.match(await follow({ 'chronik.former.sources': 'payroll' }), /former.sources=payroll/)
  assert.match(await follow({ 'chronik.queue.attempts': '7' }), /protection=true .*attempts=7/)
})

test("revocations follow the source until a promotion, and the operator's stay", async () => {
  const { from, to, settle, sync } = await started([])
  const revokedHere = async () => (await settle(listRevocations(to))).map(({ user }) => user).join()
  for (const user of ['alice', 'both']) await settle(revokeUser(from, user))
  for (const user of ['both', 'own']) await settle(revokeUser(to, user, 1))
  await sync(syncRevocations, { dryRun: true })
  assert.equal(await revokedHere(), 'both,own')
  assert.equal(await sync(syncRevocations), '')
  assert.deepEqual((await settle(listRevocations(to))).slice(0, 2), await settle(listRevocations(from)))
  for (const user of ['alice', 'both']) await settle(reinstateUser(from, user))
  await sync(syncRevocations)
  assert.equal(await revokedHere(), 'both,own')

  await settle(setPassword(to, 'bob', 'a password'))
  await settle(revokeUser(from, 'bob'))
  assert.match(await sync(syncRevocations), /^error revocation of bob: .*password here still works.*\nrefused$/)
  await settle(revokeUser(to, 'bob'))
  await settle(revokeUser(from, 'moved'))
  assert.match(await sync(syncRevocations, { promoted: ['a'] }), /^error revocation of moved: .*\nrefused$/)
  assert.equal(await revokedHere(), 'bob,both,own')
})

test('dead letters that are linked without their queue stay closed to whom the queue is closed', async () => {
  const { from, to, settle, create, link, sync, topicSelection } = await started(['dlq.own'], [OPEN, OPEN])
  await create('dlq.own', TAKES_DEAD_LETTERS)
  await create('payroll', { 'chronik.queue.enable': 'true', 'chronik.queue.dead.letter.topic': 'dlq.own' })
  await link()
  const read = (cluster: Cluster) => settle(readStoredBatches(cluster, { topic: 'dlq.own', partition: 0 }, 0).next())
  await read(to)
  const describes = [AclOperation.describe, AclOperation.describeConfigs]
  await settle(
    addAcls(
      from,
      describes.map((operation) => acl('payroll', { principal: 'User:ANONYMOUS', operation })),
    ),
  )
  await assert.rejects(read(from), /TOPIC_AUTHORIZATION_FAILED/)
  await settle(topicSelection.refresh())
  await sync(syncAcls)
  await assert.rejects(read(to), /TOPIC_AUTHORIZATION_FAILED/)
})

test("a queue's results are linked with it", async () => {
  const { create, link, overridesHere } = await started(['jobs'])
  await create('jobs', { 'chronik.queue.enable': 'true', 'chronik.queue.results': 'true' })
  await create('jobs-job-events', jobEventsTopicConfigs('-1'))
  await link()
  assert.match(await overridesHere({ type: 'topic', name: 'jobs' }), /chronik.queue.results=true/)
  const events = await overridesHere({ type: 'topic', name: 'jobs-job-events' })
  for (const config of ['chronik.job.events.enable=true', 'chronik.key.index=true'])
    assert.ok(events.includes(config), events)
})

test("a companion that the link's user can't see is reported", async () => {
  const { from, settle, create, topicSelection } = await started(['jobs'], [OPEN, OPEN])
  await create('jobs', { 'chronik.queue.enable': 'true' })
  await settle(addAcls(from, [acl('jobs-scheduled')]))
  await settle(topicSelection.refresh())
  assert.match(
    topicSelection.hidden.map(({ message }) => message).join(),
    /^[^;]*describe jobs-scheduled[^,]*,[^;]*;[^;]*$/,
  )
})

test('a cluster that would allow more than the source is refused', async () => {
  const closed = { ...OPEN, 'allow.everyone.if.no.acl.found': 'false', 'super.users': 'User:ANONYMOUS' }
  const { from, to, settle, create, sync } = await started(['a', 'b'], [closed, OPEN])
  for (const name of ['a', 'b']) await create(name)
  await settle(addAcls(from, [acl('a')]))
  assert.match(await sync(syncAcls), /^error b: .*open to everyone here.*\nrefused$/)
  assert.doesNotMatch(await sync(syncAcls, { isResuming: true }), /refused/)
  await settle(addAcls(from, [acl('b')]))
  assert.equal(await sync(syncAcls), '')
  await settle(createTopic(to, { name: 'own', partitions: 1 }))
  await settle(addAcls(to, [acl('own', { principal: 'User:ANONYMOUS', operation: AclOperation.describe })]))
  const [wide, narrow] = ['o', 'a'].map((prefix) => acl(prefix, { patternType: PatternType.prefixed }))
  await settle(addAcls(from, [wide!, narrow!]))
  const refusal = /^error [^\n]*topic o…: not copied, [^\n]* own topic own;[^]*\nrefused$/
  for (let round = 0; round < 2; round++) assert.match(await sync(syncAcls), refusal)
  await settle(addAcls(to, [wide!]))
  assert.equal(await sync(syncAcls), '')
  await settle(alterConfig(to, { type: 'broker', name: '' }, { 'chronik.acl.reach': 'direct' }))
  assert.match(await sync(syncAcls), /^error null: .*may allow more here.*\nrefused$/)
})

test('a topic that was frozen before the link began stays frozen, and a later write fence is not copied', async () => {
  const { from, settle, sync } = await started(['frozen', 'fenced'], [OPEN, OPEN])
  const deny = { principal: 'User:*', operation: AclOperation.write, permission: Permission.deny }
  await settle(addAcls(from, [acl('frozen', deny)]))
  assert.equal(await sync(syncAcls, { linked: [] }), '')
  await settle(addAcls(from, [acl('fenced', deny)]))
  assert.match(await sync(syncAcls, { linked: ['frozen', 'fenced'] }), /^warning .*topic fenced: not copied.*$/)
})

test('the stored entries of revocations and configs keep their meaning', async () => {
  const { from, to, settle, create, link, sync, overridesHere } = await started(['jobs'])
  const [group, topic] = [
    { type: 'group', name: 'g' },
    { type: 'topic', name: 'jobs' },
  ] as const
  await create('jobs', { 'chronik.queue.enable': 'true' })
  await link()
  await settle(alterConfig(from, group, { 'share.isolation.level': 'read_uncommitted' }))
  await settle(alterConfig(to, group, { 'share.isolation.level': 'read_committed' }))
  await settle(alterConfig(to, topic, { 'chronik.queue.attempts': '3' }))
  await settle(revokeUser(to, 'alice', 1))
  await settle(createTopic(to, { name: LINK_STATE_TOPIC, partitions: 1, configs: { 'cleanup.policy': 'compact' } }))
  const producer = new Producer(to, { idempotent: false })
  for (const key of [
    '1 group-config source BUVsx5V-w9nhr1yFYQUWE3ppu_Mxaa286jPo7LyqcRU',
    '1 topic-config source FRHSkEW4gN9s9o9JG-DubHHEBY9HKdR8U-YMAX6l0z8',
    '1 revocation source GNsa2tC2HHs1nDgvAgldj2ki9opus3wrNE9tBf_Qk6U',
  ]) {
    await settle(producer.send({ topic: LINK_STATE_TOPIC, key: Buffer.from(key), value: new Uint8Array(0) }))
  }
  producer.abort()
  for (const round of [syncGroupConfigs, syncQueueConfigs, syncRevocations]) await sync(round, { linked: ['jobs'] })
  assert.equal(await overridesHere(group), 'share.isolation.level=read_uncommitted')
  assert.doesNotMatch(await overridesHere(topic), /attempts/)
  assert.deepEqual(await settle(listRevocations(to)), [])
})
