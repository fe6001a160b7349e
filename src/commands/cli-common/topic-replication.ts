// `chronik topic alter --replication-factor`: chooses the replicas to add or drop, and reassigns the partitions. It
// uses the Kafka protocol, as the other topic commands do. Several nodes may share a machine, which holds at most one
// replica of a partition. A draining node is one that an operator is moving leaderships off.

import { asNodeId } from '#foundation/base/brand.ts'
import { Failure } from '#foundation/base/failure.ts'
import { misplacementTest, misplacementWarning } from '#foundation/base/rack-rule.ts'
import { listReassignments, reassignPartitions, targetReplicasOf } from '#clients/client/admin/reassignments.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { describeMachines } from '#clients/client/admin/machines.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { planReplicationFactor, type ReplicaChange } from '#kafka/controller/balance/replica-choice.ts'
import { plural } from './terminal/amounts.ts'
import type { CliContext } from './cli-context.ts'
import { ProgressReport } from './terminal/progress-report.ts'
import { sleepFor } from '#foundation/env/retry.ts'

export interface ReplicationFactorChange {
  readonly topic: string
  readonly factor: number
  readonly wait: boolean
}

type Reporter = Pick<CliContext, 'env' | 'say' | 'progress'>

const POLL_MS = 500
const PARTITIONS_PER_REQUEST = 1_000

/**
 * Changes a topic's replication factor. Idempotent: partitions that are already moving to this factor are only waited
 * for.
 */
export async function changeReplicationFactor(
  reporter: Reporter,
  cluster: Cluster,
  change: ReplicationFactorChange,
): Promise<void> {
  const { topic, factor, wait } = change
  const moves = await plan(cluster, change)
  for (let at = 0; at < moves.length; at += PARTITIONS_PER_REQUEST) {
    const some = moves.slice(at, at + PARTITIONS_PER_REQUEST)
    const targets = some.map(({ partition, target }) => ({ partition, replicas: target }))
    await reassignPartitions(cluster, topic, targets)
  }
  if (moves.length > 0) {
    const what = `${plural(moves.length, 'partition')} of ${topic} to ${plural(factor, 'replica')}`
    reporter.say(`changing ${what}; the cluster continues without this command`)
    await warnOfRacks(reporter, cluster, topic, moves)
  }
  if (!wait) return
  await untilMoved(reporter, cluster, topic)
  if ((await plan(cluster, change)).length > 0) {
    throw new Failure(`some reassignments of ${topic} were cancelled or superseded`)
  }
}

async function plan(cluster: Cluster, { topic, factor }: ReplicationFactorChange): Promise<readonly ReplicaChange[]> {
  const [described] = await describeTopics(cluster, [topic])
  const timeoutMs = cluster.requestTimeoutMs
  const moving = await listReassignments(cluster)
  const { nodes, topics } = await retryKafkaRequest(cluster, { timeoutMs }, () => cluster.refresh('all'))
  const partitions = topics.flatMap((info) =>
    targetReplicasOf(info, moving).map(({ partition, replicas }) => ({
      topic: info.name,
      partition,
      bytes: 0,
      replicas: replicas.map(asNodeId),
    })),
  )
  const machines = await describeMachines(cluster)
  const able = nodes.map(({ id, rack }) => ({
    nodeId: asNodeId(id),
    rack,
    machine: machines.get(id)?.name ?? String(id),
    isDraining: machines.get(id)?.isDraining === true,
    spareBytes: Infinity,
  }))
  const isInSync = (partition: number, nodeId: number): boolean =>
    described!.partitions[partition]?.inSyncReplicas.includes(nodeId) === true
  const { moves, unplaced } = planReplicationFactor({ nodes: able, partitions }, { topic, factor, isInSync })
  if (unplaced.length === 0) return moves
  const up = new Set(able.map(({ machine }) => machine)).size
  const unit = up === nodes.length ? 'node' : 'machine'
  throw new Failure(
    `the replication factor of ${topic} was not changed: ${factor} replicas need ${factor} ${unit}s, ` +
      `and ${plural(up, unit)} ${up === 1 ? 'is' : 'are'} up`,
  )
}

/**
 * The plan uses only nodes that are up, and drops out-of-sync replicas first. Both can break the rack rule during an
 * outage. The rule is that a partition keeps its majority without any one rack.
 */
async function warnOfRacks(
  reporter: Reporter,
  cluster: Cluster,
  topic: string,
  moves: readonly ReplicaChange[],
): Promise<void> {
  const machines = await describeMachines(cluster, { includeFencedBrokers: true })
  const isMisplaced = misplacementTest(
    [...machines].map(([nodeId, { name, rack }]) => ({ nodeId, rack, machine: name })),
  )
  if (!moves.some(({ target }) => isMisplaced(target))) return
  reporter.say(`warning: ${topic}: ${misplacementWarning(topic.startsWith('__'))}`)
}

async function untilMoved(reporter: Reporter, cluster: Cluster, topic: string): Promise<void> {
  const report = new ProgressReport(reporter)
  try {
    for (;;) {
      // Sleep first, because nodes other than the controller learn of a move's start and end with a short delay.
      await sleepFor(reporter.env.timers, POLL_MS)
      const left = (await listReassignments(cluster)).get(topic)?.length ?? 0
      if (left === 0) return await sleepFor(reporter.env.timers, POLL_MS)
      report.show(`${plural(left, 'partition')} left`)
    }
  } finally {
    report.end()
  }
}
