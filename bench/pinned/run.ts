// `npm run bench [workload…]`: measures what one core carries, beside a warm Apache Kafka. All brokers are pinned to one core with all
// their threads, and a generator of pre-encoded requests runs on another. An unknown workload name lists them all.
//   --unpinned        lets the brokers and the generator share both cores, and reports the cores used; it has tables of its own
//   --steady          measures bulk writes while retention deletes, and counts the final write-back: five rounds of Chronik,
//                     the last release, Kafka and the bare writer, in about 12 minutes; it has tables of its own
//   --save            stores each workload's result, and rewrites the tables in docs/reference/benchmarks.md and bench/results
//   --report          only rewrites those tables from the stored results
//   --systems LIST    of chronik,kafka (default) and release (the last release); with --steady also bare, bare-direct, bare-recycled
//   --baseline D      the checkout that `release` runs instead
//   --rounds N (3)    --seconds N   of each round, instead of the workload's own
//   --warmup N (180)  the most seconds for which to warm the brokers up for one workload
//   --cpu-prof D      writes a V8 profile of Chronik's whole run to this directory
//   --perf FILE       records the last round with `perf record -g`
//   --directory D     for the data, on the disk to measure    --port P     the first of the ports that the brokers use

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { choiceOf, parseProgramArguments } from '../../harness/command-line.ts'
import { install } from '../../harness/install/provide.ts'
import { ROOT } from '../../harness/paths.ts'
import { buildRelease } from '../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../harness/released/releases.ts'
import { PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { describeHardware, formatMachineStatus, killChildren } from '../machine.ts'
import { makeCertificate } from '../systems/secured.ts'
import { BareBroker } from './bare/bare-broker.ts'
import { PinnedBroker, type PinnedBrokerOptions } from './broker.ts'
import { chooseCores } from './cores.ts'
import { BARE_SYSTEMS, BROKER_SYSTEMS, isBare, type MeasuredSystem, type PinnedSystem } from './pass.ts'
import { type PinnedResult, type PinnedResults, publishResults, summaryTable } from './report.ts'
import { measureInRounds, type SystemRounds } from './rounds.ts'
import { STEADY_BROKER_CONFIGS } from './workloads/steady.ts'
import { type PinnedWorkload, REPLICAS } from './workloads/workload.ts'
import { pinnedWorkloads, steadyWorkloads } from './workloads/workloads.ts'

const { values: given, positionals } = parseProgramArguments(import.meta.filename, {
  allowPositionals: true,
  options: {
    save: { type: 'boolean', default: false },
    unpinned: { type: 'boolean', default: false },
    steady: { type: 'boolean', default: false },
    report: { type: 'boolean', default: false },
    systems: { type: 'string' },
    baseline: { type: 'string' },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    warmup: { type: 'string', default: '180' },
    'cpu-prof': { type: 'string' },
    perf: { type: 'string' },
    directory: { type: 'string' },
    port: { type: 'string', default: '19100' },
  },
})

const placement = given.unpinned ? 'unpinned' : 'pinned'
const kind = given.steady ? 'steady' : placement

const PINNED_PLAN = {
  workloads: pinnedWorkloads,
  knownSystems: BROKER_SYSTEMS,
  /** The default, and the systems that are published. */
  systems: 'chronik,kafka',
  rounds: 3,
  configs: [],
  /** For each system: the warm-up time of all workloads with the same number of nodes, and the part that each can count on. */
  warmUpSeconds: { runMax: 200, workloadMin: 11 },
  passesPerNodeMin: 15,
}
/** A steady pass also fills its topic, so fewer of them warm a node up. */
const STEADY_PLAN = {
  workloads: steadyWorkloads,
  knownSystems: [...BROKER_SYSTEMS, ...BARE_SYSTEMS],
  systems: 'chronik,release,kafka,bare',
  rounds: 5,
  configs: STEADY_BROKER_CONFIGS,
  warmUpSeconds: { runMax: 30, workloadMin: 10 },
  passesPerNodeMin: 5,
}
const plan = given.steady ? STEADY_PLAN : PINNED_PLAN
const isPublished = (system: PinnedSystem): boolean => [...plan.systems.split(','), 'kafka-flush'].includes(system)

/** Returns how long the next workload may warm up, given the results so far and the number of workloads after it. */
function warmUpSecondsMax(results: PinnedResults, workloadsAfter: number): number {
  const spent = Object.values(results)
    .flatMap(({ systems }) => systems)
    .reduce((sum, { warmUpSeconds }) => sum + warmUpSeconds, 0)
  const { runMax, workloadMin } = plan.warmUpSeconds
  return Math.min(Number(given.warmup), chosenSystems().length * (runMax - workloadsAfter * workloadMin) - spent)
}

function chosenSystems(): PinnedSystem[] {
  return (given.systems ?? plan.systems).split(',').map((name) => choiceOf('systems', name, plan.knownSystems))
}

function chosenWorkloads(): readonly PinnedWorkload[] {
  if (positionals.length === 0) return plan.workloads
  return positionals.map((name) => {
    const workload = plan.workloads.find((known) => known.name === name)
    if (workload !== undefined) return workload
    throw new Error(
      `${name}: there is no such workload; there are ${plan.workloads.map((known) => known.name).join(', ')}`,
    )
  })
}

function profilingFlags(): string[] {
  const profiles = given['cpu-prof']
  return [
    ...(profiles === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${JSON.stringify(path.resolve(profiles))}`]),
    ...(given.perf === undefined ? [] : ['--perf-basic-prof']),
  ]
}

/** The last commit, marked if the measured code differs from it. Saved results alone do not count as a difference. */
async function describeCommit(): Promise<string> {
  const git = async (...args: string[]) => (await runOrThrow('git', args, { cwd: ROOT })).stdout.toString().trim()
  const isDirty = (await git('status', '--porcelain', '--', 'src', 'bin', 'bench', ':!bench/results')) !== ''
  return `${await git('rev-parse', '--short', 'HEAD')}${isDirty ? '-dirty' : ''}`
}

/** Returns undefined if the workload failed, so that the others are still measured. */
async function tryMeasure(
  workload: PinnedWorkload,
  brokers: readonly MeasuredSystem[],
  warmUpSeconds: number,
): Promise<SystemRounds[] | undefined> {
  try {
    return await measureInRounds(workload, brokers, {
      rounds: Number(given.rounds ?? plan.rounds),
      passesPerNodeMin: plan.passesPerNodeMin,
      seconds: given.seconds === undefined ? undefined : Number(given.seconds),
      warmUpSecondsMax: warmUpSeconds,
      perfFile: given.perf,
    })
  } catch (error) {
    for (const broker of brokers) console.error(`${broker.system}'s log ends with:\n${broker.logTail()}`)
    console.error(`${workload.name} FAILED:`, error)
    return undefined
  } finally {
    for (const broker of brokers) await broker.deleteTopic()
  }
}

/** Starts each system with `nodes` nodes, measures the workloads, and stops the systems. */
async function measureOnNodes(
  workloads: readonly PinnedWorkload[],
  { nodes, directory, cores }: Pick<PinnedBrokerOptions, 'nodes' | 'directory' | 'cores'>,
  about: Omit<PinnedResult, 'systems'>,
): Promise<PinnedResults> {
  await makeCertificate(directory)
  const brokers = chosenSystems().map((system, i) => {
    if (isBare(system)) return new BareBroker(system, { nodes, directory, cores })
    const portBase = Number(given.port) + i * PORTS_PER_CLUSTER
    const checkout = system === 'release' ? path.resolve(given.baseline ?? buildRelease(LAST_RELEASE)) : undefined
    return new PinnedBroker({
      system,
      nodes,
      checkout,
      directory,
      portBase,
      cores,
      configs: plan.configs,
      nodeOptions: profilingFlags(),
    })
  })
  for (const broker of brokers) await broker.start()
  const results: PinnedResults = {}
  for (const [i, workload] of workloads.entries()) {
    console.log(`\n${workload.name}: ${workload.title} (at ${Math.round(process.uptime())} s)`)
    const kafka = workload.isDiskBound === true ? brokers.find(({ system }) => system === 'kafka') : undefined
    const compared = kafka instanceof PinnedBroker ? [...brokers, kafka.withFsync()] : brokers
    const measured = await tryMeasure(workload, compared, warmUpSecondsMax(results, workloads.length - i - 1))
    if (measured === undefined) continue
    const systems = measured.map((rounds) =>
      rounds.system === 'release' && given.baseline === undefined
        ? { ...rounds, version: LAST_RELEASE.version }
        : rounds,
    )
    results[workload.name] = { ...about, systems }
    const published = { ...about, systems: systems.filter(({ system }) => isPublished(system)) }
    if (given.save) publishResults(ROOT, { [workload.name]: published }, kind)
  }
  for (const broker of brokers) await broker.stop()
  return results
}

async function main(directory: string): Promise<void> {
  const workloads = chosenWorkloads()
  const systems = chosenSystems()
  if (given.save && systems.filter(isPublished).join() !== plan.systems)
    throw new Error(`--save needs --systems ${plan.systems}`)
  if (given.steady && given.unpinned) throw new Error('--steady is always pinned')
  const cores = chooseCores(placement)
  const about = { hardware: describeHardware(), commit: await describeCommit(), at: new Date().toISOString() }
  if (systems.includes('kafka')) await install('java')
  console.log(formatMachineStatus())
  const results: PinnedResults = {}
  for (const [nodes, ofSize] of Map.groupBy(workloads, ({ isReplicated }) => (isReplicated === true ? REPLICAS : 1))) {
    const place = { nodes, directory: path.join(directory, `${nodes}-nodes`), cores }
    Object.assign(results, await measureOnNodes(ofSize, place, about))
  }
  console.log(`\n${summaryTable(results, kind)}\n\nThe run took ${Math.round(process.uptime())} s.`)
  const failed = workloads.filter(({ name }) => results[name] === undefined)
  if (failed.length > 0) throw new Error(`failed: ${failed.map(({ name }) => name).join(', ')}`)
}

const directory = mkdtempSync(path.join(given.directory ?? tmpdir(), 'chronik-bench-'))
// Leave no processes or files behind when the run is interrupted.
process.once('exit', () => {
  killChildren()
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
if (given.report) publishResults(ROOT, {}, kind)
else await main(directory)
