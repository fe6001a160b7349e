// `npm run bench-clients [workload…]`: compares Chronik with Apache Kafka under real clients, which share the machine with the brokers.
// It runs the standard workloads, or the named ones. The systems take turns, each starting fresh on the same disk. Disk and loopback
// throughput are measured in between. An interrupted run resumes where it stopped.
//   --regression      compares the three-node workloads with the last release in short rounds, and stores nothing
//   --systems LIST    of chronik,kafka (default), kafka-flush (with fsync), each with the suffix -secured (TLS, SASL and ACLs),
//                     and release (the last release)
//   --rounds N (3)  --warmup N (5)  --seconds N (8)  --limit-seconds N (1)  --backlog MB (1000)
//   --out DIRECTORY   for the results (bench/results)                --report    only regenerates the report
//   --directory D     for the data, on the disk to measure    --port P     the first of the 120 ports that the servers use

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { install } from '../harness/install/provide.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import type { BenchMetricValues } from './figures.ts'
import {
  systemCpuSeconds,
  describeHardware,
  killChildren,
  formatMachineStatus,
  measureDiskWriteThroughput,
  measureLoopbackThroughput,
} from './machine.ts'
import { formatRound, regressionTable, workloadTable, writeReport } from './report.ts'
import { type MachineThroughputLimits, BenchResults, type BenchRound } from './results.ts'
import { BenchCluster } from './stage.ts'
import { isSecured, isSystem, type SystemName } from './systems/systems.ts'
import type { Workload } from './workloads/workload.ts'
import { REGRESSION_WORKLOADS, STANDARD_WORKLOADS, workloads } from './workloads/workloads.ts'

const { values: given, positionals } = parseProgramArguments(import.meta.filename, {
  allowPositionals: true,
  options: {
    regression: { type: 'boolean', default: false },
    report: { type: 'boolean', default: false },
    systems: { type: 'string' },
    rounds: { type: 'string' },
    warmup: { type: 'string' },
    seconds: { type: 'string' },
    'limit-seconds': { type: 'string' },
    backlog: { type: 'string' },
    out: { type: 'string' },
    directory: { type: 'string' },
    port: { type: 'string', default: '19100' },
  },
})

const directory = mkdtempSync(path.join(given.directory ?? tmpdir(), 'chronik-bench-'))
const usual = given.regression
  ? { systems: 'chronik,release', rounds: 2, warmup: 2, seconds: 3, limit: 0.2, backlog: 1000 }
  : { systems: 'chronik,kafka', rounds: 3, warmup: 5, seconds: 8, limit: 1, backlog: 1000 }
const limitSeconds = Number(given['limit-seconds'] ?? usual.limit)
const circumstances = {
  hardware: describeHardware(),
  warmupSeconds: Number(given.warmup ?? usual.warmup),
  seconds: Number(given.seconds ?? usual.seconds),
  backlogMegabytes: Number(given.backlog ?? usual.backlog),
}

function chosenSystems(): SystemName[] {
  return (given.systems ?? usual.systems).split(',').map((name) => {
    if (!isSystem(name)) throw new Error(`${name}: there is no such system`)
    return name
  })
}

/** Returns the named workloads, or else the standard ones. */
function chosenWorkloads(): readonly Workload[] {
  const unknown = positionals.find((name) => !workloads.some((one) => one.name === name))
  if (unknown !== undefined) {
    const names = workloads.map(({ name }) => name).join(', ')
    throw new Error(`${unknown}: there is no such workload; there are ${names}`)
  }
  if (positionals.length > 0) return workloads.filter(({ name }) => positionals.includes(name))
  return workloads.filter(({ name }) => (given.regression ? REGRESSION_WORKLOADS : STANDARD_WORKLOADS).includes(name))
}

async function measureLimits(): Promise<MachineThroughputLimits> {
  return {
    diskMegabytesPerSecond: measureDiskWriteThroughput(directory, limitSeconds),
    loopbackMegabytesPerSecond: await measureLoopbackThroughput(limitSeconds),
  }
}

async function measure(workload: Workload, system: SystemName) {
  const { warmupSeconds, seconds, backlogMegabytes } = circumstances
  const stage = new BenchCluster({
    system,
    nodes: workload.nodes,
    directory,
    portBase: Number(given.port),
    warmupSeconds,
    seconds,
    backlogMegabytes,
  })
  const startedMs = performance.now()
  const busyBefore = systemCpuSeconds()
  try {
    const figures = await workload.run(stage)
    const busyCores = ((systemCpuSeconds() - busyBefore) * 1000) / (performance.now() - startedMs)
    return { figures, busyCores }
  } catch (error) {
    for (const id of stage.processes.ids) console.error(stage.processes.tail(id))
    throw error
  } finally {
    await stage.close()
  }
}

function withDiskShare(
  figures: BenchMetricValues,
  { diskMegabytesPerSecond }: MachineThroughputLimits,
): BenchMetricValues {
  const { megabytesPerSecond } = figures
  if (megabytesPerSecond === undefined) return figures
  return { ...figures, diskPercent: (100 * megabytesPerSecond) / diskMegabytesPerSecond }
}

async function runWorkload(workload: Workload, results: BenchResults, commit: string): Promise<void> {
  console.log(`\n${workload.name}: ${workload.what}`)
  const rounds = Number(given.rounds ?? usual.rounds)
  for (let round = 1; round <= rounds; round++) {
    const missing = chosenSystems()
      .filter((system) => !isSecured(system) || workload.secured === true)
      .filter((system) => system !== 'kafka' || given.systems !== undefined || workload.isUnfairToKafka !== true)
      .filter((system) => !results.has(workload.name, round, system))
    if (missing.length === 0) continue
    const limits = await measureLimits()
    // Alternate the order, because the first system runs right after the disk test and may be affected by it.
    const order = round % 2 === 1 ? missing : missing.toReversed()
    for (const system of order) {
      const { figures, busyCores } = await measure(workload, system)
      const at = new Date().toISOString()
      const about = { round, system, commit, at, limits, busyCores }
      const result: BenchRound = { ...about, figures: withDiskShare(figures, limits) }
      results.add(workload.name, result)
      console.log(formatRound(result))
    }
  }
}

async function main(): Promise<void> {
  const out = given.out ?? (given.regression ? path.join(directory, 'results') : 'bench/results')
  if (given.report) {
    writeReport(BenchResults.open(out), workloads)
    return
  }
  await install('java')
  mkdirSync(out, { recursive: true })
  const results = new BenchResults(out, circumstances)
  const { stdout } = await runOrThrow('git', ['describe', '--always', '--dirty'])
  console.log(formatMachineStatus())
  for (const workload of chosenWorkloads()) {
    await runWorkload(workload, results, stdout.toString().trim())
    writeReport(results, workloads)
    console.log(`\n${workloadTable(workload, results)}`)
  }
  if (given.regression) console.log(`\n${regressionTable(chosenWorkloads(), results)}`)
}

// Leave no processes or files behind when the run is interrupted.
process.once('exit', () => {
  killChildren()
  rmSync(directory, { recursive: true, force: true })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
await main()
