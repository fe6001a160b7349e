// Tests posts to a partition that their own node leads (decision 0232) in simulated clusters, beside posts to the other
// nodes. Some scenarios run again with a planted bug, which they must find.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { addAcls } from '#clients/client/admin/acls.ts'
import { alterQuotas } from '#clients/client/admin/quotas.ts'
import { setProducer } from '#foundation/records/rewrite.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { nodePrincipal } from '#foundation/security/identity/principal.ts'
import { LocalProduceSession } from '#kafka/broker/connection/local-produce.ts'
import type { EventPostReply } from '#node/admin/testing/post-events.ts'
import { RegistryClient } from '#node/server/testing/registry-client.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { type PostingCluster, type SimulatedPost, startPostingCluster } from './posting-cluster.ts'

const TOPIC = 'orders'
const URL = `${TOPIC}/events`
const LED_BY_NODE_1 = { assignments: [[1, 2, 3]] }
const NDJSON = 'application/x-ndjson'

type LocalCall = Parameters<LocalProduceSession['produce']>

/** Changes the arguments of every local request. Returns the mock, which counts them. */
function interceptLocalCalls(t: TestContext, change = (...call: LocalCall): LocalCall => call) {
  // oxlint-disable-next-line typescript/unbound-method
  const { produce } = LocalProduceSession.prototype
  return t.mock.method(
    LocalProduceSession.prototype,
    'produce',
    function (this: LocalProduceSession, ...call: LocalCall) {
      return produce.apply(this, change(...call))
    },
  ).mock
}

async function startWithTopic(t: TestContext, options: Parameters<typeof startPostingCluster>[1] = {}, configs = {}) {
  const site = await startPostingCluster(t, options)
  await site.cluster.create(TOPIC, { ...LED_BY_NODE_1, configs })
  await site.cluster.until('node 1 leads', () => site.cluster.leaderOf(TOPIC) === 1, 60_000)
  return site
}

const statusesOf = async ({ cluster, post }: PostingCluster, nodeId: number, posts: readonly SimulatedPost[]) =>
  (await cluster.settle(Promise.all(posts.map((sent) => post(nodeId, sent))))).map(({ status }) => status)

const valuesOf = async ({ read }: PostingCluster): Promise<string[]> => (await read(TOPIC)).map(({ value }) => value)

test("a turn's posts share one local request at the leader, and make none elsewhere", async (t) => {
  const calls = interceptLocalCalls(t)
  const site = await startWithTopic(t)
  const posts = ['a', 'b'].flatMap((value) => [
    { url: URL, body: value },
    { url: `${TOPIC}/records`, body: JSON.stringify({ value }) },
  ])
  assert.deepEqual([await statusesOf(site, 2, posts), calls.callCount()], [[201, 201, 201, 201], 0])
  assert.deepEqual([await statusesOf(site, 1, posts), calls.callCount()], [[201, 201, 201, 201], 1])
  assert.equal((await valuesOf(site)).toSorted().join(''), 'aaaabbbb')
})

/** Each takes the leadership from node 1, and returns what ends the fault. */
const FAULTS: Readonly<Record<string, (cluster: SimCluster) => () => void>> = {
  'a transfer': (cluster) => {
    void cluster.node(1).admin.transferLeader({ topic: TOPIC, partition: 0, to: 2 })
    return () => {}
  },
  'a leader whose followers get its batches but cannot respond': ({ simulation: { network } }) => {
    for (const follower of ['node-2', 'node-3']) network.block(follower, 'node-1')
    return () => network.heal()
  },
  'an isolated leader': ({ simulation: { network } }) => {
    network.partition([['node-1'], ['node-2', 'node-3', 'program']])
    return () => network.heal()
  },
  'a frozen leader': (cluster) => {
    cluster.host(1).pause()
    return () => cluster.host(1).resume()
  },
}

/** Posts to nodes 1 and 2 without waiting for the responses, before, during and after the fault. */
async function postThroughFault(t: TestContext, fault: (typeof FAULTS)[string], faultMs: number) {
  const site = await startWithTopic(t, {}, { 'message.timestamp.type': 'LogAppendTime' })
  const { cluster } = site
  const posts: Promise<{ readonly nodeId: number; readonly value: string; readonly reply: EventPostReply }>[] = []
  const postFor = async (totalMs: number, everyMs: number): Promise<void> => {
    for (let ms = 0; ms < totalMs; ms += everyMs) {
      await cluster.pass(everyMs)
      for (const nodeId of [1, 2].filter((id) => !cluster.host(id).paused)) {
        const value = String(posts.length)
        posts.push(site.post(nodeId, { url: URL, body: value }).then((reply) => ({ nodeId, value, reply })))
      }
    }
  }
  await postFor(300, 20)
  await postFor(4, 0.25)
  const heal = fault(cluster)
  await postFor(4, 0.25)
  await postFor(faultMs, faultMs / 40)
  assert.notEqual(cluster.partition(2, TOPIC).leader, 1)
  heal()
  await postFor(1_000, 50)
  const replies = await cluster.settle(Promise.all(posts), 20_000)
  const log = await site.read(TOPIC)
  const offsets = new Map(log.map(({ value, offset }) => [value, offset]))
  assert.equal(offsets.size, log.length, 'an event is stored twice')
  const lastOffsets = new Map<number, number>()
  for (const { nodeId, value, reply } of replies) {
    const offset = offsets.get(value)
    if (reply.status === 503) assert.equal(offset, undefined, 'a refused event is stored')
    else if (reply.status !== 504) {
      assert.deepEqual(
        [reply.status, reply.records],
        [201, [{ partition: 0, offset }]],
        'an acknowledged event is missing',
      )
      assert.ok(offset! > (lastOffsets.get(nodeId) ?? -1), 'an event has overtaken another')
      lastOffsets.set(nodeId, offset!)
    }
  }
  return new Set(replies.filter(({ nodeId }) => nodeId === 1).map(({ reply }) => reply.status))
}

