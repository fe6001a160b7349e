// What a request waits for holds up its connection, so slow partitions and a slow controller delay it only briefly (decision 0163).

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { AWAITED_MS } from '#kafka/partition/producers/missing-batches.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { CONTROLLER_WAIT_MS_MAX } from './controller-waits.ts'
import { CREATING_TOPICS_MAX, CREATING_TOPICS_WITHOUT_CONTROLLER_MAX } from './handlers/auto-topic-creation.ts'
import { LOAD_WAIT_MS_MAX } from './load-waits.ts'
import { EARLY_BATCHES_MAX } from './produce/early-batches.ts'
import { RecordingAuthorizer } from './testing/access-rig.ts'
import { batchOf, fetchValues, openBrokerRigForTest, produce } from './testing/requests.ts'
import type { RigOptions } from './testing/rig.ts'

/** The clock moves only when the test moves it, so a request that waits unexpectedly never gets its response. */
async function start(t: TestContext, options: RigOptions = {}) {
  const time = new FakeClock()
  const rig = await openBrokerRigForTest(t, { time, ...options })
  await rig.createTopic('healthy')
  const client = await rig.connect()
  const write = async (batches: Record<string, Uint8Array>) => {
    const topicData = Object.entries(batches).map(([name, records]) => ({
      name,
      partitionData: [{ index: 0, records }],
    }))
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    const { responses } = await client.send(APIS.Produce, 9, request)
    return responses.map(({ partitionResponses }) => errorName(partitionResponses[0]!.errorCode))
  }
  return { time, rig, client, write }
}

test('a partition that loads its producer state delays only the first idempotent batch, and keeps the order', async (t) => {
  const { time, rig, client, write } = await start(t)
  await rig.createTopic('slow')
  const { producers } = rig.broker.partitions.get('slow', 0)!
  const load = Promise.withResolvers<void>()
  const isLoaded = t.mock.getter(producers, 'isLoaded', () => false)
  const settled = t.mock.method(producers, 'settled', () => load.promise)
  assert.equal((await produce(client, 'slow', batchOf(['plain']))).errorCode, 0)

  const idempotent = (baseSequence: number) => ({
    slow: batchOf([`s${baseSequence}`], { producer: { producerId: 7, producerEpoch: 0, baseSequence } }),
    healthy: batchOf(['h']),
  })
  const first = write(idempotent(0))
  await eventually(() => settled.mock.callCount() > 0)
  await time.advance(LOAD_WAIT_MS_MAX + 100)
  assert.deepEqual(await first, ['NOT_LEADER_OR_FOLLOWER', 'NONE'])
  assert.deepEqual(await write(idempotent(1)), ['NOT_LEADER_OR_FOLLOWER', 'NONE'])

  isLoaded.mock.restore()
  load.resolve()
  assert.deepEqual(await write(idempotent(2)), ['NOT_LEADER_OR_FOLLOWER', 'NONE'])
  for (const sequence of [0, 1, 2]) assert.deepEqual(await write(idempotent(sequence)), ['NONE', 'NONE'])
  assert.deepEqual(await fetchValues(client, 'slow', 0), ['0:plain', '1:s0', '2:s1', '3:s2'])
})

test('a partition that does not open delays only the first request', async (t) => {
  const { time, rig, write } = await start(t)
  const disk = Promise.withResolvers<void>()
  rig.host.opening = disk.promise
  await rig.controller.autoCreateTopics(['slow'])
  const whenOpen = t.mock.method(rig.broker.partitions, 'whenOpen')
  const batches = () => ({ slow: batchOf(['s']), healthy: batchOf(['h']) })
  const first = write(batches())
  await eventually(() => whenOpen.mock.callCount() > 0)
  await time.advance(LOAD_WAIT_MS_MAX + 100)
  assert.deepEqual(await first, ['NOT_LEADER_OR_FOLLOWER', 'NONE'])
  assert.deepEqual(await write(batches()), ['NOT_LEADER_OR_FOLLOWER', 'NONE'])
  disk.resolve()
  await rig.broker.partitions.whenOpen(['slow'])
  assert.deepEqual(await write(batches()), ['NONE', 'NONE'])
})

