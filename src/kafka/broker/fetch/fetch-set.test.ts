// A session reads only what has changed. Its responses must equal those of a full scan, which is a sessionless fetch of the same
// partitions in the same order.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { Prng } from '#foundation/env/sim/prng.ts'
import { Partition } from '#kafka/partition/partition.ts'
import { dataBatch, markerBatch } from '#kafka/partition/testing/transactional.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { ReplicatedLogDouble } from '#log/replicated-log/testing/double.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import { batchOf, fetchRequest, openBrokerRigForTest, decodeRecordValues } from '../testing/requests.ts'

type Response = ResponseOf<typeof APIS.Fetch>

const TOPICS = ['a', 'b']
const PARTITIONS = 4
const SEEDS = process.env.EXHAUSTIVE_TESTS === undefined ? 2 : 40

/** The consumer's model of one partition of its session. */
interface Assigned {
  readonly topic: string
  readonly partition: number
  fetchOffset: number
  isListed: boolean
  sentOffsets?: string
}

const rowsOf = ({ responses }: Response) =>
  responses.flatMap(({ topic, partitions }) => partitions.map((row) => ({ topic, ...row })))

const listed = ({ topic, partition, fetchOffset }: Assigned) => ({
  topic,
  partitions: [{ partition, fetchOffset, partitionMaxBytes: 200 }],
})

async function clusterOf(t: TestContext, partitions: number) {
  const denied = new Set<string>()
  const authorized: string[] = []
  const allows: Authorizer['allows'] = (_requester, _operation, _resource, name) => {
    authorized.push(name)
    return !denied.has(name)
  }
  const configs = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  const rig = await openBrokerRigForTest(t, { configs, authorizer: { allows, allowsAny: () => true } })
  // Freeze the clock, because a connection that is redirected for five seconds would be closed.
  rig.env.clock.monotonicMs = () => 0
  for (const topic of TOPICS) await rig.createTopic(topic, { partitions })
  const logOf = (topic: string, index: number) =>
    rig.broker.partitions.get(topic, index)?.log as ReplicatedLogDouble | undefined
  return { rig, client: await rig.connect(), denied, authorized, logOf }
}

type Cluster = Awaited<ReturnType<typeof clusterOf>>

async function changeCluster({ rig, client, denied, logOf }: Cluster, random: Prng): Promise<void> {
  const topic = random.pick(TOPICS)
  const log = logOf(topic, random.below(PARTITIONS))
  if (log === undefined) return void (await rig.createTopic(topic, { partitions: PARTITIONS }))
  if (log.role.kind !== 'leader') return log.lead()
  const roll = random.below(100)
  if (roll < 4 || denied.has(topic)) {
    if (!denied.delete(topic)) denied.add(topic)
    const acl = { resourceType: 2, resourceName: topic, host: '*', operation: 3, permissionType: 2 }
    await client.send(APIS.CreateAcls, 3, { creations: [{ ...acl, principal: `User:${random.next()}` }] })
  } else if (roll < 6) {
    await client.send(APIS.DeleteTopics, 5, { topicNames: [topic], timeoutMs: 5000 })
  } else if (roll < 12) log.loseLeadership()
  else if (roll < 20) await log.advanceLogStart(log.highWatermark)
  else if (roll < 35) log.append(dataBatch(1, 'in a transaction'))
  else if (roll < 50) log.append(markerBatch(1, random.chance(0.5)))
  else log.append(batchOf(['plain']))
}

/** Seeks, adds or removes one partition; returns the request's forgotten topics. */
function changeAssignment(assigned: Map<string, Assigned>, random: Prng) {
  const [topic, partition] = [random.pick(TOPICS), random.below(PARTITIONS)]
  const key = `${topic}-${partition}`
  const known = assigned.get(key)
  if (known === undefined) assigned.set(key, { topic, partition, fetchOffset: 0, isListed: true })
  else if (random.chance(0.1)) Object.assign(known, { fetchOffset: random.below(9), isListed: true })
  else if (random.chance(0.2) && assigned.size > 1) {
    assigned.delete(key)
    return [{ topic, topicId: ZERO_UUID, partitions: [partition] }]
  }
  return []
}

