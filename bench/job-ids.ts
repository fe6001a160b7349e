// Adds jobs with distinct deduplication ids to one node with a small memory budget, kills the node, and adds some of them again.
// Exits with 1 if the node has exceeded its budget.
//   node bench/job-ids.ts [--ids 10000000] [--budget-mib 512]

import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { parseProgramArguments, wholeNumberOf } from '../harness/command-line.ts'
import { cachePath, ROOT } from '../harness/paths.ts'
import { sampleProcess } from '../harness/process-sample.ts'
import { timingHeaders } from '#clients/client/admin/schedule-records.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { nodeClientEnv } from '#foundation/env/node/embedded/client-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { formatMachineStatus } from './machine.ts'

const TOPIC = 'jobs'
const SENT_AT_ONCE = 10_000
const REPEATED = 2000
const [ID_HEADER, TTL_HEADER] = timingHeaders({ deduplication: { id: '', ttlMs: 3 * 86_400_000 } })
const VALUE = Buffer.from('{}')

const { values } = parseProgramArguments(import.meta.filename, {
  options: { ids: { type: 'string', default: '10000000' }, 'budget-mib': { type: 'string', default: '512' } },
})
const ids = wholeNumberOf('ids', values.ids)
const budgetBytes = wholeNumberOf('budget-mib', values['budget-mib']) * 2 ** 20

// In the checkout, because the temporary directory may be in memory.
const directory = mkdtempSync(cachePath('bench-job-ids-'))
const portBase = await freePorts(PORTS_PER_CLUSTER)
const settings = ['--set', `chronik.memory.bytes=${budgetBytes}`]
const nodes = new ClusterProcesses({ directory, nodes: 1, portBase, checkout: ROOT, settings })
const cluster = new Cluster(nodeClientEnv(), { bootstrap: parseAddresses(nodes.bootstrap(), 'the nodes') })
const producer = new Producer(cluster, { batchBytes: 64 * 1024, codec: 'none' })

/** Resolves with the number of duplicates. */
async function add(numbers: readonly number[]): Promise<number> {
  const records = numbers.map((i) => {
    const headers = [{ key: ID_HEADER!.key, value: Buffer.from(`order-${i}`) }, TTL_HEADER!]
    return { topic: TOPIC, key: null, value: VALUE, headers, mayBeDuplicate: true }
  })
  return (await producer.sendAll(records)).filter((outcome) => {
    if (outcome instanceof Error) throw outcome
    return outcome.isDuplicate
  }).length
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await work()
  return (performance.now() - startMs) / 1000
}

try {
  await nodes.open()
  await createTopic(cluster, { name: TOPIC, partitions: 1, configs: { 'chronik.queue.enable': 'true' } })
  const addSeconds = await secondsOf(async () => {
    for (let first = 0; first < ids; first += SENT_AT_ONCE)
      assert.equal(await add(Array.from({ length: Math.min(SENT_AT_ONCE, ids - first) }, (_, i) => first + i)), 0)
  })
  const { peakMegabytes, cpuSeconds } = sampleProcess(nodes.pidOf(1)!)
  const metrics = await (await fetch(`http://127.0.0.1:${nodes.httpPort(1)}/metrics`)).text()
  const megabytesOf = (name: string): string =>
    (Number(new RegExp(`^chronik_key_index_${name}\\S* (\\S+)`, 'm').exec(metrics)?.[1]) / 1e6).toFixed(0)
  await nodes.kill(1)
  const restartSeconds = await secondsOf(async () => {
    await nodes.start(1)
    assert.equal(await add([0, ids - 1, ids]), 2)
  })
  const repeatSeconds = await secondsOf(async () => {
    for (let i = 0; i < REPEATED; i++) assert.equal(await add([randomInt(ids)]), 1)
  })
  const rows = [
    ['new ids a second', (ids / addSeconds).toFixed(0)],
    ["the node's CPU time for each", `${((1e6 * cpuSeconds) / ids).toFixed(1)} µs`],
    ["the node's peak memory, and its budget", `${peakMegabytes.toFixed(0)} MB, ${(budgetBytes / 1e6).toFixed(0)} MB`],
    ["the index's memory and disk space", `${megabytesOf('memory_bytes')} MB, ${megabytesOf('disk_bytes')} MB`],
    ['after SIGKILL: until duplicates are recognized', `${restartSeconds.toFixed(1)} s`],
    ['a duplicate of a random id', `${((1000 * repeatSeconds) / REPEATED).toFixed(2)} ms`],
  ]
  console.log(`${formatMachineStatus()}\n\n| ${ids} ids | |\n|---|--:|`)
  for (const row of rows) console.log(`| ${row.join(' | ')} |`)
  process.exitCode = peakMegabytes * 1e6 > budgetBytes ? 1 : 0
} finally {
  producer.abort()
  cluster.close()
  await nodes.close()
  rmSync(directory, { recursive: true })
}