test('DescribeTopicPartitions waits for the first leader of a new partition', async (t) => {
  const { time, rig, client } = await start(t)
  const disk = Promise.withResolvers<void>()
  rig.host.opening = disk.promise
  await rig.controller.autoCreateTopics(['new'])
  const expedite = t.mock.method(rig.host, 'expediteElection')
  const described = client.send(APIS.DescribeTopicPartitions, 0, { topics: [{ name: 'new' }], cursor: null })
  await eventually(() => expedite.mock.callCount() > 0)
  disk.resolve()
  await rig.broker.partitions.whenOpen(['new'])
  await time.advance(10)
  assert.equal((await described).topics[0]!.partitions[0]!.leaderId, 1)
})

test('a batch that is rejected while its partition opens is not overtaken', async (t) => {
  const { time, rig, client, write } = await start(t)
  const disk = Promise.withResolvers<void>()
  rig.host.opening = disk.promise
  await rig.controller.autoCreateTopics(['slow'])
  const whenOpen = t.mock.method(rig.broker.partitions, 'whenOpen')
  // The producer continues its sequence from an earlier topic of this name.
  const send = (baseSequence: number) =>
    write({ slow: batchOf([`s${baseSequence}`], { producer: { producerId: 7, producerEpoch: 0, baseSequence } }) })
  const first = send(5)
  await eventually(() => whenOpen.mock.callCount() > 0)
  await time.advance(LOAD_WAIT_MS_MAX + 100)
  assert.deepEqual(await first, ['NOT_LEADER_OR_FOLLOWER'])
  disk.resolve()
  await rig.broker.partitions.whenOpen(['slow'])
  assert.deepEqual(await send(6), ['NOT_LEADER_OR_FOLLOWER'])
  for (const sequence of [5, 6]) assert.deepEqual(await send(sequence), ['NONE'])
  assert.deepEqual(await fetchValues(client, 'slow', 0), ['0:s5', '1:s6'])
})

for (const by of ['name', 'id'] as const) {
  test(`a batch that is rejected between a topic's deletion and its re-creation is not overtaken, by ${by}`, async (t) => {
    const { time, rig, client } = await start(t)
    let topicId = await rig.createTopic('again')
    const send = async (baseSequence: number, producerId = 7) => {
      const batch = batchOf([`s${baseSequence}`], { producer: { producerId, producerEpoch: 0, baseSequence } })
      return errorName((await produce(client, 'again', batch, by === 'id' ? { version: 13, topicId } : {})).errorCode)
    }
    const unknown = by === 'id' ? 'UNKNOWN_TOPIC_ID' : 'UNKNOWN_TOPIC_OR_PARTITION'
    await rig.controller.deleteTopics([{ name: 'again' }])
    assert.equal(await send(1, 8), unknown)
    await time.advance(AWAITED_MS + 1)
    assert.equal(await send(5), unknown)
    topicId = await rig.createTopic('again')
    assert.deepEqual([await send(6), await send(5), await send(6)], ['NOT_LEADER_OR_FOLLOWER', 'NONE', 'NONE'])
    assert.equal(await send(2, 8), 'NONE', 'a batch that is no longer retried holds up no other')
    assert.deepEqual(await fetchValues(client, 'again', 0), ['0:s5', '1:s6', '2:s2'])
  })
}

test("a batch with a deleted topic's id keeps its place in the successor, if its sender may write there", async (t) => {
  const authorizer = new RecordingAuthorizer()
  const { rig, client } = await start(t, { authorizer })
  const send = async (topicId: string, producerId: number, baseSequence: number) => {
    const batch = batchOf(['v'], { producer: { producerId, producerEpoch: 0, baseSequence } })
    return errorName((await produce(client, '', batch, { version: 13, topicId })).errorCode)
  }
  const oldId = await rig.createTopic('again')
  await rig.controller.deleteTopics([{ name: 'again' }])
  authorizer.may = () => false
  assert.equal(await send(oldId, 1, 5), 'UNKNOWN_TOPIC_ID')
  const newId = await rig.createTopic('again')
  assert.equal(await send(oldId, 2, 5), 'UNKNOWN_TOPIC_ID')
  authorizer.may = () => true
  assert.equal(await send(oldId, 3, 5), 'UNKNOWN_TOPIC_ID')
  const later = [await send(newId, 1, 6), await send(newId, 2, 6), await send(newId, 3, 6)]
  assert.deepEqual(later, ['NONE', 'NONE', 'NOT_LEADER_OR_FOLLOWER'])
})

