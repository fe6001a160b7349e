import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { SHARE_STATE_TOPIC } from '#kafka/controller/internal-topics.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { dataRecordsIn } from '#foundation/records/read.ts'
import { asOffset } from '#foundation/base/brand.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { SharePartition } from '#kafka/share/delivery/share-partition.ts'
import { ResponseMemory } from '../connection/response-memory.ts'
import { accessRig } from '../testing/access-rig.ts'
import { batchOf, produce, openBrokerRigForTest } from '../testing/requests.ts'
import { ShareMember } from '../testing/share-member.ts'

const { ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType
const AT_ONCE = { maxWaitMs: 0 }
const DEAD_LETTERS = {
  'errors.deadletterqueue.topic.name': 'dlq.jobs',
  'errors.deadletterqueue.copy.record.enable': 'true',
}

async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await nextTurn()
}

async function queue(
  t: TestContext,
  group: Record<string, string> = {},
  broker: Record<string, string> = {},
  topic = 'jobs',
) {
  const rig = await openBrokerRigForTest(t, {
    configs: { 'share.coordinator.state.topic.num.partitions': '1', ...broker },
  })
  const topicId = await rig.createTopic(topic)
  const configs = Object.entries({ 'share.auto.offset.reset': 'earliest', ...group }).map(([name, value]) => ({
    name,
    value,
  }))
  const [altered] = await rig.controller.alterConfigs([{ resourceType: 32, resourceName: 'g', configs }])
  assert.equal(altered?.errorCode, 0)
  const { share, partitions } = rig.broker
  const reset = async (stateEpoch: number, startOffset: number): Promise<void> => {
    const [observed] = await share.state.summarize('g', [{ topicId, partition: 0 }])
    const [result] = await share.state.initialize('g', stateEpoch, [{ ...observed!, startOffset }])
    assert.equal(result?.errorCode, 0)
  }
  await reset(1, -1)
  const producer = await rig.connect()
  return {
    rig,
    topicId,
    reset,
    stateLog: rig.host.get(partitions.get(SHARE_STATE_TOPIC, 0)!.log.id)!,
    log: rig.host.get(partitions.get(topic, 0)!.log.id)!,
    send: (...values: string[]) => produce(producer, topic, batchOf(values)),
    member: async (memberId: string) => new ShareMember(await rig.connect(), topicId, memberId),
    figures: async () => (await share.describe('g')).partitions[0]!,
  }
}

test("below the start offset, a Kafka client's acknowledgement succeeds, and a worker's is refused", async (t) => {
  const { send, member } = await queue(t)
  await send('a')
  const [holder, java, worker] = [await member('holder'), await member('java'), await member('worker')]
  await holder.acquire()
  assert.equal(await holder.acknowledge([[0, 0, ACCEPT]]), 'NONE')
  await java.acquire(AT_ONCE)
  await worker.acquire({ ...AT_ONCE, keepsLocks: true })
  for (const type of [ACCEPT, RELEASE, REJECT, RENEW]) {
    const late = (one: ShareMember) => one.acknowledge([[0, 0, type]], { isRenewAck: type === RENEW })
    assert.deepEqual([await late(java), await late(worker)], ['NONE', 'INVALID_RECORD_STATE'])
  }
  const deferring = { ...AT_ONCE, keepsLocks: true, mayDeferAcknowledgements: true }
  const { acknowledgeError } = await worker.fetch({ ...deferring, acks: [[0, 0, ACCEPT]] })
  assert.equal(acknowledgeError, 'INVALID_RECORD_STATE')
})

test('consumers share a partition, and only the holder of a lock acknowledges', async (t) => {
  const { send, member, figures } = await queue(t)
  await send('a', 'b')
  await send('c', 'd', 'e')
  const [one, two] = [await member('one'), await member('two')]
  const first = await one.fetch({ maxRecords: 1 })
  assert.deepEqual([first.acquired, first.values], ['0-1#1', ['a', 'b']])
  assert.equal(await two.acquire({ maxBytes: 0, maxWaitMs: 20 }), '', 'a fetch of 0 bytes')
  assert.equal(await two.acquire({ maxRecords: 2, shareAcquireMode: 1 }), '2-3#1')
  assert.equal(await two.acknowledge([[1, 3, ACCEPT]]), 'INVALID_RECORD_STATE')
  assert.equal(await two.acknowledge([[2, 3, RENEW]]), 'INVALID_REQUEST')
  assert.equal(await two.acknowledge([[2, 3, RENEW]], { isRenewAck: true }), 'NONE')
  assert.equal(await one.acquire({ acks: [[0, 1, RELEASE, REJECT]] }), '0-0#2 4-4#1')
  assert.equal(await two.acknowledge([[2, 3, ACCEPT]]), 'NONE')
  assert.partialDeepStrictEqual(await figures(), {
    startOffset: 0,
    endOffset: 5,
    lag: 2,
    waiting: 0,
    inFlight: 2,
    redelivered: 1,
    archived: 1,
  })
})

