// Asks every live node for the state of its replicas. Only a replica knows that it is suspect or damaged, and only its leader knows how
// far it has replicated, so a node can't tell what the cluster survives from its own view.

import type { NodeId } from '../../base/brand.ts'
import type { ReplicaFault } from '../../base/features/replica-faults.ts'
import { logIdOf, METADATA_LOG_ID } from '../../controller/metadata/metadata-image.ts'
import { poll, sleepFor } from '../../env/retry.ts'
import {
  faultsOfVerdict,
  REPLICA_REPORT_RPC,
  REPORT_WITHOUT_FAULTS,
  type ReplicaReport,
  type ReportingNode,
  reportReplicas,
} from './replica-report.ts'

export interface ReplicaSurvey {
  /** By node. A node that is down or did not respond has no entry. */
  readonly reports: ReadonlyMap<number, ReplicaReport>
  /** False if this node lacks metadata that the controller had, and so may not know all partitions and their voters. */
  readonly isMetadataCurrent: boolean
}

/** A leader move leaves a partition without a leader, or the leader without responses, for less than this. */
export const LEADER_MOVE_MS = 300
/** Longer than a node's test of its disk. */
const RPC_TIMEOUT_MS = 2_000
const METADATA_WAIT = { delay: 20, timeoutMs: 1_000 }

export class ReplicaSurveyor {
  readonly #parts: ReportingNode
  #running: Promise<ReplicaSurvey> | undefined

  /** Starts serving this node's report. */
  constructor(parts: ReportingNode) {
    this.#parts = parts
    REPLICA_REPORT_RPC.serve(parts.node.cluster.calls, () => reportReplicas(parts))
  }

  /** Concurrent callers share one survey, so that they can't multiply the load on the nodes. */
  survey(): Promise<ReplicaSurvey> {
    this.#running ??= this.#survey().finally(() => (this.#running = undefined))
    return this.#running
  }

  async #survey(): Promise<ReplicaSurvey> {
    const { env, controller } = this.#parts
    let reports = await this.#collect()
    if ([...reports.values()].some(({ isSettling }) => isSettling)) {
      await sleepFor(env.timers, LEADER_MOVE_MS)
      reports = await this.#collect()
    }
    const offset = Math.max(...Array.from(reports.values(), ({ metadataOffset }) => metadataOffset ?? 0))
    return { reports, isMetadataCurrent: await poll(env, METADATA_WAIT, () => controller.image.offset >= offset) }
  }

  async #collect(): Promise<ReadonlyMap<number, ReplicaReport>> {
    const { cluster, nodeId } = this.#parts.node
    const nodes = [nodeId, ...cluster.peers.filter((peer) => cluster.isUp(peer))]
    const reports = await Promise.all(nodes.map((id) => this.#reportOf(id)))
    return new Map(reports.flatMap((report, at) => (report === undefined ? [] : [[nodes[at]!, report]])))
  }

  async #reportOf(id: NodeId): Promise<ReplicaReport | undefined> {
    const { cluster, nodeId } = this.#parts.node
    if (id === nodeId) return reportReplicas(this.#parts)
    const build = cluster.buildOf(id)
    if (build === undefined) return undefined
    if (!REPLICA_REPORT_RPC.isSupportedBy(build)) return this.#reportOfEarlierVersion(id)
    return REPLICA_REPORT_RPC.tryCall(cluster.calls, id, null, RPC_TIMEOUT_MS)
  }

  /** Built from the peer's heartbeats and health report. Its suspect replicas show only as missing from the ISR. */
  #reportOfEarlierVersion(peer: NodeId): ReplicaReport {
    const { node, health, controller } = this.#parts
    const faults: ReplicaFault[] = faultsOfVerdict(health.verdictOf(peer))
    if (node.cluster.fullPeers.has(peer)) faults.unshift('full')
    else if (!node.cluster.isLeaderEligible(peer)) faults.unshift('ineligible')
    const damage = health.damageOf(peer)
    if (damage === undefined) return { ...REPORT_WITHOUT_FAULTS, faults }
    const logs = damage.ranges.flatMap(({ topic, partition }) => {
      if (topic === null) return []
      const image = controller.image.topics.get(topic)
      return image === undefined ? METADATA_LOG_ID : logIdOf(image, partition)
    })
    return { ...REPORT_WITHOUT_FAULTS, faults, replicas: [{ fault: 'damaged', logs: damage.hasMore ? null : logs }] }
  }
}
