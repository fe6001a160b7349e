// A partly authorized request returns the authorized resources, and reveals nothing about the rest.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { GroupRequestContext } from '#kafka/groups/group-api.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import {
  accessRig,
  succeedingGroupCoordinator,
  RecordingAuthorizer,
  type AuthorizerRule,
} from './testing/access-rig.ts'
import { batchOf, fetchRequest, produce, openBrokerRigForTest } from './testing/requests.ts'

const REFUSED = ErrorCode.TOPIC_AUTHORIZATION_FAILED

/** Allows every operation on resources with this name, and none on the cluster. */
const only =
  (...names: readonly string[]): AuthorizerRule =>
  (_operation, resource, name) =>
    resource !== AclResource.cluster && names.includes(name)

test('lists omit unauthorized resources, and a lookup by id does not reveal the name', async (t) => {
  const { rig, authorizer, client } = await accessRig(t)
  const id = await rig.createTopic('hidden')
  authorizer.may = only('there', 'mine')
  const all = await client.send(APIS.Metadata, 12, { topics: null })
  assert.deepEqual(
    all.topics.map(({ name }) => name),
    ['there'],
  )
  const byId = { topics: [{ topicId: id, name: null }] }
  const [hidden] = (await client.send(APIS.Metadata, 12, byId)).topics
  assert.deepEqual([hidden?.name, hidden?.errorCode, hidden?.topicId], [null, REFUSED, id])
  const pages = await client.send(APIS.DescribeTopicPartitions, 0, { topics: [], responsePartitionLimit: 9 })
  assert.deepEqual(
    pages.topics.map(({ name }) => name),
    ['there'],
  )
  const { groups } = await client.send(APIS.ListGroups, 5, { statesFilter: [], typesFilter: [] })
  assert.deepEqual(
    groups.map(({ groupId }) => groupId),
    ['mine'],
  )
  // Deleting by id returns only the authorization error, not the topic's name.
  const deletion = {
    topics: [
      { topicId: id, name: null },
      { topicId: ZERO_UUID, name: 'hidden' },
    ],
    timeoutMs: 9,
  }
  const deleted = await client.send(APIS.DeleteTopics, 6, deletion)
  assert.deepEqual(
    deleted.responses.map((one) => [one.name, one.errorCode]),
    [
      [null, REFUSED],
      ['hidden', REFUSED],
    ],
  )
})

test('offsets are fetched and committed only for authorized topics', async (t) => {
  const { rig, authorizer, client } = await accessRig(t)
  const id = await rig.createTopic('hidden')
  authorizer.may = only('there', 'g', 'mine')
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }]
  const commit = { groupId: 'g', memberId: '', topics: ['hidden', 'there'].map((name) => ({ name, partitions })) }
  const taken = await client.send(APIS.OffsetCommit, 9, commit)
  const codes = taken.topics.map((topic) => [topic.name, topic.partitions[0]?.errorCode])
  assert.deepEqual(codes, [
    ['there', 0],
    ['hidden', REFUSED],
  ])
  const ofId = { ...commit, topics: [{ topicId: id, partitions }] }
  const [refused] = (await client.send(APIS.OffsetCommit, 10, ofId)).topics
  assert.deepEqual([refused?.topicId, refused?.partitions[0]?.errorCode], [id, REFUSED])
  const all = await client.send(APIS.OffsetFetch, 9, { groups: [{ groupId: 'g', topics: null }] })
  assert.deepEqual(
    all.groups[0]?.topics.map(({ name }) => name),
    ['mine'],
  )
  const asked = ['hidden', 'there'].map((name) => ({ name, partitionIndexes: [0] }))
  const some = await client.send(APIS.OffsetFetch, 9, { groups: [{ groupId: 'g', topics: asked }] })
  const offsets = some.groups[0]?.topics.map((topic) => [topic.name, topic.partitions[0]?.committedOffset])
  assert.deepEqual(offsets, [
    ['there', 7],
    ['hidden', -1],
  ])
})

