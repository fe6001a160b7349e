// A rolling upgrade of a standby in three racks, and of its source. A link copies a topic that is being written, and a restore that the
// released build has begun is finished by the current one.
//
//   node verify/released/loaded/standby.ts
//
// A failed run keeps its directory, with the logs of all processes.

import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseProgramArguments } from '../../../harness/command-line.ts'
import { CHRONIK } from '../../../harness/paths.ts'
import { killAll, Program } from '../../../harness/program.ts'
import { buildRelease } from '../../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../../harness/released/releases.ts'
import { waitFor } from '../../../harness/wait.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { WAIT_MS } from './site.ts'

parseProgramArguments(import.meta.filename, { options: {} })

const RELEASED = path.join(buildRelease(LAST_RELEASE), 'bin/chronik')

/** The rack of each node of the standby. */
const RACKS = ['a', 'b', 'c', 'a']
/** Enough that a restore is still under way when it is killed. */
const HISTORY = Array.from({ length: 60_000 }, (_, i) => `${i} `.padEnd(1000, 'x'))
const SETTINGS = ['offsets.topic.num.partitions=3', 'group.initial.rebalance.delay.ms=0', 'chronik.upgrade.delay.ms=-1']

const directory = mkdtempSync(path.join(tmpdir(), 'chronik-standby-'))
const crashes: string[] = []

interface Topic {
  readonly partitionsDetail: readonly { readonly replicas: readonly number[]; readonly highWatermark: number | null }[]
}

async function startCluster(name: string, racks: readonly string[]): Promise<ClusterProcesses> {
  const cluster = new ClusterProcesses({
    directory: path.join(directory, name),
    nodes: racks.length,
    portBase: await freePorts(PORTS_PER_CLUSTER),
    program: [RELEASED],
    settings: SETTINGS.flatMap((setting) => ['--set', setting]),
    onCrash: (id, how) => crashes.push(`node ${id} of the ${name} ended with ${how}`),
    startMsMax: WAIT_MS,
  })
  for (const [i, rack] of racks.entries()) cluster.configure(i + 1, ['--set', `broker.rack=${rack}`])
  await cluster.open()
  await run(RELEASED, cluster, 'cluster wait')
  return cluster
}

const argumentsOf = (cluster: ClusterProcesses, line: string) => [
  ...line.split(' '),
  '--bootstrap',
  cluster.bootstrap(),
]

async function run(program: string, cluster: ClusterProcesses, line: string, lines: readonly string[] = []) {
  const settings = { cwd: directory, input: lines.map((one) => `${one}\n`).join(''), timeoutMs: WAIT_MS }
  return (await runOrThrow(program, argumentsOf(cluster, line), settings)).stdout.toString()
}

const spawn = (program: string, cluster: ClusterProcesses, line: string): Program =>
  new Program(program, argumentsOf(cluster, line), {
    cwd: directory,
    logFile: path.join(directory, `${line.split(' ')[0]}.log`),
  })

/** Undefined if there is no such resource. */
async function get<T>(cluster: ClusterProcesses, route: string): Promise<T | undefined> {
  const response = await fetch(`http://127.0.0.1:${cluster.httpPort(1)}/api/v1/${route}`)
  if (response.status === 404) return undefined
  assert.equal(response.status, 200, route)
  return (await response.json()) as T
}

async function countRecords(cluster: ClusterProcesses, topic: string): Promise<number> {
  const partitions = (await get<Topic>(cluster, `topics/${topic}`))?.partitionsDetail ?? []
  return partitions.reduce((sum, { highWatermark }) => sum + (highWatermark ?? 0), 0)
}

const valuesOf = async (program: string, cluster: ClusterProcesses, topic: string): Promise<string[]> =>
  (await run(program, cluster, `consume ${topic} --from-beginning --until-end`)).split('\n').slice(0, -1).sort()

/** Returns the topic's replicas, and requires one in each rack. */
async function placementOf(standby: ClusterProcesses, topic: string): Promise<(readonly number[])[]> {
  const placement = (await get<Topic>(standby, `topics/${topic}`))!.partitionsDetail.map(({ replicas }) => replicas)
  for (const replicas of placement) {
    assert.deepEqual(replicas.map((id) => RACKS[id - 1]!).sort(), ['a', 'b', 'c'], topic)
  }
  return placement
}

/** Writes to `orders` with the released command line, one run after another, so also while nodes restart. */
class Orders {
  readonly acknowledged: string[] = []
  readonly #done: Promise<void>
  #isStopped = false

  constructor(source: ClusterProcesses) {
    this.#done = this.#produce(source)
  }