for (const [name, fault] of Object.entries(FAULTS)) {
  test(`posts in flight are stored once and in order after ${name}`, async (t) => {
    assert.deepEqual(await postThroughFault(t, fault, 3_000), new Set([201]))
  })
}

test('a leader that stays isolated gives 504 for what it has appended, and 503 for the rest', async (t) => {
  assert.deepEqual(await postThroughFault(t, FAULTS['an isolated leader']!, 12_000), new Set([201, 504, 503]))
})

test('planted bug: local batches without a producer id are stored twice', async (t) => {
  interceptLocalCalls(t, (request, ...rest) => {
    const copy = structuredClone(request)
    for (const { records } of copy.topicData.flatMap(({ partitionData }) => partitionData)) {
      setProducer(records, 0, { producerId: -1, producerEpoch: -1, baseSequence: -1 })
    }
    return [copy, ...rest]
  })
  await assert.rejects(postThroughFault(t, Object.values(FAULTS)[1]!, 3_000), /stored twice/)
})

async function postWithAcls(t: TestContext): Promise<void> {
  const config = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  const site = await startWithTopic(t, { config })
  const acl = {
    resourceType: AclResource.topic,
    resourceName: TOPIC,
    patternType: PatternType.literal,
    principal: 'User:ann',
    operation: AclOperation.write,
  }
  const acls = [
    { ...acl, host: '*', permission: Permission.allow },
    { ...acl, host: '10.0.0.9', permission: Permission.deny },
  ]
  await site.cluster.settle(addAcls(site.client, acls))
  await site.cluster.pass(1_000)
  const posts = [
    { url: URL, body: 'bob', user: 'bob' },
    { url: URL, body: 'ann', user: 'ann' },
    { url: URL, body: 'ann elsewhere', user: 'ann', clientHost: '10.0.0.9' },
  ]
  for (const nodeId of [1, 2]) {
    assert.deepEqual(await statusesOf(site, nodeId, posts), [403, 201, 403], 'the ACLs apply')
    // Each caller takes over the producer of the one before.
    for (const post of posts) await statusesOf(site, nodeId, [post])
  }
  assert.deepEqual(await valuesOf(site), ['ann', 'ann', 'ann', 'ann'])
  const denials = await site.cluster.settle(Promise.all([1, 2].map((nodeId) => site.post(nodeId, posts[2]!))))
  assert.match(denials[0]!.error!.message, /Deny/i)
  assert.equal(denials[0]!.text, denials[1]!.text)
}

test("the broker applies each caller's ACLs, and explains a denial as another node would", postWithAcls)

test("planted bug: a local request has the node's permissions", async (t) => {
  interceptLocalCalls(t, (request, requester, waitMsMax) => [
    request,
    { ...requester, principal: nodePrincipal(1) },
    waitMsMax,
  ])
  await assert.rejects(postWithAcls(t), /the ACLs apply/)
})

test("a caller's quota refuses that caller alone", async (t) => {
  const site = await startWithTopic(t)
  await site.cluster.settle(alterQuotas(site.client, { user: 'ann' }, { producer_byte_rate: 1_000 }))
  await site.cluster.pass(1_000)
  const large = { url: URL, body: 'x'.repeat(100_000) }
  const posts = ['ann', 'bob'].map((user) => ({ ...large, user }))
  assert.deepEqual(await statusesOf(site, 1, posts), [201, 201])
  assert.deepEqual(await statusesOf(site, 1, posts), [429, 201])
  assert.equal((await valuesOf(site)).length, 3)
})

test('an invalid or oversized record fails no other post, and batches keep their order while they are validated', async (t) => {
  const site = await startPostingCluster(t)
  const { cluster } = site
  await new RegistryClient(cluster).register('amounts', { schemaType: 'JSON', schema: '{"type":"number"}' })
  const validation = { 'chronik.value.schema.subject': 'amounts', 'chronik.value.payload.validation': 'reject' }
  await cluster.create(TOPIC, { ...LED_BY_NODE_1, configs: { ...validation, 'max.message.bytes': '1000' } })
  await cluster.until('node 1 leads', () => cluster.leaderOf(TOPIC) === 1, 60_000)
  const bodies = ['1', '"text"', '2', '9'.repeat(990), '3']
  const posts = [...bodies.map((body) => ({ url: URL, body })), { url: URL, body: '4\n{}\n5', contentType: NDJSON }]
  assert.deepEqual(await statusesOf(site, 1, posts), [201, 400, 201, 413, 201, 400])
  const later: Promise<EventPostReply>[] = []
  for (let value = 6; value <= 30; value++) {
    later.push(
      site.post(1, { url: URL, body: String(value) }),
      site.post(1, { url: URL, body: value % 5 === 0 ? '[]' : '0' }),
    )
    await cluster.pass(0.25)
  }
  await cluster.settle(Promise.all(later))
  const expected = Array.from({ length: 30 }, (_, i) => String(i + 1))
  assert.deepEqual(
    (await valuesOf(site)).filter((value) => value !== '0'),
    expected,
  )
})
