// Tests what the broker does for a topic that is ordered by key, whichever client consumes it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { describeTopics, increasePartitionCount } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { ShareMember } from '#kafka/broker/testing/share-member.ts'
import { dumpLog, LinkedClusters, writeBatch } from '#node/server/testing/linked.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { TopicPlanner } from '#side-processes/link/metadata/topic-planner.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'

const { ACCEPT } = AcknowledgeType
const ORDERED = { 'chronik.share.ordering': 'key' }
const JOBS = { topic: 'jobs', partition: 0 }
type Texts = Readonly<Record<string, string | null>>

function toolsOf(cluster: SimCluster) {
  const client = cluster.client()
  const producer = new Producer(client, { codec: 'gzip' })
  const send = (topic: string, key: string, texts: Readonly<Record<string, string>> = {}) => {
    const headers = Object.entries(texts).map(([name, text]) => ({ key: Buffer.from(name), value: Buffer.from(text) }))
    return producer.send({ topic, partition: 0, key: Buffer.from(key), value: Buffer.from(key), headers })
  }
  return {
    cluster,
    client,
    send,
    add: (keys: string) => cluster.settle(Promise.all(Array.from(keys, (key) => send('jobs', key)))),
    alter: (texts: Texts, name = 'jobs') => cluster.settle(alterConfig(client, { type: 'topic', name }, texts)),
    async member(id: string) {
      const [topic] = await cluster.settle(describeTopics(client, ['jobs']))
      return new ShareMember(await cluster.connect(cluster.leaderOf('jobs')!), topic!.topicId, id)
    },
  }
}

async function ordered({ nodes = 1, config = {} } = {}) {
  const cluster = await SimCluster.start({ nodes, config: { ...SMALL_INTERNAL_TOPICS, ...config } })
  await cluster.create('jobs', { configs: ORDERED })
  const tools = toolsOf(cluster)
  await cluster.settle(resetShareOffsets(tools.client, 'g', [{ ...JOBS, offset: 0 }]))
  return tools
}

test("the fetch that acknowledges a head gets its successor without the writer's linger, also if it defers", async () => {
  const { cluster, add, member } = await ordered({ nodes: 3 })
  await add('a'.repeat(21))
  const one = await member('one')
  assert.equal(await cluster.settle(one.acquire()), '0-0#1')
  const beganMs = cluster.simulation.nowMs
  for (let offset = 0; offset < 20; offset++) {
    const fetched = one.fetch({ acks: [[offset, offset, ACCEPT]], mayDeferAcknowledgements: offset % 2 === 0 })
    assert.equal((await cluster.settle(fetched)).acquired, `${offset + 1}-${offset + 1}#1`)
  }
  assert.ok(cluster.simulation.nowMs - beganMs < 10 * 50, `${cluster.simulation.nowMs - beganMs} ms`)
})

test('the config takes effect while consumers run, and they keep their locks', async () => {
  const { cluster, add, alter, member } = await ordered()
  await add('aab')
  const one = await member('one')
  assert.equal(await cluster.settle(one.acquire()), '0-0#1 2-2#1')
  await alter({ 'chronik.share.ordering': null })
  assert.equal(await cluster.settle(one.acquire()), '1-1#1')
  await alter(ORDERED)
  await add('ac')
  assert.equal(await cluster.settle(one.acquire({ acks: [[0, 0, ACCEPT]] })), '4-4#1')
  assert.equal(await cluster.settle(one.acquire({ acks: [[1, 2, ACCEPT]] })), '3-3#1')
  assert.equal(await cluster.settle(one.acknowledge([[0, 0, ACCEPT]])), 'INVALID_RECORD_STATE')
})

test('an ordered topic is never compacted, and gets no further partitions', async () => {
  const { cluster, client, alter } = await ordered({ config: { 'log.cleanup.policy': 'compact,delete' } })
  const keyless = new Producer(client, {}).send({
    ...JOBS,
    key: null,
    value: Buffer.from('a compacted topic would refuse it'),
  })
  await cluster.settle(keyless)
  await assert.rejects(alter({ 'cleanup.policy': 'compact' }), /needs cleanup.policy=delete/)
  await cluster.create('table')
  await assert.rejects(alter(ORDERED, 'table'), /needs cleanup.policy=delete/)
  await alter({ ...ORDERED, 'cleanup.policy': 'delete' }, 'table')
  const grow = () => cluster.settle(increasePartitionCount(client, 'table', 2))
  await assert.rejects(grow(), /keys would move/)
  await alter({ 'chronik.share.ordering': 'none' }, 'table')
  await grow()
})

test('a link copies an ordered topic despite a compacting default, and follows its added partitions', async () => {
  const pair = await LinkedClusters.start({ config: { 'log.cleanup.policy': 'compact' } })
  const { source, from, to, settle } = pair
  const planner = new TopicPlanner({ source: from, destination: to })
  const linkForAWhile = async (): Promise<void> => {
    const { run, ended } = pair.link({ planTopics: (topics) => planner.plan(topics) })
    await source.pass(3_000)
    run.stop()
    await settle(ended)
  }
  const alter = (texts: Texts) => settle(alterConfig(from, { type: 'topic', name: 'jobs' }, texts))
  await source.create('jobs', { configs: ORDERED })
  await linkForAWhile()
  assert.equal((await settle(describeTopics(to, ['jobs'])))[0]!.partitions.length, 1)
  await alter({ 'chronik.share.ordering': null, 'cleanup.policy': 'delete' })
  await settle(increasePartitionCount(from, 'jobs', 2))
  await alter(ORDERED)
  await settle(writeBatch(from, { ...JOBS, partition: 1 }, ['x']))
  await linkForAWhile()
  assert.deepEqual(await pair.problems(), [])
  assert.equal((await settle(dumpLog(to, { ...JOBS, partition: 1 }))).end, 1)
})

test('a unique job with a key needs a time', async () => {
  const { cluster, send } = await ordered()
  await cluster.create('jobs-scheduled', {
    configs: { 'cleanup.policy': 'compact', 'chronik.schedule.target.topic': 'jobs' },
  })
  const schedule = (id: string, texts: Record<string, string>) => cluster.settle(send('jobs-scheduled', id, texts))
  const keyed = { 'chronik-target-key': 'a' }
  for (const name of ['chronik-deduplication-job-id', 'chronik-deduplication-id']) {
    await assert.rejects(schedule('x', { ...keyed, [name]: 'one' }), /a later job could overtake/)
    await schedule(`${name} without a key`, { [name]: 'two' })
    await schedule(name, { ...keyed, [name]: 'three', 'chronik-deliver-at': '2026-06-01T00:00:00Z' })
  }
})
