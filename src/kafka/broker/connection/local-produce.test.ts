import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { RequestDeadlineTimer } from '../deadlines.ts'
import { AcceptedRequest } from '../handler.ts'
import type { ProduceHandler } from '../handlers/produce.ts'
import { batchOf, fetchValues, openBrokerRigForTest } from '../testing/requests.ts'
import { type LocalProduceParts, LocalProduceSession } from './local-produce.ts'

const WAIT_MS_MAX = 7_000
const REQUESTER = { principal: ANONYMOUS, clientHost: '', listener: '' }
const NEVER_COMMITTED = new AcceptedRequest<never>(() => {})

/** `handle` gets the one byte of each request's batch. */
function openSession(handle: (batch: Uint8Array) => ReturnType<ProduceHandler['handle']>) {
  const simulation = new Simulation(1)
  const env = simulation.host('node').boot()
  const cluster = { isStale: false }
  const handler: Pick<ProduceHandler, 'handle'> = {
    handle: (_context, { topicData }) => handle(topicData[0]!.partitionData[0]!.records!),
  }
  const parts = { services: { env, cluster, deadlines: new RequestDeadlineTimer(env) }, handler, listener: '' }
  const session = new LocalProduceSession(parts as unknown as LocalProduceParts, 'test')
  const send = async (records: Uint8Array): Promise<string> => {
    const request = { timeoutMs: 5_000, topicData: [{ topicId: 'id', partitionData: [{ index: 0, records }] }] }
    const { responses } = await session.produce(request, REQUESTER, WAIT_MS_MAX)
    return errorName(responses[0]!.partitionResponses[0]!.errorCode)
  }
  return { simulation, cluster, send }
}

test('a request starts once the one before it is appended, and never after it has been refused as late', async () => {
  const started: number[] = []
  const appends = [Promise.withResolvers<typeof NEVER_COMMITTED>(), Promise.withResolvers<typeof NEVER_COMMITTED>()]
  const { simulation, send } = openSession((batch) => appends[started.push(batch[0]!) - 1]!.promise)
  const errors = Promise.all([1, 2, 3].map((byte) => send(Uint8Array.of(byte))))
  await simulation.run({ untilMs: 100 })
  assert.deepEqual(started, [1])
  appends[0]!.resolve(NEVER_COMMITTED)
  assert.deepEqual(await simulation.settle(errors), [
    'REQUEST_TIMED_OUT',
    'REQUEST_TIMED_OUT',
    'NOT_LEADER_OR_FOLLOWER',
  ])
  appends[1]!.resolve(NEVER_COMMITTED)
  await simulation.run({ untilMs: 2 * WAIT_MS_MAX })
  assert.deepEqual(started, [1, 2])
})

test('stale metadata authorizes nothing', async () => {
  const { simulation, cluster, send } = openSession(() => assert.fail('the handler was called'))
  cluster.isStale = true
  assert.equal(await simulation.settle(send(Uint8Array.of(1))), 'NOT_LEADER_OR_FOLLOWER')
})

test('a handler that throws gives an unknown outcome', async () => {
  const { simulation, send } = openSession(() => {
    throw new Error('planned')
  })
  simulation.defects.expect(/failed unexpectedly/)
  assert.equal(await simulation.settle(send(Uint8Array.of(1))), 'UNKNOWN_SERVER_ERROR')
})

test("the log neither changes nor keeps the producer's batch", async (t) => {
  const rig = await openBrokerRigForTest(t)
  await rig.createTopic('topic', { configs: { 'message.timestamp.type': 'LogAppendTime' } })
  const { topicId } = rig.broker.partitions.get('topic', 0)!
  const session = rig.broker.openLocalProduce('test')
  const records = batchOf(['a'])
  const request = { timeoutMs: 5_000, topicData: [{ topicId, partitionData: [{ index: 0, records }] }] }
  for (let i = 0; i < 2; i++) await session.produce(request, REQUESTER, WAIT_MS_MAX)
  assert.deepEqual(records, batchOf(['a']))
  records.fill(0)
  assert.deepEqual(await fetchValues(await rig.connect(), 'topic', 0), ['0:a', '1:a'])
})
