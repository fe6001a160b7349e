// Runs three machines with shards as real processes: the time to join, each shard's idle CPU time, and a machine's death under load.
//   node bench/machines.ts [--shards 22] [--settle 40] [--seconds 30] [--join-minutes 15] [--upgrade] [--directory D]
// Every acknowledged record must be at its offset afterwards. With --upgrade, the machines start with the last release, and are
// upgraded one by one under load before the rest. Run `npm run build` first. Exits with 1 if a shard idles at 3% of a core or more.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createTopic } from '#clients/client/admin/topics.ts'
import { RequestError } from '#clients/client/client-error.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import type { ClusterStatus } from '#node/admin/cluster-status.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { shardPids } from '../harness/machines.ts'
import { CHRONIK } from '../harness/paths.ts'
import { sampleProcess } from '../harness/process-sample.ts'
import { Program } from '../harness/program.ts'
import { buildRelease } from '../harness/released/checkout.ts'
import { LAST_RELEASE } from '../harness/released/releases.ts'
import { waitFor } from '../harness/wait.ts'
import { median } from './figures.ts'
import { formatMachineStatus } from './machine.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    shards: { type: 'string', default: '22' },
    settle: { type: 'string', default: '40' },
    seconds: { type: 'string', default: '30' },
    'join-minutes': { type: 'string', default: '15' },
    upgrade: { type: 'boolean', default: false },
    directory: { type: 'string', default: tmpdir() },
  },
})

const CPU_PERCENT_MAX = 3
const MACHINES = [1, 2, 3]
const HOST = '127.0.0.1'
const TOPIC = 'bench'
const WRITE_INTERVAL_MS = 10
const LOAD_MS = 5_000

const shards = Number(options.shards)
const partitions = MACHINES.length * shards
const waitMs = Number(options['join-minutes']) * 60_000
const firstPort = await freePorts(MACHINES.length * (2 * shards + 1))
const directory = mkdtempSync(path.join(options.directory, 'chronik-machines-'))
const running = new Map<number, Program>()

function portsOf(machine: number): Record<'kafka' | 'raft' | 'http', number> {
  const kafka = firstPort + (machine - 1) * (2 * shards + 1)
  return { kafka, raft: kafka + shards, http: kafka + 2 * shards }
}

function start(machine: number, program = CHRONIK): Promise<Program> {
  const { kafka, raft, http } = portsOf(machine)
  const peers = MACHINES.map((id) => `${id}@${HOST}:${portsOf(id).raft}`).join()
  const ports = `--kafka ${HOST}:${kafka} --http ${HOST}:${http} --raft ${HOST}:${raft}`
  const flags = `--node-id ${machine} --shards ${shards} ${ports} --peers ${peers}`
  const started = new Program(program, [
    'start',
    '--stop-with-stdin',
    '--data-dir',
    `${directory}/${machine}`,
    ...flags.split(' '),
  ])
  running.set(machine, started)
  return started.says(/is ready/, waitMs)
}

async function chronik(line: string): Promise<string> {
  const { kafka, http } = portsOf(2)
  const env = { CHRONIK_BOOTSTRAP: `${HOST}:${kafka}`, CHRONIK_CLUSTER_HTTP: `${HOST}:${http}` }
  return (await runOrThrow(CHRONIK, line.split(' '), { env, timeoutMs: waitMs })).stdout.toString()
}

async function timed(what: string, work: () => Promise<unknown>): Promise<void> {
  const fromMs = performance.now()
  await work()
  console.log(`${what}: ${((performance.now() - fromMs) / 1_000).toFixed(1)} s`)
}

/** Writes to all partitions in turn, and remembers each acknowledged record. */
class Load {
  /** Each is `partition offset value`. */
  readonly acknowledged: string[] = []
  /** The longest time that a record has waited for its acknowledgement. */
  longestMs = 0
  readonly #producer: Producer
  readonly #pending = new Set<Promise<void>>()
  readonly #errors: unknown[] = []
  #written = 0

  constructor(cluster: Cluster) {
    this.#producer = new Producer(cluster, { deliveryTimeoutMs: waitMs })
  }