  async #produce(source: ClusterProcesses): Promise<void> {
    while (!this.#isStopped) {
      const values = Array.from({ length: 200 }, (_, i) => `order ${this.acknowledged.length + i}`)
      await run(RELEASED, source, 'produce orders', values)
      this.acknowledged.push(...values)
    }
  }

  /** Waits until the standby has records that are written from now on. */
  async reach(standby: ClusterProcesses): Promise<void> {
    const count = this.acknowledged.length
    const hasLater = async () => (await countRecords(standby, 'orders')) > count + 200
    await Promise.race([waitFor('the link to catch up', WAIT_MS, hasLater, 200), this.#done])
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.#done
  }
}

async function interruptRestore(source: ClusterProcesses, standby: ClusterProcesses): Promise<void> {
  await run(RELEASED, source, 'topic create history --partitions 3')
  await run(RELEASED, source, 'produce history', HISTORY)
  mkdirSync(path.join(directory, 'backups'))
  await run(RELEASED, source, 'backup --once --store backups')
  const restore = spawn(RELEASED, standby, 'restore --store backups --topic history')
  await waitFor('the restore to begin', WAIT_MS, async () => (await countRecords(standby, 'history')) > 0, 20)
  await restore.stop('SIGKILL')
  assert.ok((await countRecords(standby, 'history')) < HISTORY.length, 'the restore ended before it was killed')
}

async function upgradeNodes(cluster: ClusterProcesses, afterEach: () => Promise<void>): Promise<void> {
  for (const id of cluster.ids) {
    await cluster.stop(id)
    cluster.install(id, [CHRONIK])
    await cluster.start(id)
    await run(CHRONIK, cluster, 'cluster wait')
    await afterEach()
  }
}

async function finalize(cluster: ClusterProcesses): Promise<void> {
  await run(CHRONIK, cluster, 'cluster upgrade')
  const isFinal = async () =>
    (await get<{ level: { inForce: number } }>(cluster, 'cluster'))!.level.inForce === SUPPORTED_FEATURE_LEVELS.max
  await waitFor('the new feature level', WAIT_MS, isFinal)
}

async function main(): Promise<void> {
  const source = await startCluster('source', ['a', 'b', 'c'])
  const standby = await startCluster('standby', RACKS)
  const linked = `--from ${source.bootstrap()} --topic orders`
  await interruptRestore(source, standby)
  await run(RELEASED, source, 'topic create orders --partitions 6')
  const orders = new Orders(source)
  let link = spawn(RELEASED, standby, `link start ${linked}`)
  await orders.reach(standby)
  await run(RELEASED, source, 'consume orders --group readers --from-beginning --max 50')
  const placements = () => Promise.all(['orders', 'history'].map((topic) => placementOf(standby, topic)))
  const placed = await placements()
  console.log(`${LAST_RELEASE.version} runs a link, and has left a restore unfinished`)

  for (const cluster of [standby, source]) await upgradeNodes(cluster, () => orders.reach(standby))
  for (const program of [CHRONIK, RELEASED]) {
    assert.ok(!link.hasEnded, 'the link has ended')
    await link.stop()
    link = spawn(program, standby, `link start ${linked}`)
    await orders.reach(standby)
  }
  for (const cluster of [standby, source]) {
    await finalize(cluster)
    await orders.reach(standby)
  }
  console.log('ok: the released link continues after each node, after the current link, and after finalizing')

  await run(CHRONIK, standby, 'restore --store backups --topic history')
  await run(RELEASED, standby, 'restore --store backups --topic history --rename history=again')
  for (const topic of ['history', 'again'])
    assert.deepEqual(await valuesOf(RELEASED, standby, topic), HISTORY.toSorted())
  console.log('ok: the current build finishes the restore, and the released one restores into the upgraded cluster')

  assert.deepEqual(await placements(), placed)
  await placementOf(standby, 'again')
  for (const rack of new Set(RACKS)) await run(CHRONIK, standby, `cluster what-if --rack ${rack}`)
  console.log('ok: no replica has moved, and the standby survives the loss of each rack')

  await orders.stop()
  await run(RELEASED, standby, `link promote ${linked} --yes`)
  await run(CHRONIK, standby, `link verify ${linked}`)
  const offsets = [source, standby].map(async (cluster) => {
    const group = await get<{ offsets: { partition: number; committed: number }[] }>(cluster, 'groups/readers')
    return group!.offsets.map(({ partition, committed }) => `${partition}@${committed}`).sort()
  })
  assert.deepEqual(await offsets[1], await offsets[0])
  await link.stop()
  await source.close()
  await Promise.all(standby.ids.filter((id) => RACKS[id - 1] === 'a').map((id) => standby.kill(id)))
  await run(RELEASED, standby, 'produce orders', ['after the promotion'])
  assert.deepEqual(await valuesOf(RELEASED, standby, 'orders'), [...orders.acknowledged, 'after the promotion'].sort())
  console.log(
    `ok: without rack a, the promoted topic has each of ${orders.acknowledged.length} records once, and takes more`,
  )
  assert.deepEqual(crashes, [])
  await standby.close()
}

try {
  await main()
  rmSync(directory, { recursive: true, maxRetries: 3 })
} catch (error) {
  console.error(error)
  console.error(`The logs are in ${directory}. To repeat: node verify/released/loaded/standby.ts`)
  process.exitCode = 1
}
killAll()
// After a failure, nodes may still be running. They end with this process.
process.exit()
