// Tests the producer in the simulator against a broker that fails in every way. Each record's reported outcome must match the log,
// with no duplicates and each partition in send order.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { Cluster } from '../cluster.ts'
import type { ProduceOutcome } from './submission.ts'
import { ProduceError, type ProducedRecordMetadata } from './produce-batch.ts'
import { Producer } from './producer.ts'
import type { ProducerOptions } from './producer-options.ts'
import { FakeBroker, type FakeBrokerOptions, type ProduceFault } from '../testing/fake-broker.ts'

const TOPIC = 'events'
const text = (value: string): Uint8Array => new TextEncoder().encode(value)
const read = (bytes: Uint8Array | null): string => new TextDecoder().decode(bytes ?? undefined)

interface World {
  readonly simulation: Simulation
  readonly broker: FakeBroker
  readonly cluster: Cluster
}

async function world(seed: number, options: Partial<FakeBrokerOptions> = {}): Promise<World> {
  const simulation = new Simulation(seed)
  const broker = new FakeBroker(simulation.host('broker').boot(), {
    host: 'broker',
    port: 9092,
    topics: { [TOPIC]: 2 },
    ...options,
  })
  await simulation.settle(broker.start())
  const cluster = new Cluster(simulation.host('client').boot(), {
    bootstrap: [{ host: 'broker', port: 9092 }],
    requestTimeoutMs: 2000,
  })
  return { simulation, broker, cluster }
}

type Fate = { kind: 'acked'; offset: number } | { kind: 'refused' | 'unknown' }

/** Sends `count` records alternately to two partitions, a few at a time, and returns the outcome of each. */
async function sendAll(producer: Producer, chance: Prng, simulation: Simulation, count: number): Promise<Fate[]> {
  const fates: Promise<Fate>[] = []
  while (fates.length < count) {
    const records = Array.from({ length: Math.min(chance.between(1, 4), count - fates.length) }, (_, i) => {
      const number = fates.length + i
      return { topic: TOPIC, partition: number % 2, key: null, value: text(`${number}`) }
    })
    if (records.length === 1) fates.push(producer.send(records[0]!).then(acked, failed))
    else {
      const outcomes = producer.sendAll(records)
      fates.push(...records.map(async (_, i) => fateOf((await outcomes)[i]!)))
    }
    if (chance.chance(0.2)) {
      await new Promise<void>((resolve) => simulation.after(chance.between(0, 30), resolve))
    }
  }
  return Promise.all(fates)
}

const acked = (produced: ProducedRecordMetadata): Fate => ({ kind: 'acked', offset: produced.offset })
const failed = (error: unknown): Fate => {
  assert(error instanceof ProduceError)
  return { kind: error.outcome }
}

const fateOf = (outcome: ProduceOutcome): Fate => (outcome instanceof ProduceError ? failed(outcome) : acked(outcome))

/** Checks the reported outcomes against the broker's log. */
function check(broker: FakeBroker, fates: readonly Fate[], seed: number): void {
  for (const partition of [0, 1]) {
    const records = broker.partition(TOPIC, partition).records()
    const values = records.map((record) => Number(read(record.value)))
    assert.equal(new Set(values).size, values.length, `seed ${seed}: written twice: ${values}`)
    // Check the order of acknowledged records only, because one with an unknown outcome may still land after later ones.
    const ordered = values.filter((value) => fates[value]?.kind === 'acked')
    const ascending = ordered.every((value, i) => i === 0 || value > (ordered[i - 1] ?? 0))
    assert.ok(ascending, `seed ${seed}: partition ${partition} has ${ordered}`)
    fates.forEach((fate, i) => {
      if (i % 2 !== partition) return
      const at = values.indexOf(i)
      if (fate.kind === 'acked') assert.equal(fate.offset, records[at]?.offset, `seed ${seed}: record ${i}`)
      if (fate.kind === 'refused') assert.equal(at, -1, `seed ${seed}: record ${i} was refused, but is there`)
    })
  }
}

