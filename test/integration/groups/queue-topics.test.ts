// Tests what the broker does for a queue's consumers, whichever client they use: its defaults, retention, retry options, and locks
// that outlive their leader.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ShareMember } from '#kafka/broker/testing/share-member.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { deadLetterTopicsOf } from '#clients/client/redrive/dead-letter-topics.ts'
import { findShareOffsets, resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { TopicPlanner } from '#side-processes/link/metadata/topic-planner.ts'
import { failover } from '#side-processes/link/promotion.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { BackedUpCluster } from '#node/server/testing/backed-up.ts'
import { LinkedClusters } from '#node/server/testing/linked.ts'
import { copyBackupStore, newRestoreRun } from '#node/server/testing/restored.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'

const { ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType
const QUEUE = { 'chronik.queue.enable': 'true' }
const JOBS = { topic: 'jobs', partition: 0 }
const config = {
  ...SMALL_INTERNAL_TOPICS,
  'auto.leader.rebalance.enable': 'false',
  'log.retention.check.interval.ms': '500',
}
type Texts = Readonly<Record<string, string>>

function toolsOf(cluster: SimCluster) {
  const client = cluster.client(cluster.simulation.host(`tools-${cluster.host(1).name}`).boot())
  const producer = new Producer(client, { codec: 'gzip' })
  const send = (texts: Texts) => {
    const headers = Object.entries(texts).map(([key, value]) => ({ key: Buffer.from(key), value: Buffer.from(value) }))
    return producer.send({ ...JOBS, key: null, value: Buffer.from('job'), headers })
  }
  return {
    client,
    add: (...jobs: Texts[]) => cluster.settle(Promise.all(jobs.map(send))),
    alter: (type: 'topic' | 'group', name: string, texts: Texts) =>
      cluster.settle(alterConfig(client, { type, name }, texts)),
    /** Gives the group state without a start offset, as its first member would. */
    subscribe: (group: string) => cluster.settle(resetShareOffsets(client, group, [{ ...JOBS, offset: -1 }])),
    async member(id: string, group = 'g') {
      const [topic] = await cluster.settle(describeTopics(client, ['jobs']))
      return new ShareMember(await cluster.connect(cluster.leaderOf('jobs')!), topic!.topicId, id, group)
    },
    async logStart() {
      await cluster.pass(1500)
      return (await cluster.settle(findOffsets(client, [{ ...JOBS, at: 'beginning' }])))[0]!.offset
    },
  }
}

async function queue(configs: Texts = {}, started = SimCluster.start({ nodes: 1, config })) {
  const cluster = await started
  await cluster.create('jobs', { configs: { ...QUEUE, ...configs } })
  return { cluster, ...toolsOf(cluster) }
}

test('retention deletes a job only after every group has finished it, and keeps one that all have skipped', async () => {
  const { cluster, client, add, alter, subscribe, member, logStart } = await queue({ 'retention.ms': '1' })
  await add({}, {}, { 'chronik-backoff': 'fixed:86400000' }, {})
  assert.equal(await logStart(), 0)
  await alter('group', 'late', {
    'share.auto.offset.reset': 'latest',
    'chronik.share.dead.letter.topics': 'jobs:dlq.b',
  })
  await subscribe('late')
  assert.equal(await cluster.settle((await member('l', 'late')).acquire({ maxWaitMs: 200 })), '')
  assert.equal(await logStart(), 0)
  await subscribe('g')
  const one = await member('one')
  assert.equal(await cluster.settle(one.acquire()), '0-3#1')
  assert.equal(await cluster.settle(one.acknowledge([[0, 3, ACCEPT, REJECT, RELEASE, ACCEPT]])), 'NONE')
  assert.equal(await logStart(), 2)
  assert.partialDeepStrictEqual(await cluster.settle(findShareOffsets(client, 'g')), [{ lag: 1, retrying: 1 }])
  const topics = await cluster.settle(Promise.all(['g', 'late'].map((group) => deadLetterTopicsOf(client, group))))
  assert.deepEqual(topics, [['dlq.jobs'], ['dlq.b']])
})

test('retention keeps a failed job whose dead letter has no copy, also after a reset', async () => {
  const { cluster, client, add, alter, subscribe, member, logStart } = await queue({ 'retention.ms': '1' })
  await alter('group', 'g', { 'errors.deadletterqueue.copy.record.enable': 'false' })
  await add({})
  await subscribe('g')
  const one = await member('one')
  await cluster.settle(one.acquire())
  await cluster.settle(one.acknowledge([[0, 0, REJECT]]))
  assert.equal(await logStart(), 0)
  assert.equal(cluster.node(1).metrics.sum('chronik_share_dead_lettered_records_total'), 1)
  await cluster.settle(resetShareOffsets(client, 'g', [{ ...JOBS, offset: 1 }]))
  assert.equal(await logStart(), 0)
})

test("a job's options win over its worker's, and bad ones are refused", async () => {
  const { cluster, add, alter, subscribe, member } = await queue()
  await add({ 'chronik-attempts': '1' }, {}, { 'chronik-attempts': '3' })
  await subscribe('g')
  const one = await member('one')
  const options = { attempts: 2, backoff: '0', maxWaitMs: 200 }
  await cluster.settle(one.acquire(options))
  assert.equal(await cluster.settle(one.acquire({ ...options, acks: [[0, 2, RELEASE]] })), '1-1#2 2-2#2')
  assert.equal(await cluster.settle(one.acquire({ ...options, acks: [[1, 2, RELEASE]] })), '2-2#3')
  assert.equal((await cluster.settle(one.fetch({ backoff: 'soon' }))).error, 'INVALID_REQUEST')
  await add({ 'chronik-attempts': '1000', 'chronik-backoff': 'exponential:2592000000:1' })
  await add({ 'chronik-attempts': 'many', '__dlq.errors.topic': 'older' })
  await assert.rejects(add({ 'chronik-attempts': '1001' }), /from 1 to 1000/)
  await assert.rejects(add({ 'chronik-backoff': 'fixed:2592000001' }), /30 days/)
  await assert.rejects(alter('topic', 'jobs', { 'cleanup.policy': 'compact' }), /would remove waiting jobs/)
  await assert.rejects(alter('topic', 'jobs', { 'chronik.queue.dead.letter.topic': 'x' }), /must start with 'dlq.'/)
  await assert.rejects(alter('group', 'g', { 'chronik.share.dead.letter.topics': 'jobs:x' }), /must start with 'dlq.'/)
})

test('locks survive a leader move for every client, and a restart for one that claims them', async () => {
  const { cluster, add, subscribe, member } = await queue({}, SimCluster.start({ config }))
  await add({}, {}, {})
  await subscribe('g')
  const [java, other, worker] = [await member('java'), await member('other'), await member('worker')]
  for (const one of [java, other, worker]) await cluster.settle(one.acquire({ maxRecords: 1, shareAcquireMode: 1 }))
  const to = (cluster.leaderOf('jobs')! % 3) + 1
  await cluster.settle(cluster.node(1).admin.transferLeader({ ...JOBS, to }))
  assert.equal(await cluster.settle((await member('idle')).acquire({ maxWaitMs: 300 })), '')
  assert.equal(await cluster.settle(java.acknowledge([[0, 0, ACCEPT]])), 'NONE', 'forwarded')
  assert.equal(
    await cluster.settle((await member('other')).acquire({ maxWaitMs: 300 })),
    '',
    'kept although it fetches ahead',
  )
  await cluster.stop(to)
  const again = await member('worker')
  assert.equal(await cluster.settle(again.acquire({ keepsLocks: true, maxWaitMs: 300 })), '')
  assert.equal(await cluster.settle(again.acknowledge([[2, 2, RENEW]], { isRenewAck: true })), 'NONE')
})

test('a single node keeps its locks across a restart', async () => {
  const { cluster, add, subscribe, member } = await queue()
  await add({})
  await subscribe('g')
  await cluster.settle((await member('one')).acquire())
  await cluster.stop(1)
  await cluster.boot(1)
  const one = await member('one')
  await cluster.settle(one.fetch({ keepsLocks: true, maxRecords: 0, topics: [] }))
  assert.equal(await cluster.settle(one.acknowledge([[0, 0, ACCEPT]])), 'NONE')
})

test('a retry keeps its time and count after a restore and a failover, and the finished jobs behind it stay finished', async () => {
  const pair = await LinkedClusters.start()
  const { cluster, add, subscribe, member } = await queue(
    { 'chronik.queue.attempts': '7' },
    Promise.resolve(pair.source),
  )
  const world = await BackedUpCluster.of(cluster)
  await add({ 'chronik-backoff': 'fixed:30000' }, {}, {})
  await subscribe('g')
  const one = await member('one')
  await cluster.settle(one.acquire())
  const includesTopic = (name: string): boolean => name === 'jobs'
  const planner = new TopicPlanner(pair.process())
  const { host } = pair.link({ includesTopic, planTopics: (topics) => planner.plan(topics) })
  await cluster.pass(3000)
  await cluster.settle(one.acknowledge([[0, 1, RELEASE, ACCEPT]]))
  await cluster.pass(4000)
  host.kill()
  await cluster.settle(world.backup().once(), 60_000)
  const store = await copyBackupStore(world)
  await pair.settle(failover(pair.process()))
  const restored = await SimCluster.start({ nodes: 1, config, seed: 2 })
  const run = await newRestoreRun(restored, store)
  await restored.settle(run.run(await restored.settle(run.plan())), 60_000)
  for (const copy of [pair.destination, restored]) {
    const tools = toolsOf(copy)
    const two = await tools.member('two')
    assert.deepEqual(await copy.settle(deadLetterTopicsOf(tools.client, 'g')), ['dlq.jobs'], 'still a queue')
    assert.equal(await copy.settle(two.acquire()), '2-2#1')
    assert.equal(await copy.settle(two.acquire({ acks: [[2, 2, ACCEPT]], maxWaitMs: 31_000 }), 40_000), '0-0#2')
  }
})