test('an acknowledgement waits for its commit, and blocks no other consumer', async (t) => {
  const { send, member, stateLog } = await queue(t)
  const [one, two] = [await member('one'), await member('two')]
  for (const each of [one, two]) await each.fetch(AT_ONCE)
  await send('a')
  assert.equal(await one.acquire(), '0-0#1')
  await send('b')
  stateLog.autoCommit = false
  let outcome = 'pending'
  const acknowledged = one.acknowledge([[0, 0, ACCEPT]]).then((name) => (outcome = name))
  await until(() => stateLog.logEnd.offset > stateLog.highWatermark)
  assert.equal(await two.acquire(), '1-1#1')
  assert.equal(outcome, 'pending')
  stateLog.autoCommit = true
  stateLog.commit()
  assert.equal(await acknowledged, 'NONE')
})

test('waiting consumers are served in the order of their arrival, from `latest`, by `minBytes`', async (t) => {
  const { rig, send, member, figures } = await queue(t, { 'share.auto.offset.reset': 'latest' })
  await send('old')
  const fetches: Promise<string>[] = []
  for (const memberId of ['one', 'two']) {
    fetches.push((await member(memberId)).acquire({ minBytes: 100, maxRecords: 2 }))
    await until(async () => rig.broker.stats().waiting === fetches.length && (await figures()).startOffset === 1)
  }
  for (const value of ['a', 'b', 'c', 'd']) await send(value)
  assert.deepEqual(await Promise.all(fetches), ['1-2#1', '3-4#1'])
})

test('a closed session and a lost connection release their records', async (t) => {
  const { send, member } = await queue(t)
  await send('a', 'b')
  const [one, two, three] = [await member('one'), await member('two'), await member('three')]
  assert.equal(await one.acquire(), '0-1#1')
  assert.equal(await one.acknowledge([[0, 0, ACCEPT]], { shareSessionEpoch: -1 }), 'NONE')
  assert.equal((await one.fetch()).error, 'SHARE_SESSION_NOT_FOUND')
  assert.equal(await two.acquire(), '1-1#2')
  const waiting = three.acquire()
  two.client.close()
  assert.equal(await waiting, '1-1#3')
})

test('sessions check their epoch, and are limited', async (t) => {
  const { member } = await queue(t, {}, { 'group.share.max.share.sessions': '1' })
  const [one, two] = [await member('one'), await member('two')]
  assert.equal((await two.fetch({ acks: [[0, 0, ACCEPT]] })).error, 'INVALID_REQUEST')
  await one.acquire(AT_ONCE)
  assert.equal((await one.fetch({ shareSessionEpoch: 7 })).error, 'INVALID_SHARE_SESSION_EPOCH')
  assert.equal((await two.fetch({ ...AT_ONCE, shareSessionEpoch: 0 })).error, 'SHARE_SESSION_LIMIT_REACHED')
})

test('a new leader epoch keeps locks until their member fetches; a reset fences the leader', async (t) => {
  const { send, member, log, reset } = await queue(t)
  await send('a', 'b', 'c')
  const one = await member('one')
  await one.acquire()
  assert.equal(await one.acknowledge([[1, 1, ACCEPT]]), 'NONE')
  log.loseLeadership()
  assert.equal((await one.fetch()).error, 'NOT_LEADER_OR_FOLLOWER')
  log.lead()
  assert.equal(await one.acknowledge([[0, 0, ACCEPT]]), 'NONE')
  assert.equal(await one.acquire(), '2-2#1')
  await reset(2, 1)
  assert.equal(await one.acknowledge([[2, 2, ACCEPT]]), 'NOT_LEADER_OR_FOLLOWER')
  assert.equal(await one.acquire(), '1-2#1')
  await reset(3, 0)
  assert.equal(await (await member('two')).acquire(), '0-2#1')
})

test('the start offset advances with the log start offset', async (t) => {
  const { send, member, log, figures, reset } = await queue(t)
  await send('a', 'b', 'c')
  await reset(2, 0)
  await log.advanceLogStart(asOffset(2))
  const one = await member('one')
  assert.equal(await one.acquire(), '2-2#1')
  await one.acknowledge([[2, 2, ACCEPT]])
  assert.partialDeepStrictEqual(await figures(), { startOffset: 3, lag: 0, archived: 0 })
})

