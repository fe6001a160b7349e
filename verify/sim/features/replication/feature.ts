// Replication, storage and the protocol: clients of every kind record a history, which is checked against a final read. The replicas are
// then compared byte for byte.

import { checkHistory } from '#commands/testbed/history/check.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { tieredConfigs } from '../../cluster/bucket.ts'
import { requireLatestFeatureLevel } from '../../faults/upgrades.ts'
import type { Feature } from '../../world/feature.ts'
import { REPLICATION_BUGS } from './bugs/all.ts'
import { compareReplicaBytes, requireConverged } from './checks/convergence.ts'
import { endClients, readAllPartitions, requireProgress } from './checks/final-read.ts'
import { topicExistenceKey, runAdmin, recordSingleValueWrite } from './clients/admin.ts'
import { runCompactedTopicWriter } from './clients/compacted-topic.ts'
import { runMember, runAssignedConsumer } from './clients/consumers.ts'
import { runFetchSessionChecker } from './clients/fetch-session.ts'
import { runLateRetryProducer } from './clients/late-retries.ts'
import { runPinnedClient } from './clients/pinned-client.ts'
import { runProducer } from './clients/producers.ts'
import { runTopicRecreator } from './clients/recreated-topics.ts'
import { floodsProducers, planProducerFlood, runShortLivedProducers } from './clients/short-lived-producers.ts'
import { runTieredTopicWriter } from './clients/tiered-topics.ts'
import { loseTwoDisks } from './disk-loss.ts'
import { type Client, pause, TOPIC, Workload } from './workload.ts'

/** The time limit for a clean stop. It is generous, because the node flushes everything and some simulated disks are very slow. */
const STOP_MS_MAX = 60_000
/** One seed in this many runs short-lived producers instead of the usual clients. */
const FLOOD_EVERY = 16

export const replication: Feature = {
  name: 'replication',
  bugs: REPLICATION_BUGS,
  runsBesideRelease: true,
  plan(plan, chance, { seed, needs }) {
    // A flood runs only on today's build. Aimed faults, and the conditions that another bug needs, assume the usual clients.
    const isDue = seed % FLOOD_EVERY === 0 && plan.aimed.length === 0 && Object.keys(needs).length === 0
    const floods = plan.builds === undefined && (needs.floodsProducers ?? isDue)
    return floods ? planProducerFlood(plan, chance.split('flood')) : plan
  },
  create(world) {
    const workload = new Workload(world)
    return {
      runsToEnd: true,
      setUp: () =>
        new Promise<void>((resolve) => workload.spawn('setup', (client) => createMainTopic(client).then(resolve))),
      start: () => spawnClients(workload),
      // Stop the clients at this stage, because other features' checks need a quiet cluster.
      recover: () => requireProgress(workload).then(() => endClients(workload)),
      async check() {
        if (world.plan.nodes > 1) await requireConverged(workload)
        if (world.plan.builds !== undefined) await requireLatestFeatureLevel(world)
      },
      audit: () => audit(workload).finally(() => judgeHistory(workload)),
    }
  },
}

async function createMainTopic(client: Client): Promise<void> {
  const { workload, cluster, name } = client
  const { partitions, nodes } = workload.world.plan
  const replicationFactor = Math.min(3, nodes)
  const tiered = workload.tiering?.lasts === true ? tieredConfigs(client.chance) : {}
  const configs = { 'retention.ms': '-1', 'retention.bytes': '-1', ...tiered }
  let topicId = ''
  const call = async () => {
    topicId = (await createTopic(cluster, { name: TOPIC, partitions, replicationFactor, configs })).topicId
    workload.served.topic(TOPIC, topicId)
  }
  while ((await recordSingleValueWrite(client, topicExistenceKey(TOPIC), 'there', call)) !== 'ok')
    await pause(client, 50)
  const common = { kind: 'write', retried: false, outcome: 'ok' } as const
  workload.recorder.note(name, { ...common, register: `partitions of ${TOPIC}`, value: String(partitions) })
  workload.recorder.note(name, { ...common, register: `id of ${TOPIC}`, value: topicId })
  workload.partitions = partitions
}

function spawnClients(workload: Workload): void {
  const { plan } = workload.world
  if (floodsProducers(plan)) return void workload.spawn('producer-flood', runShortLivedProducers)
  plan.producers.forEach((producer, i) => {
    workload.spawn(`producer-${i + 1}`, (client) => runProducer(client, producer))
  })
  for (let i = 1; i <= plan.readers; i++) workload.spawn(`reader-${i}`, runAssignedConsumer)
  for (let i = 1; i <= plan.members; i++) workload.spawn(`member-${i}`, runMember)
  workload.spawn('admin', runAdmin)
  workload.spawn('churner', runTopicRecreator)
  workload.spawn('resender', runLateRetryProducer)
  workload.spawn('keeper', runCompactedTopicWriter)
  workload.spawn('session-watcher', runFetchSessionChecker)
  if (workload.tiering !== undefined) workload.spawn('ager', runTieredTopicWriter)
  for (let id = 1; plan.nodes > 1 && id <= plan.nodes; id++) {
    workload.spawn(`stayer-${id}`, (client) => runPinnedClient(client, id))
  }
}

/** Runs the final checks. Most seeds restart every node before the final read, so that only durable data counts. */
async function audit(workload: Workload): Promise<void> {
  const { simulation, plan, cluster } = workload.world
  if (plan.lastLoss) await loseTwoDisks(workload)
  else if (plan.lastCut) for (const node of cluster.nodes) node.powerCut()
  else if (plan.lastStop) {
    await simulation.settle(Promise.all(cluster.nodes.map((node) => node.stop())), { withinMs: STOP_MS_MAX })
  }
  await readAllPartitions(workload)
  if (plan.nodes === 1) return
  await requireConverged(workload)
  await compareReplicaBytes(workload)
}

function judgeHistory({ world, recorder }: Workload): void {
  const history = recorder.history()
  // Add the history to the trace, so that the determinism check also covers what the clients saw.
  world.simulation.trace(JSON.stringify(history))
  world.operations += history.length
  for (const operation of history) {
    if (operation.kind !== 'produce') continue
    world.acknowledged += operation.records.filter(({ outcome }) => outcome === 'ok').length
  }
  for (const anomaly of checkHistory(history)) world.report(anomaly)
}
