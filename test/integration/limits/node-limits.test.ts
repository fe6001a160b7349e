// The documented limits that need a node or a connection of their own, each at its maximum and one step past it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { divideMemory, MEMORY_BUDGET_BYTES_MIN } from '#foundation/base/memory-budget.ts'
import { ClientMemory, CONNECTION_BYTES } from '#kafka/broker/connection/client-memory.ts'
import type { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, fetchValues, openBrokerRigForTest, produce, produceRequest } from '#kafka/broker/testing/requests.ts'
import { LoglessController } from '#kafka/controller/testing/logless-controller.ts'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { acksAllProduceRequest, createPartitionFixture, NOW_MS } from '#kafka/partition/testing/fixture.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { encodeRequest } from '#foundation/protocol/requests.ts'
import { BATCH_BYTES_MAX } from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { clusterOptionsProblem } from '#node/server/members/cluster-options.ts'
import { RegistryClient } from '#node/server/testing/registry-client.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const greet = (client: RawClient) =>
  client.send(APIS.ApiVersions, 0, { clientSoftwareName: '', clientSoftwareVersion: '' })

/** The size of the request that `produce` sends for this batch to `t`, from the client id `test`. */
function requestBytesOf(batch: Uint8Array): number {
  const chunks = encodeRequest(APIS.Produce, 9, { correlationId: 1, clientId: 'test' }, produceRequest('t', batch))
  return Buffer.concat(chunks).readInt32BE(0)
}

test('socket.request.max.bytes and fetch.max.bytes', async () => {
  const batch = batchOf(['x'.repeat(2_000)])
  const config = {
    'socket.request.max.bytes': `${requestBytesOf(batch)}`,
    'fetch.max.bytes': `${2 * batch.length - 1}`,
  }
  const cluster = await SimCluster.start({ nodes: 1, config })
  await cluster.create('t')
  const client = await cluster.connect(1)
  for (const one of [batch, batch, batchOf(['x'.repeat(1_999)])]) {
    assert.equal((await cluster.settle(produce(client, 't', one, { version: 9 }))).errorCode, ErrorCode.NONE)
  }
  assert.equal((await cluster.settle(fetchValues(client, 't', 1))).length, 2)
  assert.equal((await cluster.settle(fetchValues(client, 't', 0))).length, 1)
  await assert.rejects(cluster.settle(produce(client, 't', batchOf(['x'.repeat(2_001)]), { version: 9 })), /closed/)
})

test('chronik.connection.inflight.bytes.max holds back only its own connection', async (t) => {
  const rig = await openBrokerRigForTest(t, { configs: { 'chronik.connection.inflight.bytes.max': '25000' } })
  await rig.createTopic('t')
  const log = rig.host.get(rig.broker.partitions.get('t', 0)!.log.id)!
  log.autoCommit = false
  const [client, other] = [await rig.connect(), await rig.connect()]
  const responses = Array.from({ length: 6 }, () => produce(client, 't', batchOf(['x'.repeat(10_000)])))
  await eventually(() => log.logEnd.offset >= 3)
  responses.push(produce(other, 't', batchOf(['a'])))
  await eventually(() => log.logEnd.offset >= 4)
  log.autoCommit = true
  log.commit()
  assert.deepEqual(
    (await Promise.all(responses)).map(({ baseOffset }) => baseOffset),
    [0, 1, 2, 4, 5, 6, 3],
  )
})

test('when the memory for connections is full, a new one replaces the longest idle one, or is refused', async (t) => {
  const cluster = SimCluster.off({ nodes: 1, config: { 'chronik.memory.bytes': `${MEMORY_BUDGET_BYTES_MIN}` } })
  const host = cluster.host(1)
  const boot = host.boot.bind(host)
  t.mock.method(host, 'boot', () => {
    const env = boot()
    return { ...env, host: { ...env.host, memoryBytes: () => MEMORY_BUDGET_BYTES_MIN } }
  })
  const counted = t.mock.method(ClientMemory.prototype, 'countConnection')
  await cluster.boot(1)
  const open = async (): Promise<RawClient> => {
    const client = await cluster.connect(1)
    await cluster.settle(greet(client))
    return client
  }
  const usedBytes = counted.mock.calls.reduce((sum, call) => sum + call.arguments[0], 0)
  const max = Math.ceil((divideMemory(MEMORY_BUDGET_BYTES_MIN).connections - usedBytes) / CONNECTION_BYTES.plaintext)
  const clients: RawClient[] = []
  while (clients.length < max) clients.push(await open())
  await assert.rejects(open(), /closed/)
  await cluster.pass(11_000)
  await cluster.settle(greet(clients[0]!))
  await open()
  await assert.rejects(cluster.settle(greet(clients[1]!)), /closed/)
  for (const client of [clients[0]!, clients[2]!]) await cluster.settle(greet(client))
})

