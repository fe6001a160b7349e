import assert from 'node:assert/strict'
import { test } from 'node:test'
import { APIS } from '#foundation/protocol/apis.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { accessRig } from '../testing/access-rig.ts'

test('the APIs of consumer groups and of transactional offsets need ACLs on their topics too', async (t) => {
  const { rig, authorizer, client } = await accessRig(t)
  authorizer.may = (_operation, resource) => resource !== AclResource.topic
  const join = { groupId: 'g', memberId: 'm', memberEpoch: 0, subscribedTopicNames: ['there'] }
  const beat = await client.send(APIS.ConsumerGroupHeartbeat, 1, join)
  const [group] = (await client.send(APIS.ConsumerGroupDescribe, 1, { groupIds: ['g'] })).groups
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }]
  const topics = [{ topicId: rig.controller.image.topics.get('there')!.id, partitions }]
  const commit = { transactionalId: 'x', groupId: 'g', producerId: 1, producerEpoch: 0, topics }
  const committed = (await client.send(APIS.TxnOffsetCommit, 6, commit)).topics[0]!.partitions[0]!
  assert.deepEqual(
    [beat, group!, committed].map(({ errorCode }) => errorName(errorCode)),
    Array(3).fill('TOPIC_AUTHORIZATION_FAILED'),
  )
  assert.deepEqual(group!.members, [])
})
