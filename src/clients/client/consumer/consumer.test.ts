// Tests the consumer with manually assigned partitions in the simulator: start positions, dropped connections and out-of-range offsets.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import { ClientError, KafkaError } from '../client-error.ts'
import { Cluster } from '../cluster.ts'
import { Consumer, type ConsumedRecord } from './consumer.ts'
import { decodeRecordsFromOffset } from './fetched-batch.ts'
import type { ConsumeStartPosition } from '../partition-offsets.ts'
import { FakeBroker } from '../testing/fake-broker.ts'

const TOPIC = 'events'
const text = (value: string): Uint8Array => new TextEncoder().encode(value)
const offsetsOf = (records: readonly ConsumedRecord[]): number[] => records.map((r) => r.offset)

/** Ten batches of five records in partition 0, at times 1000, 1010, … */
async function world(
  seed: number,
  delayMs?: () => number,
): Promise<{ simulation: Simulation; cluster: Cluster; broker: FakeBroker }> {
  const simulation = new Simulation(seed)
  const broker = new FakeBroker(simulation.host('broker').boot(), {
    host: 'broker',
    port: 9092,
    topics: { [TOPIC]: 2 },
    ...(delayMs === undefined ? {} : { delayMs }),
  })
  for (let i = 0; i < 10; i++) {
    const records = Array.from({ length: 5 }, (_, k) => ({
      key: null,
      value: text(`${i * 5 + k}`),
      timestampMs: 1000 + (i * 5 + k) * 10,
    }))
    broker.partition(TOPIC, 0).append(buildBatch(records, { codec: CODECS[i % 5] ?? 'none' }))
  }
  await simulation.settle(broker.start())
  const cluster = new Cluster(simulation.host('client').boot(), { bootstrap: [{ host: 'broker', port: 9092 }] })
  return { simulation, cluster, broker }
}

async function consumeFrom(from: ConsumeStartPosition, count: number): Promise<number[]> {
  const { simulation, cluster } = await world(1)
  const consumer = new Consumer(cluster)
  consumer.assign([{ topic: TOPIC, partition: 0, from }])
  const offsets: number[] = []
  while (offsets.length < count) {
    const records = await simulation.settle(consumer.poll(1000))
    if (records.length === 0) break
    offsets.push(...offsetsOf(records))
  }
  assert.equal(consumer.position({ topic: TOPIC, partition: 0 }), (offsets.at(-1) ?? 49) + 1)
  assert.equal(consumer.highWatermark({ topic: TOPIC, partition: 0 }), 50)
  consumer.close()
  cluster.close()
  return offsets
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i)

test('the consumer starts at the beginning, at an offset inside a batch, at a timestamp, or at the end', async () => {
  assert.deepEqual(await consumeFrom('beginning', 50), range(0, 50))
  assert.deepEqual(await consumeFrom({ offset: 13 }, 37), range(13, 50))
  assert.deepEqual(await consumeFrom({ timestampMs: 1131 }, 36), range(14, 50))
  assert.deepEqual(await consumeFrom({ timestampMs: 99_999 }, 1), [])
  assert.deepEqual(await consumeFrom('end', 1), [])
})

test('poll waits up to its timeout, and returns records that arrive meanwhile', async () => {
  const { simulation, cluster, broker } = await world(2)
  const consumer = new Consumer(cluster)
  consumer.assign([{ topic: TOPIC, partition: 1, from: 'end' }])
  const startMs = simulation.nowMs
  assert.deepEqual(await simulation.settle(consumer.poll(700)), [])
  assert.equal(Math.round(simulation.nowMs - startMs), 700)
  simulation.after(300, () => {
    broker.partition(TOPIC, 1).append(buildBatch([{ key: null, value: text('x'), timestampMs: 1 }]))
  })
  assert.deepEqual(offsetsOf(await simulation.settle(consumer.poll(5000))), [0])
})

test('every record is delivered once and in order despite dropped connections', async () => {
  const seeds = process.env['EXHAUSTIVE_TESTS'] === undefined ? 6 : 20
  for (let seed = 1; seed <= seeds; seed++) {
    const simulated = await world(seed, () => 5)
    const { simulation, cluster, broker } = simulated
    const consumer = new Consumer(cluster, { fetchWaitMs: 50 })
    consumer.assign([0, 1].map((partition) => ({ topic: TOPIC, partition, from: 'beginning' })))
    for (let i = 0; i < 30; i++) {
      simulation.after(i * 40, () => {
        broker.partition(TOPIC, 1).append(buildBatch([{ key: null, value: text(`${i}`), timestampMs: i }]))
        simulation.network.reset('client', 'broker', 0.5)
      })
    }
    const seen: number[][] = [[], []]
    while ((seen[0]?.length ?? 0) < 50 || (seen[1]?.length ?? 0) < 30) {
      for (const record of await simulation.settle(consumer.poll(100))) seen[record.partition]?.push(record.offset)
      assert.ok(simulation.nowMs < 60_000, `seed ${seed}: ${JSON.stringify(seen)}`)
    }
    assert.deepEqual(seen, [range(0, 50), range(0, 30)])
    consumer.close()
    cluster.close()
  }
})

