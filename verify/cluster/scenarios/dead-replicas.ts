// Scenarios in which a partition's replicas are down while the cluster stays up: with one replica, and with three on five nodes.
// Writes to unavailable partitions must fail in time with a clear error, other writes continue, and everything recovers when the
// nodes return.

import { describeProduceAttempt } from '../../../harness/load/judged.ts'
import { sleep } from '../../../src/chaos/processes/process.ts'
import { type FailureTestBench } from '../bench.ts'
import { clients } from '../../../harness/load/clients.ts'
import type { ProduceAttempt } from '../../../src/chaos/clients/driver.ts'
import { table } from '../../../harness/load/figures.ts'
import type { Scenario } from '../scenario.ts'

const TIMEOUT_MS = 5_000
const LATE_MS_MAX = 3_000
const SETTLES_MS = 1_000
const PER_PARTITION = 4
/** librdkafka's `reconnect.backoff.max.ms`, which is longer than the timeout of a record. */
const RECONNECT_MS_MAX = 10_000

export const singleReplicaDownScenario: Scenario = {
  name: 'lone-replica',
  what: 'kill one node, with replication factor 1',
  holds:
    "the killed node's partitions return clear errors, other partitions stay available, and all are available once the node is back",
  nodes: [3, 5],
  run: async (bench) => {
    await bench.open({ partitions: bench.options.nodes, replicationFactor: 1 })
    await refuse(bench, 1)
  },
}

export const deadReplicas: Scenario = {
  name: 'refusals',
  what: 'kill two of five nodes, with replication factor 3',
  holds:
    'partitions without a majority return clear errors, other partitions stay available, and all are available once the nodes are back',
  nodes: [5, 7],
  run: async (bench) => {
    await bench.open({ partitions: bench.options.nodes, replicationFactor: 3 })
    await refuse(bench, 2)
  },
}

async function refuse(bench: FailureTestBench, dead: number): Promise<void> {
  const { cluster, monitor, partitions } = bench
  const driver = await bench.driver({ timeoutMs: TIMEOUT_MS })
  const count = PER_PARTITION * partitions.length
  bench.requireAcknowledged('before', await driver.send(count, driver.rate))
  const replicas = partitions.map((which) => monitor.view(cluster.ids[0] ?? 1, which)?.replicas ?? [])
  const leaders = partitions.map((which) => monitor.view(cluster.ids[0] ?? 1, which)?.leader)
  const victims = cluster.ids.slice(0, dead)
  await Promise.all(victims.map((id) => cluster.kill(id)))
  await sleep(SETTLES_MS)
  const sent = await driver.send(count, driver.rate)
  const rows = partitions.map((which) => {
    const all = replicas[which] ?? []
    const alive = all.filter((id) => !victims.includes(id))
    const mine = sent.filter((delivery) => delivery.partition === which)
    const works = alive.length > all.length / 2
    // Excuse kafkajs if the leader was killed. It rejects metadata in which any partition is leaderless, so it can't find the new leader.
    const isHidden = bench.client === 'kafkajs' && victims.some((id) => id === leaders[which])
    return [
      which,
      all.join(' '),
      alive.join(' '),
      works ? 'works' : 'refuses',
      ...judge(bench, { works, isHidden }, mine),
    ]
  })
  const head = ['partition', 'replicas', 'alive', 'it', 'acknowledged', 'failed', 'slowest failure, ms']
  for (const line of table(head, rows)) bench.say(line)
  await Promise.all(victims.map((id) => cluster.start(id)))
  await bench.whole()
  if (bench.client.startsWith('librdkafka')) await sleep(RECONNECT_MS_MAX)
  bench.requireAcknowledged('after the return', await driver.send(count, driver.rate))
}

function judge(
  bench: FailureTestBench,
  { works, isHidden }: { readonly works: boolean; readonly isHidden: boolean },
  deliveries: readonly ProduceAttempt[],
): number[] {
  const acknowledged = deliveries.filter(({ outcome }) => outcome === 'ok')
  const failed = deliveries.filter(({ outcome }) => outcome !== 'ok')
  const slowest = Math.max(0, ...failed.map(({ sentMs, settledMs = Infinity }) => settledMs - sentMs))
  if (works && !isHidden) bench.requireAcknowledged('with a majority of replicas', deliveries)
  if (!works && acknowledged[0] !== undefined) {
    bench.problem(`acknowledged without a majority of replicas: ${describeProduceAttempt(acknowledged[0])}`)
  }
  if (slowest > clients[bench.client].failsWithinMs(TIMEOUT_MS) + LATE_MS_MAX) {
    bench.problem(`a record failed only after ${slowest.toFixed(0)} ms`)
  }
  const silent = failed.find(({ text }) => text === '')
  if (silent !== undefined) bench.problem(`failed without a reason: ${describeProduceAttempt(silent)}`)
  return [acknowledged.length, failed.length, Math.round(slowest)]
}
