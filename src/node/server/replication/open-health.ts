// Connects the health monitor to this node's metadata, replication and metrics. The monitor demotes an unhealthy node,
// which then evacuates: it transfers its leaderships to other nodes.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { BucketFindings } from '#foundation/base/features/bucket-findings.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import { AccessWatch } from '#log/health/access-watch.ts'
import { peerSeriesTest } from '#node/admin/metrics/peer-metrics.ts'
import { declareHealthMetrics } from '#log/health/health-metrics.ts'
import type { MetadataProgress } from '#log/health/metadata-freshness.ts'
import { HealthMonitor } from '#log/health/health-monitor.ts'
import type { ServiceFinding } from '#log/health/verdict.ts'
import type { DiskWatch } from '#log/health/watched-disk.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'
import { ALLOWS_ALL, type Authorizer } from '#foundation/security/acls/authorizer.ts'
import { IDENTITY_FILE } from '#log/storage/directory/identity.ts'
import type { DiskStore } from '#log/storage/open-store.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import { describeDamage } from '../storage/node-damage.ts'
import type { NodeReplication } from './replication.ts'
import { recentRollback } from '../rollbacks/rollback-report.ts'

export function openHealth(parts: {
  readonly env: Env
  readonly dataDir: string
  readonly config: BrokerConfigs
  readonly diskWatch: DiskWatch
  readonly store: Pick<DiskStore, 'scrubTarget'>
  readonly node: MultiRaft
  readonly replication: Pick<NodeReplication, 'histories'>
  readonly controller: MetadataView
  /** The metadata log. */
  readonly log: ReplicatedLog
  /** What the node's check of tiered storage has found. Not called before the monitor starts. */
  readonly bucket: () => BucketFindings | undefined
  readonly kerberos: { readonly findings: () => readonly ServiceFinding[] }
  readonly authorizer: Authorizer
  readonly metrics: Metrics
  readonly closing: CleanupStack
}): HealthMonitor {
  const { env, dataDir, config, node, controller, log } = parts
  const access = new AccessWatch(env)
  parts.closing.add('access watch', async () => access.close())
  parts.diskWatch.onOpenFailed = (error) => access.note(error)
  access
    .check(Array.from(parts.store.scrubTarget.logs.values(), ({ path }) => path))
    .catch((error: unknown) => env.host.fatal("the logs' permissions could not be checked", error))
  const health = new HealthMonitor({
    env,
    cluster: node.cluster,
    disk: parts.diskWatch,
    dataDir,
    probePath: `${dataDir}/${IDENTITY_FILE}`,
    metadata: {
      appliedOffset: () => controller.image.offset,
      couldCommitWithout: (peers) => couldCommitWithout(log, node.cluster, (peer) => peers.has(peer)),
      progress: () => metadataProgress(controller, log, node.cluster),
      isVoter: (peer) => log.voterSet.has(peer),
    },
    measureSpace: () => node.store.measureSpace(),
    enforcesAcls: parts.authorizer !== ALLOWS_ALL,
    mayDemote: config['chronik.health.demotion.enable'],
    linkLatencyMs: config['chronik.health.link.latency.ms'],
    evacuate: ({ isForced }) =>
      node.transfers.evacuate({ isForced, isDraining: (peer) => controller.image.draining.has(peer) }),
    takeGains: () => node.services.gains.take(),
    bucket: parts.bucket,
    serviceFindings: () => [...parts.kerberos.findings(), ...access.findings],
    onDistances: (distancesMs) => node.services.distances.update(distancesMs),
    rollback: () => recentRollback(parts.replication.histories, env.clock),
    damage: () => describeDamage(node.services.damagedReplicas(), controller.image),
  })
  declareHealthMetrics(parts.metrics, health, node.nodeId, () => peerSeriesTest(controller.image, node.nodeId))
  parts.closing.add('health', () => health.close())
  return health
}

const couldCommitWithout = (log: ReplicatedLog, cluster: ClusterNode, isLeftOut: (peer: NodeId) => boolean): boolean =>
  log.voterSet.hasQuorum((voter) => voter !== cluster.nodeId && !isLeftOut(voter))

function metadataProgress(controller: MetadataView, log: ReplicatedLog, cluster: ClusterNode): MetadataProgress {
  const { role, highWatermark } = log
  const responds = (peer: NodeId): boolean => cluster.isUp(peer) && !cluster.isOverdue(peer)
  const { controllerId } = controller
  return {
    applied: controller.image.offset,
    committed: highWatermark,
    // A leader is established once it has committed the start of its own epoch.
    isController: role.kind === 'leader' && role.established,
    knowsController: controllerId !== undefined,
    followsController: controllerId !== undefined && controllerId !== cluster.nodeId && responds(controllerId),
    isCutOff: couldCommitWithout(log, cluster, responds),
    silenceMs: cluster.longestSilenceMs,
  }
}
