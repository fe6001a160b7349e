// Scenarios with a stale leader: it is paused (SIGSTOP, later SIGCONT), or partitioned from the other nodes in one or both directions
// while clients still reach it. A new leader must be elected, and the old one must neither acknowledge writes nor serve stale reads.

import { sleep } from '../../../src/chaos/processes/process.ts'
import { nextAcknowledgement, TOPIC, type FailureTestBench } from '../bench.ts'
import { nowMs } from '../../../src/chaos/clients/load.ts'
import { SingleNodeClient, type SingleNodeResult } from '../../../src/chaos/clients/direct.ts'
import type { LoadDriver } from '../../../src/chaos/clients/driver.ts'
import { waitUntilSettled } from '../../../src/chaos/processes/settled.ts'
import type { Scenario } from '../scenario.ts'

const PARTITION = 0
/** Longer than any outage here. */
const TIMEOUT_MS = 120_000
const RISES_MS_MAX = 20_000
const CUT_MS = 2_500
const BROKER_TIMEOUT_MS = 5_000

interface Fault {
  readonly name: string
  begin(bench: FailureTestBench, leader: number): void
  end(bench: FailureTestBench, leader: number): void
}

const others = (bench: FailureTestBench, leader: number) => bench.cluster.ids.filter((id) => id !== leader)
const heal = (bench: FailureTestBench) => bench.cluster.links?.heal()

const paused: Fault = {
  name: 'paused',
  begin: (bench, leader) => bench.cluster.pause(leader),
  end: (bench, leader) => bench.cluster.resume(leader),
}

const cuts: readonly Fault[] = [
  { name: 'cut off', begin: (bench, leader) => bench.cluster.links?.isolate(leader), end: heal },
  {
    name: 'unheard',
    begin: (bench, leader) => {
      for (const id of others(bench, leader)) bench.cluster.links?.cut(leader, id)
    },
    end: heal,
  },
  {
    name: 'deaf',
    begin: (bench, leader) => {
      for (const id of others(bench, leader)) bench.cluster.links?.cut(id, leader)
    },
    end: heal,
  },
]

export const pausedLeader: Scenario = {
  name: 'pause',
  what: 'SIGSTOP the leader under load, SIGCONT later; repeated as often as --repeat says',
  holds: 'a new leader is elected; the old one acknowledges nothing and serves no stale data',
  nodes: [3, 5, 7],
  run: (bench) => underLoad(bench, [paused]),
}

export const networkPartition: Scenario = {
  name: 'partition',
  what: 'isolate the leader from the other nodes: both directions, outbound only, inbound only; repeated as often as --repeat says',
  holds: 'a new leader is elected; the old one acknowledges nothing and serves no stale data',
  nodes: [3, 5, 7],
  proxied: true,
  run: (bench) => underLoad(bench, cuts),
}

async function underLoad(bench: FailureTestBench, faults: readonly Fault[]): Promise<void> {
  await bench.open({ partitions: 3, replicationFactor: bench.options.nodes })
  const driver = await bench.driver({ timeoutMs: TIMEOUT_MS })
  await driver.send(30, driver.rate)
  const load = driver.start(driver.rate)
  for (let i = 0; i < bench.options.repeat; i++) {
    for (const fault of faults) {
      await bench.quiet()
      await once(bench, driver, fault)
    }
  }
  await load.stop()
  bench.requireAcknowledged('under load', driver.deliveries)
}

async function once(bench: FailureTestBench, driver: LoadDriver, fault: Fault): Promise<void> {
  const { cluster, figures } = bench
  const old = bench.monitor.leader(PARTITION)
  const at = { host: '127.0.0.1', port: cluster.kafkaPort(old) }
  const direct = await SingleNodeClient.open(bench.env, at, bench.recorder, TOPIC, bench.name('direct'))
  const cutMs = nowMs()
  fault.begin(bench, old)
  // Bootstrap the probe only from healthy nodes, so that the result does not include a client timeout on the unresponsive one.
  const probing = bench.probe(PARTITION, others(bench, old))
  void waitUntilSettled(probing) // prevents an unhandled rejection before the promise is awaited
  const risen = await bench.monitor.when(
    `a leader other than ${old}, which is ${fault.name}`,
    cutMs,
    RISES_MS_MAX,
    ({ node, partition: which, leader }) => node !== old && which === PARTITION && leader >= 0 && leader !== old,
  )
  const probedMs = await probing
  figures.add(`${fault.name}: new leader`, risen.atMs - cutMs)
  figures.add(`${fault.name}: first acknowledgement of a client started then`, probedMs)
  // Send requests directly to the old leader while it is still unaware that it was replaced.
  const known = highestAcknowledged(driver) + 1
  const asked = [
    direct.produce(PARTITION, BROKER_TIMEOUT_MS),
    direct.latest(PARTITION),
    direct.produce(PARTITION, BROKER_TIMEOUT_MS),
    direct.fetch(PARTITION, 0),
    direct.fetch(PARTITION, Math.max(0, known - 1)),
  ] as const
  await sleep(Math.max(0, cutMs + CUT_MS - nowMs()))
  const healedMs = nowMs()
  fault.end(bench, old)
  const [first, latest, second, oldest, newest] = await Promise.all(asked)
  direct.close()
  judgeOld(bench, old, fault, { known, healedMs }, [first, second], latest)
  const next = await nextAcknowledgement(driver, PARTITION, cutMs, TIMEOUT_MS)
  figures.add(`${fault.name}: next acknowledgement of the running client`, next - cutMs)
  const wholeMs = await bench.whole()
  figures.add(`${fault.name}: all replicas in sync after the healing`, wholeMs - healedMs)
  bench.say(
    `${old} ${fault.name}: ${risen.leader} leads after ${(risen.atMs - cutMs).toFixed(0)} ms, a client started then is ` +
      `served after ${probedMs.toFixed(0)} ms; ${old} answers ` +
      [first, latest, second, oldest, newest].map(({ error }) => error).join(', '),
  )
}

function highestAcknowledged(driver: LoadDriver): number {
  let highest = -1
  for (const { partition: which, outcome, offset } of driver.deliveries) {
    if (which === PARTITION && outcome === 'ok') highest = Math.max(highest, offset)
  }
  return highest
}

/** Checks the old leader's responses. If it did acknowledge a record, the history check requires that record to survive. */
function judgeOld(
  bench: FailureTestBench,
  old: number,
  fault: Fault,
  { known, healedMs }: { readonly known: number; readonly healedMs: number },
  produced: readonly SingleNodeResult[],
  latest: SingleNodeResult,
): void {
  for (const { error, atMs } of produced) {
    if (error === 'NONE' && atMs < healedMs) {
      bench.problem(`node ${old} acknowledged a record while it was ${fault.name}`)
    }
  }
  if (latest.error === 'NONE' && latest.offset < known) {
    const text = `${latest.offset} for the latest offset, when ${known} records were acknowledged`
    bench.problem(`node ${old}, ${fault.name}, told ${text}`)
  }
}
