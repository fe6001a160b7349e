// Tests the controller's commands, their errors, and their persistence across restarts.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asNodeId } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { ResourceType } from './commands.ts'
import type { CreateTopicSpec } from './create-topics.ts'
import type { MetadataChange } from './metadata/metadata-image.ts'
import { partitionDirectoryName, logIdOf, OFFSETS_TOPIC } from './metadata/metadata-image.ts'
import { decodeMetadataRecord, encodeMetadataRecord } from './metadata/metadata-records.ts'
import { openController } from './testing/controller-double.ts'

const topic = (name: string, more: Partial<CreateTopicSpec> = {}): CreateTopicSpec => ({
  name,
  numPartitions: -1,
  replicationFactor: -1,
  assignments: [],
  configs: [],
  ...more,
})

type Rig = Awaited<ReturnType<typeof openController>>

async function create({ controller }: Rig, ...topics: CreateTopicSpec[]): Promise<string[]> {
  const results = await controller.createTopics(topics)
  return results.map(({ name, errorCode }) => `${name} ${errorName(errorCode)}`)
}

async function createOne(rig: Rig, more: Partial<CreateTopicSpec> & { name?: string }): Promise<string> {
  const [result] = await rig.controller.createTopics([topic(more.name ?? 'x', more)])
  assert.ok(result)
  return `${errorName(result.errorCode)}: ${result.errorMessage}`
}

test('a new cluster gets a permanent id', async () => {
  const first = await openController()
  assert.match(first.controller.image.clusterId, /^[A-Za-z0-9_][A-Za-z0-9_-]{21}$/)
  assert.equal(first.controller.controllerId, 1)
  const second = await openController({ log: first.log })
  assert.equal(second.controller.image.clusterId, first.controller.image.clusterId)
  assert.equal(second.controller.image.features.get('chronik.metadata'), 1)
})

test('topics are created with ids, partitions and configs, and survive a restart', async () => {
  const rig = await openController({ staticConfigs: { 'num.partitions': '3' } })
  const results = await rig.controller.createTopics([
    topic('a'),
    topic('b.c', { numPartitions: 2, replicationFactor: 1, configs: [{ name: 'retention.ms', value: '7' }] }),
    topic('d', {
      assignments: [
        { partitionIndex: 1, brokerIds: [1] },
        { partitionIndex: 0, brokerIds: [1] },
      ],
    }),
  ])
  assert.deepEqual(
    results.map((result) => [result.errorCode, result.numPartitions, result.replicationFactor]),
    [
      [0, 3, 1],
      [0, 2, 1],
      [0, 2, 1],
    ],
  )
  const again = await openController({ log: rig.log })
  const { image } = again.controller
  const plain = (one: typeof image) => [...one.topics.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1))
  assert.deepEqual(plain(image), plain(rig.controller.image))
  assert.equal(image.partitionCount, 7)
  const created = image.topics.get('b.c')
  assert.ok(created)
  assert.equal(created.id, results[1]?.topicId)
  assert.equal(image.topicsById.get(created.id), created)
  assert.deepEqual(created.partitions, [
    { index: 0, replicas: [1], directories: [''] },
    { index: 1, replicas: [1], directories: [''] },
  ])
  assert.equal(again.controller.topicConfigs(created)['retention.ms'], 7)
  assert.equal(logIdOf(created, 1), `${created.id}-1`)
  assert.equal(partitionDirectoryName(created, 1), 'b.c-1')
})

test('topic names that Kafka rejects, and names that collide, are rejected', async () => {
  const rig = await openController()
  for (const name of ['', '.', '..', 'a b', 'ä', 'a/b', 'x'.repeat(250)]) {
    assert.match(await createOne(rig, { name }), /^INVALID_TOPIC_EXCEPTION: Topic name is invalid/)
  }
  assert.match(await createOne(rig, { name: 'x'.repeat(249) }), /^NONE/)
  assert.deepEqual(await create(rig, topic('a.b'), topic('a_b'), topic('A.b')), [
    'a.b NONE',
    'a_b INVALID_TOPIC_EXCEPTION',
    'A.b NONE',
  ])
  assert.deepEqual(await create(rig, topic('a.b')), ['a.b TOPIC_ALREADY_EXISTS'])
  assert.deepEqual(await create(rig, topic('t'), topic('u'), topic('t')), [
    't INVALID_REQUEST',
    'u NONE',
    't INVALID_REQUEST',
  ])
  assert.match(await createOne(rig, { name: '__cluster_metadata' }), /^INVALID_REQUEST/)
  await rig.controller.deleteTopics([{ name: 'a.b' }])
  assert.deepEqual(await create(rig, topic('a_b')), ['a_b NONE'])
})