for (let seed = 0; seed < SEEDS; seed++) {
  test(`a session responds as a full scan would, seed ${seed}`, async (t) => {
    const random = new Prng(`fetch ${seed}`)
    const cluster = await clusterOf(t, PARTITIONS)
    const { client, logOf } = cluster
    const assigned = new Map<string, Assigned>()
    let [sessionId, isolationLevel] = [0, seed % 2]
    for (let sessionEpoch = 0; sessionEpoch < 200; sessionEpoch++) {
      while (random.chance(0.6)) await changeCluster(cluster, random)
      if (random.chance(0.1)) isolationLevel = 1 - isolationLevel
      const forgottenTopicsData = changeAssignment(assigned, random)
      const common = fetchRequest('', 0, { isolationLevel, maxBytes: random.pick([1, 200, 9999]) })
      const all = [...assigned.values()]
      const scan = await client.send(APIS.Fetch, 12, { ...common, topics: all.map(listed) })
      const topics = all.filter(({ isListed }) => isListed).map(listed)
      const incremental = { ...common, sessionId, sessionEpoch, topics, forgottenTopicsData }
      const response = await client.send(APIS.Fetch, 12, incremental)
      sessionId = response.sessionId
      const expected = rowsOf(scan).filter((row) => {
        const key = `${row.topic}-${row.partitionIndex}`
        const one = assigned.get(key)!
        const offsets = `${row.highWatermark} ${row.lastStableOffset} ${row.logStartOffset}`
        const hasRecords = row.records!.length > 0
        const isNews = hasRecords || row.errorCode !== 0 || offsets !== one.sentOffsets
        const isLost = row.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE
        one.sentOffsets = offsets
        one.isListed = (hasRecords || isLost) && random.chance(0.9)
        if (one.isListed) {
          one.fetchOffset = isLost ? logOf(one.topic, one.partition)!.logStart : one.fetchOffset + 1
        }
        if (hasRecords && assigned.delete(key)) assigned.set(key, one)
        return isNews
      })
      assert.deepEqual(rowsOf(response), expected, `request ${sessionEpoch}`)
    }
  })
}

/** A session that is caught up with all partitions of topic `a`. */
async function idleSession(t: TestContext, count: number) {
  const cluster = await clusterOf(t, count)
  const partitions = Array.from({ length: count }, (_, i) => i)
  const full = fetchRequest('a', 0, { partitions, sessionEpoch: 0 })
  const { sessionId } = await cluster.client.send(APIS.Fetch, 12, full)
  const poll = (sessionEpoch: number, maxWaitMs = 60_000, client = cluster.client) =>
    client.send(APIS.Fetch, 12, { ...full, topics: [], sessionId, sessionEpoch, maxWaitMs })
  const untilWaiting = async (): Promise<void> => {
    while (cluster.rig.broker.stats().waiting === 0) await new Promise(setImmediate)
  }
  return { ...cluster, poll, untilWaiting }
}

test('one new record costs one read and one authorization, and no subscription', async (t) => {
  const { poll, untilWaiting, logOf, authorized } = await idleSession(t, 50)
  const read = t.mock.method(Partition.prototype, 'fetch')
  const subscribe = t.mock.method(Partition.prototype, 'addListener')
  authorized.length = 0
  const polling = poll(1)
  await untilWaiting()
  logOf('a', 17)!.append(batchOf(['x']))
  const rows = rowsOf(await polling).map((row) => [row.partitionIndex, decodeRecordValues(row.records)])
  assert.deepEqual(rows, [[17, ['0:x']]])
  assert.deepEqual([read.mock.callCount(), authorized.length, subscribe.mock.callCount()], [1, 1, 0])
})

test('the deletion of its topic ends a long poll', async (t) => {
  const { rig, poll, untilWaiting } = await idleSession(t, 1)
  const polling = poll(1)
  await untilWaiting()
  await (await rig.connect()).send(APIS.DeleteTopics, 5, { topicNames: ['a'], timeoutMs: 5000 })
  assert.equal(rowsOf(await polling)[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
})

test("a session's next request supersedes the one that is waiting on another connection", async (t) => {
  const { rig, poll, untilWaiting, logOf } = await idleSession(t, 1)
  const first = poll(1)
  await untilWaiting()
  const second = poll(2, 60_000, await rig.connect())
  assert.equal((await first).errorCode, ErrorCode.INVALID_FETCH_SESSION_EPOCH)
  logOf('a', 0)!.append(batchOf(['x']))
  assert.deepEqual(decodeRecordValues(rowsOf(await second)[0]!.records), ['0:x'])
})

test('a consumer that gets no session is not held to the target size, which would starve its last partitions', async (t) => {
  const rig = await openBrokerRigForTest(t, { configs: { 'max.incremental.fetch.session.cache.slots': '1' } })
  const partitions = Array.from({ length: 10 }, (_, i) => i)
  await rig.createTopic('a', { partitions: partitions.length })
  const batch = batchOf(['x'.repeat(990_000)])
  for (const index of partitions) rig.broker.partitions.get('a', index)!.log.append(batch.slice())
  const client = await rig.connect()
  const open = async () => {
    const request = fetchRequest('a', 0, { partitions, sessionEpoch: 0, maxBytes: 50 << 20 })
    const response = await client.send(APIS.Fetch, 12, request)
    const served = rowsOf(response).filter(({ records }) => records!.length > 0).length
    return { hasSession: response.sessionId !== 0, served }
  }
  assert.deepEqual(await open(), { hasSession: true, served: 9 })
  assert.deepEqual(await open(), { hasSession: false, served: 10 })
})
