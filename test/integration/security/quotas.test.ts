// Tests that quotas throttle clients on every node without affecting other clients. All times are simulated.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { batchOf, fetchRequest, produceRequest, decodeRecordValues } from '#kafka/broker/testing/requests.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { QuotaEntity } from '#foundation/security/client-quota.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

const RATE = 100_000
const BATCH = batchOf(['x'.repeat(10_000)])

async function setQuotas(
  cluster: SimCluster,
  entity: QuotaEntity,
  values: Readonly<Record<string, number | null>>,
): Promise<number | undefined> {
  const client = await cluster.connect(cluster.up.at(-1)!)
  const ops = Object.entries(values).map(([key, value]) => ({ key, value: value ?? 0, remove: value === null }))
  const parts = Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }))
  const request = { entries: [{ entity: parts, ops }], validateOnly: false }
  const { entries } = await cluster.settle(client.send(APIS.AlterClientQuotas, 1, request))
  client.close()
  return entries[0]?.errorCode
}

/** Sends each request as soon as the previous response arrives, ignoring the throttle time. */
async function flood(client: RawClient, onBytes: (bytes: number) => void): Promise<void> {
  for (;;) {
    const { responses } = await client.send(APIS.Produce, 9, produceRequest('t', BATCH))
    assert.equal(responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.NONE)
    onBytes(BATCH.length)
  }
}

/** Returns the bytes per second in each of `spans` ten-second intervals. */
async function ratesIn(cluster: SimCluster, spans: number, bytes: () => number): Promise<number[]> {
  const rates: number[] = []
  while (rates.length < spans) {
    const before = bytes()
    await cluster.pass(10_000)
    rates.push((bytes() - before) / 10)
  }
  return rates
}

function assertNear(rates: readonly number[], rate: number): void {
  for (const one of rates) assert.ok(Math.abs(one / rate - 1) < 0.03, `${rates.join(', ')}`)
}

test('producers that share a quota are limited to it, even if they ignore throttle times', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create('t')
  await setQuotas(cluster, { 'client-id': 'loud' }, { producer_byte_rate: RATE })
  let bytes = 0
  for (const _ of [1, 2, 3]) {
    const client = await cluster.connect(1, 'loud')
    flood(client, (more) => (bytes += more)).catch(() => undefined)
  }
  const [first = 0, ...others] = await ratesIn(cluster, 4, () => bytes)
  assert.ok(first < RATE * 2.1, `ten seconds' worth at once, and not ${first}`)
  assertNear(others, RATE)
  // The new quota applies from the next request.
  await setQuotas(cluster, { 'client-id': 'loud' }, { producer_byte_rate: 2 * RATE })
  await cluster.pass(1_000)
  assertNear(await ratesIn(cluster, 2, () => bytes), 2 * RATE)
  const quota = { quota: 'producer_byte_rate', user: '', client_id: 'loud' }
  const { metrics } = cluster.node(1)
  assert.ok(metrics.sum('chronik_quota_throttled_seconds_total', quota) > 50)
  assert.ok(metrics.sum('chronik_quota_throttled_connections') > 0)
})