test('a request that one node cannot satisfy is rejected with the reason', async () => {
  const rig = await openController()
  assert.match(await createOne(rig, { replicationFactor: 3 }), /^INVALID_REPLICATION_FACTOR: .*3 time.*one node/)
  assert.match(await createOne(rig, { replicationFactor: 0 }), /^INVALID_REPLICATION_FACTOR/)
  assert.match(await createOne(rig, { numPartitions: 0 }), /^INVALID_PARTITIONS/)
  assert.match(await createOne(rig, { numPartitions: 2 ** 30 }), /^POLICY_VIOLATION.*chronik\.partitions\.max/)
  assert.match(
    await createOne(rig, { configs: [{ name: 'cleanup.policy', value: 'shred' }] }),
    /^INVALID_CONFIG: .*compact/,
  )
  assert.match(await createOne(rig, { configs: [{ name: 'no.such', value: '1' }] }), /^INVALID_CONFIG: Unknown/)
  assert.match(await createOne(rig, { configs: [{ name: 'retention.ms', value: null }] }), /^INVALID_CONFIG: Null/)
  const assigned = (partitionIndex: number, ...brokerIds: number[]) => ({ partitionIndex, brokerIds })
  assert.match(await createOne(rig, { assignments: [assigned(0, 2)] }), /^INVALID_REPLICA_ASSIGNMENT: .*broker 2/)
  assert.match(await createOne(rig, { assignments: [assigned(1, 1)] }), /^INVALID_REPLICA_ASSIGNMENT/)
  assert.match(await createOne(rig, { assignments: [assigned(0, 1, 1)] }), /^INVALID_REPLICA_ASSIGNMENT: .*twice/)
  assert.match(await createOne(rig, { assignments: [assigned(0)] }), /^INVALID_REPLICA_ASSIGNMENT: .*empty/)
  assert.match(await createOne(rig, { assignments: [assigned(0, 1)], numPartitions: 1 }), /^INVALID_REQUEST/)
  assert.equal(rig.controller.image.topics.size, 0)
})

test('the limits on topics and partitions are enforced, also within one request', async () => {
  const rig = await openController({ staticConfigs: { 'chronik.topics.max': '3', 'chronik.partitions.max': '5' } })
  assert.deepEqual(
    await create(
      rig,
      topic('a', { numPartitions: 3 }),
      topic('b', { numPartitions: 3 }),
      topic('c'),
      topic('d'),
      topic('e'),
    ),
    ['a NONE', 'b POLICY_VIOLATION', 'c NONE', 'd NONE', 'e POLICY_VIOLATION'],
  )
  const [grown] = await rig.controller.createPartitions([{ name: 'a', count: 4, assignments: null }])
  assert.equal(grown && errorName(grown.errorCode), 'POLICY_VIOLATION')
})

test('validateOnly returns the same result as a real request and changes nothing', async () => {
  const rig = await openController()
  const [result] = await rig.controller.createTopics([topic('a', { numPartitions: 4 })], { validateOnly: true })
  assert.deepEqual([result?.errorCode, result?.numPartitions, result?.topicId], [0, 4, ZERO_UUID])
  assert.equal(rig.controller.image.topics.size, 0)
})

test('topics are deleted by name or id, once', async () => {
  const rig = await openController()
  await create(rig, topic('a'), topic('b'), topic('c'))
  const id = rig.controller.image.topics.get('b')?.id ?? ''
  const cId = rig.controller.image.topics.get('c')?.id ?? ''
  const results = await rig.controller.deleteTopics([
    { name: 'a' },
    { id },
    { name: 'nope' },
    { id: 'AAAAAAAAAAAAAAAAAAAAAQ' },
    { name: 'c' },
    { id: cId },
  ])
  assert.deepEqual(
    results.map((result) => `${result.name} ${errorName(result.errorCode)}`),
    [
      'a NONE',
      'b NONE',
      'nope UNKNOWN_TOPIC_OR_PARTITION',
      'null UNKNOWN_TOPIC_ID',
      'c INVALID_REQUEST',
      'c INVALID_REQUEST',
    ],
  )
  assert.deepEqual([...rig.controller.image.topics.keys()], ['c'])
  await create(rig, topic('a'))
  assert.notEqual(rig.controller.image.topics.get('a')?.id, results[0]?.topicId)
})

