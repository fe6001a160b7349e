// The cluster as advertised to clients: each node's address for the client's listener, and each partition's leader.
//
// The presumed nodes, leaders and ISRs include the peers about which this node is in doubt (law R15 in docs/laws.md).
// They are only reported to clients, and never used for a decision.

import type { NodeId } from '#foundation/base/brand.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import {
  type BrokerImage,
  logIdOf,
  METADATA_LOG_ID,
  type PartitionImage,
  type TopicImage,
} from '#kafka/controller/metadata/metadata-image.ts'
import { membershipOf, nodeIdsOf } from '#kafka/controller/reassignment/membership.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { NodeHealthView } from '#log/health/verdict.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { inSyncCountOf } from '#log/replication/leader/in-sync.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import { ReportedEpochs } from './reported-epochs.ts'
import { VoterChangeElectionTracker } from './switching-partitions.ts'

export interface NodeAddress {
  readonly nodeId: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
}

export interface KnownLeader {
  /** -1 if the leader is unknown. */
  readonly leaderId: number
  readonly leaderEpoch: number
}

export class ClusterView {
  readonly nodeId: NodeId
  readonly metadata: MetadataView
  /** Recognizes partitions that briefly lack a leader because a reassignment has changed their voters. */
  readonly switching: VoterChangeElectionTracker
  readonly epochs: ReportedEpochs
  readonly #host: ReplicatedLogHost
  readonly #health: NodeHealthView | undefined

  constructor(options: {
    readonly nodeId: NodeId
    readonly metadata: MetadataView
    readonly host: ReplicatedLogHost
    readonly clock: Clock
    readonly health?: NodeHealthView | undefined
  }) {
    this.#health = options.health
    this.nodeId = options.nodeId
    this.metadata = options.metadata
    this.#host = options.host
    this.epochs = new ReportedEpochs(options.clock, () => this.metadata.image.topicsById)
    this.switching = new VoterChangeElectionTracker(options.clock, (node) => this.isUp(node))
  }

  /**
   * The nodes to advertise to clients of this listener, sorted by id: the live ones, except unhealthy nodes that lead
   * nothing, and always those that the same response names as `leaders`.
   */
  advertised(listener: string, leaders?: ReadonlySet<number>): NodeAddress[] {
    const nodes = this.nodes(listener)
    const healthy = nodes.filter(({ nodeId }) => this.#health?.isHidden(nodeId as NodeId) !== true)
    const shown = new Set((healthy.length > 0 ? healthy : nodes).map(({ nodeId }) => nodeId))
    return this.registered(listener).filter(({ nodeId }) => shown.has(nodeId) || leaders?.has(nodeId) === true)
  }

  /** True while this node must not authorize requests, or answer them from its metadata (law R8). */
  get isStale(): boolean {
    return this.#health?.staleness() !== undefined
  }

  /** The nodes that are presumed up and have this listener, sorted by id. See `brokersToAdvertise`. */
  nodes(listener: string): NodeAddress[] {
    const brokers = [...this.metadata.image.brokers.values()]
    return this.#addresses(
      brokersToAdvertise(brokers, (nodeId) => this.isPresumedUp(nodeId)),
      listener,
    )
  }

  /** All nodes that have this listener, including those that are down, sorted by id. */
  registered(listener: string): NodeAddress[] {
    return this.#addresses(this.metadata.image.brokers.values(), listener)
  }