test("a client without ACLs can't evict a rejected batch with unknown topic ids", async (t) => {
  let isAllowed = true
  const allowsAny = t.mock.fn(() => isAllowed)
  const { rig, client, write } = await start(t, { authorizer: { allows: () => isAllowed, allowsAny } })
  const batchAt = (baseSequence: number) =>
    batchOf(['v'], { producer: { producerId: 7, producerEpoch: 0, baseSequence } })
  assert.deepEqual(await write({ late: batchAt(5) }), ['UNKNOWN_TOPIC_OR_PARTITION'])
  isAllowed = false
  const records = batchAt(0)
  const partitionData = Array.from({ length: EARLY_BATCHES_MAX }, (_, index) => ({ index, records }))
  const topicData = [{ topicId: `1${ZERO_UUID.slice(1)}`, partitionData }]
  const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
  const { responses } = await client.send(APIS.Produce, 13, request)
  assert.equal(errorName(responses[0]!.partitionResponses.at(-1)!.errorCode), 'UNKNOWN_TOPIC_ID')
  assert.equal(allowsAny.mock.callCount(), 1, "each call scans all of the sender's ACLs")
  isAllowed = true
  await rig.createTopic('late')
  assert.deepEqual(await write({ late: batchAt(6) }), ['NOT_LEADER_OR_FOLLOWER'])
})

test('a partition that loads its transactions does not keep ListOffsets from reporting the others', async (t) => {
  const { time, rig, client } = await start(t)
  await rig.createTopic('slow')
  const { stable } = rig.broker.partitions.get('slow', 0)!
  t.mock.getter(stable, 'readableEnd', () => undefined)
  const load = t.mock.method(stable, 'load', () => new Promise<void>(() => {}))
  const list = async (timestamp: number) => {
    const topics = ['slow', 'healthy'].map((name) => ({ name, partitions: [{ partitionIndex: 0, timestamp }] }))
    const response = await client.send(APIS.ListOffsets, 7, { replicaId: -1, isolationLevel: 1, topics })
    return response.topics.map(({ partitions }) => errorName(partitions[0]!.errorCode))
  }
  assert.deepEqual(await list(-2), ['NONE', 'NONE'])
  const first = list(-1)
  await eventually(() => load.mock.callCount() > 0)
  await time.advance(LOAD_WAIT_MS_MAX + 100)
  for (const errors of [await first, await list(0)]) assert.deepEqual(errors, ['OFFSET_NOT_AVAILABLE', 'NONE'])
})

test('lookups share one attempt to create a topic and one wait for it, and the attempts are limited', async (t) => {
  const { time, rig, client } = await start(t)
  t.mock.method(rig.controller, 'onBehalfOf', () => rig.controller)
  const create = t.mock.method(
    rig.controller,
    'autoCreateTopics',
    (_: readonly string[]) => new Promise<never>(() => {}),
  )
  const attempts = () => create.mock.calls.map((call) => call.arguments[0]!.length)
  const lookUp = async (count: number) => {
    const topics = Array.from({ length: count }, (_, i) => ({ name: `t${i}` }))
    const response = await client.send(APIS.Metadata, 12, { topics, allowAutoTopicCreation: true })
    return [...new Set(response.topics.map(({ errorCode }) => errorName(errorCode)))]
  }
  const lookUpSlowly = async (count: number) => {
    const before = attempts().length
    const errors = lookUp(count)
    await eventually(() => attempts().length > before)
    await time.advance(CONTROLLER_WAIT_MS_MAX + 100)
    return errors
  }
  assert.deepEqual(await lookUpSlowly(1), ['LEADER_NOT_AVAILABLE'])
  assert.deepEqual([await lookUp(1), attempts()], [['LEADER_NOT_AVAILABLE'], [1]])

  const controllerId = t.mock.getter(rig.controller, 'controllerId', () => undefined)
  assert.deepEqual(await lookUp(CREATING_TOPICS_WITHOUT_CONTROLLER_MAX + 1), ['UNKNOWN_TOPIC_OR_PARTITION'])
  controllerId.mock.restore()
  await lookUpSlowly(CREATING_TOPICS_MAX + 1)
  const rest = CREATING_TOPICS_MAX - CREATING_TOPICS_WITHOUT_CONTROLLER_MAX
  assert.deepEqual(attempts(), [1, CREATING_TOPICS_WITHOUT_CONTROLLER_MAX - 1, rest])
})