test('partitions can be added but not removed', async () => {
  const rig = await openController()
  await create(rig, topic('a', { numPartitions: 2 }))
  const add = async (count: number, assignments: { brokerIds: number[] }[] | null = null) => {
    const [result] = await rig.controller.createPartitions([{ name: 'a', count, assignments }])
    return errorName(result?.errorCode ?? -1)
  }
  assert.equal(await add(2), 'INVALID_PARTITIONS')
  assert.equal(await add(1), 'INVALID_PARTITIONS')
  assert.equal(await add(4, [{ brokerIds: [1] }]), 'INVALID_REPLICA_ASSIGNMENT')
  assert.equal(await add(3, [{ brokerIds: [9] }]), 'INVALID_REPLICA_ASSIGNMENT')
  assert.equal(await add(4), 'NONE')
  assert.deepEqual(
    rig.controller.image.topics.get('a')?.partitions.map(({ index }) => index),
    [0, 1, 2, 3],
  )
})

test('producer ids are allocated in blocks and never reused, across restarts and leader changes', async () => {
  let rig = await openController()
  const blocks: number[] = []
  for (let i = 0; i < 3; i++) {
    const block = await rig.controller.allocateProducerIds()
    assert.deepEqual([block.errorCode, block.count], [0, 1000])
    blocks.push(block.first)
    rig = await openController({ log: rig.log })
  }
  rig.log.autoCommit = false
  const unsure = rig.controller.allocateProducerIds()
  rig.log.loseLeadership()
  assert.deepEqual([(await unsure).errorCode, (await unsure).first], [7, -1])
  rig.log.autoCommit = true
  rig.log.lead()
  await rig.time.settle()
  blocks.push((await rig.controller.allocateProducerIds()).first)
  for (let i = 1; i < blocks.length; i++) assert.ok(blocks[i]! > blocks[i - 1]! + 2000, 'each process leaps')
  assert.equal((await rig.controller.allocateProducerIds()).first, blocks[3]! + 1000)
})

test('topics are created on first use, internal ones with their own configs', async () => {
  const rig = await openController({ staticConfigs: { 'offsets.topic.num.partitions': '7' } })
  const both = await Promise.all([
    rig.controller.autoCreateTopics(['a', OFFSETS_TOPIC]),
    rig.controller.autoCreateTopics(['a', 'bad name']),
  ])
  assert.deepEqual(
    both.flat().map((result) => `${result.name} ${errorName(result.errorCode)}`),
    ['a NONE', `${OFFSETS_TOPIC} NONE`, 'a NONE', 'bad name INVALID_TOPIC_EXCEPTION'],
  )
  const internal = rig.controller.image.topics.get(OFFSETS_TOPIC)
  assert.ok(internal)
  assert.deepEqual([internal.isInternal, internal.partitions.length], [true, 7])
  assert.deepEqual(rig.controller.topicConfigs(internal)['cleanup.policy'], ['compact'])
  const resource = { resourceType: ResourceType.topic, resourceName: OFFSETS_TOPIC, configs: [] }
  assert.match((await rig.controller.alterConfigs([resource]))[0]?.errorMessage ?? '', /last value of every key/)
  assert.equal((await rig.controller.deleteTopics([{ name: OFFSETS_TOPIC }]))[0]?.errorCode, 42)
})

test('a broker registration is written only when it changes', async () => {
  const rig = await openController()
  const broker = {
    nodeId: asNodeId(1),
    directoryId: '',
    rack: null,
    raft: null,
    http: null,
    listeners: [{ name: 'PLAINTEXT', host: 'localhost', port: 9092, securityProtocol: 'PLAINTEXT' }],
  }
  await rig.controller.registerBroker(broker)
  const end = rig.log.logEnd
  assert.equal((await rig.controller.registerBroker({ ...broker })).errorCode, 0)
  assert.deepEqual(rig.log.logEnd, end)
  const emptied = await rig.controller.registerBroker({ ...broker, directoryId: 'another' })
  assert.equal(emptied.errorCode, 101)
  await rig.controller.registerBroker({ ...broker, rack: 'r' })
  assert.equal((await openController({ log: rig.log })).controller.image.brokers.get('1')?.rack, 'r')
})

