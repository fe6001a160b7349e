// Scenarios that kill several nodes simultaneously under load: a majority of them, or all.

import { describeProduceAttempt } from '../../../harness/load/judged.ts'
import { sleep } from '../../../src/chaos/processes/process.ts'
import { nextAcknowledgement, type FailureTestBench } from '../bench.ts'
import { nowMs } from '../../../src/chaos/clients/load.ts'
import type { LoadDriver } from '../../../src/chaos/clients/driver.ts'
import { waitUntilSettled } from '../../../src/chaos/processes/settled.ts'
import type { Scenario } from '../scenario.ts'

/** Longer than any outage here. */
const TIMEOUT_MS = 120_000
const OUTAGE_MS = 2_000
const RETURN_MS_MAX = 60_000

export const killMajorityScenario: Scenario = {
  name: 'two-at-once',
  what: 'kill a majority of the nodes at once, and restart them later; repeated as often as --repeat says',
  holds: 'nothing is acknowledged until a majority is back; then clients resume without a restart',
  nodes: [3, 5, 7],
  run: (bench) => underLoad(bench, killMajority),
}

export const killAllNodesScenario: Scenario = {
  name: 'all-at-once',
  what: 'kill all nodes at once and restart them immediately; repeated as often as --repeat says',
  holds: 'nothing is acknowledged until a majority is back; then clients resume without a restart',
  nodes: [3, 5, 7],
  run: (bench) => underLoad(bench, killAll),
}

type Round = (bench: FailureTestBench, driver: LoadDriver) => Promise<void>

async function underLoad(bench: FailureTestBench, round: Round): Promise<void> {
  await bench.open({ partitions: 3, replicationFactor: bench.options.nodes })
  const driver = await bench.driver({ timeoutMs: TIMEOUT_MS })
  await driver.send(30, driver.rate)
  const load = driver.start(driver.rate)
  for (let i = 0; i < bench.options.repeat; i++) {
    await bench.quiet()
    await round(bench, driver)
  }
  await load.stop()
  bench.requireAcknowledged('under load', driver.deliveries)
}

async function killMajority(bench: FailureTestBench, driver: LoadDriver): Promise<void> {
  const { cluster } = bench
  const many = Math.floor(cluster.ids.length / 2) + 1
  const victims = cluster.ids.toSorted(() => Math.random() - 0.5).slice(0, many)
  await Promise.all(victims.map((id) => cluster.kill(id)))
  const goneMs = nowMs()
  await sleep(OUTAGE_MS)
  const wrong = driver.deliveries.find(({ sentMs, outcome }) => sentMs >= goneMs && outcome === 'ok')
  if (wrong !== undefined) bench.problem(`acknowledged without a majority: ${describeProduceAttempt(wrong)}`)
  await startAgain(bench, driver, victims)
}

async function killAll(bench: FailureTestBench, driver: LoadDriver): Promise<void> {
  await bench.totalOutage(async () => {
    await Promise.all(bench.cluster.ids.map((id) => bench.cluster.kill(id)))
    await startAgain(bench, driver, bench.cluster.ids)
  })
}

async function startAgain(bench: FailureTestBench, driver: LoadDriver, ids: readonly number[]): Promise<void> {
  const startedMs = nowMs()
  const starting = ids.map((id) => bench.cluster.start(id))
  const whole = bench.whole(RETURN_MS_MAX, ids)
  void waitUntilSettled(whole) // prevents an unhandled rejection before the promise is awaited
  const firstMs = await bench.probe(0, bench.cluster.ids, RETURN_MS_MAX)
  bench.figures.add('first acknowledgement of a client started with the nodes', firstMs)
  await Promise.all(starting)
  const next = await Promise.all(
    bench.partitions.map((partition) => nextAcknowledgement(driver, partition, startedMs, RETURN_MS_MAX)),
  )
  bench.figures.add('next acknowledgement on every partition', Math.max(...next) - startedMs)
  const wholeMs = (await whole) - startedMs
  bench.figures.add('all replicas in sync', wholeMs)
  bench.say(
    `killed ${ids.join(', ')}; after their start: first acknowledgement after ${firstMs.toFixed(0)} ms, ` +
      `every partition after ${(Math.max(...next) - startedMs).toFixed(0)} ms, whole after ${wholeMs.toFixed(0)} ms`,
  )
}
