// Measures lookups of random keys in one partition over Kafka's protocol, one at a time: their latency, the index's memory, and the time
// from a restart to the first right answer. Exits with 1 if a bar is missed.
//   node bench/key-lookup.ts [--keys 10000000] [--nodes 1] [--lookups 20000]

import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseProgramArguments, wholeNumberOf } from '../harness/command-line.ts'
import { cachePath, ROOT } from '../harness/paths.ts'
import { sampleProcess } from '../harness/process-sample.ts'
import { waitFor } from '../harness/wait.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { lookUpKey } from '#clients/client/key-lookup.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { nodeClientEnv } from '#foundation/env/node/embedded/client-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { formatMachineStatus } from './machine.ts'

const TOPIC = 'orders'
/** The default `batch.size` of Java's producer. A lookup reads one batch. */
const BATCH_BYTES = 16 * 1024
const VALUE_BYTES = 100
const SENT_AT_ONCE = 20_000
const BARS = { p50Ms: 1, p99Ms: 5, memoryMegabytes: 50, restartSeconds: 5 }

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    keys: { type: 'string', default: '10000000' },
    nodes: { type: 'string', default: '1' },
    lookups: { type: 'string', default: '20000' },
  },
})
const keys = wholeNumberOf('keys', values.keys)
const lookups = wholeNumberOf('lookups', values.lookups)
const keyOf = (i: number): Buffer => Buffer.from(`order-${i}`)
const valueOf = (i: number): Buffer => Buffer.from(`{"id":${i}}`.padEnd(VALUE_BYTES))

// In the checkout, because the temporary directory may be in memory.
const directory = mkdtempSync(cachePath('bench-key-lookup-'))
const portBase = await freePorts(PORTS_PER_CLUSTER)
const nodes = new ClusterProcesses({ directory, nodes: wholeNumberOf('nodes', values.nodes), portBase, checkout: ROOT })
const cluster = new Cluster(nodeClientEnv(), { bootstrap: parseAddresses(nodes.bootstrap(), 'the nodes') })

async function load(): Promise<void> {
  const producer = new Producer(cluster, { batchBytes: BATCH_BYTES, codec: 'none' })
  for (let first = 0; first < keys; first += SENT_AT_ONCE) {
    const numbers = Array.from({ length: Math.min(SENT_AT_ONCE, keys - first) }, (_, i) => first + i)
    await producer.sendAll(numbers.map((i) => ({ topic: TOPIC, key: keyOf(i), value: valueOf(i) })))
  }
  await producer.close()
}

/** Checks the answer, and returns the milliseconds that it took. */
async function timeLookup(i: number, timeoutMs?: number): Promise<number> {
  const key = keyOf(i)
  const startMs = performance.now()
  const record = await lookUpKey(cluster, { topic: TOPIC, key, timeoutMs })
  const ms = performance.now() - startMs
  assert.deepEqual(record && Buffer.from(record.value!), i < keys ? valueOf(i) : undefined)
  return ms
}

async function percentilesOf(time: () => Promise<number>): Promise<{ p50Ms: number; p99Ms: number }> {
  const times = new Float64Array(lookups)
  for (let i = 0; i < lookups; i++) times[i] = await time()
  times.sort()
  return { p50Ms: times[Math.floor(lookups * 0.5)]!, p99Ms: times[Math.floor(lookups * 0.99)]! }
}

const timePresentKey = (): Promise<number> => timeLookup(randomInt(keys))

/** The cheapest request shows how much of the latency is the machine's. */
async function timeApiVersions(): Promise<number> {
  const connection = await cluster.connectionTo(cluster.leaderOf(TOPIC, 0)!.node)
  const startMs = performance.now()
  await connection.request(apiVersions, () => ({ clientSoftwareName: 'bench', clientSoftwareVersion: '1' }))
  return performance.now() - startMs
}

async function metricOf(id: number, name: string): Promise<number> {
  const metrics = await (await fetch(`http://127.0.0.1:${nodes.httpPort(id)}/metrics`)).text()
  return Number(new RegExp(`^chronik_key_index_${name}\\S* (\\S+)`, 'm').exec(metrics)?.[1])
}