test('a consumer is limited to its quota, and gets every record once, even a batch larger than any burst', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await cluster.create('t')
  const producer = await cluster.connect(1)
  const huge = batchOf(['y'.repeat(900_000)])
  for (const batch of [...Array.from({ length: 60 }, () => BATCH), huge, BATCH]) {
    await cluster.settle(producer.send(APIS.Produce, 9, produceRequest('t', batch)))
  }
  await setQuotas(cluster, { user: null }, { consumer_byte_rate: 20_000 })
  const client = await cluster.connect(1, 'slow')
  const got: { readonly atMs: number; readonly bytes: number }[] = []
  let offset = 0
  const consume = async (): Promise<void> => {
    while (offset < 62) {
      const asked = fetchRequest('t', offset, { maxBytes: 50_000 })
      const { throttleTimeMs, responses } = await client.send(APIS.Fetch, 11, asked)
      const records = responses[0]?.partitions[0]?.records ?? null
      const count = decodeRecordValues(records).length
      assert.ok(count > 0 || throttleTimeMs > 0, 'an answer without records and without a reason')
      if (count > 0) got.push({ atMs: cluster.simulation.nowMs, bytes: records!.length })
      offset += count
    }
  }
  await cluster.settle(consume(), 200_000)
  const allBytes = got.reduce((sum, { bytes }) => sum + bytes, 0)
  assert.equal(allBytes, 61 * BATCH.length + huge.length)
  const tookSeconds = (got.at(-1)!.atMs - got[0]!.atMs) / 1000
  // Subtract the initial burst, which is ten seconds' worth of the quota.
  assertNear([(allBytes - 200_000) / tookSeconds], 20_000)
})

test('a throttled client is notified immediately and muted, is not closed as idle, and blocks no others', async () => {
  const cluster = await SimCluster.start({ nodes: 1, config: { 'connections.max.idle.ms': '5000' } })
  await cluster.create('t')
  await setQuotas(cluster, { user: 'ANONYMOUS', 'client-id': null }, { producer_byte_rate: 500 })
  await setQuotas(cluster, { user: 'ANONYMOUS', 'client-id': 'free' }, { producer_byte_rate: 1e9 })
  const client = await cluster.connect(1)
  const answer = await cluster.settle(client.send(APIS.Produce, 9, produceRequest('t', BATCH)), 100)
  // The burst allowance covers 5 KB of the 10 KB, so the client is throttled for about ten seconds.
  assert.ok(Math.abs(answer.throttleTimeMs - 10_000) < 1_000, `${answer.throttleTimeMs}`)
  const sinceMs = cluster.simulation.nowMs
  const versions = { clientSoftwareName: '', clientSoftwareVersion: '' }
  const next = client.send(APIS.ApiVersions, 0, versions)
  const free = await cluster.connect(1, 'free')
  const other = await cluster.settle(free.send(APIS.Produce, 9, produceRequest('t', BATCH)), 100)
  assert.equal(other.throttleTimeMs, 0)
  assert.equal((await cluster.settle(next, 12_000)).errorCode, ErrorCode.NONE)
  const waitedMs = cluster.simulation.nowMs - sinceMs
  assert.ok(Math.abs(waitedMs - answer.throttleTimeMs) < 100, `${waitedMs}`)
  // A stopping node does not wait for throttled clients.
  await cluster.settle(client.send(APIS.Produce, 9, produceRequest('t', BATCH)), 100)
  const stoppingMs = cluster.simulation.nowMs
  await cluster.stop(1)
  assert.ok(cluster.simulation.nowMs - stoppingMs < 1_000)
})

test('a throttled client holds no buffer space that others need, however much it has pipelined', async () => {
  const config = { 'chronik.inflight.bytes.max': '2000000' }
  const cluster = await SimCluster.start({ nodes: 1, config })
  await cluster.create('t')
  await setQuotas(cluster, { 'client-id': 'ahead' }, { producer_byte_rate: 10 })
  const large = batchOf(['z'.repeat(950_000)])
  const answered = [0, 0, 0]
  for (const i of answered.keys()) {
    const ahead = await cluster.connect(1, 'ahead')
    for (let count = 0; count < 8; count++) {
      ahead.send(APIS.Produce, 9, produceRequest('t', large)).then(
        () => answered[i]!++,
        () => undefined,
      )
    }
  }
  await cluster.until('all must wait', () => answered.every((count) => count > 0))
  const other = await cluster.connect(1)
  for (let i = 0; i < 5; i++) {
    const request = produceRequest('t', large)
    const { responses } = await cluster.settle(other.send(APIS.Produce, 9, request), 1_000)
    assert.equal(responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.NONE)
  }
  await cluster.pass(60_000)
  // The node must process only the requests that it had begun to read before it throttled the client.
  for (const count of answered) assert.ok(count <= 3, `${answered.join(', ')}`)
})

