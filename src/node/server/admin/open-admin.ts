// Assembles the cluster admin interface from this node's components.

import {
  type DelegableScalingAdmin,
  type LeaderMover,
  NodeClusterAdmin,
  type PeerNodeStatus,
} from '#node/admin/node-cluster-admin.ts'
import { ReplicaSurveyor } from '#node/admin/survival/replica-survey.ts'
import { declareSurvivalMetrics } from '#node/admin/survival/survival-metrics.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Broker } from '#kafka/broker/broker.ts'
import type { SuspectReplicaMonitor } from '#kafka/broker/suspects.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import type { HealthMonitor } from '#log/health/health-monitor.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'

export function createClusterAdmin(parts: {
  readonly env: Env
  readonly nodeId: NodeId
  readonly node: MultiRaft
  readonly health: HealthMonitor
  readonly suspects: SuspectReplicaMonitor
  readonly controller: MetadataView
  readonly broker: Broker
  readonly log: ReplicatedLog
  readonly moves: LeaderMover
  readonly scaling: DelegableScalingAdmin
  readonly metrics: Metrics
}): NodeClusterAdmin {
  const { env, nodeId, node, suspects, controller, broker, log, moves, scaling } = parts
  const admin = new NodeClusterAdmin({
    timers: env.timers,
    nodeId,
    metadata: controller,
    cluster: broker.cluster,
    partitions: broker.partitions,
    controllerEpoch: () => log.role.epoch,
    facts: (of) => factsOf(of, { nodeId, node, controller, health: parts.health }),
    moves,
    scaling,
    metadataQuorum: () => ({ sets: log.voterSet.sets, inSync: node.isr.inSync(log.id, log.voters) }),
    // Asks every live node for the state of its replicas, which shows what failures the cluster survives.
    surveyor: new ReplicaSurveyor(parts),
    suspects: () => suspects.view(),
    buildOf: (peer) => node.cluster.buildOf(peer),
  })
  declareSurvivalMetrics(parts.metrics, admin, env)
  return admin
}

/**
 * What this node knows of the node `of`. `founders` is the size of the cluster that it would form on an empty data
 * directory, and `bucket` is what its check of tiered storage has found.
 */
function factsOf(
  of: NodeId,
  local: {
    readonly nodeId: NodeId
    readonly node: MultiRaft
    readonly controller: MetadataView
    readonly health: HealthMonitor
  },
): PeerNodeStatus {
  const { nodeId, node, controller } = local
  const { brokers, draining } = controller.image
  const isSelf = of === nodeId
  const registered = brokers.get(String(of))
  const encrypted = node.cluster.encryptsWith(of)
  const trouble = node.cluster.connectionProblemOf(of)
  const founders = node.cluster.buildOf(of)?.founders ?? 0
  const health = local.health.verdictOf(of)
  const rollback = local.health.rollbackOf(of)
  const damage = local.health.damageOf(of)
  const bucket = local.health.bucketFindingsOf(of)
  return {
    up: isSelf || node.cluster.isUp(of),
    bootId: isSelf ? node.cluster.bootId : (node.cluster.bootIdOf(of) ?? null),
    version: node.cluster.buildOf(of)?.version ?? null,
    draining: draining.has(of),
    ...(encrypted === undefined ? {} : { encrypted }),
    ...(founders === 0 ? {} : { founders }),
    ...(trouble === undefined ? {} : { trouble }),
    ...(health === undefined ? {} : { health }),
    ...(damage === undefined ? {} : { damage }),
    ...(bucket === undefined ? {} : { bucket }),
    ...(rollback === undefined ? {} : { rollback }),
    raft: registered?.raft ?? null,
    http: registered?.http ?? null,
  }
}
