// Share partitions in whole nodes: the coordinator and the dead-letter topic on other nodes, failovers, transactions and quotas.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchOf, produce } from '../broker/testing/requests.ts'
import { ShareMember } from '../broker/testing/share-member.ts'
import { APIS } from '../protocol/apis.ts'
import { AcknowledgeType } from '../protocol/messages/share-acknowledge.ts'
import { SimCluster } from './testing/sim-cluster.ts'

const { ACCEPT, RELEASE, REJECT } = AcknowledgeType
const STATE = '__share_group_state'

/** Group `g` reads `jobs`, whose leader does not lead the state topic at first. */
async function queue(group: Readonly<Record<string, string>>) {
  const cluster = await SimCluster.start({
    config: {
      ...{ 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' },
      // A node that returns would take its leaderships back, and end the locks once more.
      'auto.leader.rebalance.enable': 'false',
      'share.coordinator.state.topic.num.partitions': '1',
      'share.coordinator.state.topic.prune.interval.ms': '500',
      'share.coordinator.snapshot.update.records.per.snapshot': '1',
    },
  })
  await cluster.create('jobs')
  const admin = await cluster.connect(1)
  const configs = Object.entries({ 'share.auto.offset.reset': 'earliest', ...group }).map(
    ([name, value]) => ({ name, value }),
  )
  await cluster.settle(
    admin.send(APIS.AlterConfigs, 2, {
      resources: [{ resourceType: 32, resourceName: 'g', configs }],
      validateOnly: false,
    }),
  )
  const coordinator = async (key: string, keyType: number) => {
    for (;;) {
      const { errorCode, nodeId } = await cluster.settle(
        admin.send(APIS.FindCoordinator, 3, { key, keyType }),
      )
      await cluster.pass(200)
      if (errorCode === 0) return cluster.connect(nodeId)
    }
  }
  const join = {
    groupId: 'g',
    memberId: 'm',
    memberEpoch: 0,
    rackId: null,
    subscribedTopicNames: ['jobs'],
  }
  assert.equal(
    (await cluster.settle((await coordinator('g', 0)).send(APIS.ShareGroupHeartbeat, 1, join)))
      .errorCode,
    0,
  )
  await cluster.pass(1000)
  const metadata = await cluster.settle(
    admin.send(APIS.Metadata, 12, { topics: [{ name: 'jobs' }], allowAutoTopicCreation: false }),
  )
  const connect = async () => {
    await cluster.until('jobs is led', () => cluster.up.includes(cluster.leaderOf('jobs') ?? -1))
    return cluster.connect(cluster.leaderOf('jobs')!)
  }
  const member = async (memberId: string) =>
    new ShareMember(await connect(), metadata.topics[0]!.topicId, memberId)
  const total = (name: string): number =>
    cluster.up.reduce((sum, id) => sum + cluster.node(id).metrics.sum(`chronik_share_${name}`), 0)
  return { cluster, admin, coordinator, connect, member, total }
}

test('acceptances, back-offs and owed dead letters survive the coordinator and the leader', async () => {
  const { cluster, connect, member, total } = await queue({
    ...{
      'errors.deadletterqueue.topic.name': 'dlq.jobs',
      'chronik.share.retry.backoff.ms': '10000',
    },
    'share.record.lock.duration.ms': '15000',
  })
  const [leader, coordinator] = [cluster.leaderOf('jobs')!, cluster.leaderOf(STATE)!]
  assert.notEqual(leader, coordinator)
  await cluster.settle(produce(await connect(), 'jobs', batchOf(['a', 'b', 'c', 'd', 'e'])))
  const one = await member('one')
  assert.equal(await cluster.settle(one.acquire()), '0-4#1')
  cluster.kill(coordinator)
  for (const [offset, type] of [ACCEPT, RELEASE, REJECT, ACCEPT].entries()) {
    assert.equal(await cluster.settle(one.acknowledge([[offset, offset, type]])), 'NONE')
  }
  await cluster.pass(1000)
  await cluster.boot(coordinator)
  await cluster.pass(1000)
  cluster.kill(leader)
  const two = await member('two')
  assert.equal(await cluster.settle(two.acquire()), '4-4#1')
  assert.equal(total('awaiting_dead_letter_records'), 1)
  await cluster.boot(leader)
  await cluster.create('dlq.jobs', {
    assignments: [[leader]],
    configs: { 'errors.deadletterqueue.group.enable': 'true' },
  })
  assert.equal(
    await cluster.settle(two.acquire({ maxWaitMs: 10_000, acks: [[4, 4, ACCEPT]] })),
    '1-1#2',
  )
  await cluster.until(
    'the dead letter is committed',
    () => total('dead_lettered_records_total') === 1,
  )
  assert.deepEqual([total('lag_records'), total('in_flight_records')], [1, 1])
  await cluster.until('the lock has expired', () => total('in_flight_records') === 0, 15_100)
})

test('`read_committed` waits for a transaction and skips it if aborted; a throttled fetch locks nothing', async () => {
  const { cluster, admin, coordinator, connect, member, total } = await queue({
    'share.isolation.level': 'read_committed',
  })
  const transactions = await coordinator('t', 1)
  const init = { transactionalId: 't', transactionTimeoutMs: 60_000 }
  const { producerId, producerEpoch } = await cluster.settle(
    transactions.send(APIS.InitProducerId, 4, init),
  )
  const producer = await connect()
  const records = batchOf(['aborted'], {
    transactional: true,
    producer: { producerId, producerEpoch, baseSequence: 0 },
  })
  const topicData = [{ name: 'jobs', partitionData: [{ index: 0, records }] }]
  await cluster.settle(
    producer.send(APIS.Produce, 12, { transactionalId: 't', acks: -1, timeoutMs: 5000, topicData }),
  )
  await cluster.settle(produce(producer, 'jobs', batchOf(['plain'])))
  const one = await member('one')
  assert.equal(await cluster.settle(one.acquire({ maxWaitMs: 200 })), '')
  const waiting = one.fetch()
  await cluster.settle(
    transactions.send(APIS.EndTxn, 5, {
      transactionalId: 't',
      producerId,
      producerEpoch,
      committed: false,
    }),
  )
  assert.partialDeepStrictEqual(await cluster.settle(waiting), {
    acquired: '1-1#1',
    values: ['plain'],
  })
  await cluster.settle(one.acknowledge([[1, 1, ACCEPT]]))
  assert.equal(total('lag_records'), 0)

  const entity = [{ entityType: 'client-id', entityName: 'test' }]
  const entries = [{ entity, ops: [{ key: 'consumer_byte_rate', value: 1000, remove: false }] }]
  await cluster.settle(admin.send(APIS.AlterClientQuotas, 1, { entries, validateOnly: false }))
  for (let i = 0; i < 3; i++)
    await cluster.settle(produce(producer, 'jobs', batchOf(['x'.repeat(8000)])))
  const throttled = await cluster.settle(one.fetch())
  assert.deepEqual(
    [throttled.acquired, throttled.throttleTimeMs > 0, total('in_flight_records')],
    ['3-3#1', true, 1],
  )
})