function randomFault(chance: Prng): ProduceFault | undefined {
  if (chance.chance(0.6)) return undefined
  const written = chance.chance(0.5)
  const codes = [
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.NOT_ENOUGH_REPLICAS,
    ErrorCode.REQUEST_TIMED_OUT,
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    ErrorCode.INVALID_RECORD,
  ]
  const code = codes[chance.below(codes.length)] ?? 0
  // The broker acts as Apache Kafka, which also responds with NOT_LEADER_OR_FOLLOWER after an append.
  const unsure = code !== ErrorCode.NOT_ENOUGH_REPLICAS && code !== ErrorCode.INVALID_RECORD
  if (chance.chance(0.3)) return { kind: 'cut', written }
  if (code === ErrorCode.INVALID_RECORD && !chance.chance(0.1)) return undefined
  return { kind: 'error', code, written: unsure && written }
}

test('under any failures, the reported outcomes match the log', async () => {
  const kinds = new Map<string, number>()
  const seeds = process.env['EXHAUSTIVE_TESTS'] === undefined ? 16 : 40
  for (let seed = 1; seed <= seeds; seed++) {
    let failing = true
    const { simulation, broker, cluster } = await world(seed, {
      fault: () => (failing ? randomFault(simulation.chance) : undefined),
      delayMs: () => simulation.chance.between(0, simulation.chance.chance(0.02) ? 4000 : 20),
    })
    const options: Partial<ProducerOptions> = {
      requestTimeoutMs: 500,
      deliveryTimeoutMs: seed % 3 === 0 ? 1500 : 60_000,
      lingerMs: seed % 2,
      batchBytes: 200,
    }
    const producer = new Producer(cluster, options)
    const cutter = (): void => {
      if (!failing) return
      simulation.network.reset('client', 'broker', 0.5)
      simulation.after(simulation.chance.between(50, 700), cutter)
    }
    cutter()
    simulation.after(4000, () => (failing = false))
    const fates = await simulation.settle(sendAll(producer, simulation.chance, simulation, 400))
    await simulation.run({ untilMs: simulation.nowMs + 10_000 })
    check(broker, fates, seed)
    for (const { kind } of fates) kinds.set(kind, (kinds.get(kind) ?? 0) + 1)
    if (seed % 3 !== 0) assert.ok(fates.some(({ kind }) => kind === 'acked'))
    producer.abort()
    cluster.close()
  }
  for (const kind of ['acked', 'refused', 'unknown'])
    assert.ok((kinds.get(kind) ?? 0) > 1.25 * seeds, JSON.stringify([...kinds]))
})

test('records sent in one turn share a batch, up to the batch size', async () => {
  const { simulation, broker, cluster } = await world(1)
  const producer = new Producer(cluster, { lingerMs: 0, batchBytes: 500 })
  const sent = Array.from({ length: 10 }, () =>
    producer.send({ topic: TOPIC, partition: 0, key: null, value: new Uint8Array(200) }),
  )
  const produced = await simulation.settle(Promise.all(sent))
  assert.deepEqual(
    produced.map(({ offset }) => offset),
    [0, 1, 2, 3, 4, 5, 6, 7, 8, 9],
  )
  assert.equal(broker.requests.get(0), 5)
  await simulation.settle(producer.close())
})

test('the same key goes to the same partition; records without a key spread', async () => {
  const { simulation, cluster } = await world(3)
  const producer = new Producer(cluster, { lingerMs: 0 })
  const partitions = new Set<number>()
  const keyed = new Set<number>()
  for (let i = 0; i < 30; i++) {
    const free = producer.send({ topic: TOPIC, key: null, value: null })
    const same = producer.send({ topic: TOPIC, key: text('k'), value: null })
    partitions.add((await simulation.settle(free)).partition)
    keyed.add((await simulation.settle(same)).partition)
  }
  assert.deepEqual([partitions.size, keyed.size], [2, 1])
})