test('partition mutations over quota are rejected for clients that support the error, and delayed for others', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await setQuotas(cluster, { 'client-id': 'test' }, { controller_mutation_rate: 1 })
  const client = await cluster.connect(1)
  const create = async (version: number, name: string, numPartitions: number) => {
    const topic = { name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }
    const request = { topics: [topic], timeoutMs: 5_000, validateOnly: false }
    const { topics, throttleTimeMs } = await cluster.settle(client.send(APIS.CreateTopics, version, request), 60_000)
    return { errorCode: topics[0]?.errorCode, seconds: Math.round(throttleTimeMs / 1000) }
  }
  const { NONE, THROTTLING_QUOTA_EXCEEDED } = ErrorCode
  // Creating 16 partitions succeeds despite the burst limit of 11, because the first request may overdraw the quota.
  assert.deepEqual(await create(7, 'a', 16), { errorCode: NONE, seconds: 0 })
  assert.deepEqual(await create(7, 'b', 1), { errorCode: THROTTLING_QUOTA_EXCEEDED, seconds: 5 })
  assert.deepEqual(await create(5, 'c', 3), { errorCode: NONE, seconds: 3 })
  assert.deepEqual(await create(7, 'd', 1), { errorCode: NONE, seconds: 0 })
})

test('an address that connects too often is rejected for a while', async () => {
  const cluster = await SimCluster.start({ nodes: 1 })
  await setQuotas(cluster, { ip: null }, { connection_creation_rate: 2 })
  const versions = { clientSoftwareName: '', clientSoftwareVersion: '' }
  const isServed = async (): Promise<boolean> => {
    const client = await cluster.connect(1)
    const answered = client.send(APIS.ApiVersions, 0, versions).then(
      () => true,
      () => false,
    )
    return cluster.settle(answered)
  }
  const served: boolean[] = []
  for (let i = 0; i < 25; i++) served.push(await isServed())
  // The quota allows a burst of 20 connections, so exactly one of the first 21 is rejected.
  assert.deepEqual(served.slice(0, 21).filter((one) => !one).length, 1)
  assert.ok(served.slice(21).some((one) => one))
})

test("connections above the node's creation rate are delayed", async () => {
  const config = { 'max.connection.creation.rate': '5', 'quota.window.num': '2' }
  const cluster = await SimCluster.start({ nodes: 1, config })
  await cluster.pass(5_000)
  // Open and close 30 connections. Only the first five use up quota, because the others close while they are still delayed.
  for (let i = 0; i < 30; i++) (await cluster.connect(1)).close()
  const answeredMs: number[] = []
  const sinceMs = cluster.simulation.nowMs
  for (let i = 0; i < 20; i++) {
    const client = await cluster.connect(1)
    const versions = { clientSoftwareName: '', clientSoftwareVersion: '' }
    void client.send(APIS.ApiVersions, 0, versions).then(() => answeredMs.push(cluster.simulation.nowMs - sinceMs))
  }
  await cluster.until('all are served', () => answeredMs.length === 20)
  assert.ok(Math.abs(answeredMs[4]! - 1_000) < 200, answeredMs.join(' '))
  assert.ok(Math.abs(answeredMs[19]! - 4_000) < 200, answeredMs.join(' '))
})

test('a quota that is set on one node applies on the others', async () => {
  const cluster = await SimCluster.start()
  const entity = { 'client-id': 'test' }
  const quotas = { producer_byte_rate: 100 }
  assert.equal(await setQuotas(cluster, entity, quotas), ErrorCode.NONE)
  await cluster.create('t', { assignments: [[2, 1, 3]] })
  const client = await cluster.connect(2)
  const { throttleTimeMs } = await cluster.settle(client.send(APIS.Produce, 9, produceRequest('t', BATCH)))
  assert.ok(throttleTimeMs > 80_000)
})