test('a rejected record is archived only once its dead letter is committed', async (t) => {
  const { rig, send, member, figures } = await queue(t, DEAD_LETTERS)
  await send('good', 'bad')
  const one = await member('one')
  await one.acquire()
  assert.equal(await one.acknowledge([[0, 1, ACCEPT, REJECT]], { shareSessionEpoch: -1 }), 'NONE')
  await until(async () => (await figures()).deadLetterError?.includes('does not exist') === true)
  assert.partialDeepStrictEqual(await figures(), { startOffset: 1, awaitingDeadLetter: 1, archived: 0 })
  await rig.createTopic('dlq.jobs', { configs: { 'errors.deadletterqueue.group.enable': 'true' } })
  await until(async () => (await figures()).startOffset === 2)
  assert.partialDeepStrictEqual(await figures(), { lag: 0, archived: 1, deadLettered: 1 })
  const { log } = rig.broker.partitions.get('dlq.jobs', 0)!
  const { chunks } = await log.read({ from: asOffset(0), below: log.highWatermark, maxBytes: 10_000 })
  const text = (bytes: Uint8Array | null): string => Buffer.from(bytes ?? []).toString()
  const letters = chunks.flatMap((chunk) => [...dataRecordsIn(chunk)])
  assert.deepEqual(
    letters.map(({ value, headers }) => [
      text(value),
      ...headers.map((header) => `${text(header.key)}=${text(header.value)}`),
    ]),
    [
      [
        'bad',
        '__dlq.errors.topic=jobs',
        '__dlq.errors.partition=0',
        '__dlq.errors.offset=1',
        '__dlq.errors.group=g',
        '__dlq.errors.delivery.count=1',
        '__dlq.errors.message=Offset rejected by client.',
        `__dlq.errors.topic.ids=${['jobs', 'dlq.jobs'].map((name) => rig.controller.image.topics.get(name)!.id).join(':')}`,
      ],
    ],
  )
})

test('a record of the dead-letter topic itself gets no dead letter', async (t) => {
  const { send, member, figures } = await queue(t, DEAD_LETTERS, {}, 'dlq.jobs')
  await send('bad')
  const one = await member('one')
  await one.acquire()
  await one.acknowledge([[0, 0, REJECT]])
  await until(async () => (await figures()).startOffset === 1)
  assert.partialDeepStrictEqual(await figures(), { endOffset: 1, archived: 1, deadLettered: 0 })
})

test('a leader that cannot confirm its leadership delivers nothing', async (t) => {
  const { send, member, log } = await queue(t)
  await send('a', 'b')
  const one = await member('one')
  assert.equal(await one.acquire({ maxRecords: 1, shareAcquireMode: 1 }), '0-0#1')
  t.mock.method(log, 'readBarrier', async () => ({ kind: 'unknown', reason: 'quorum-lost' }))
  assert.partialDeepStrictEqual(await one.fetch(), { error: 'NOT_LEADER_OR_FOLLOWER', acquired: '' })
})

test('`by_duration` starts at the first record within the duration', async (t) => {
  const { rig, send, member } = await queue(t, { 'share.auto.offset.reset': 'by_duration:PT1H' })
  await send('old')
  const young = buildBatch([{ key: null, value: null, timestampMs: rig.env.clock.nowMs() }])
  await produce(await rig.connect(), 'jobs', young)
  assert.equal(await (await member('one')).acquire(), '1-1#1')
})

test('a forgotten partition stays in memory only while the member holds locks in it', async (t) => {
  const { rig, topicId, send, member } = await queue(t)
  const closed = t.mock.method(SharePartition.prototype, 'close')
  await send('a')
  const one = await member('one')
  assert.equal(await one.acquire(), '0-0#1')
  await one.fetch({ topics: [], forgottenTopicsData: [{ topicId, partitions: [0] }] })
  assert.equal(await one.acknowledge([[0, 0, ACCEPT]]), 'NONE')
  await one.fetch({ topics: [] })
  assert.equal(closed.mock.callCount(), 1)
  const long = new ShareMember(await rig.connect(), topicId, 'one', 'g'.repeat(1001))
  assert.equal((await long.fetch(AT_ONCE)).error, 'INVALID_REQUEST')
})

test('setting a dead-letter topic needs Write on it', async (t) => {
  const { authorizer, client } = await accessRig(t)
  authorizer.may = (operation, resource, name) =>
    resource === AclResource.group || (operation === AclOperation.write && name === 'dlq.mine')
  for (const [value, expected] of [
    [' dlq.theirs', 'TOPIC_AUTHORIZATION_FAILED'],
    ['dlq.mine ', 'NONE'],
    ['', 'NONE'],
  ] as const) {
    const configs = [{ name: 'errors.deadletterqueue.topic.name', configOperation: 0, value }]
    const request = { resources: [{ resourceType: 32, resourceName: 'g', configs }], validateOnly: false }
    const results = [
      await client.send(APIS.AlterConfigs, 2, request),
      await client.send(APIS.IncrementalAlterConfigs, 1, request),
    ]
    assert.deepEqual(
      results.map(({ responses }) => errorName(responses[0]!.errorCode)),
      [expected, expected],
    )
  }
})

test('without memory for the response, a fetch acquires nothing and uses up no delivery attempt', async (t) => {
  const { send, member } = await queue(t)
  await send('a')
  await send('b')
  const one = await member('one')
  const allowance = t.mock.method(ResponseMemory.prototype, 'allowance', () => 0)
  assert.equal(await one.acquire(AT_ONCE), '')
  // The first batch is delivered whatever its size.
  allowance.mock.mockImplementation(() => 1)
  assert.equal(await one.acquire(), '0-0#1')
  allowance.mock.restore()
  assert.equal(await one.acquire(), '1-1#1')
})