test('a topic that never appears is refused at the timeout, and a nonexistent partition at once', async () => {
  const { simulation, cluster } = await world(4)
  const producer = new Producer(cluster, { deliveryTimeoutMs: 3000 })
  const startMs = simulation.nowMs
  const missing = producer.send({ topic: 'missing', key: null, value: null }).then(acked, failed)
  assert.deepEqual(await simulation.settle(missing), { kind: 'refused' })
  assert.ok(simulation.nowMs - startMs < 4000)
  await simulation.settle(cluster.refresh([TOPIC]))
  const beyond = producer.send({ topic: TOPIC, partition: 9, key: null, value: null }).then(acked, failed)
  assert.deepEqual(await simulation.settle(beyond), { kind: 'refused' })
})

test('partitions added after the last metadata refresh are found, and get their records in order', async () => {
  let partitions = 3
  const topics = {
    get [TOPIC]() {
      return partitions
    },
  }
  const { simulation, cluster } = await world(5, { topics })
  partitions = 1
  await simulation.settle(cluster.refresh([TOPIC]))
  const producer = new Producer(cluster, {})
  const send = (partition: number): Promise<Fate> =>
    producer.send({ topic: TOPIC, partition, key: null, value: null }).then(acked, failed)
  assert.equal((await simulation.settle(send(2))).kind, 'refused')
  partitions = 3
  const sent = [send(1), send(2), send(1)]
  const { partitions: added } = (await simulation.settle(cluster.refresh([TOPIC]))).topics[0]!
  assert.equal(added.length, 3)
  sent.push(send(1))
  const fates = await simulation.settle(Promise.all(sent))
  assert.deepEqual(
    fates.map((fate) => (fate.kind === 'acked' ? fate.offset : fate.kind)),
    [0, 0, 1, 2],
  )
})

test('the buffer is bounded', async () => {
  const { simulation, cluster } = await world(5)
  const producer = new Producer(cluster, { bufferBytes: 10_000, lingerMs: 50 })
  const value = new Uint8Array(1000)
  const sends = Array.from({ length: 12 }, () => producer.send({ topic: TOPIC, partition: 0, key: null, value }))
  const fates = Promise.all(sends.map((sent) => sent.then(acked, failed)))
  await simulation.settle(producer.whenRoom())
  const kinds = (await simulation.settle(fates)).map(({ kind }) => kind)
  assert.equal(kinds.filter((kind) => kind === 'refused').length, 3)
  assert.equal(producer.bufferedBytes, 0)
})

test('a record for a missing partition fails alone, and the others of its call keep their order', async () => {
  const { simulation, cluster } = await world(5)
  await simulation.settle(cluster.refresh([TOPIC]))
  const producer = new Producer(cluster, {})
  const to = (...partitions: number[]) =>
    partitions.map((partition) => ({ topic: TOPIC, partition, key: null, value: null }))
  const calls = [to(0, 7, 0), to(0, 7), to(), to(0)].map((records) => producer.sendAll(records))
  const fates = (await simulation.settle(Promise.all(calls))).flat().map(fateOf)
  assert.deepEqual(
    fates.map((fate) => (fate.kind === 'acked' ? fate.offset : fate.kind)),
    [0, 'refused', 1, 2, 'refused', 3],
  )
  assert.equal(producer.bufferedBytes, 0)
})

test('a call whose records do not all fit into the buffer writes none of them', async () => {
  const { simulation, cluster, broker } = await world(5)
  const producer = new Producer(cluster, { bufferBytes: 10_000 })
  const records = Array.from({ length: 6 }, () => ({
    topic: TOPIC,
    partition: 0,
    key: null,
    value: new Uint8Array(1000),
  }))
  const calls = await simulation.settle(Promise.all([producer.sendAll(records), producer.sendAll(records)]))
  assert.deepEqual(
    calls.map((outcomes) => [...new Set(outcomes.map((outcome) => fateOf(outcome).kind))]),
    [['acked'], ['refused']],
  )
  assert.equal(broker.partition(TOPIC, 0).records().length, 6)
})

test('acks=0 sends without waiting for a response', async () => {
  const { simulation, broker, cluster } = await world(6)
  const producer = new Producer(cluster, { acks: 0 })
  const produced = await simulation.settle(producer.send({ topic: TOPIC, partition: 1, key: null, value: text('x') }))
  assert.equal(produced.offset, -1)
  await simulation.run({ untilMs: simulation.nowMs + 100 })
  assert.equal(broker.partition(TOPIC, 1).records().length, 1)
})

