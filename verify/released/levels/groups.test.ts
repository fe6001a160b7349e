// The transactions and groups in directories of earlier feature levels must always continue.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeConfig } from '#clients/client/admin/configs.ts'
import { listAllGroups } from '#clients/client/admin/groups.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { commitOffsets, fetchCommitted, type OffsetCommitter } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import type { ProducerIdentity } from '#clients/client/producer/produce-batch.ts'
import { TransactionRequests } from '#clients/client/transactions/transaction-requests.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import type { RequestInputOf } from '#foundation/protocol/message.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { ShareMember } from '#kafka/broker/testing/share-member.ts'
import { SAMPLE_STREAMS_JOIN } from '#kafka/groups/testing/streams-rig.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import {
  consumeAllValues,
  consumeFromShareGroup,
  SMALL_INTERNAL_TOPICS,
} from '#node/server/testing/transaction-script.ts'
import { openLevelFixture, readLevelFixture } from './open.ts'

const PLACE = { topic: 't', partition: 0 }
const WORKERS = { groupId: 'workers', topics: ['t'] }
const WORKERS_CONFIG = { type: 'group', name: 'workers' } as const

interface NotedState {
  /** The simulated time at which the node was killed. */
  readonly endedMs: number
  /** The producer of the open transaction. */
  readonly open: ProducerIdentity
  readonly member: OffsetCommitter
}

// It holds committed, aborted and open transactions. The node was stopped once, so that it has snapshots, and then killed, so that it
// has a journal to replay.
test('transactions, a consumer group and a share group continue from a directory of level 10', async () => {
  const state = JSON.parse(readLevelFixture('level-10/state.json').toString()) as NotedState
  const cluster = await openLevelFixture('level-10/data', { config: SMALL_INTERNAL_TOPICS, startMs: state.endedMs })
  const client = cluster.client()
  const offsetsOf = async (group: string): Promise<number[]> => {
    const fetched = fetchCommitted(new Coordinator(client, group), group, null, 5000)
    return (await cluster.settle(fetched)).map(({ offset }) => offset)
  }
  assert.deepEqual(await cluster.settle(consumeAllValues(client, 't')), ['a', 'b', 'c'])
  assert.deepEqual([await offsetsOf('readers'), await offsetsOf('pipeline')], [[1], []])
  const types = new Map((await cluster.settle(listAllGroups(client))).map(({ groupId, type }) => [groupId, type]))
  assert.deepEqual([types.get('readers'), types.get('workers')], ['consumer', 'share'])
  const further = [{ ...PLACE, offset: 2 }]
  await cluster.settle(commitOffsets(new Coordinator(client, 'readers'), 'readers', further, state.member, 5000))
  const configs = await cluster.settle(describeConfig(client, WORKERS_CONFIG))
  const set = configs.filter(({ isDefault }) => !isDefault).map(({ value }) => value)
  assert.deepEqual(set, ['earliest', 'read_committed'])

  const requests = new TransactionRequests(client, { transactionalId: 'open', timeoutMs: 5000 })
  await cluster.settle(requests.end(2, state.open, true, () => assert.fail('an unknown outcome')))
  await cluster.pass(100)
  const later = ['open 1', 'd', 'open 2']
  assert.deepEqual(await cluster.settle(consumeAllValues(client, 't')), ['a', 'b', 'c', ...later])
  assert.deepEqual(await offsetsOf('pipeline'), [2])
  const delivered = await cluster.settle(consumeFromShareGroup(client, WORKERS, 4), 30_000)
  assert.deepEqual(delivered.toSorted(), ['b', ...later].toSorted())
})

const tasks = (...partitions: number[]) => [{ subtopologyId: '0', partitions }]

async function heartbeat(
  cluster: SimCluster,
  memberId: string,
  input?: Partial<RequestInputOf<typeof APIS.StreamsGroupHeartbeat>>,
) {
  const request = { ...SAMPLE_STREAMS_JOIN, memberId, processId: memberId, ...(input && { topology: null, ...input }) }
  const response = await cluster.settle((await cluster.connect(1)).send(APIS.StreamsGroupHeartbeat, 1, request))
  return [response.memberEpoch, response.activeTasks, response.standbyTasks]
}

// Thread `a` is revoking an active task, which `b` waits for.
test('a streams group finishes its rebalance from a directory of level 30', async () => {
  const config = {
    'offsets.topic.num.partitions': '1',
    'group.streams.initial.rebalance.delay.ms': '0',
    'group.streams.assignment.interval.ms': '0',
  }
  const cluster = await openLevelFixture('level-30-streams-group', { config, startMs: 0 })
  await cluster.pass(2_000)
  assert.deepEqual(await heartbeat(cluster, 'b', { memberEpoch: 3 }), [3, [], tasks(0)])
  assert.deepEqual(await heartbeat(cluster, 'a', { memberEpoch: 2, activeTasks: tasks(0) }), [3, tasks(0), tasks(1)])
  assert.deepEqual(await heartbeat(cluster, 'b', { memberEpoch: 3 }), [3, tasks(1), tasks(0)])
})

// One key's head is in a back-off, and another key has finished records between the blocked ones.
test('a directory of level 33 delivers each key in order', async () => {
  const cluster = await openLevelFixture('level-33-key-order', { config: SMALL_INTERNAL_TOPICS, startMs: 0 })
  const [topic] = await cluster.settle(describeTopics(cluster.client(), ['jobs']))
  const member = new ShareMember(await cluster.connect(1), topic!.topicId, 'm')
  const delivered = [await cluster.settle(member.acquire())]
  for (const offset of [4, 6, 0, 1, 3]) {
    const next = member.acquire({ acks: [[offset, offset, AcknowledgeType.ACCEPT]], maxWaitMs: 25_000 })
    delivered.push(await cluster.settle(next, 30_000))
  }
  assert.deepEqual(delivered, ['4-4#1', '6-6#1', '0-0#2', '1-1#1', '3-3#1', '5-5#1'])
})