test("each node has one fetch at a time, so none queues behind another's long poll", async () => {
  const { simulation, cluster, broker } = await world(6, () => 5)
  const consumer = new Consumer(cluster)
  consumer.assign([
    { topic: TOPIC, partition: 0, from: { offset: 0 } },
    { topic: TOPIC, partition: 1, from: 'end' },
  ])
  for (let i = 0; i < 10; i++) await simulation.settle(consumer.poll(30))
  assert.equal(consumer.position({ topic: TOPIC, partition: 0 }), 50)
  assert.equal(consumer.position({ topic: TOPIC, partition: 1 }), 0)
  assert.equal(broker.fetchesBehind, 0)
})

test('a consumer switches from a frozen leader to its successor', async () => {
  const simulation = new Simulation(7)
  const nodes = [1, 2].map((nodeId) => ({ nodeId, host: `node-${nodeId}`, port: 9092 }))
  let leader = { nodeId: 1, epoch: 1 }
  for (const { nodeId, host, port } of nodes) {
    const options = { host, port, topics: { [TOPIC]: 1 }, nodeId, peers: nodes }
    const env = simulation.host(host).boot()
    const broker = new FakeBroker(env, { ...options, leader: () => leader })
    const record = { key: null, value: text('x'), timestampMs: 1 }
    for (let i = 0; i < nodeId; i++) broker.partition(TOPIC, 0).append(buildBatch([record]))
    await simulation.settle(broker.start())
  }
  const cluster = new Cluster(simulation.host('client').boot(), { bootstrap: nodes })
  const consumer = new Consumer(cluster)
  consumer.assign([{ topic: TOPIC, partition: 0, from: { offset: 0 } }])
  assert.deepEqual(offsetsOf(await simulation.settle(consumer.poll(5000))), [0])
  simulation.host('node-1').pause()
  leader = { nodeId: 2, epoch: 2 }
  assert.deepEqual(offsetsOf(await simulation.settle(consumer.poll(3000))), [1])
  consumer.close()
})

test('an out-of-range offset fails or is reset, as configured', async () => {
  const { simulation, cluster } = await world(4)
  const strict = new Consumer(cluster)
  strict.assign([{ topic: TOPIC, partition: 0, from: { offset: 51 } }])
  await assert.rejects(simulation.settle(strict.poll(1000)), (error) => {
    return error instanceof KafkaError && error.error === 'OFFSET_OUT_OF_RANGE' && /at 51/.test(error.message)
  })
  strict.close()
  const lenient = new Consumer(cluster, { onOutOfRange: 'beginning' })
  lenient.assign([{ topic: TOPIC, partition: 0, from: { offset: 51 } }])
  assert.equal((await simulation.settle(lenient.poll(1000)))[0]?.offset, 0)
  lenient.close()
})

test('a new assignment replaces the old one, and a closed consumer throws', async () => {
  const { simulation, cluster } = await world(5)
  const consumer = new Consumer(cluster)
  consumer.assign([{ topic: TOPIC, partition: 0, from: 'beginning' }])
  const waiting = consumer.poll(1000)
  consumer.assign([{ topic: TOPIC, partition: 0, from: { offset: 45 } }])
  const records = [...(await simulation.settle(waiting)), ...(await simulation.settle(consumer.poll(1000)))]
  assert.deepEqual(offsetsOf(records).slice(0, 5), range(45, 50))
  consumer.close()
  await assert.rejects(consumer.poll(10), ClientError)
})

test('batches that their reader rejects are not skipped', async () => {
  const { simulation, cluster } = await world(1)
  const consumer = new Consumer(cluster)
  const partition = { topic: TOPIC, partition: 0 }
  consumer.assign([{ ...partition, from: { offset: 7 } }])
  await assert.rejects(simulation.settle(consumer.pollAs(1000, () => assert.fail('unreadable'))), /unreadable/)
  assert.equal(consumer.position(partition), 7)
  assert.equal((await simulation.settle(consumer.poll(1000)))[0]?.offset, 7)
  consumer.close()
})

test('a fetched batch with a wrong CRC is rejected, and a truncated last batch is left for the next fetch', () => {
  const batch = buildBatch([{ key: null, value: text('v'), timestampMs: 1 }])
  const truncated = Buffer.concat([batch, batch.subarray(0, 30)])
  assert.equal(decodeRecordsFromOffset(truncated, 0).records.length, 1)
  const damaged = batch.slice()
  damaged[65] = (damaged[65] ?? 0) ^ 1
  assert.throws(() => decodeRecordsFromOffset(damaged, 0), /wrong CRC/)
})