test('when responses are slow, batches grow instead of queueing up', async () => {
  const { simulation, broker, cluster } = await world(8, { delayMs: () => 100 })
  const producer = new Producer(cluster, { lingerMs: 5 })
  const sent: Promise<ProducedRecordMetadata>[] = []
  for (let i = 0; i < 3000; i++) {
    sent.push(producer.send({ topic: TOPIC, partition: 0, key: null, value: text(`${i}`) }))
    await simulation.run({ untilMs: simulation.nowMs + 1 })
  }
  const doneMs = simulation.nowMs
  await simulation.settle(Promise.all(sent))
  assert.ok(simulation.nowMs - doneMs < 1000, `${simulation.nowMs - doneMs} ms behind`)
  assert.equal(broker.partition(TOPIC, 0).records().length, 3000)
})

test('a batch that cannot be sent before its deadline fails', async () => {
  const { simulation, cluster } = await world(9, { delayMs: () => 1900 })
  const producer = new Producer(cluster, { deliveryTimeoutMs: 5000 })
  const first = producer.send({ topic: TOPIC, partition: 0, key: null, value: text('first') })
  await simulation.settle(first.then(acked, failed))
  simulation.network.partition([['client'], ['broker']])
  const startMs = simulation.nowMs
  const sent = producer.send({ topic: TOPIC, partition: 0, key: null, value: text('late') })
  await simulation.settle(sent.then(acked, failed))
  assert.ok(simulation.nowMs - startMs < 8000)
})

test('batches that a frozen leader does not acknowledge go to the next leader, and are written once', async () => {
  const simulation = new Simulation(10)
  const nodes = [1, 2].map((nodeId) => ({ nodeId, host: `node-${nodeId}`, port: 9092 }))
  let leader = { nodeId: 1, epoch: 1 }
  const brokers: FakeBroker[] = []
  for (const { nodeId, host, port } of nodes) {
    const options = { host, port, topics: { [TOPIC]: 1 }, nodeId, peers: nodes }
    const env = simulation.host(host).boot()
    const broker = new FakeBroker(env, { ...options, leader: () => leader })
    await simulation.settle(broker.start())
    brokers.push(broker)
  }
  const cluster = new Cluster(simulation.host('client').boot(), { bootstrap: nodes })
  const producer = new Producer(cluster)
  const send = (value: string): Promise<Fate> =>
    producer.send({ topic: TOPIC, partition: 0, key: null, value: text(value) }).then(acked, failed)
  assert.deepEqual(await simulation.settle(send('before')), { kind: 'acked', offset: 0 })
  simulation.host('node-1').pause()
  const startMs = simulation.nowMs
  const waiting = send('meanwhile')
  await simulation.run({ untilMs: simulation.nowMs + 800 })
  leader = { nodeId: 2, epoch: 2 }
  const took = (await simulation.settle(waiting)).kind
  assert.ok(simulation.nowMs - startMs < 2500, `${simulation.nowMs - startMs} ms`)
  assert.equal(took, 'acked')
  simulation.host('node-1').resume()
  await simulation.run({ untilMs: simulation.nowMs + 1000 })
  assert.equal(brokers[1]?.partition(TOPIC, 0).records().length, 1)
})

test('records that waited while a broker was down are written when it returns', async () => {
  const simulation = new Simulation(7)
  const cluster = new Cluster(simulation.host('client').boot(), { bootstrap: [{ host: 'broker', port: 9092 }] })
  const producer = new Producer(cluster)
  simulation.host('broker')
  const sent = producer.send({ topic: TOPIC, partition: 0, key: null, value: text('late') })
  await simulation.run({ untilMs: 5000 })
  const broker = new FakeBroker(simulation.host('broker').boot(), {
    host: 'broker',
    port: 9092,
    topics: { [TOPIC]: 1 },
  })
  await simulation.settle(broker.start())
  assert.equal((await simulation.settle(sent)).offset, 0)
})
