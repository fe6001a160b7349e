// Leaderships move, leaders die and disks fill up while idempotent producers have several batches in flight per partition. Batches
// that get a retriable error are retried in order, so no producer may get an out-of-order error. That error would make it bump its
// epoch and resend records that may already be in the log.

import { waitFor } from '../../../harness/wait.ts'
import { createTopic } from '../../../src/client/admin/topics.ts'
import { Cluster } from '../../../src/client/cluster.ts'
import { Producer } from '../../../src/client/producer/producer.ts'
import { scrapeNodeMetrics } from '../../../src/chaos/scrape.ts'
import { sleep } from '../../../src/chaos/processes/process.ts'
import { addressesOf } from '../../../src/chaos/clients/addresses.ts'
import type { FailureTestBench } from '../bench.ts'
import { nowMs } from '../../../src/chaos/clients/load.ts'
import { waitUntilSettled } from '../../../src/chaos/processes/settled.ts'
import { clusterCommand, CURRENT_EXECUTABLE } from '../restarting.ts'
import type { Scenario } from '../scenario.ts'

const PARTITIONS = 3
/** The record rate of each client. Together with the proxies' added latency, it keeps several batches in flight per partition. */
const RECORDS_PER_SECOND = 90
const ASK_EVERY_MS = 50
const LARGE_TOPIC = 'large'
const LARGE_VALUE = new Uint8Array(900_000)
const TIMEOUT_MS = 120_000
const DOWN_MS = 300
/**
 * How long the disks stay full. It must be shorter than the leader's wait for the retry of a rejected batch
 * (`src/partition/producers/missing-batches.ts`).
 */
const FULL_MS = 4_000

export const idempotence: Scenario = {
  name: 'idempotence',
  what:
    'under idempotent load, drain a node and undo the drain; kill a leader in every second ' +
    'round, and fill the disks in every fifth; repeated as often as --repeat says',
  holds:
    'idempotent producers with several batches in flight never get an out-of-order sequence error, and keep their producer id and epoch',
  nodes: [3, 5],
  tapped: true,
  smallDisks: true,
  clientsTogether: ['librdkafka', 'librdkafka-newest', 'java'],
  async run(bench) {
    await bench.open({ partitions: PARTITIONS, replicationFactor: 3, askEveryMs: ASK_EVERY_MS })
    const drivers = await Promise.all(
      bench.options.clients.map((client) => bench.driver({ client, timeoutMs: TIMEOUT_MS, lingerMs: 0 })),
    )
    const cluster = new Cluster(bench.env, { bootstrap: addressesOf(bench.cluster.bootstrap()) })
    await createTopic(cluster, { name: LARGE_TOPIC, partitions: 1, replicationFactor: 3 })
    const large = new Producer(cluster)
    const loads = drivers.map((driver) => driver.start(RECORDS_PER_SECOND))
    const done = { drains: 0, kills: 0, 'full disks': 0 }
    for (let i = 1; i <= bench.options.repeat; i++) {
      await bench.quiet()
      await drainAndBack(bench, bench.cluster.ids[i % bench.cluster.ids.length]!)
      done.drains++
      if (i % 2 === 0) {
        await killLeader(bench, i % PARTITIONS)
        done.kills++
      }
      if (i % 5 === 0 && bench.disks.size > 0) {
        await bench.whole()
        await fillDisks(bench, large, i % 10 === 0 ? bench.cluster.ids : [bench.monitor.leader(0)])
        done['full disks']++
      }
    }
    for (const load of loads) await load.stop()
    cluster.close()
    for (const { deliveries, name } of drivers) {
      bench.requireAcknowledged(name, deliveries)
      requireOneIdentity(bench, name)
    }
    bench.say(
      Object.entries(done)
        .map(([what, times]) => `${times} ${what}`)
        .join(', '),
    )
    requireOrder(bench)
  },
}

async function drainAndBack({ cluster, figures }: FailureTestBench, id: number): Promise<void> {
  for (const [what, ...words] of [['drained'], ['back', '--undo']] as const) {
    const startedMs = nowMs()
    await clusterCommand(cluster, id, CURRENT_EXECUTABLE, 'drain', String(id), ...words)
    figures.add(`a node ${what}`, nowMs() - startedMs)
  }
}

async function killLeader(bench: FailureTestBench, partition: number): Promise<void> {
  const { cluster, monitor } = bench
  await bench.whole()
  const killed = monitor.leader(partition)
  await cluster.kill(killed)
  await sleep(DOWN_MS)
  await cluster.start(killed)
  const startedMs = nowMs()
  bench.figures.add('whole after a kill', (await bench.whole()) - startedMs)
}

async function fillDisks(bench: FailureTestBench, large: Producer, ids: readonly number[]): Promise<void> {
  const disks = ids.flatMap((id) => bench.disks.get(id) ?? [])
  for (const disk of disks) disk.fill()
  // Send a record too large for the preallocated journal, so that the node notices the full disk.
  const sending = large.send({ topic: LARGE_TOPIC, partition: 0, key: null, value: LARGE_VALUE })
  void waitUntilSettled(sending) // prevents an unhandled rejection before the promise is awaited
  await untilFull(bench, ids)
  await sleep(FULL_MS)
  for (const disk of disks) disk.free()
  const freedMs = nowMs()
  await sending
  bench.figures.add('whole after a full disk', (await bench.whole()) - freedMs)
}

/** Waits until each of these nodes reports that its disk is full. */
async function untilFull({ cluster }: FailureTestBench, ids: readonly number[]): Promise<void> {
  const addresses = new Map([...cluster.http].filter(([id]) => ids.includes(id)))
  const areFull = async () =>
    (await scrapeNodeMetrics(addresses)).filter(({ values }) => values['chronik_storage_full'] === 1).length ===
    ids.length
  await waitFor(`nodes ${ids.join(', ')} to notice their full disks`, TIMEOUT_MS, areFull, ASK_EVERY_MS)
}

/** Checks that the producer kept one id and epoch. A change would mean that it got an out-of-order error or gave up on a batch. */
function requireOneIdentity(bench: FailureTestBench, producer: string): void {
  const taken = [...(bench.watch.identities.get(producer) ?? [])]
  if (taken.length !== 1) {
    bench.problem(`${producer} took ${taken.length} producer ids and epochs: ${taken.join(', ')}`)
  }
}

function requireOrder(bench: FailureTestBench): void {
  const { refusals, depths, outOfOrder } = bench.watch
  const sorted = [...depths].toSorted(([a], [b]) => a - b)
  const share = sorted.map(([depth, times]) => `${depth}: ${times}`).join(', ')
  bench.say(`batches sent with so many under way in their partition: ${share}`)
  const heard = [...refusals].map(([name, times]) => `${times} ${name}`)
  bench.say(`refused for a while: ${heard.join(', ') || 'none'}`)
  if (outOfOrder.length > 0) {
    bench.problem(`${outOfOrder.length} batches were called out of order: ${outOfOrder[0]}`)
  }
  if (Math.max(...depths.keys()) < 2) bench.problem('never were several batches under way')
}
