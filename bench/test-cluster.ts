// Measures what a test waits for: from the start of a broker to the first record that KafkaJS consumes in a group, for `chronik/testing`
// and for Apache Kafka, and `reset()` after a test that has used topics, a group and a schema. Exits with 1 if a bar is missed.
//   node bench/test-cluster.ts [--rounds 5]

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import kafkajs from 'kafkajs'
import { loadBuiltLibrary } from '../harness/built-library.ts'
import { parseProgramArguments, wholeNumberOf } from '../harness/command-line.ts'
import { install } from '../harness/install/provide.ts'
import { KafkaServer } from '../harness/kafka/kafka-server.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { formatMachineStatus } from './machine.ts'

const SHARE_OF_KAFKA_MAX = 0.2
const RESET_MS_MAX = 200
const RESETS_PER_ROUND = 4
const TOPICS = { orders: 4 }

const { values } = parseProgramArguments(import.meta.filename, {
  options: { rounds: { type: 'string', default: '5' } },
})
const rounds = wholeNumberOf('rounds', values.rounds)

const clientOf = (brokers: string[]) => new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING })

/** Produces a record, and returns the time at which a group received it. */
async function roundTrip(brokers: string[]): Promise<number> {
  const producer = clientOf(brokers).producer()
  const consumer = clientOf(brokers).consumer({ groupId: 'bench', maxWaitTimeInMs: 100 })
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: 'one' }] })
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  const { promise, resolve } = Promise.withResolvers<number>()
  await consumer.run({ eachMessage: async () => resolve(performance.now()) })
  const receivedMs = await promise
  await Promise.all([producer.disconnect(), consumer.disconnect()])
  return receivedMs
}

async function measureKafka(settings: readonly string[]): Promise<number> {
  const directory = mkdtempSync(path.join(tmpdir(), 'chronik-bench-'))
  const server = new KafkaServer({ directory, port: await freePorts(2), settings })
  try {
    const startedMs = performance.now()
    await server.start()
    const admin = clientOf([server.bootstrap]).admin()
    await admin.createTopics({ topics: [{ topic: 'orders', numPartitions: TOPICS.orders }] })
    await admin.disconnect()
    return (await roundTrip([server.bootstrap])) - startedMs
  } finally {
    await server.kill()
    rmSync(directory, { recursive: true, force: true })
  }
}

async function measureChronik(nodes: number, resetsMs: number[]): Promise<number> {
  const startedMs = performance.now()
  const kafka = await startCluster({ nodes, topics: TOPICS })
  const firstRecordMs = (await roundTrip(kafka.brokers)) - startedMs
  for (let i = 0; i < RESETS_PER_ROUND; i++) {
    await kafka.produce('audit', 'one')
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"schema":"\\"int\\""}' }
    const response = await fetch(`${kafka.registryUrl}/subjects/orders-value/versions`, request)
    if (!response.ok) throw new Error(await response.text())
    const resetMs = performance.now()
    await kafka.reset()
    resetsMs.push(performance.now() - resetMs)
    await roundTrip(kafka.brokers)
  }
  await kafka.stop()
  return firstRecordMs
}

await install('java')
const { startCluster } = await loadBuiltLibrary('testing')

const TUNED = ['group.initial.rebalance.delay.ms=0', 'offsets.topic.num.partitions=1']
const resets = { one: [] as number[], three: [] as number[] }
const subjects = [
  { name: 'Apache Kafka, one node', measure: () => measureKafka([]) },
  { name: 'Apache Kafka, one node, with the group settings of a test cluster', measure: () => measureKafka(TUNED) },
  { name: 'Chronik, one node', measure: () => measureChronik(1, resets.one) },
  { name: 'Chronik, three nodes', measure: () => measureChronik(3, resets.three) },
].map((subject) => ({ ...subject, timesMs: [] as number[] }))
for (let round = 0; round < rounds; round++) {
  for (const { measure, timesMs } of subjects) timesMs.push(await measure())
}

const median = (all: readonly number[]): number => all.toSorted((a, b) => a - b)[all.length >> 1]!
const summary = (all: readonly number[]): string =>
  `median ${median(all).toFixed(0)} ms, max ${Math.max(...all).toFixed(0)} ms`
const shares = subjects.map(({ timesMs }) => median(timesMs) / median(subjects[0]!.timesMs))
console.log(formatMachineStatus())
for (const [i, { name, timesMs }] of subjects.entries()) {
  console.log(`first record, ${name}: ${summary(timesMs)}, ${shares[i]!.toFixed(2)} of Kafka's`)
}
console.log(`reset(), one node: ${summary(resets.one)}\nreset(), three nodes: ${summary(resets.three)}`)
const isSlow = shares[2]! >= SHARE_OF_KAFKA_MAX || Object.values(resets).some((all) => median(all) >= RESET_MS_MAX)
if (isSlow) process.exitCode = 1
