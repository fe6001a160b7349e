// Each of the link's APIs needs its ACLs on the cluster, on the topic and on the group.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import * as link from '#foundation/protocol/messages/link.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { accessRig } from '../../testing/access-rig.ts'

const CREATE = {
  action: link.LinkAction.create,
  topicId: ZERO_UUID,
  generation: 0,
  sequence: 0,
  sourceClusterId: 'other',
  sourceTopicId: ZERO_UUID,
  leaseMs: 0,
  lagMs: -1,
  partitionCount: 1,
  replicationFactor: 1,
  configs: [],
  partitions: [],
}

test('the link APIs check their ACLs, and never touch a topic that is not linked', async (t) => {
  const { rig, authorizer, client } = await accessRig(t)
  const topicId = await rig.createTopic('own')
  const place = { topicId, partition: 0, generation: 0 }
  const create = (name: string) => client.send(link.alterLinksApi, 0, { changes: [{ ...CREATE, name }] })
  const describe = () => client.send(link.describeLinksApi, 0, { includePartitions: true })
  const errors = async () =>
    [
      await create('own'),
      await client.send(link.writeLinkedApi, 0, { writes: [{ ...place, at: 0, logStart: 0, records: null }] }),
      await client.send(link.commitLinkedOffsets, 0, {
        groupId: 'g',
        isShareGroup: false,
        offsets: [{ ...place, offset: 0, metadata: null }],
      }),
    ].map(({ results }) => results[0]?.errorCode)
  const {
    CLUSTER_AUTHORIZATION_FAILED: CLUSTER,
    TOPIC_AUTHORIZATION_FAILED: TOPIC,
    FENCED_STATE_EPOCH: FENCED,
  } = ErrorCode

  await create('linked')
  assert.equal((await describe()).topics.length, 1)
  assert.deepEqual(await errors(), [ErrorCode.TOPIC_ALREADY_EXISTS, FENCED, FENCED])
  authorizer.may = (_operation, resource) => resource !== AclResource.cluster
  assert.deepEqual(await errors(), [CLUSTER, CLUSTER, CLUSTER])
  assert.equal((await describe()).errorCode, CLUSTER)
  authorizer.may = (_operation, resource) => resource !== AclResource.topic
  assert.deepEqual(await errors(), [TOPIC, TOPIC, TOPIC])
  assert.deepEqual((await describe()).topics, [])
  authorizer.may = (operation, resource) => operation !== AclOperation.create && resource !== AclResource.group
  assert.deepEqual(await errors(), [TOPIC, FENCED, ErrorCode.GROUP_AUTHORIZATION_FAILED])
})

test('a link needs Read to create a topic with an Iceberg table', async (t) => {
  const { authorizer, client } = await accessRig(t)
  authorizer.may = (operation) => operation !== AclOperation.read
  const changes = ['raw', 'off'].map((value) => ({
    ...CREATE,
    name: value,
    configs: [{ name: 'chronik.iceberg.mode', value }],
  }))
  const { results } = await client.send(link.alterLinksApi, 0, { changes })
  assert.deepEqual(
    results.map(({ errorCode }) => errorCode),
    [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.NONE],
  )
})
