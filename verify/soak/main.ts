// Runs three secured nodes under a memory budget, with foreign clients, transactions, jobs, tiering, a backup and an Iceberg writer,
// while one node after another is killed or sick. verify/soak/README.md lists the checks.
//   --minutes N (60)        how long faults are injected; the start and the final checks add about ten minutes
//   --partitions N (5000)   the partitions of the two wide topics together
//   --seed N (1)            chooses the order of the nodes and of the sicknesses
//   --keep                  keeps the data, logs and samples of a run that passes too

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { loadBuiltLibrary } from '../../harness/built-library.ts'
import { exitOnUsageError, parseProgramArguments, wholeNumberOf } from '../../harness/command-line.ts'
import { install } from '../../harness/install/provide.ts'
import { replicasMaxOf } from '#foundation/base/memory-budget.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { installClientPython } from './clients.ts'
import { checkBackup, checkConsumers, checkIcebergTable, checkLog, type Soaked } from './data-checks.ts'
import { planFaults } from './fault-plan.ts'
import { runFaults } from './faults.ts'
import { observeUntilRest } from './observer.ts'
import { Report } from './report.ts'
import { ResourceMeter } from './resources.ts'
import { SecuredCluster } from './secured-cluster.ts'
import { Workload } from './workload.ts'

const { values: given } = parseProgramArguments(import.meta.filename, {
  options: {
    minutes: { type: 'string', default: '60' },
    partitions: { type: 'string', default: '5000' },
    seed: { type: 'string', default: '1' },
    keep: { type: 'boolean', default: false },
  },
})
const { minutes, partitions, seed } = exitOnUsageError(() => ({
  minutes: wholeNumberOf('minutes', given.minutes),
  partitions: wholeNumberOf('partitions', given.partitions, 2),
  seed: wholeNumberOf('seed', given.seed, 0),
}))

const OTHER_PARTITIONS = 200
const BUDGET_MIB = smallestBudgetMiB(partitions + OTHER_PARTITIONS)
const SAMPLE_EVERY_MS = 10_000
/** In a shorter run, the caches are still filling during the middle third. */
const LEVEL_MINUTES_MIN = 30

const directory = mkdtempSync(path.join(tmpdir(), 'chronik-soak-'))
const report = new Report()
const meter = new ResourceMeter(path.join(directory, 'samples.jsonl'))
const failure = Promise.withResolvers<never>()

/** The smallest budget that admits the replicas, but no less than the smallest in the manual's sizing table. */
function smallestBudgetMiB(replicas: number): number {
  let mib = 384
  while (replicasMaxOf(mib * 2 ** 20) < replicas) mib++
  return mib
}

async function start(): Promise<Soaked> {
  await install('java')
  const [python, queue] = [await installClientPython(directory), await loadBuiltLibrary('queue')]
  const [bucket, warehouse] = [path.join(directory, 'bucket'), path.join(directory, 'warehouse')]
  for (const store of [bucket, warehouse]) mkdirSync(store)
  const configs = [
    `chronik.memory.bytes=${BUDGET_MIB * 2 ** 20}`,
    `chronik.object.store=file://${bucket}`,
    `chronik.iceberg.warehouse=${warehouse}`,
    'log.retention.check.interval.ms=30000',
  ]
  const cluster = await SecuredCluster.start({ directory, nodes: 3, configs, onCrash: failure.reject })
  report.say(`three nodes with a budget of ${BUDGET_MIB} MiB each run in ${directory}`)
  for (const id of cluster.nodes.ids) meter.watch(`node ${id}`, () => cluster.nodes.pidOf(id))
  const options = { directory, partitions, seed, python, queue, onFailure: failure.reject }
  const workload = await Workload.start(cluster, options)
  meter.watch('backup', () => workload.backup.pid)
  meter.watch('Iceberg writer', () => workload.writer.pid)
  meter.watch('checker', () => process.pid)
  report.say(`each of ${partitions} partitions has a record`)
  return { directory, cluster, workload, report }
}

function sayProgress({ histories, members, jobs }: Workload): void {
  const acknowledged = histories.map((history) => history.acknowledged).join('/')
  const consumed = members.map(({ audit }) => audit.count).join('/')
  const usage = [...meter.usage].map(([name, { samples }]) => {
    const { residentMiB = 0, files = 0, sockets = 0 } = samples.at(-1) ?? {}
    return `${name} ${residentMiB}/${files + sockets}`
  })
  report.say(
    `acknowledged ${acknowledged}, consumed ${consumed}, jobs ${jobs.history.runs}; MiB/descriptors: ${usage.join(', ')}`,
  )
}

async function soak(): Promise<void> {
  const soaked = await start()
  const { cluster, workload } = soaked
  const plan = planFaults(new Prng(`soak ${seed}`), cluster.nodes.ids)
  const timers = [setInterval(() => meter.sample(), SAMPLE_EVERY_MS), setInterval(() => sayProgress(workload), 60_000)]
  const faulting = observeUntilRest(cluster).then(() => runFaults(soaked, plan, meter, minutes * 60_000))
  await attempt('the faults', faulting)
  for (const timer of timers) clearInterval(timer)
  for (const name of [`node ${plan.survivor}`, 'backup', 'Iceberg writer']) {
    if (minutes >= LEVEL_MINUTES_MIN) report.checkLevel(name, meter.usage.get(name)!)
    else report.skip(`${name} levels off`, `it takes at least ${LEVEL_MINUTES_MIN} minutes to tell`)
  }
  // The load still runs, so that the backup ends among records and open transactions.
  const killedMs = Date.now()
  await workload.kill(workload.backup)
  for (const check of [checkConsumers, checkLog, checkIcebergTable]) await attempt(check.name, check(soaked))
  meter.sample()
  const peaks = cluster.nodes.ids.map((id) => meter.usage.get(`node ${id}`)!.peakMiB)
  const excess = Math.max(...peaks) > BUDGET_MIB ? ['a node exceeded its budget'] : []
  report.check('memory budget', `the nodes' peaks are ${peaks.join(', ')} of ${BUDGET_MIB} MiB`, excess)
  await workload.kill(workload.writer)
  await cluster.nodes.close()
  await attempt(checkBackup.name, checkBackup(soaked, killedMs))
}

/** A check that throws fails, and the others still run. */
const attempt = (name: string, checking: Promise<void>): Promise<void> =>
  checking.catch((error: unknown) => report.check(name, 'it could not finish', [String(error)]))

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => failure.reject(new Error(`stopped by ${signal}`)))
await attempt('the run', Promise.race([soak(), failure.promise]))
report.print(meter.usage)
console.log(report.hasFailed ? `\nfailed: node verify/soak/main.ts ${process.argv.slice(2).join(' ')}` : '\npassed')
if (report.hasFailed || given.keep) console.log(`data, logs and samples are in ${directory}`)
else rmSync(directory, { recursive: true, force: true })
process.exit(report.hasFailed ? 1 : 0) // ends the programs that a failure left running
