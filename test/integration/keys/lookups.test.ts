// What a lookup of a key answers, in a simulated cluster: with several partitions, transactions, ACLs, quotas and older nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls } from '#clients/client/admin/acls.ts'
import { increasePartitionCount } from '#clients/client/admin/topics.ts'
import { TopicKeyReader } from '#clients/keys/key-reader.ts'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { ACL_OPERATIONS, ACL_RESOURCES, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { RECORD_KEY_INDEX } from '#kafka/key-index/ports.ts'
import type { RecordCursor } from '#foundation/records/record-cursor.ts'
import { SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'
import { initTransactionalProducer, SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { INDEXED, KeyedTopic, lowerIndexLimits, numberedKeys } from './keyed-topic.ts'

async function open({
  partitions = 1,
  ...options
}: SimClusterOptions & { partitions?: number } = {}): Promise<KeyedTopic> {
  const sim = await SimCluster.start({ nodes: 1, ...options, config: { ...SMALL_INTERNAL_TOPICS, ...options.config } })
  await sim.create('t', { partitions, configs: INDEXED })
  return new KeyedTopic(sim)
}

const WITH_ACLS = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'allow.everyone.if.no.acl.found': 'true' }

/** The first ACL on the topic takes all other permissions away. */
function allow(topic: KeyedTopic, operation: string) {
  const pattern = { resourceType: ACL_RESOURCES['topic']!, resourceName: 't', patternType: PatternType.literal }
  const rule = {
    principal: 'User:ANONYMOUS',
    host: '*',
    operation: ACL_OPERATIONS[operation]!,
    permission: Permission.allow,
  }
  return topic.sim.settle(addAcls(topic.client, [{ ...pattern, ...rule }]))
}

test('the latest record is found with every codec, in any partition, and after partitions were added', async (context) => {
  lowerIndexLimits(context)
  const topic = await open({ nodes: 3, partitions: 3 })
  for (const [i, codec] of CODECS.entries()) {
    await topic.write(numberedKeys(30, codec), { codec, partition: i % 3 })
    assert.deepEqual(await topic.getAll(30), numberedKeys(30, codec))
  }
  const long = 'é'.repeat(5_000)
  await topic.write(
    [
      ['', 'empty key'],
      [long, 'long key'],
      ['k1', null],
      ['k2', ''],
    ],
    { partition: 2 },
  )
  assert.deepEqual(
    [await topic.get(''), await topic.get(long), await topic.get('k1'), await topic.get('k2'), await topic.get('k\0')],
    ['empty key', 'long key', null, '', undefined],
  )
  assert.equal(await topic.get('k1', { partition: 0 }), `${CODECS[3]}1`)
  const home = partitionOfKey(Buffer.from('hashed'), 3)
  await topic.write([['hashed', 'at home']], { partition: home })
  await topic.write([['hashed', 'elsewhere']], { partition: (home + 1) % 3 })
  assert.deepEqual(
    [await topic.get('hashed', { partition: 'murmur2' }), await topic.get('hashed')],
    ['at home', 'elsewhere'],
  )

  // The reader's cached metadata lacks the new partition.
  const other = topic.sim.client(topic.sim.simulation.host('other').boot())
  await topic.sim.settle(increasePartitionCount(other, 't', 4))
  await topic.sim.pass(2_000)
  await new KeyedTopic(topic.sim, other).write([['k3', 'moved']], { partition: 3 })
  assert.equal(topic.client.topic('t')?.partitions.length, 3)
  assert.equal(await topic.get('k3'), 'moved')
  await assert.rejects(topic.get('k3', { partition: 4 }), /it has no partition 4/)
})

test('a partition without a leader fails the lookup, and is not taken to lack the key', async () => {
  const sim = await SimCluster.start()
  await sim.create('t', { assignments: [[1], [2]], configs: INDEXED })
  const topic = new KeyedTopic(sim)
  await topic.write([['k', 'old']])
  await topic.write([['k', 'new']], { partition: 1 })
  sim.kill(2)
  await assert.rejects(topic.get('k', { timeoutMs: 2_000 }))
  assert.equal(await topic.get('k', { partition: 0 }), 'old')
})

test('a lookup waits for an open transaction only if its key is behind it, up to the limit on such keys', async (context) => {
  lowerIndexLimits(context, { unstableKeys: 16 })
  const topic = await open()
  const { sim } = topic
  await topic.write([
    ['held', 'before'],
    ['free', 'before'],
  ])
  const producer = await sim.settle(initTransactionalProducer(topic.client, 'x'))
  const send = async (value: string): Promise<void> => {
    await producer.begin()
    await producer.send({ topic: 't', partition: 0, key: Buffer.from('held'), value: Buffer.from(value) })
  }
  await sim.settle(send('aborted'))
  const waiting = Array.from({ length: 40 }, () => topic.lookUp('held'))
  await sim.pass(500)
  const startMs = sim.simulation.nowMs
  assert.deepEqual([await topic.get('free'), await topic.get('held', { allowsStale: true })], ['before', 'before'])
  assert.ok(sim.simulation.nowMs - startMs < 100, 'the waiting lookups hold up no other')
  await sim.settle(producer.abort())
  assert.deepEqual(new Set(await sim.settle(Promise.all(waiting))), new Set(['before']))

  await sim.settle(send('committed'))
  const refusal = { error: 'UNSTABLE_OFFSET_COMMIT', message: /a transaction is open since offset 4/ }
  const timedOut = Array.from({ length: 100 }, () =>
    assert.rejects(topic.lookUp('held', { timeoutMs: 1_000 }), refusal),
  )
  await sim.settle(Promise.all(timedOut), 2_500)
  await topic.write(numberedKeys(15, 'v'))
  assert.equal(await topic.get('free'), 'before')
  await topic.write(numberedKeys(16, 'v'))
  await assert.rejects(topic.get('free', { timeoutMs: 300 }), refusal)
  assert.equal(await sim.settle(producer.commit().then(() => topic.lookUp('held'))), 'committed')
})

test('an index may take its keys from any part of a record', async (context) => {
  lowerIndexLimits(context)
  context.mock.method(RECORD_KEY_INDEX, 'keysOf', ({ bytes, valueAt, valueBytes }: RecordCursor) =>
    valueBytes < 2 ? [] : [bytes.subarray(valueAt + 1, valueAt + valueBytes)],
  )
  const topic = await open()
  await topic.write([...numberedKeys(20, 'a'), ['k', 'b3'], ['k', '']])
  assert.deepEqual([await topic.get('2'), await topic.get('3'), await topic.get('k2')], ['a2', 'b3', undefined])
})

test("a lookup needs the Read ACL, and counts towards the client's fetch quota", async () => {
  const topic = await open({ config: WITH_ACLS })
  const { sim } = topic
  await topic.write([['k', 'x'.repeat(50_000)]], { codec: 'none' })
  await allow(topic, 'describe')
  for (const key of ['k', 'absent']) await assert.rejects(topic.get(key), { error: 'TOPIC_AUTHORIZATION_FAILED' })
  await allow(topic, 'read')
  const entity = [{ entityType: 'user', entityName: 'ANONYMOUS' }]
  const entries = [{ entity, ops: [{ key: 'consumer_byte_rate', value: 100_000, remove: false }] }]
  await sim.settle((await sim.connect(1)).send(APIS.AlterClientQuotas, 1, { entries, validateOnly: false }))
  const startMs = sim.simulation.nowMs
  for (let i = 0; i < 60; i++) assert.equal((await topic.get('k'))?.length, 50_000)
  assert.ok(sim.simulation.nowMs - startMs > 15_000, `3 MB took ${sim.simulation.nowMs - startMs} ms`)
})

test('a lookup whose ACL is removed while it waits gets no record', async () => {
  const topic = await open({ config: WITH_ACLS })
  const { sim } = topic
  const producer = await sim.settle(initTransactionalProducer(topic.client, 'x'))
  await sim.settle(producer.begin())
  await sim.settle(producer.send({ topic: 't', partition: 0, key: Buffer.from('k'), value: Buffer.from('v') }))
  const refused = assert.rejects(topic.lookUp('k'), { error: 'TOPIC_AUTHORIZATION_FAILED' })
  await sim.pass(500)
  await allow(topic, 'write')
  await sim.settle(Promise.all([producer.commit(), refused]))
})

test('the config is refused until the upgrade is finalized, and an earlier version is not asked', async () => {
  const sim = SimCluster.off({ nodes: 1 })
  sim.levels.set(1, { min: FeatureLevel.QUIET_PEERS, max: FeatureLevel.KEYS_AND_JOBS - 1 })
  await sim.boot(1)
  await sim.create('t')
  const topic = new KeyedTopic(sim)
  await assert.rejects(topic.configure(INDEXED), /needs chronik.version 38/)
  await assert.rejects(topic.get('k'), /runs an earlier version/)
})

test('chronik/keys decodes values, and names each failure', async () => {
  const topic = await open()
  const { sim } = topic
  await sim.create('plain')
  await topic.write(
    [
      ['a', '{"n":1}'],
      ['text', 'no JSON'],
      ['gone', '1'],
      ['gone', null],
      ['#7', '7'],
    ],
    { timestampMs: 5 },
  )
  const env = sim.simulation.host('app').boot()
  const readerOf = (name: string, options = {}) =>
    new TopicKeyReader(env, name, { bootstrap: 'node-1:9092', ...options })
  const reader = readerOf('t')
  assert.deepEqual(await sim.settle(reader.get('a')), {
    value: { n: 1 },
    partition: 0,
    offset: 0,
    timestamp: 5,
    headers: [],
  })
  assert.deepEqual(await sim.settle(Promise.all([reader.get('gone'), reader.get(Uint8Array.of(1))])), [
    undefined,
    undefined,
  ])
  assert.equal((await sim.settle(readerOf('t', { encoding: 'text' }).get('text')))?.value, 'no JSON')
  const keySerializer = { serialize: (_topic: string, id: number) => Buffer.from(`#${id}`) }
  const deserializer = { deserialize: (name: string, value: Buffer) => `${name} ${value}` }
  assert.equal((await sim.settle(readerOf('t', { keySerializer, deserializer }).get(7)))?.value, 't 7')
  await assert.rejects(sim.settle(reader.get('text')), { code: 'undecodable', message: /offset 1 of t-0 is not JSON/ })
  await assert.rejects(sim.settle(readerOf('plain').get('a')), { code: 'refused', message: /chronik.key.index=true/ })
  await assert.rejects(sim.settle(readerOf('missing').get('a'), 100), { code: 'refused' })
  for (const call of [() => reader.get(7), () => reader.get('\ud800'), () => reader.get('a', { partition: -1 })])
    await assert.rejects(call, TypeError)
  assert.throws(() => readerOf('t', { partitioner: 'crc32' }), /'murmur2'/)
  sim.kill(1)
  await assert.rejects(sim.settle(reader.get('a'), 12_000), { code: 'unavailable' })
  await reader.close()
  await assert.rejects(sim.settle(reader.get('a')), { code: 'closed' })
})
