// Assembles the components for manual and automatic reassignments, and for tracking their progress.

import { NodeClusterProbe } from '#node/admin/scaling/cluster-probe.ts'
import { NodeScalingAdmin } from '#node/admin/scaling/node-scaling-admin.ts'
import { ReassignmentTracker } from '#node/admin/scaling/reassignment-tracker.ts'
import { declareScalingMetrics } from '#node/admin/scaling/scaling-metrics.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { Balancer } from '#kafka/controller/balance/balancer.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ReplicatedLogHost, ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'
import type { CleanupStack } from '../cleanup-stack.ts'

export function openReassignmentServices(parts: {
  readonly env: Env
  readonly nodeId: NodeId
  readonly dataDir: string
  readonly node: MultiRaft
  readonly host: ReplicatedLogHost
  readonly controller: MetadataView
  /** The metadata log. */
  readonly log: ReplicatedLog
  readonly metrics: Metrics
  readonly closing: CleanupStack
}): NodeScalingAdmin {
  const { env, nodeId, dataDir, node, host, controller, log, metrics, closing } = parts
  const { cluster } = node
  const probe = new NodeClusterProbe({
    env,
    dataDir,
    host,
    calls: cluster.calls,
    // A node is trusted if it is up, and can't have lost acknowledged data.
    isTrusted: (peer) => cluster.takesReplicas(peer),
  })
  const tracker = new ReassignmentTracker({ env, metadata: controller, host, probe })
  const shared = { timers: env.timers, tracker, metadataVoters: () => log.voters }
  declareScalingMetrics(metrics, { ...shared, nodeId, metadata: controller })
  const balancer = new Balancer({
    env,
    controller,
    probe,
    controllerEpoch: () => (controller.controllerId === nodeId ? log.role.epoch : undefined),
  })
  closing.add('balancer', () => balancer.close())
  return new NodeScalingAdmin({ ...shared, clock: env.clock, controller, probe })
}