  async during(work: () => Promise<unknown>): Promise<void> {
    this.longestMs = 0
    const timer = setInterval(() => this.#write(), WRITE_INTERVAL_MS)
    try {
      await sleep(LOAD_MS)
      await work()
      await sleep(LOAD_MS)
    } finally {
      clearInterval(timer)
    }
    await Promise.all(this.#pending)
    assert.deepEqual(this.#errors, [])
    console.log(`  ${this.acknowledged.length} records so far; the longest wait was ${this.longestMs.toFixed(0)} ms`)
  }

  #write(): void {
    const [value, partition, sentMs] = [`v${this.#written}`, this.#written++ % partitions, performance.now()]
    const answer = this.#producer.send({ topic: TOPIC, partition, key: null, value: Buffer.from(value) }).then(
      ({ offset }) => {
        this.acknowledged.push(`${partition} ${offset} ${value}`)
        this.longestMs = Math.max(this.longestMs, performance.now() - sentMs)
      },
      (error: unknown) => void this.#errors.push(error),
    )
    this.#pending.add(answer)
    void answer.then(() => this.#pending.delete(answer))
  }
}

async function checkRecords(when: string, { acknowledged }: Load): Promise<void> {
  const lines = (await chronik(`consume ${TOPIC} --until-end --json`)).trim().split('\n')
  const read = lines.map((line) => JSON.parse(line) as { partition: number; offset: number; value: string })
  assert.deepEqual(
    read.map(({ partition, offset, value }) => `${partition} ${offset} ${value}`).toSorted(),
    acknowledged.toSorted(),
  )
  console.log(`${when}: all ${acknowledged.length} acknowledged records are at their offsets, and there are no others`)
}

const untilInSync = (cluster: Cluster): Promise<unknown> =>
  waitFor('all nodes and replicas', waitMs, async () => {
    const info = await cluster.refresh([TOPIC]).catch((error: unknown) => {
      // A shard whose metadata is stale closes the connection when the load's next request arrives.
      if (!(error instanceof RequestError) || error.fault !== 'lost') throw error
    })
    if (info === undefined) return false
    const { nodes, topics } = info
    return (
      nodes.length === partitions &&
      topics[0]?.partitions.every(({ inSyncReplicas }) => inSyncReplicas.length === MACHINES.length)
    )
  })

async function upgrade(cluster: Cluster): Promise<void> {
  for (const machine of MACHINES) {
    await timed(`upgrade of machine ${machine}`, async () => {
      const old = running.get(machine)!
      const { code } = await old.stop()
      // A process that is short of CPU may not close its files in time, which is a crash as far as the cluster is concerned.
      if (/shutdown did not finish/.test(old.output))
        console.log(`  machine ${machine} exited before it had closed everything`)
      else assert.equal(code, 0, old.output)
      await start(machine)
      await untilInSync(cluster)
    })
  }
  await chronik('cluster upgrade')
  const { level } = (await (await fetch(`http://${HOST}:${portsOf(2).http}/api/v1/cluster`)).json()) as ClusterStatus
  assert.equal(level?.inForce, SUPPORTED_FEATURE_LEVELS.max)
}

/** Returns the highest share of a core. */
async function measureIdle(): Promise<number> {
  await sleep(Number(options.settle) * 1_000)
  const pids = [...running.values()].flatMap(shardPids)
  const before = pids.map(sampleProcess)
  const fromMs = performance.now()
  await sleep(Number(options.seconds) * 1_000)
  const after = pids.map(sampleProcess)
  const seconds = (performance.now() - fromMs) / 1_000
  const percents = after.map(({ cpuSeconds }, i) => (100 * (cpuSeconds - before[i]!.cpuSeconds)) / seconds)
  const megabytes = after.map(({ residentMegabytes }) => residentMegabytes)
  console.log(
    `idle: ${median(percents).toFixed(2)}% of a core and ${median(megabytes).toFixed(0)} MB for the median shard, ` +
      `at most ${Math.max(...percents).toFixed(2)}% and ${Math.max(...megabytes).toFixed(0)} MB`,
  )
  return Math.max(...percents)
}

async function killMachine(machine: number): Promise<void> {
  const program = running.get(machine)!
  const pids = shardPids(program)
  // The supervisor goes first, so that it restarts no shard.
  program.signal('SIGSTOP')
  for (const pid of pids) process.kill(pid, 'SIGKILL')
  await program.kill()
}

const bootstrap = MACHINES.map((machine) => ({ host: HOST, port: portsOf(machine).kafka }))
const cluster = new Cluster(nodeEnv({ log: { level: 'error' } }), { bootstrap })
try {
  const first = options.upgrade ? `${buildRelease(LAST_RELEASE)}/bin/chronik` : CHRONIK
  await timed(`${partitions} nodes joined`, () => Promise.all(MACHINES.map((machine) => start(machine, first))))
  const cpuSeconds = [...running.values()].flatMap(shardPids).map((pid) => sampleProcess(pid).cpuSeconds)
  const losses = [...running.values()].reduce(
    (sum, { output }) => sum + (output.match(/node is down/g)?.length ?? 0),
    0,
  )
  console.log(`  ${median(cpuSeconds).toFixed(1)} s of CPU for the median shard; peers were lost ${losses} times`)
  await createTopic(cluster, { name: TOPIC, partitions })
  await untilInSync(cluster)
  const load = new Load(cluster)
  if (options.upgrade) {
    await load.during(() => upgrade(cluster))
    await checkRecords('after the upgrade', load)
  }
  const percent = await measureIdle()
  console.log('machine 1 is killed under load')
  await load.during(() => killMachine(1))
  await checkRecords('without machine 1', load)
  await load.during(() => timed('machine 1 is back in sync', () => start(1).then(() => untilInSync(cluster))))
  await checkRecords('with machine 1', load)
  for (const { output } of running.values()) assert.doesNotMatch(output, /a shard has exited/)
  console.log(
    `Under ${CPU_PERCENT_MAX}% each: ${percent < CPU_PERCENT_MAX ? 'met' : 'MISSED'}\n${formatMachineStatus()}`,
  )
  process.exitCode = percent < CPU_PERCENT_MAX ? 0 : 1
} finally {
  cluster.close()
  await Promise.all([...running.values()].map((program) => program.kill()))
  rmSync(directory, { recursive: true, maxRetries: 10 })
}
