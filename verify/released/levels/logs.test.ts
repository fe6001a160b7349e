// The members, partitions and topic configs in directories of earlier feature levels must always open.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fetchPayloadReport } from '#clients/client/admin/payload-findings.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { takeCut } from '#clients/client/transactions/take-cut.ts'
import { crcAt, TIMESTAMP_TYPE_BIT } from '#foundation/records/batch-header.ts'
import { isInCut } from '#foundation/records/cut.ts'
import { buildUncheckedBatch, NANOSECOND_TIMESTAMP } from '#foundation/records/testing/boundary-values.ts'
import { MAX_TIMESTAMP } from '#kafka/partition/list-offsets.ts'
import { dumpLog, readStamps, writeBatch } from '#node/server/testing/linked.ts'
import { SimReassignments } from '#node/server/testing/moves.ts'
import { avroRecordSchemaRequestBody, RegistryClient } from '#node/server/testing/registry-client.ts'
import {
  consumeAllValues,
  initTransactionalProducer,
  runScriptedTransaction,
  SMALL_INTERNAL_TOPICS,
} from '#node/server/testing/transaction-script.ts'
import { clusterWithFixture, laterCluster, openLevelFixture, unpackLevelFixture } from './open.ts'

const PLACE = { topic: 't', partition: 0 }

// Node 1 founded the cluster, node 2 joined, and node 3 joined and was removed. Of three reassigned partitions, one moved before a
// checkpoint, one after it, and one was in joint consensus when both nodes were killed.
test('members, moves and schemas continue from directories of level 12', async () => {
  const [V1, V2] = [avroRecordSchemaRequestBody('A', 'x'), avroRecordSchemaRequestBody('A', 'x', 'y')]
  const sim = await laterCluster({})
  const moves = new SimReassignments(sim, [1, 2, 3])
  for (const node of [1, 2]) unpackLevelFixture(sim, node, `level-12/node-${node}`)
  sim.joinsThrough(2, [1])
  await sim.boot(1, 2)
  const { members, removedMembers } = moves.metadata.image
  assert.deepEqual([[...members.keys()], [...removedMembers.keys()]], [[1, 2], [3]])
  await moves.finished()
  const [client, registry] = [sim.client(), new RegistryClient(sim)]
  for (const topic of ['checkpointed', 'journaled', 'joint']) {
    await moves.onlyOn(topic, [2])
    await sim.settle(new Producer(client).send({ topic, partition: 0, key: null, value: Buffer.from('new') }))
    await moves.move(topic, [1])
    assert.deepEqual(await sim.settle(consumeAllValues(client, topic)), ['old', 'new'])
  }
  assert.deepEqual(await registry.ok('GET /subjects/a/versions'), [2])
  assert.equal((await registry.ok('GET /schemas/ids/1'))['schema'], V1.schema)
  assert.equal((await registry.ok('GET /config/a'))['compatibilityLevel'], 'FULL')
  assert.equal(await registry.register('b', V2), 2)
  assert.equal(await registry.register('c', avroRecordSchemaRequestBody('C', 'z')), 3)
})

const TIMESTAMPS = [-(2n ** 63n), -5n, NANOSECOND_TIMESTAMP, 2n ** 63n - 1n]
const BATCHES = [...TIMESTAMPS, ...TIMESTAMPS].map((timestamp, offset) =>
  buildUncheckedBatch({
    baseOffset: BigInt(offset),
    records: [{ timestamp, key: offset, valueBytes: 10 }],
    attributes: offset % 2 === 0 ? 0 : TIMESTAMP_TYPE_BIT,
    producerId: offset < 2 ? 2n ** 63n - 1n : 7n,
    producerEpoch: 0,
    baseSequence: offset,
  }),
)

// The linked batches' header timestamps exceed the safe integer range. Some are in segments, and the others in the journal.
test('batches with wide header timestamps are served unchanged from a directory of level 15', async () => {
  const cluster = await clusterWithFixture('level-15-wide-headers')
  const client = cluster.client()
  for (const round of ['as it is', 'after a clean stop']) {
    await cluster.boot(1)
    const { records } = await cluster.settle(dumpLog(client, PLACE))
    assert.deepEqual(
      records.map(({ offset, crc }) => [offset, crc]),
      BATCHES.map((batch, offset) => [offset, crcAt(batch, 0)]),
      round,
    )
    const at = { timestampMs: MAX_TIMESTAMP }
    const [largest] = await cluster.settle(findOffsets(client, [{ ...PLACE, at }]))
    assert.deepEqual([largest!.offset, largest!.timestampMs], [2, Number.MAX_SAFE_INTEGER], round)
    await cluster.stop(1)
  }
})

// The journal of this node of 0.3.0 holds acknowledged records for partition 100, whose folder name would have 257 bytes.
test('a node that exited because of a long topic name starts again, and has its records', async () => {
  const cluster = await clusterWithFixture('level-16-long-folder-name')
  const place = { topic: 'n'.repeat(249), partition: 100 }
  const client = cluster.client()
  const valuesOf = async (partition: number) =>
    (await cluster.settle(dumpLog(client, { ...place, partition }))).records.map(({ value }) => value)
  const expected = ['before']
  for (const end of ['kill', 'stop', 'stop'] as const) {
    await cluster.boot(1)
    assert.deepEqual([await valuesOf(0), await valuesOf(place.partition)], [['before'], expected])
    await cluster.settle(writeBatch(client, place, [end]))
    expected.push(end)
    await cluster.pass(25_000)
    await cluster[end](1)
  }
  assert.ok(
    cluster
      .host(1)
      .files.files()
      .some((file) => /n~-100\.\d+\/0+\.log$/.test(file.path)),
  )
})

// One stamped commit marker is in a segment, and the other in the journal.
test('the stamps in a directory of level 20 lie in a new cut, and later ones beyond it', async () => {
  const cluster = await openLevelFixture('level-20-stamps', { config: SMALL_INTERNAL_TOPICS })
  await cluster.pass(500)
  const client = cluster.client()
  const outcome = await cluster.settle(takeCut(client))
  assert.ok(outcome.kind === 'closed')
  const producer = await cluster.settle(initTransactionalProducer(client, 'p'))
  await cluster.settle(runScriptedTransaction(producer, { topic: 't', values: ['c'], end: 'commit' }))
  await cluster.pass(100)
  assert.deepEqual(await cluster.settle(consumeAllValues(client, 't')), ['a', 'b', 'c'])
  const stamps = await cluster.settle(readStamps(client, 't'))
  assert.deepEqual(
    stamps.map((stamp) => stamp && isInCut(stamp, outcome.cut)),
    [true, true, false],
  )
})

test('a directory of level 35 rejects invalid values, and counts invalid keys', async () => {
  const cluster = await openLevelFixture('level-35-payloads')
  const client = cluster.client()
  const producer = new Producer(client, {})
  const send = (text: string) =>
    cluster.settle(producer.send({ topic: 'orders', key: Buffer.from('k'), value: Buffer.from(text) }))
  await assert.rejects(send('{}'), /INVALID_RECORD.*amount/)
  await send('{"amount":1}')
  await cluster.pass(100)
  const { topics } = await cluster.settle(fetchPayloadReport(client, { topic: 'orders', expectedNodes: [] }))
  assert.equal(topics[0]?.invalid, 1)
})
