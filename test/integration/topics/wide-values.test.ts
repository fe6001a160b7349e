// Tests extreme 64-bit values on a full cluster: in batches that bypass Produce validation, and in every config of type long.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asLeaderEpoch, asOffset } from '#foundation/base/brand.ts'
import { brokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { type ConfigTable, LONG_MAX_TEXT } from '#foundation/base/config/definition.ts'
import { parseConfig } from '#foundation/base/config/parse.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { groupByLeader, findOffsets } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { MAX_TIMESTAMP } from '#kafka/partition/list-offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { describeProducers } from '#foundation/protocol/messages/describe-producers.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import * as header from '#foundation/records/batch-header.ts'
import { FILLER_BATCH_OFFSET_SPAN_MAX, fillerBatch } from '#foundation/records/filler.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { remapRestoredProducerIds } from '#foundation/records/restored-producer-ids.ts'
import {
  BOUNDARY_BATCH_CHOICE_COUNT,
  buildUncheckedBatch,
  NANOSECOND_TIMESTAMP,
  boundaryValueBatch,
} from '#foundation/records/testing/boundary-values.ts'
import { commitGroupOffset, dumpLog, writeBatch } from '#node/server/testing/linked.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { TIERING_SETTLE_MS, TieredStorageSimulation } from '#node/server/testing/tiered-cluster.ts'

const A = { topic: 'a', partition: 0 }
const TOPIC = { type: 'topic', name: 'a' } as const
const RESTORING = { 'chronik.restoring': 'true', 'retention.ms': '-1' }
const oddBatches = fc.array(fc.noBias(fc.nat()), BOUNDARY_BATCH_CHOICE_COUNT).map(boundaryValueBatch)
const SEEDS = process.env['EXHAUSTIVE_TESTS'] === undefined ? 1 : 30

function leaderOf(client: Cluster) {
  return retryKafkaRequest(client, { timeoutMs: 10_000 }, async () => {
    await client.refresh([A.topic])
    const [node] = (await groupByLeader(client, [A])).keys()
    return client.connectionTo(node!)
  })
}

/** Appends the batches through the restore path, and returns the error code. */
async function restore(client: Cluster, records: Uint8Array): Promise<number> {
  const partitionData = [{ index: 0, records, restoreAt: header.baseOffsetAt(records, 0) }]
  const request = { acks: -1, timeoutMs: 5_000, topicData: [{ name: A.topic, partitionData }] }
  const leader = await leaderOf(client)
  const { responses } = await leader.request(produce, () => request, { versionMax: 12 })
  return responses[0]!.partitionResponses[0]!.errorCode
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`copied batches with boundary values survive replication, crashes, searches and compaction (seed ${seed})`, async () => {
    const errors: string[] = []
    const cluster = await SimCluster.start({
      seed,
      nodes: 2,
      config: { 'log.cleaner.backoff.ms': '1000' },
      log: (line) => void (line.includes(' ERROR ') && errors.push(line)),
    })
    await cluster.create('a', { replicas: 2, configs: { ...RESTORING, 'segment.ms': '1000' } })
    const client = cluster.client()
    const expected = []
    const newest = new Map<number, number | undefined>()
    let largestMs = -1
    let end = 0
    for (const [i, given] of (await fc.sample(oddBatches, { seed, numRuns: 60 })).entries()) {
      const batch = buildUncheckedBatch({ ...given, baseOffset: BigInt(end) })
      remapRestoredProducerIds(batch)
      // Let the segment roll regularly, so that the boundary timestamps also occur as a segment's first timestamp, which storage
      // records separately.
      if (i % 6 === 0) await cluster.pass(1_500)
      assert.equal(await cluster.settle(restore(client, batch)), ErrorCode.NONE)
      for (const { offset, key, value, timestampMs } of recordsOf(batch, 0)) {
        expected.push([offset, header.crcAt(batch, 0)])
        newest.set(key![0]!, value === null ? undefined : offset)
        largestMs = Math.max(largestMs, Math.min(timestampMs, header.maxTimestampAt(batch, 0)))
      }
      end += given.records.length
    }
    await cluster.settle(alterConfig(client, TOPIC, { 'chronik.restoring': null }))
    for (const isCrash of [true, false]) {
      for (const id of cluster.ids) {
        if (isCrash) cluster.kill(id)
        else await cluster.stop(id)
      }
      await cluster.boot(...cluster.ids)
      const { records } = await cluster.settle(dumpLog(client, A), 30_000)
      assert.deepEqual(
        records.map(({ offset, crc }) => [offset, crc]),
        expected,
      )
    }
    const [largest] = await cluster.settle(findOffsets(client, [{ ...A, at: { timestampMs: MAX_TIMESTAMP } }]))
    assert.ok(largest!.timestampMs >= largestMs)
    const leader = await cluster.settle(leaderOf(client))
    const asked = { topics: [{ name: A.topic, partitionIndexes: [0] }] }
    const { topics } = await cluster.settle(leader.request(describeProducers, () => asked))
    assert.equal(topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)

    await cluster.settle(
      alterConfig(client, TOPIC, { 'cleanup.policy': 'compact', 'delete.retention.ms': LONG_MAX_TEXT }),
    )
    await cluster.pass(2_000)
    await cluster.settle(writeBatch(client, A, ['last']))
    await cluster.pass(5_000)
    const { records } = await cluster.settle(dumpLog(client, A))
    const kept = [...newest.values(), end].filter((offset) => offset !== undefined)
    assert.deepEqual(
      records.filter(({ value }) => value !== null).map(({ offset }) => offset),
      kept.toSorted((a, b) => a - b),
    )
    assert.deepEqual(errors, [])
  })
}