try {
  await nodes.open()
  await createTopic(cluster, { name: TOPIC, partitions: 1, configs: { 'retention.ms': '-1' } })
  await load()
  const leader = cluster.leaderOf(TOPIC, 0)!.node.id
  const sample = () => sampleProcess(nodes.pidOf(leader)!)
  await sleep(2_000)
  const unindexed = sample()
  const buildStartMs = performance.now()
  await alterConfig(cluster, { type: 'topic', name: TOPIC }, { 'chronik.key.index': 'true' })
  for (const id of nodes.ids)
    await waitFor('the index is built', 1_800_000, async () => (await metricOf(id, 'lag_offsets')) === 0)
  const buildSeconds = (performance.now() - buildStartMs) / 1000
  const buildCpuSeconds = sample().cpuSeconds - unindexed.cpuSeconds
  // The first pass warms the code and the caches, while the last merges end.
  await percentilesOf(timePresentKey)
  const warm = sample()
  const present = await percentilesOf(timePresentKey)
  const cpuMs = (1000 * (sample().cpuSeconds - warm.cpuSeconds)) / lookups
  const absent = await percentilesOf(() => timeLookup(keys + randomInt(keys)))
  const control = await percentilesOf(timeApiVersions)
  const memoryMegabytes = (await metricOf(leader, 'memory_bytes')) / 1e6
  const diskMegabytes = (await metricOf(leader, 'disk_bytes')) / 1e6
  const { residentMegabytes } = sample()

  await Promise.all(nodes.ids.map((id) => nodes.kill(id)))
  const restartMs = performance.now()
  await Promise.all(nodes.ids.map((id) => nodes.start(id)))
  const startSeconds = (performance.now() - restartMs) / 1000
  for (const i of [keys - 1, 0, keys]) await timeLookup(i, 600_000)
  const restartSeconds = (performance.now() - restartMs) / 1000
  const started = sample()
  await percentilesOf(timePresentKey)

  const rows = [
    ['a key that exists: p50, p99', `${present.p50Ms.toFixed(2)} ms, ${present.p99Ms.toFixed(2)} ms`],
    ['an absent key: p50, p99', `${absent.p50Ms.toFixed(2)} ms, ${absent.p99Ms.toFixed(2)} ms`],
    ['an ApiVersions request: p50, p99', `${control.p50Ms.toFixed(2)} ms, ${control.p99Ms.toFixed(2)} ms`],
    ["the leader's CPU time for a key that exists", `${cpuMs.toFixed(2)} ms`],
    ["the index's memory", `${memoryMegabytes.toFixed(1)} MB`],
    [
      "the node's resident memory: before the index, after the lookups",
      `${unindexed.residentMegabytes.toFixed(0)} MB, ${residentMegabytes.toFixed(0)} MB`,
    ],
    [
      'the same after a restart: at first, after the lookups',
      `${started.residentMegabytes.toFixed(0)} MB, ${sample().residentMegabytes.toFixed(0)} MB`,
    ],
    ["the index's disk space", `${diskMegabytes.toFixed(0)} MB`],
    ['building the index: elapsed, CPU time', `${buildSeconds.toFixed(1)} s, ${buildCpuSeconds.toFixed(1)} s`],
    [
      'after SIGKILL: until the node serves, until right answers',
      `${startSeconds.toFixed(1)} s, ${restartSeconds.toFixed(1)} s`,
    ],
  ]
  console.log(`${formatMachineStatus()}\n\n| ${keys} keys, ${nodes.ids.length} nodes | |\n|---|--:|`)
  for (const row of rows) console.log(`| ${row.join(' | ')} |`)
  const measured = { ...present, memoryMegabytes, restartSeconds }
  const missed = Object.entries(BARS).filter(([name, bar]) => !(measured[name as keyof typeof BARS] < bar))
  for (const [name, bar] of missed) console.log(`missed: ${name} under ${bar}`)
  process.exitCode = missed.length > 0 ? 1 : 0
} finally {
  cluster.close()
  await nodes.close()
  rmSync(directory, { recursive: true })
}
