// Streams groups on a whole node: the creation of internal topics with the member's ACLs, and the feature level.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls } from '#clients/client/admin/acls.ts'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { InternalTopic } from '#kafka/groups/streams/topology.ts'
import { SAMPLE_STREAMS_JOIN, sampleInternalTopic, sampleSubtopology } from '#kafka/groups/testing/streams-rig.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const CONFIG = {
  'offsets.topic.num.partitions': '1',
  'group.streams.initial.rebalance.delay.ms': '0',
  'group.streams.assignment.interval.ms': '0',
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'allow.everyone.if.no.acl.found': 'true',
}

async function start() {
  const lines: string[] = []
  const cluster = SimCluster.off({ nodes: 1, config: CONFIG, log: (line) => lines.push(line) })
  await cluster.boot(1)
  await cluster.create('t', { partitions: 2 })
  const [admin, client] = [cluster.client(), await cluster.connect(1)]
  await cluster.settle(new Coordinator(admin, 'g').call({ timeoutMs: 5_000 }, () => Promise.resolve()))
  await cluster.pass(1_000)
  /** Joins with this changelog, and leaves time for its creation. */
  const join = async (changelog: Partial<InternalTopic> = {}, epoch = 0) => {
    const stateChangelogTopics = [{ ...sampleInternalTopic('store'), ...changelog }]
    const topology = { epoch, subtopologies: [sampleSubtopology({ sourceTopics: ['t'], stateChangelogTopics })] }
    const response = await cluster.settle(
      client.send(APIS.StreamsGroupHeartbeat, 1, { ...SAMPLE_STREAMS_JOIN, topology }),
    )
    await cluster.pass(200)
    return { ...response, detail: response.status?.[0]?.statusDetail ?? '' }
  }
  return { cluster, admin, client, join, lines }
}

test('an internal topic is created with its configs and audited, and then tasks are assigned', async () => {
  const { cluster, admin, join, lines } = await start()
  const compacted = { topicConfigs: [{ key: 'cleanup.policy', value: 'compact' }] }
  assert.equal((await join(compacted)).detail, 'Internal topics are missing: store')
  assert.deepEqual((await join(compacted)).activeTasks, [{ subtopologyId: '0', partitions: [0, 1] }])
  const configs = await cluster.settle(describeConfig(admin, { type: 'topic', name: 'store' }))
  assert.equal(configs.find(({ name }) => name === 'cleanup.policy')?.value, 'compact')
  assert.equal(lines.filter((line) => line.includes('topic.create') && line.includes('store')).length, 1)
})

test('a failed creation is named in the status, and repeated with back-off', async () => {
  const { cluster, client, join } = await start()
  await cluster.create('my.store')
  const colliding = { name: 'my_store' }
  await join(colliding)
  // The third attempt fails after 1.6 s, and the fourth is due 2 s later.
  for (let i = 0; i < 9; i++) assert.match((await join(colliding)).detail, /Creation failed: my_store \(.*my\.store/)
  await cluster.settle(client.send(APIS.DeleteTopics, 4, { topicNames: ['my.store'], timeoutMs: 5_000 }))
  for (let i = 0; i < 3; i++) assert.match((await join(colliding)).detail, /Creation failed/)
  await cluster.pass(2_000)
  await join(colliding)
  assert.deepEqual((await join(colliding)).status, [])
})

test('a member needs Create for a missing topic, and Describe for every topic of the topology', async () => {
  const { cluster, admin, client, join } = await start()
  const entry = { principal: 'User:*', host: '*', patternType: PatternType.literal, permission: Permission.allow }
  const describeStore = {
    ...entry,
    resourceType: AclResource.topic,
    resourceName: 'store',
    operation: AclOperation.describe,
  }
  const alterCluster = {
    ...entry,
    resourceType: AclResource.cluster,
    resourceName: 'kafka-cluster',
    operation: AclOperation.alter,
  }
  await cluster.settle(addAcls(admin, [describeStore, alterCluster]))
  await join()
  assert.match((await join()).detail, /Unauthorized to CREATE on topics store/)
  await cluster.settle(addAcls(admin, [{ ...describeStore, permission: Permission.deny }]))
  assert.equal((await join()).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  const { groups } = await cluster.settle(client.send(APIS.StreamsGroupDescribe, 1, { groupIds: ['g'] }))
  assert.deepEqual([groups[0]!.errorCode, groups[0]!.topology], [ErrorCode.TOPIC_AUTHORIZATION_FAILED, null])
})

test("a member with a stale topology does not create the group's topics, and needs Describe for them", async () => {
  const { cluster, admin, client, join, lines } = await start()
  await cluster.create('foreign', { partitions: 2 })
  await join({ name: 'foreign' }, 1)
  await cluster.settle(client.send(APIS.DeleteTopics, 4, { topicNames: ['foreign'], timeoutMs: 5_000 }))
  lines.length = 0
  assert.match((await join()).detail, /has topology epoch 0/)
  assert.deepEqual(
    lines.filter((line) => line.includes('topic.create')),
    [],
  )
  const resource = { resourceType: AclResource.topic, resourceName: 'foreign', patternType: PatternType.literal }
  const denial = { principal: 'User:*', host: '*', operation: AclOperation.describe, permission: Permission.deny }
  await cluster.settle(addAcls(admin, [{ ...resource, ...denial }]))
  assert.equal((await join()).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
})
