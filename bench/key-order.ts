// Measures what order by key costs: one `chronik/queue` worker, whose handler does nothing, processes a backlog on three nodes. The cases
// take turns in each round, after one round that warms the nodes. Exits with 1 if a bar is missed.
//   node bench/key-order.ts [--rounds 5]

import { mkdtempSync, rmSync } from 'node:fs'
import path from 'node:path'
import { loadBuiltLibrary } from '../harness/built-library.ts'
import { parseProgramArguments, wholeNumberOf } from '../harness/command-line.ts'
import { cachePath, ROOT } from '../harness/paths.ts'
import { buildRelease } from '../harness/released/checkout.ts'
import { LAST_RELEASE } from '../harness/released/releases.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { median } from './figures.ts'
import { describeHardware, formatMachineStatus } from './machine.ts'

const CONCURRENCY = 100
const ADDS_AT_ONCE = 1000
const BLOCKED_KEY = 'blocked'

interface Case {
  readonly name: string
  readonly nodes: ClusterProcesses
  readonly ordering?: 'key'
  readonly jobs: number
  readonly keys: number
  /** A further key has as many jobs, before the others or between them. Its first job fails and waits for an hour. */
  readonly blocked?: 'before' | 'between'
}

const { values } = parseProgramArguments(import.meta.filename, {
  options: { rounds: { type: 'string', default: '5' } },
})
const rounds = wholeNumberOf('rounds', values.rounds)
const { Queue, Worker } = await loadBuiltLibrary('queue')
let queues = 0
let shareStateBytes = 0

async function jobsPerSecond({ nodes, ordering, jobs, keys, blocked }: Case): Promise<number> {
  const name = `queue-${queues++}`
  const options = { bootstrap: nodes.bootstrap(), ordering, topicConfig: { 'retention.ms': -1 } }
  await using queue = new Queue(name, options)
  const blockedJobs = Array.from({ length: blocked === undefined ? 0 : jobs }, () => BLOCKED_KEY)
  const otherJobs = Array.from({ length: jobs }, (_, job) => `customer-${job % keys}`)
  const jobKeys =
    blocked === 'between' ? otherJobs.flatMap((key) => [BLOCKED_KEY, key]) : [...blockedJobs, ...otherJobs]
  for (let first = 0; first < jobKeys.length; first += ADDS_AT_ONCE) {
    const adds = jobKeys.slice(first, first + ADDS_AT_ONCE).map((key, i) => {
      const data = { to: `user-${first + i}@example.com`, template: 'welcome', locale: 'en', campaign: 'spring-2030' }
      return queue.add(data, { key, ...(key === BLOCKED_KEY && first + i === 0 && { backoff: 3_600_000 }) })
    })
    await Promise.all(adds)
  }
  // The time runs from the first job, so that it leaves out the worker's start, until the last completion is confirmed.
  let [startMs, completed] = [0, 0]
  const { promise, resolve, reject } = Promise.withResolvers<number>()
  const handler = async ({ key }: { readonly key: string | undefined }): Promise<void> => {
    startMs ||= performance.now()
    if (key === BLOCKED_KEY) throw new Error('planned')
  }
  await using worker = new Worker(name, handler, { ...options, concurrency: CONCURRENCY })
  worker.on('completed', () => ++completed === jobs && resolve((1000 * jobs) / (performance.now() - startMs)))
  worker.on('error', reject)
  const rate = await promise
  if (blocked !== undefined && shareStateBytes === 0) shareStateBytes = await largestShareState(nodes)
  return rate
}

async function largestShareState(nodes: ClusterProcesses): Promise<number> {
  const usedOf = async (id: number): Promise<number> => {
    const metrics = await (await fetch(`http://127.0.0.1:${nodes.httpPort(id)}/metrics`)).text()
    return Number(/^chronik_memory_used_bytes\{.*share="share_?state".*\} (\S+)/im.exec(metrics)![1])
  }
  return Math.max(...(await Promise.all(nodes.ids.map(usedOf))))
}

// In the checkout, because the temporary directory may be in memory, where fsync costs nothing.
const directory = mkdtempSync(cachePath('bench-key-order-'))
const clusters: ClusterProcesses[] = []

async function startNodes(name: string, checkout: string): Promise<ClusterProcesses> {
  const portBase = await freePorts(PORTS_PER_CLUSTER)
  const nodes = new ClusterProcesses({ directory: path.join(directory, name), nodes: 3, portBase, checkout })
  clusters.push(nodes)
  await nodes.open()
  return nodes
}

try {
  const many = { nodes: await startNodes('current', ROOT), jobs: 50_000, keys: 10_000 }
  const released = await startNodes('released', buildRelease(LAST_RELEASE))
  const cases: Case[] = [
    { ...many, name: `10,000 keys without order, nodes of ${LAST_RELEASE.version}`, nodes: released },
    { ...many, name: '10,000 keys without order' },
    { ...many, name: '10,000 keys', ordering: 'key' },
    { ...many, name: '10,000 keys, after 50,000 jobs of a key in a back-off', ordering: 'key', blocked: 'before' },
    { ...many, name: '10,000 keys, alternating with those 50,000 jobs', ordering: 'key', blocked: 'between' },
    { ...many, name: 'one key', ordering: 'key', jobs: 2000, keys: 1 },
  ]
  const rates = cases.map((): number[] => [])
  for (let round = 0; round <= rounds; round++) {
    for (const [index, one] of cases.entries()) {
      const rate = Math.round(await jobsPerSecond(one))
      if (round > 0) rates[index]!.push(rate)
    }
  }
  console.log(`${describeHardware()}\n${formatMachineStatus()}\n\n| Queue | Jobs/s | Range |\n|---|--:|--:|`)
  for (const [index, some] of rates.entries())
    console.log(`| ${cases[index]!.name} | ${median(some)} | ${Math.min(...some)} to ${Math.max(...some)} |`)
  console.log(`\nshare state with the blocked key: ${(shareStateBytes / 1e6).toFixed(1)} MB`)
  const [, unordered = 0, ordered = 0, after = 0, , single = 0] = rates.map(median)
  const bars = {
    'without order, at least the slowest round of the last release': unordered >= Math.min(...rates[0]!),
    'with order, at least half the rate without it': ordered >= unordered / 2,
    'after a blocked key, at least 80% of the rate': after >= 0.8 * ordered,
    'one key, at least 200 jobs/s': single >= 200,
  }
  for (const [bar, isMet] of Object.entries(bars)) console.log(`${isMet ? 'met' : 'missed'}: ${bar}`)
  if (Object.values(bars).includes(false)) process.exitCode = 1
} finally {
  await Promise.all(clusters.map((nodes) => nodes.close()))
  rmSync(directory, { recursive: true, force: true })
}