test('topic creation without the Create or DescribeConfigs ACL', async (t) => {
  const { rig, authorizer, client } = await accessRig(t)
  const { create, describeConfigs } = AclOperation
  authorizer.may = (operation) => operation !== create
  const [missing] = (await client.send(APIS.Metadata, 12, { topics: [{ name: 'new' }], allowAutoTopicCreation: true }))
    .topics
  assert.equal(missing?.errorCode, REFUSED)
  assert.equal(rig.controller.image.topics.has('new'), false)
  authorizer.may = (operation) => operation !== describeConfigs
  const topic = { name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  const [created] = (await client.send(APIS.CreateTopics, 7, { topics: [topic] })).topics
  assert.deepEqual([created?.errorCode, created?.topicConfigErrorCode], [0, REFUSED])
  assert.deepEqual([created?.numPartitions, created?.configs], [-1, []])
})

test("the reported authorized operations match the requester's ACLs", async (t) => {
  const { authorizer, client } = await accessRig(t)
  const { read, describe } = AclOperation
  authorizer.may = (operation) => operation === read || operation === describe
  const topics = { topics: [{ name: 'there' }], includeTopicAuthorizedOperations: true }
  const [topic] = (await client.send(APIS.Metadata, 12, topics)).topics
  assert.equal(topic?.topicAuthorizedOperations, (1 << read) | (1 << describe))
  const group = { groups: ['g'], includeAuthorizedOperations: true }
  const [described] = (await client.send(APIS.DescribeGroups, 5, group)).groups
  assert.equal(described?.authorizedOperations, (1 << read) | (1 << describe))
  const cluster = { includeClusterAuthorizedOperations: true }
  const told = async () => (await client.send(APIS.DescribeCluster, 1, cluster)).clusterAuthorizedOperations
  assert.equal(await told(), 1 << describe)
  authorizer.may = (operation) => operation !== describe
  assert.equal(await told(), 0)
})

test('a waiting fetch returns no more data once its Read ACL is revoked', async (t) => {
  const { rig, authorizer, client } = await accessRig(t)
  const waiting = client.send(APIS.Fetch, 11, fetchRequest('there', 0, { maxWaitMs: 60_000 }))
  while (authorizer.requesters.length === 0) await new Promise((resolve) => setImmediate(resolve))
  authorizer.may = (operation) => operation === AclOperation.write
  const produced = produce(await rig.connect(), 'there', batchOf(['secret']))
  const [answer] = (await waiting).responses[0]?.partitions ?? []
  assert.deepEqual([answer?.errorCode, answer?.records?.length ?? 0], [REFUSED, 0])
  assert.equal((await produced).errorCode, 0)
})

test('resources that this node does not know yet need the same ACLs', async (t) => {
  const authorizer = new RecordingAuthorizer()
  const contexts: GroupRequestContext[] = []
  /** This node's metadata image, which is kept stale. */
  let image: MetadataView['image'] | undefined
  const rig = await openBrokerRigForTest(t, {
    authorizer,
    groups: {
      ...succeedingGroupCoordinator,
      offsetCommit: (request, context) => {
        contexts.push(context)
        return succeedingGroupCoordinator.offsetCommit(request, context)
      },
    },
    wrapController: (controller) =>
      new Proxy(controller, {
        get(target, property) {
          if (property === 'image' && image !== undefined) return image
          const value: unknown = Reflect.get(target, property, target)
          if (property === 'catchUp' && catchesUp) image = undefined
          return typeof value === 'function' ? value.bind(target) : value
        },
      }),
  })
  let catchesUp = false
  const client = await rig.connect()
  const before = rig.controller.image
  const ids = [await rig.createTopic('one'), await rig.createTopic('two')]
  image = before
  authorizer.may = (operation, resource) => resource !== AclResource.cluster && operation !== AclOperation.delete
  const ask = async (): Promise<readonly (readonly [string | null, number])[]> => {
    const topics = [
      { name: 'one', topicId: ZERO_UUID },
      { name: null, topicId: ids[1]! },
    ]
    const { responses } = await client.send(APIS.DeleteTopics, 6, { topics, timeoutMs: 9 })
    return responses.map(({ name, errorCode }) => [name, errorCode])
  }
  assert.deepEqual(await ask(), [
    ['one', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
    [null, ErrorCode.UNKNOWN_TOPIC_ID],
  ])
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }]
  const topics = [{ topicId: ids[0]!, partitions }]
  await client.send(APIS.OffsetCommit, 10, { groupId: 'g', memberId: '', topics })
  authorizer.may = only('two')
  assert.deepEqual(
    ['one', 'two'].map((name) => contexts[0]?.mayCommit?.(name)),
    [false, true],
  )
  catchesUp = true
  assert.deepEqual(await ask(), [
    ['two', ErrorCode.NONE],
    ['one', REFUSED],
  ])
  assert.deepEqual([...rig.controller.image.topics.keys()], ['one'])
})