  #addresses(brokers: Iterable<BrokerImage>, listener: string): NodeAddress[] {
    const nodes: NodeAddress[] = []
    for (const broker of brokers) {
      const endpoint = broker.listeners.find(({ name }) => name === listener)
      if (endpoint === undefined) continue
      const { host, port } = endpoint
      nodes.push({ nodeId: broker.nodeId, host, port, rack: broker.rack })
    }
    return nodes.toSorted((a, b) => a.nodeId - b.nodeId)
  }

  node(nodeId: number, listener: string): NodeAddress | undefined {
    const broker = this.metadata.image.brokers.get(String(nodeId))
    const endpoint = broker?.listeners.find(({ name }) => name === listener)
    if (broker === undefined || endpoint === undefined) return undefined
    if (!this.isPresumedUp(broker.nodeId)) return undefined
    return { nodeId, host: endpoint.host, port: endpoint.port, rack: broker.rack }
  }

  /**
   * -1 also once the doubt about the controller has lasted too long to be a brief pause. That tells tools that the
   * leaders may be out of date.
   */
  get controllerId(): number {
    const nodeId = this.metadata.controllerId ?? this.#host.lastLeaderOf(METADATA_LOG_ID).nodeId
    return nodeId === undefined || this.#host.doubtOf(nodeId) === 'lasting' ? -1 : nodeId
  }

  /** The partition's leader, if this node reaches it, and its last leader epoch. */
  leadership(topic: TopicImage, index: number): KnownLeader {
    const id = logIdOf(topic, index)
    const leader = this.#host.leaderOf(id)
    if (leader !== undefined && this.#host.isUp(leader.nodeId) && this.epochs.admits(topic, index, leader.epoch)) {
      return { leaderId: leader.nodeId, leaderEpoch: leader.epoch }
    }
    return { leaderId: -1, leaderEpoch: this.epochs.raise(topic, index, this.#host.lastLeaderOf(id).epoch) }
  }

  presumedLeadership(topic: TopicImage, index: number): KnownLeader {
    const known = this.leadership(topic, index)
    if (known.leaderId >= 0) return known
    const { nodeId, epoch } = this.#host.lastLeaderOf(logIdOf(topic, index))
    return nodeId !== undefined && epoch === known.leaderEpoch ? { leaderId: nodeId, leaderEpoch: epoch } : known
  }

  isPresumedUp(nodeId: NodeId): boolean {
    return this.#host.isUp(nodeId) || this.#host.doubtOf(nodeId) !== undefined
  }

  isUp(nodeId: NodeId): boolean {
    return this.#host.isUp(nodeId)
  }

  /** The node is up, is not stopping or demoted, and its disk responds and has space. */
  isHealthy(nodeId: NodeId): boolean {
    return this.#host.isLeaderEligible(nodeId) && !this.#host.isDemoted(nodeId)
  }

  inSyncAmong({ log }: Partition, nodes: readonly NodeId[]): readonly NodeId[] {
    const voters = nodes.filter((nodeId) => log.voters.includes(nodeId))
    return voters.length === 0 ? voters : this.#host.inSync(log.id, voters)
  }

  isInSyncHere(partition: Partition): boolean {
    return this.inSyncAmong(partition, [this.nodeId]).length > 0
  }

  /** A replica that is being added joins the ISR once it is a voter. */
  inSyncReplicas(topic: TopicImage, partition: PartitionImage): readonly NodeId[] {
    const id = logIdOf(topic, partition.index)
    const { replicas, membership } = partition
    if (membership?.reassignment === undefined) return this.#host.inSync(id, replicas)
    const leader = this.#host.leaderOf(id)?.nodeId
    // On the leader, read the voters from the log itself, because the metadata may not record the latest voter change
    // yet.
    const led = leader === this.nodeId ? this.#host.get(id) : undefined
    const voters = led?.voters ?? [leader, ...nodeIdsOf(membership.voters)]
    return this.#host.inSync(
      id,
      replicas.filter((node) => voters.includes(node)),
    )
  }

  /**
   * The ISR of a partition whose presumed leader is `leaderId`. Only that leader decides on replicas that this node
   * does not reach.
   */
  presumedInSyncReplicas(topic: TopicImage, partition: PartitionImage, leaderId: number): readonly NodeId[] {
    const known = this.inSyncReplicas(topic, partition)
    const { replicas, index } = partition
    const isDoubted = (node: NodeId): boolean => this.#host.doubtOf(node) !== undefined
    if (leaderId < 0 || leaderId === this.nodeId || !replicas.some(isDoubted)) return known
    const leader = leaderId as NodeId
    const lagging = this.#host.lastLagging(logIdOf(topic, index), leader)
    const voters = nodeIdsOf(membershipOf(partition).voters)
    return replicas.filter((node) => {
      if (lagging.includes(node) || (node === this.nodeId && isDoubted(leader))) return false
      return node === leader || known.includes(node) || (isDoubted(node) && voters.includes(node))
    })
  }

  /** How many voters of a partition that this node leads are in sync, for min.insync.replicas. */
  inSyncCount({ log }: Partition): number {
    const inSync = this.#host.inSync(log.id, log.voters)
    const { voterSet } = log
    if (!voterSet.isJoint) return inSync.length
    return inSyncCountOf(voterSet, (node) => inSync.includes(node))
  }
}

/**
 * Returns the live brokers if they are a majority, otherwise all brokers. A node that cannot reach a majority cannot
 * tell whether the others are dead or it is isolated. If it advertised only itself, its clients would never find the
 * others.
 */
export function brokersToAdvertise<Broker extends { readonly nodeId: NodeId }>(
  brokers: readonly Broker[],
  isUp: (nodeId: NodeId) => boolean,
): readonly Broker[] {
  const up = brokers.filter(({ nodeId }) => isUp(nodeId))
  return up.length > brokers.length / 2 ? up : brokers
}