test('segments that begin with a boundary timestamp are tiered and read back', async () => {
  const world = new TieredStorageSimulation()
  const { sim } = world.cluster('node', 1)
  await sim.boot(1)
  const tiered = { 'remote.storage.enable': 'true', 'segment.bytes': '4096', 'local.retention.bytes': '1' }
  await sim.create('a', { configs: { ...RESTORING, ...tiered } })
  const client = sim.client()
  const timestamps = [-(2n ** 63n), -5n, NANOSECOND_TIMESTAMP, 2n ** 63n - 1n, 0n]
  for (const [offset, timestamp] of timestamps.entries()) {
    const batch = buildUncheckedBatch({
      baseOffset: BigInt(offset),
      records: [{ timestamp, key: 0, valueBytes: 3_000 }],
    })
    assert.equal(await sim.settle(restore(client, batch)), ErrorCode.NONE)
  }
  await sim.settle(alterConfig(client, TOPIC, { 'chronik.restoring': null }))
  await sim.pass(TIERING_SETTLE_MS)
  await sim.stop(1)
  await sim.boot(1)
  const places = ['local', { timestampMs: MAX_TIMESTAMP }] as const
  const found = []
  for (const at of places) found.push(...(await sim.settle(findOffsets(client, [{ ...A, at }]))))
  assert.deepEqual(
    found.map(({ offset }) => offset),
    [4, 2],
  )
  assert.equal((await sim.settle(dumpLog(client, A))).records.length, timestamps.length)
})

test('records behind a gap of more than 2^31 offsets are read, searched and compacted', async () => {
  const cluster = await SimCluster.start({ nodes: 1, config: { 'log.cleaner.backoff.ms': '1000' } })
  await cluster.create('a', { configs: { ...RESTORING, 'index.interval.bytes': '0', 'segment.ms': '1000' } })
  const client = cluster.client()
  const gap = 3 * FILLER_BATCH_OFFSET_SPAN_MAX
  const fillers = [0, 1, 2].map((i) =>
    fillerBatch(
      asOffset(i * FILLER_BATCH_OFFSET_SPAN_MAX),
      asOffset((i + 1) * FILLER_BATCH_OFFSET_SPAN_MAX - 1),
      asLeaderEpoch(0),
    ),
  )
  const timestamps = [2n ** 53n - 9n, 2n ** 53n - 7n, 2n ** 53n - 5n]
  const batches = timestamps.map((timestamp, i) =>
    buildUncheckedBatch({
      baseOffset: BigInt(gap + i),
      records: [{ timestamp, key: 0, valueBytes: 1 }],
      maxTimestamp: NANOSECOND_TIMESTAMP,
    }),
  )
  assert.equal(await cluster.settle(restore(client, Buffer.concat([...fillers, ...batches]))), ErrorCode.NONE)
  await cluster.settle(alterConfig(client, TOPIC, { 'chronik.restoring': null }))
  await cluster.stop(1)
  await cluster.boot(1)
  const times = [Number(timestamps[1]), MAX_TIMESTAMP]
  for (const [i, timestampMs] of times.entries()) {
    const [found] = await cluster.settle(findOffsets(client, [{ ...A, at: { timestampMs } }]))
    assert.equal(found!.offset, gap + 1 + i)
  }
  await cluster.settle(alterConfig(client, TOPIC, { 'cleanup.policy': 'compact' }))
  await cluster.pass(2_000)
  await cluster.settle(writeBatch(client, A, ['last']))
  await cluster.pass(5_000)
  const { records } = await cluster.settle(dumpLog(client, A))
  assert.deepEqual(
    records.map(({ offset }) => offset),
    [gap + 2, gap + 3],
  )
})

function longConfigsAt(table: ConfigTable, text: string): Record<string, string> {
  const accepting = Object.entries(table).filter(
    ([name, definition]) => definition.type === 'long' && parseConfig(name, definition, text).ok,
  )
  return Object.fromEntries(accepting.map(([name]) => [name, text]))
}

test('a node works with every long config at either end of its range', async () => {
  for (const text of [LONG_MAX_TEXT, '-9223372036854775808']) {
    const cluster = await SimCluster.start({ nodes: 1, config: longConfigsAt(brokerConfigs, text) })
    const configs = { ...longConfigsAt(topicConfigs, text), 'cleanup.policy': 'compact,delete' }
    await cluster.create('a', { configs })
    const client = cluster.client()
    await cluster.settle(writeBatch(client, A, ['kept']))
    await cluster.settle(commitGroupOffset(client, 'group', A, 1))
    await cluster.pass(3_000)
    await cluster.stop(1)
    await cluster.boot(1)
    const [found] = await cluster.settle(findOffsets(client, [{ ...A, at: { timestampMs: 0 } }]))
    assert.equal(found!.offset, 0)
  }
})
