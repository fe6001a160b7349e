// The cluster as advertised to clients: each node's address for the client's listener, and each partition's leader.

import type { NodeId } from '../base/brand.ts'
import type { MetadataView } from '../controller/metadata/metadata-view.ts'
import {
  type BrokerImage,
  logIdOf,
  type PartitionImage,
  type TopicImage,
} from '../controller/metadata/metadata-image.ts'
import { nodeIdsOf } from '../controller/reassignment/membership.ts'
import type { Clock } from '../env/env.ts'
import type { NodeHealthView } from '../health/verdict.ts'
import type { Partition } from '../partition/partition.ts'
import { inSyncCountOf } from '../replication/leader/in-sync.ts'
import type { ReplicatedLogHost } from '../replicated-log/replicated-log.ts'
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

const NO_LEADER: KnownLeader = { leaderId: -1, leaderEpoch: -1 }

export class ClusterView {
  readonly nodeId: NodeId
  readonly metadata: MetadataView
  readonly switching: VoterChangeElectionTracker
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
    this.switching = new VoterChangeElectionTracker(options.clock, (node) => this.isUp(node))
  }

  /** The nodes to advertise to clients of this listener, sorted by id: the live ones, except sick nodes that lead nothing. */
  advertised(listener: string): NodeAddress[] {
    const nodes = this.nodes(listener)
    const healthy = nodes.filter(({ nodeId }) => this.#health?.isHidden(nodeId as NodeId) !== true)
    return healthy.length > 0 ? healthy : nodes
  }

  /** True while this node must not authorize requests, or answer them from its metadata (law R8). */
  get isStale(): boolean {
    return this.#health?.staleness() !== undefined
  }

  /** The live nodes that have this listener, sorted by id. See `brokersToAdvertise`. */
  nodes(listener: string): NodeAddress[] {
    const brokers = [...this.metadata.image.brokers.values()]
    return this.#addresses(
      brokersToAdvertise(brokers, (nodeId) => this.#host.isUp(nodeId)),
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
    if (!this.#host.isUp(broker.nodeId)) return undefined
    return { nodeId, host: endpoint.host, port: endpoint.port, rack: broker.rack }
  }

  get controllerId(): number {
    return this.metadata.controllerId ?? -1
  }

  /** The partition's leader and epoch, as far as this node knows. */
  leadership(topic: TopicImage, index: number): KnownLeader {
    const leader = this.#host.leaderOf(logIdOf(topic, index))
    if (leader === undefined || !this.#host.isUp(leader.nodeId)) return NO_LEADER
    return { leaderId: leader.nodeId, leaderEpoch: leader.epoch }
  }

  isUp(nodeId: NodeId): boolean {
    return this.#host.isUp(nodeId)
  }

  /** The node is up, is neither stopping nor demoted, and its disk responds and has space. */
  isHealthy(nodeId: NodeId): boolean {
    return this.#host.isLeaderEligible(nodeId) && !this.#host.isDemoted(nodeId)
  }

  /** Returns those of `nodes` that are in-sync voters of the partition. */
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
    // On the leader, read the voters from the log itself, because the metadata may not record the latest voter change yet.
    const led = leader === this.nodeId ? this.#host.get(id) : undefined
    const voters = led?.voters ?? [leader, ...nodeIdsOf(membership.voters)]
    return this.#host.inSync(
      id,
      replicas.filter((node) => voters.includes(node)),
    )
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
 * Returns the live brokers if they are a majority, otherwise all brokers. A node that cannot reach a majority cannot tell whether the
 * others are dead or it is isolated. If it advertised only itself, its clients would never find the others.
 */
export function brokersToAdvertise<Broker extends { readonly nodeId: NodeId }>(
  brokers: readonly Broker[],
  isUp: (nodeId: NodeId) => boolean,
): readonly Broker[] {
  const up = brokers.filter(({ nodeId }) => isUp(nodeId))
  return up.length > brokers.length / 2 ? up : brokers
}
