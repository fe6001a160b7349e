// `node bench/latency.ts`: the end-to-end latency of an ordinary service against its load, on one node beside a warm Kafka. One Java
// producer and one consumer on their defaults exchange keyed 1 KB records. The systems keep running, and take turns.
//   --systems LIST    of chronik,kafka (default) and release (the last release)
//   --rounds N (3)    --seconds N (8)    --port P (19100)
//   --save            also rewrites the manual's chart and table

import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseProgramArguments } from '../harness/command-line.ts'
import { install } from '../harness/install/provide.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { type KeyedClient, type KeyedRound, startKeyedClient } from './clients/keyed.ts'
import { median } from './figures.ts'
import { type LatencyRow, latencyTable, publishLatency, type ServiceLoad } from './latency/report.ts'
import { describeHardware, formatMachineStatus, killChildren } from './machine.ts'
import { BenchCluster } from './stage.ts'
import { isSystem, type SystemName } from './systems/systems.ts'

const SMALL: ServiceLoad = { partitions: 12, recordsPerSecond: 200 }
const USUAL: ServiceLoad = { partitions: 100, recordsPerSecond: 2000 }
const UNLIMITED: ServiceLoad = { ...USUAL, recordsPerSecond: 0 }
const CAPACITY_PERCENTS = [5, 25, 50, 80]
/** JIT compilers warm up by call count, so the warm-up begins with ten times each load. */
const WARMUP = [
  { ...USUAL, recordsPerSecond: 10 * USUAL.recordsPerSecond, seconds: 20 },
  { ...SMALL, recordsPerSecond: 10 * SMALL.recordsPerSecond, seconds: 10 },
  { ...USUAL, seconds: 10 },
]
const LEAD_IN_SECONDS = 1
const PORTS_PER_SYSTEM = 120

interface Service {
  readonly system: SystemName
  /** By the number of partitions. */
  readonly clients: ReadonlyMap<number, KeyedClient>
}

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    systems: { type: 'string', default: 'chronik,kafka' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '8' },
    port: { type: 'string', default: '19100' },
    save: { type: 'boolean', default: false },
  },
})
const directory = mkdtempSync(path.join(tmpdir(), 'chronik-bench-'))

async function startService(system: string, portBase: number): Promise<Service> {
  if (!isSystem(system)) throw new Error(`${system}: there is no such system`)
  const unused = { warmupSeconds: 0, seconds: 0, backlogMegabytes: 0 }
  const stage = new BenchCluster({ system, nodes: 1, directory, portBase, ...unused })
  await stage.open()
  const clients = new Map<number, KeyedClient>()
  for (const { partitions } of [SMALL, USUAL]) {
    await stage.createTopic(`service-${partitions}`, partitions)
    clients.set(partitions, await startKeyedClient(stage, `service-${partitions}`))
  }
  const service = { system, clients }
  for (const load of WARMUP) await runRound(service, load, load.seconds)
  return service
}

function runRound({ clients }: Service, load: ServiceLoad, seconds: number): Promise<KeyedRound> {
  execFileSync('sync') // so that one system's dirty pages do not delay the other's fsyncs
  const { partitions, recordsPerSecond } = load
  return clients.get(partitions)!.round({ recordsPerSecond, warmupSeconds: LEAD_IN_SECONDS, seconds })
}

async function measure(services: readonly Service[], load: ServiceLoad, seconds: number): Promise<LatencyRow> {
  const rounds: LatencyRow['rounds'] = {}
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const service of round % 2 === 0 ? services : services.toReversed()) {
      const result = await runRound(service, load, seconds)
      console.log(`${service.system}, ${load.recordsPerSecond || 'unlimited'} records/s: ${JSON.stringify(result)}`)
      rounds[service.system] = [...(rounds[service.system] ?? []), result]
    }
  }
  return { ...load, rounds }
}

async function main(): Promise<void> {
  await install('java')
  console.log(formatMachineStatus())
  const commit = (await runOrThrow('git', ['describe', '--always', '--dirty'])).stdout.toString().trim()
  const services: Service[] = []
  for (const [i, system] of options.systems.split(',').entries()) {
    services.push(await startService(system, Number(options.port) + i * PORTS_PER_SYSTEM))
  }
  const seconds = Number(options.seconds)
  const rows = [await measure(services, SMALL, seconds), await measure(services, USUAL, seconds)]
  const saturated = await measure(services, UNLIMITED, seconds / 2)
  const capacities = Object.values(saturated.rounds).map((all) => median(all.map((one) => one.deliveredPerSecond)))
  for (const percent of CAPACITY_PERCENTS) {
    const recordsPerSecond = Number(((Math.min(...capacities) * percent) / 100).toPrecision(2))
    rows.push(await measure(services, { ...USUAL, recordsPerSecond, percent }, seconds))
  }
  const results = { at: new Date().toISOString(), commit, hardware: describeHardware(), saturated, rows }
  console.log(latencyTable(results))
  if (options.save) publishLatency(results)
}

process.once('exit', () => {
  killChildren()
  rmSync(directory, { recursive: true, force: true })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))
await main()
process.exit(0)