test('listeners are notified of each change once, before the command resolves', async () => {
  const rig = await openController()
  const feed: string[] = []
  const names = (kind: string, topics: MetadataChange['topicsCreated']) =>
    topics.map(({ name, partitions }) => feed.push(`${kind} ${name} ${partitions.length}`))
  const stop = rig.controller.onChange((change) => {
    assert.equal(rig.controller.image, change.image)
    names('created', change.topicsCreated)
    names('deleted', change.topicsDeleted)
    names('changed', change.topicsChanged)
  })
  await create(rig, topic('a', { configs: [{ name: 'retention.ms', value: '1' }] }), topic('b'))
  await rig.controller.createPartitions([{ name: 'a', count: 3, assignments: null }])
  await rig.controller.deleteTopics([{ name: 'b' }])
  stop()
  await create(rig, topic('c'))
  assert.deepEqual(feed, ['created a 1', 'created b 1', 'changed a 3', 'deleted b 1'])
})

test('an unknown commit outcome is a timeout; a full disk and a lost leadership are definite errors', async () => {
  const rig = await openController()
  rig.log.refuseWith = 'storage-full'
  assert.match(await createOne(rig, {}), /^KAFKA_STORAGE_ERROR/)
  rig.log.refuseWith = undefined
  rig.log.autoCommit = false
  const pending = createOne(rig, {})
  await rig.time.settle()
  rig.log.loseLeadership()
  assert.match(await pending, /^REQUEST_TIMED_OUT/)
  assert.match(await createOne(rig, {}), /^NOT_CONTROLLER/)
  assert.equal(rig.controller.image.topics.size, 0)
})

test('every record type round-trips, and an unknown type is rejected', async () => {
  const text = fc.string({ maxLength: 20 })
  const id = fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => Buffer.from(bytes).toString('base64url'))
  const nodes = fc.array(fc.array(fc.nat(100).map(asNodeId), { maxLength: 3 }), { maxLength: 4 })
  const listener = fc.record({ name: text, host: text, port: fc.nat(65535), securityProtocol: text })
  const record = fc.oneof(
    fc.record({ type: fc.constant('cluster' as const), clusterId: text }),
    fc.record({
      type: fc.constant('broker' as const),
      broker: fc.record({
        nodeId: fc.nat(9).map(asNodeId),
        directoryId: text,
        rack: fc.option(text),
        raft: fc.option(text),
        http: fc.option(text),
        listeners: fc.array(listener, { maxLength: 2 }),
      }),
    }),
    fc.record({ type: fc.constant('topic' as const), id, name: text, isInternal: fc.boolean(), assignments: nodes }),
    fc.record({ type: fc.constant('partitions' as const), topicId: id, assignments: nodes }),
    fc.record({ type: fc.constant('topicDeleted' as const), topicId: id }),
    fc.record({ type: fc.constant('topicConfig' as const), topicId: id, name: text, value: fc.option(text) }),
    fc.record({ type: fc.constant('brokerConfig' as const), broker: text, name: text, value: fc.option(text) }),
    fc.record({ type: fc.constant('producerIds' as const), next: fc.maxSafeInteger() }),
    fc.record({ type: fc.constant('feature' as const), name: text, level: fc.nat(99) }),
    fc.record({ type: fc.constant('level' as const), level: fc.nat(SUPPORTED_FEATURE_LEVELS.max) }),
    fc.record({ type: fc.constant('draining' as const), nodeId: fc.nat(9).map(asNodeId), draining: fc.boolean() }),
  )
  await fc.assert(
    fc.property(record, (one) => {
      assert.deepEqual(decodeMetadataRecord(encodeMetadataRecord(one)), structuredClone(one))
    }),
  )
  const before = encodeMetadataRecord({
    type: 'broker',
    broker: { nodeId: asNodeId(7), directoryId: 'd', rack: 'r', listeners: [], raft: null, http: null },
  })
  // Build a record in the older format: version 0, without the last two address fields.
  const old = Uint8Array.from([...before.subarray(0, -3), before.at(-1)!])
  old[3] = 0
  assert.deepEqual(decodeMetadataRecord(old), decodeMetadataRecord(before))
  assert.throws(() => decodeMetadataRecord(Uint8Array.of(0, 99, 0, 0)), /later version/)
  assert.throws(() => decodeMetadataRecord(Uint8Array.of(0, 1, 0, 1, 0)), /version 1/)
})

test('a topic with more partitions than one record holds survives a restart', async () => {
  const rig = await openController({ staticConfigs: { 'chronik.partitions.max': '60000' } })
  assert.match(await createOne(rig, { name: 'wide', numPartitions: 25_000 }), /^NONE/)
  const [grown] = await rig.controller.createPartitions([{ name: 'wide', count: 50_001, assignments: null }])
  assert.equal(grown?.errorCode, 0)
  const { image } = (await openController({ log: rig.log })).controller
  assert.equal(image.partitionCount, 50_001)
  assert.equal(image.topics.get('wide')?.partitions.at(-1)?.index, 50_000)
})
