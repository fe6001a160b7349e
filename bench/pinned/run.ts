// `npm run bench [workload…]`: measures what one core carries, beside a warm Apache Kafka. Each broker is pinned to one core with all
// its threads, and a generator of pre-encoded requests runs on another. An unknown workload name lists them all.
//   --systems LIST    of chronik,kafka (default) and release (Chronik's latest)
//   --rounds N (3)    --seconds N   of each round, instead of the workload's own
//   --warmup N (20)   the most seconds for which to warm a broker up for one workload
//   --cpu-prof D      writes a V8 profile of Chronik's whole run to this directory
//   --perf FILE       records the last round with `perf record -g`
//   --directory D     for the data, on the disk to measure    --port P     the first of the 360 ports that the brokers use

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseProgramArguments } from '../../harness/command-line.ts'
import { install } from '../../harness/install/provide.ts'
import { PORTS_PER_CLUSTER } from '../../src/chaos/processes/nodes.ts'
import { formatMachineStatus, killChildren } from '../machine.ts'
import { PINNED_SYSTEMS, PinnedBroker, type PinnedSystem } from './broker.ts'
import { chooseCores } from './cores.ts'
import { measureInRounds } from './rounds.ts'
import type { PinnedWorkload } from './workloads/workload.ts'
import { pinnedWorkloads } from './workloads/workloads.ts'

const { values: given, positionals } = parseProgramArguments(import.meta.filename, {
  allowPositionals: true,
  options: {
    systems: { type: 'string', default: 'chronik,kafka' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string' },
    warmup: { type: 'string', default: '20' },
    'cpu-prof': { type: 'string' },
    perf: { type: 'string' },
    directory: { type: 'string' },
    port: { type: 'string', default: '19100' },
  },
})

function chosenSystems(): PinnedSystem[] {
  return given.systems.split(',').map((name) => {
    const system = PINNED_SYSTEMS.find((one) => one === name)
    if (system === undefined)
      throw new Error(`${name}: there is no such system; there are ${PINNED_SYSTEMS.join(', ')}`)
    return system
  })
}

function chosenWorkloads(): readonly PinnedWorkload[] {
  if (positionals.length === 0) return pinnedWorkloads
  return positionals.map((name) => {
    const workload = pinnedWorkloads.find((one) => one.name === name)
    if (workload !== undefined) return workload
    throw new Error(
      `${name}: there is no such workload; there are ${pinnedWorkloads.map((one) => one.name).join(', ')}`,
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

async function main(directory: string): Promise<void> {
  const workloads = chosenWorkloads()
  const systems = chosenSystems()
  const cores = chooseCores()
  if (systems.includes('kafka')) await install('java')
  const brokers = systems.map((system, i) => {
    const portBase = Number(given.port) + i * PORTS_PER_CLUSTER
    return new PinnedBroker({ system, directory, portBase, cores, nodeOptions: profilingFlags() })
  })
  console.log(formatMachineStatus())
  for (const broker of brokers) await broker.start()
  for (const workload of workloads) {
    console.log(`\n${workload.name}: ${workload.title}`)
    await measureInRounds(workload, brokers, {
      rounds: Number(given.rounds),
      seconds: given.seconds === undefined ? undefined : Number(given.seconds),
      warmUpSecondsMax: Number(given.warmup),
      perfFile: given.perf,
    })
    for (const broker of brokers) await broker.deleteTopic()
  }
  for (const broker of brokers) await broker.stop()
}

const directory = mkdtempSync(path.join(given.directory ?? tmpdir(), 'chronik-bench-'))
// Leave no processes or files behind when the run is interrupted.
process.once('exit', () => {
  killChildren()
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
await main(directory)
