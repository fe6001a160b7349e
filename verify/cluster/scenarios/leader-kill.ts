// Repeatedly sends SIGKILL to a partition's leader under load. Another in-sync replica must take over, clients must be redirected to
// it, no produce may fail, and the killed node must leave the ISR and rejoin it.

import { sleep } from '../../../src/chaos/processes/process.ts'
import { nextAcknowledgement, type FailureTestBench } from '../bench.ts'
import { nowMs } from '../../../src/chaos/clients/load.ts'
import type { LoadDriver } from '../../../src/chaos/clients/driver.ts'
import { waitUntilSettled } from '../../../src/chaos/processes/settled.ts'
import type { Scenario } from '../scenario.ts'

const PARTITION = 0
const TIMEOUT_MS = 30_000
const LEAVES_ISR_MS_MAX = 1_000
const BACK_IN_ISR_MS_MAX = 5_000

export const leaderKill: Scenario = {
  name: 'leader-kill',
  what: 'SIGKILL the leader under load, then restart it; repeated as often as --repeat says',
  holds: 'a new leader is elected, no produce fails, and the node leaves the ISR within 1 s and rejoins within 5 s',
  nodes: [3, 5, 7],
  async run(bench) {
    await bench.open({ partitions: 3, replicationFactor: Math.min(bench.options.nodes, 7) })
    const driver = await bench.driver({ timeoutMs: TIMEOUT_MS })
    await driver.send(30, driver.rate)
    const load = driver.start(driver.rate)
    for (let i = 0; i < bench.options.repeat; i++) {
      await bench.quiet()
      await killOnce(bench, driver)
    }
    await load.stop()
    bench.requireAcknowledged('under load', driver.deliveries)
  },
}

async function killOnce(bench: FailureTestBench, driver: LoadDriver): Promise<void> {
  const { cluster, monitor, figures } = bench
  const killed = monitor.leader(PARTITION)
  const killedMs = nowMs()
  await cluster.kill(killed)
  const probing = bench.probe(PARTITION, cluster.up)
  void waitUntilSettled(probing) // prevents an unhandled rejection before the promise is awaited
  const elected = await monitor.when(
    `a leader other than ${killed}`,
    killedMs,
    TIMEOUT_MS,
    ({ node, partition, leader }) => node !== killed && partition === PARTITION && leader >= 0 && leader !== killed,
  )
  const acknowledgedMs = await nextAcknowledgement(driver, PARTITION, killedMs, TIMEOUT_MS)
  const probedMs = await probing
  figures.add('first acknowledgement of a client started then', probedMs)
  const left = await monitor.when(
    `node ${killed} out of the in-sync replicas`,
    killedMs,
    TIMEOUT_MS,
    ({ node, partition, isr }) => node !== killed && partition === PARTITION && !isr.includes(killed),
  )
  figures.add('new leader after the kill', elected.atMs - killedMs)
  figures.add('next acknowledgement after the kill', acknowledgedMs - killedMs)
  figures.add('out of the ISR after the kill', left.atMs - killedMs)
  await sleep(500)
  await cluster.start(killed)
  const answeredMs = nowMs()
  const wholeMs = await bench.whole()
  figures.add('back in every ISR after the first answer', wholeMs - answeredMs)
  if (left.atMs - killedMs > LEAVES_ISR_MS_MAX) {
    bench.problem(`node ${killed} left the ISR after ${(left.atMs - killedMs).toFixed(0)} ms`)
  }
  if (wholeMs - answeredMs > BACK_IN_ISR_MS_MAX) {
    bench.problem(`node ${killed} was back in the ISR after ${(wholeMs - answeredMs).toFixed(0)} ms`)
  }
  const { leader, epoch } = elected
  bench.say(
    `killed ${killed}: ${leader} leads in epoch ${epoch} after ${(elected.atMs - killedMs).toFixed(0)} ms, ` +
      `next acknowledgement after ${(acknowledgedMs - killedMs).toFixed(0)} ms, ` +
      `of a client started then after ${probedMs.toFixed(0)} ms`,
  )
}