test('chronik.producer.state.bytes throttles the application that fills it, and serves a new one', async () => {
  const cluster = await SimCluster.start({ nodes: 1, config: { 'chronik.producer.state.bytes': '30000' } })
  await cluster.create('t')
  const [flood, other] = [await cluster.connect(1, 'flood'), await cluster.connect(1, 'other')]
  const send = (client: RawClient, producerId: number, baseSequence = 0) =>
    cluster.settle(produce(client, 't', batchOf(['a'], { producer: { producerId, producerEpoch: 0, baseSequence } })))
  let id = 0
  while ((await send(flood, id)).errorCode === ErrorCode.NONE) assert.ok(id++ < 3_000)
  assert.equal((await send(flood, id)).errorCode, ErrorCode.REQUEST_TIMED_OUT)
  const init = { transactionalId: null, transactionTimeoutMs: 0 }
  const { producerId } = await cluster.settle(other.send(APIS.InitProducerId, 1, init))
  const responses = [await send(other, producerId), await send(flood, 0), await send(flood, 0, 1)]
  assert.deepEqual(
    responses.map(({ baseOffset }) => baseOffset),
    [id, 0, id + 1],
  )
})

test('chronik.schema.registry.bytes.max', async () => {
  const max = 5_000
  const cluster = await SimCluster.start({ nodes: 1, config: { 'chronik.schema.registry.bytes.max': `${max}` } })
  const registry = new RegistryClient(cluster)
  const schemaOf = (length: number) => ({
    schema: JSON.stringify({ type: 'record', name: 'R', doc: 'd'.repeat(length), fields: [] }),
  })
  const usedBytes = (): number => cluster.node(1).metrics.sum('chronik_schema_bytes')
  await registry.register('a', schemaOf(1))
  const first = usedBytes()
  await registry.register('b', schemaOf(2))
  const length = 2 + max - usedBytes() - (usedBytes() - first)
  const refused = await cluster.settle(registry.begin('POST /subjects/c/versions', schemaOf(length + 1)))
  assert.match(String(refused.json['message']), /chronik\.schema\.registry\.bytes\.max/)
  await registry.register('c', schemaOf(length))
  assert.equal(usedBytes(), max)
})

test('chronik.share.partitions.max', async (t) => {
  const rig = await openBrokerRigForTest(t, { configs: { 'chronik.share.partitions.max': '2' } })
  const topicId = await rig.createTopic('t')
  const { state } = rig.broker.share
  const errors: unknown[] = []
  for (const group of ['a', 'b', 'c']) {
    const [observed] = await state.summarize(group, [{ topicId, partition: 0 }])
    errors.push((await state.initialize(group, 1, [{ ...observed!, startOffset: 0 }]))[0]?.errorCode)
  }
  assert.deepEqual(errors, [ErrorCode.NONE, ErrorCode.NONE, ErrorCode.POLICY_VIOLATION])
})

test('the size of a record batch, whatever the topic allows', () => {
  const { partition } = createPartitionFixture({ config: { 'max.message.bytes': 2 * BATCH_BYTES_MAX } })
  const ofValue = (bytes: number) => buildBatch([{ key: null, value: Buffer.alloc(bytes), timestampMs: NOW_MS }])
  // The overhead is the same for all values from 2 MiB on.
  const valueBytes = BATCH_BYTES_MAX - (ofValue(2 ** 21).length - 2 ** 21)
  const refused = partition.produce(acksAllProduceRequest(ofValue(valueBytes + 1)))
  assert.equal(refused.kind === 'refused' && refused.error, ErrorCode.MESSAGE_TOO_LARGE)
  assert.equal(partition.produce(acksAllProduceRequest(ofValue(valueBytes))).kind, 'accepted')
})

test('the nodes that found a cluster', () => {
  const problemOf = (length: number) => {
    const peers = Array.from({ length }, (_, i) => ({ nodeId: i + 1, host: '127.0.0.1', port: 9_000 + i }))
    return clusterOptionsProblem(1, { raft: peers[0]!, peers, secret: 's'.repeat(32) })
  }
  assert.equal(problemOf(7), undefined)
  assert.match(problemOf(8) ?? '', /founded by 1 to 7 nodes/)
})

test('overlapping DeleteAcls filters may match 100,000 ACLs again, and the filters after that are refused', async () => {
  const commands = new LoglessController({})
  const rule = { resourceType: 2, patternType: 3, principal: 'User:a', host: '*', operation: 3, permission: 3 }
  await commands.createAccessRules(Array.from({ length: 100 }, (_, i) => ({ ...rule, resourceName: `t${i}` })))
  const one = { ...rule, resourceName: 't0' }
  const results = await commands.deleteAccessRules([
    ...Array.from({ length: 1_001 }, () => MATCH_ALL_ACL_FILTER),
    one,
    one,
  ])
  assert.deepEqual(
    results.slice(1_000).map(({ errorCode, rules }) => [errorCode, rules.length]),
    [
      [ErrorCode.NONE, 100],
      [ErrorCode.NONE, 1],
      [ErrorCode.INVALID_REQUEST, 0],
    ],
  )
  assert.equal(commands.state.accessRules.size, 0)
})
