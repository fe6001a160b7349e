// Implements ClusterAdmin from the node's metadata, its view of leaders and its replicas. Peer status and leadership
// changes are injected (`PeerNodeStatus`, `LeaderMover`). Draining a node moves all leaderships off its machine, which
// may run several nodes, called shards.

import { isPayloadValidationOn } from '#foundation/base/config/broker/schema-registry-configs.ts'
import { aclReachStatus } from '#foundation/base/features/acl-reach.ts'
import { isLinkStagingTopic } from '#foundation/base/features/link-status.ts'
import type {
  DamagedReplicaCounts,
  AdminResult,
  ClusterAdmin,
  ClusterOverview as AdminView,
  NodeDrainResult,
  MetadataBackupSnapshot,
  MetadataQuorumView,
  NodeView,
  PartitionView,
  TieredPartitionView,
  TopicView,
  LeaderTransferResult,
  LeaderTransferRequest,
  FeatureUpgradeResult,
} from './cluster-admin.ts'
import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { effectiveMinIsr } from '#foundation/base/config/topic/topic-configs.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import type { ClusterView } from '#kafka/broker/cluster-view.ts'
import type { Partitions } from '#kafka/broker/partitions.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import {
  metadataImageForBackup,
  revocationsForBackup,
  secretsForBackup,
} from '#kafka/controller/metadata/backup-image.ts'
import { encodeMetadataSnapshot } from '#kafka/controller/metadata/metadata-snapshot.ts'
import type { NodeBuildLookup } from '#kafka/controller/levels.ts'
import {
  type BrokerImage,
  activeFeatureLevelOf,
  logIdOf,
  type PartitionImage,
  type TopicImage,
} from '#kafka/controller/metadata/metadata-image.ts'
import { isLeaving } from '#kafka/controller/members/member-image.ts'
import { machineNameOf } from '#kafka/controller/placement.ts'
import { membershipOf, nodeIdsOf } from '#kafka/controller/reassignment/membership.ts'
import type { Timers } from '#foundation/env/env.ts'
import { Turns } from '#foundation/env/turns.ts'
import { DeletedTopics } from './deleted-topics.ts'
import type { ScalingAdmin } from './scaling/scaling-admin.ts'
import type { ReplicaSurvey } from './survival/survey-types.ts'
import { upgradeCluster } from './upgrade.ts'

/** What this node knows about a peer, in addition to the peer's registration. */
export type PeerNodeStatus = Pick<
  NodeView,
  | 'up'
  | 'bootId'
  | 'version'
  | 'draining'
  | 'encrypted'
  | 'founders'
  | 'trouble'
  | 'health'
  | 'damage'
  | 'rollback'
  | 'bucket'
  | 'raft'
  | 'http'
>

/** Performs leadership changes. Called only for topics, partitions and nodes that exist in the metadata. */
export interface LeaderMover {
  transfer(
    topic: TopicImage,
    partition: PartitionImage,
    to: number | undefined,
  ): Promise<AdminResult<LeaderTransferResult>>
  /** Resolves once the change is committed to the metadata log. */
  setDraining(nodeId: number, draining: boolean): Promise<AdminResult<void>>
  withController(controller: MetadataView): LeaderMover
}

export interface DelegableScalingAdmin extends ScalingAdmin {
  withController(controller: MetadataView): DelegableScalingAdmin
}

export interface NodeClusterAdminOptions {
  readonly nodeId: number
  readonly timers: Timers
  readonly metadata: MetadataView
  readonly cluster: ClusterView
  readonly partitions: Partitions
  readonly controllerEpoch: () => number
  readonly facts: (nodeId: NodeId) => PeerNodeStatus
  readonly moves: LeaderMover
  readonly suspects: () => DamagedReplicaCounts | undefined
  readonly buildOf: NodeBuildLookup
  readonly metadataQuorum: () => MetadataQuorumView
  /** Asks every live node for the state of its replicas. */
  readonly surveyor: { survey(): Promise<ReplicaSurvey> }
  readonly scaling: DelegableScalingAdmin
}

export class NodeClusterAdmin implements ClusterAdmin {
  readonly scaling: ScalingAdmin
  readonly #parts: NodeClusterAdminOptions
  readonly #deletedTopics: DeletedTopics

  constructor(parts: NodeClusterAdminOptions, deletedTopics = new DeletedTopics(parts.metadata)) {
    this.scaling = parts.scaling
    this.#parts = parts
    this.#deletedTopics = deletedTopics
  }

  /** The same admin, with its commands going through another view of the controller. */
  withController(metadata: MetadataView): ClusterAdmin {
    const { moves, scaling } = this.#parts
    const changed = { metadata, moves: moves.withController(metadata), scaling: scaling.withController(metadata) }
    return new NodeClusterAdmin({ ...this.#parts, ...changed }, this.#deletedTopics)
  }

  view(): AdminView {
    const { nodeId, metadata, controllerEpoch, facts } = this.#parts
    const suspects = this.#parts.suspects()
    const { clusterId, brokers, members } = metadata.image
    const voters = this.metadataQuorum().sets.flat()
    const hasShards = [...members.values()].some(({ machine }) => machine !== null)
    const joining = [...members.keys()].filter((id) => !brokers.has(String(id)))
    const level = activeFeatureLevelOf(metadata.image)
    const hasAuthorizer = metadata.brokerConfigs()['authorizer.class.name'] !== ''
    // The reach of the ACLs is what they deny beyond the resources and principals that they name.
    const acls = hasAuthorizer ? aclReachStatus(metadata.aclReach, level) : undefined
    return {
      clusterId,
      nodeId,
      controller: { leader: metadata.controllerId ?? null, epoch: controllerEpoch() },
      nodes: [...brokers.values()].map((broker) => ({
        nodeId: broker.nodeId,
        rack: broker.rack,
        ...(hasShards ? { machine: machineNameOf(metadata.image, broker.nodeId) } : {}),
        kafka: addressesOf(broker),
        role: voters.includes(broker.nodeId) ? 'voter' : 'learner',
        ...(isLeaving(metadata.image, broker.nodeId) ? { leaving: true } : {}),
        ...facts(broker.nodeId),
      })),
      ...(joining.length === 0 ? {} : { joining }),
      level: { inForce: level, known: metadata.knownLevels.max },
      ...(acls && { acls }),
      ...(suspects === undefined ? {} : { suspects }),
    }
  }

  metadataQuorum(): MetadataQuorumView {
    return this.#parts.metadataQuorum()
  }

  surveyReplicas(): Promise<ReplicaSurvey> {
    return this.#parts.surveyor.survey()
  }

  topics(): Iterable<string> {
    return this.#parts.metadata.image.topics.keys()
  }

  validatingTopics(): readonly string[] {
    const topics = [...this.#parts.metadata.image.topics.values()]
    return topics.filter(({ configs }) => isPayloadValidationOn((name) => configs.get(name))).map(({ name }) => name)
  }

  topic(name: string): TopicView | undefined {
    const { metadata } = this.#parts
    const topic = metadata.image.topics.get(name)
    if (topic === undefined) return undefined
    const config = metadata.topicConfigs(topic)
    return {
      id: topic.id,
      // In a staging topic, a cluster link keeps the batches that a failover needs to complete transactions.
      internal: topic.isInternal || isLinkStagingTopic(topic.name),
      configs: Object.fromEntries(topic.configs),
      cleanupPolicy: config['cleanup.policy'],
      tiered: config['remote.storage.enable'],
    }
  }

  tierOf(name: string, partition: number): TieredPartitionView | undefined {
    const { topics, tiers } = this.#parts.metadata.image
    const topic = topics.get(name)
    const state = topic && tiers.get(logIdOf(topic, partition))
    if (state === undefined) return undefined
    const { start, end, segments, bytes } = state
    return { start, end: end.offset, segments, bytes }
  }

  partitionCount(name: string): number {
    return this.#parts.metadata.image.topics.get(name)?.partitions.length ?? 0
  }

  partitionsOf(name: string): readonly PartitionView[] {
    return [...this.eachPartition(name)]
  }

  *eachPartition(name: string, from = 0): Generator<PartitionView> {
    const { metadata } = this.#parts
    const topic = metadata.image.topics.get(name)
    if (topic === undefined) return
    const config = metadata.topicConfigs(topic)
    for (let index = from; index < topic.partitions.length; index++) {
      const partition = topic.partitions[index]!
      const voters = partition.membership?.voters ?? partition.replicas
      yield this.#viewOf(topic, partition, effectiveMinIsr(config, voters.length))
    }
  }

  #viewOf(topic: TopicImage, partition: PartitionImage, minInSync: number): PartitionView {
    const { cluster, partitions } = this.#parts
    const leadership = cluster.leadership(topic, partition.index)
    const log = partitions.getById(topic.id, partition.index)?.log
    return {
      partition: partition.index,
      leader: leadership.leaderId < 0 ? null : leadership.leaderId,
      leaderEpoch: leadership.leaderEpoch,
      replicas: partition.replicas,
      ...reassignmentOf(partition),
      // A partition is switching while a change of its voters leaves it without a leader for a moment.
      ...(leadership.leaderId < 0 && cluster.switching.has(partition) && { switching: true }),
      isr: cluster.inSyncReplicas(topic, partition),
      minInSync,
      highWatermark: log?.highWatermark ?? null,
      logEnd: log?.logEnd.offset ?? null,
    }
  }

  transferLeader(request: LeaderTransferRequest): Promise<AdminResult<LeaderTransferResult>> {
    const { metadata, moves } = this.#parts
    const topic = metadata.image.topics.get(request.topic)
    const partition = topic?.partitions[request.partition]
    if (topic === undefined || partition === undefined) {
      const what =
        topic === undefined
          ? `there is no topic ${request.topic}`
          : `${topic.name} has the partitions 0 to ${topic.partitions.length - 1}`
      return failed('UNKNOWN_TOPIC_OR_PARTITION', what)
    }
    const { to } = request
    if (to === undefined || membershipOf(partition).voters.some(({ nodeId }) => nodeId === to)) {
      return moves.transfer(topic, partition, to)
    }
    if (partition.replicas.some((id) => id === to)) {
      const name = `${topic.name}-${partition.index}`
      return failed('TARGET_UNFIT', `the replica of ${name} on node ${to} is still catching up`)
    }
    if (!this.#exists(to)) return this.#unknownNode(to)
    return failed(
      'NOT_A_REPLICA',
      `node ${to} holds no replica of ${topic.name}-${partition.index}; its replicas are on nodes ${partition.replicas.join(', ')}`,
    )
  }

  drain(nodeId: number): Promise<AdminResult<NodeDrainResult>> {
    return this.#setDraining(nodeId, true)
  }

  undrain(nodeId: number): Promise<AdminResult<NodeDrainResult>> {
    return this.#setDraining(nodeId, false)
  }

  upgrade(options: { readonly dryRun: boolean }): Promise<AdminResult<FeatureUpgradeResult>> {
    const { metadata, buildOf } = this.#parts
    return upgradeCluster(metadata, buildOf, options)
  }

  metadataCopy({ secrets }: { readonly secrets: boolean }): AdminResult<MetadataBackupSnapshot> {
    const { image, controllerId, aclReach } = this.#parts.metadata
    if (controllerId === undefined) {
      const message = 'this node does not know of an active controller, so its metadata may be stale'
      return { ok: false, error: { code: 'NO_LEADER', message } }
    }
    const { clusterId, offset } = image
    // The `open` snapshot has no credentials. Those are in the `secret` one.
    const open = (): Uint8Array => encodeMetadataSnapshot(metadataImageForBackup(image, aclReach), 'open')
    const secret = secrets ? (): Uint8Array => secretsForBackup(image) : undefined
    const deletedTopics = this.#deletedTopics.ids
    const revocations = (): Uint8Array | undefined => revocationsForBackup(image)
    return { ok: true, value: { clusterId, offset, open, secret, revocations, deletedTopics } }
  }

  async #setDraining(nodeId: number, draining: boolean): Promise<AdminResult<NodeDrainResult>> {
    if (!this.#exists(nodeId)) return this.#unknownNode(nodeId)
    const { image } = this.#parts.metadata
    const machine = machineNameOf(image, asNodeId(nodeId))
    const nodes = [...image.brokers.values()].map((broker) => broker.nodeId)
    const shards = nodes.filter((id) => machineNameOf(image, id) === machine)
    if (draining && shards.length > 1 && shards.length === nodes.length) {
      return failed('TARGET_UNFIT', `machine ${machine} is the only machine, so its leaderships cannot be transferred`)
    }
    const results = await Promise.all(shards.map((id) => this.#parts.moves.setDraining(id, draining)))
    const failure = results.find((result) => !result.ok)
    if (failure !== undefined) return failure
    return { ok: true, value: { leaderships: await this.#leaderships(shards) } }
  }

  async #leaderships(nodes: readonly number[]): Promise<number> {
    const { metadata, cluster, timers } = this.#parts
    const turns = new Turns(timers)
    let count = 0
    for (const topic of metadata.image.topics.values()) {
      for await (const { index } of turns.each(topic.partitions)) {
        if (nodes.includes(cluster.leadership(topic, index).leaderId)) count++
      }
    }
    return count
  }

  #exists(nodeId: number): boolean {
    return this.#parts.metadata.image.brokers.has(String(nodeId))
  }

  #unknownNode(nodeId: number): Promise<AdminResult<never>> {
    const ids = [...this.#parts.metadata.image.brokers.values()].map(({ nodeId: id }) => id)
    return failed(
      'UNKNOWN_NODE',
      `there is no node ${nodeId}; the cluster has ${ids.toSorted((a, b) => a - b).join(', ')}`,
    )
  }
}

export const SINGLE_NODE_LEADER_MOVER: LeaderMover = {
  transfer: (topic, partition) =>
    failed(
      'TARGET_UNFIT',
      `${topic.name}-${partition.index} has only one replica, so its leadership cannot be transferred`,
    ),
  setDraining: (nodeId, draining) =>
    draining
      ? failed('TARGET_UNFIT', `node ${nodeId} is the only node, so its leaderships cannot be transferred`)
      : Promise.resolve({ ok: true, value: undefined }),
  withController: () => SINGLE_NODE_LEADER_MOVER,
}

function failed(
  code: 'UNKNOWN_TOPIC_OR_PARTITION' | 'UNKNOWN_NODE' | 'NOT_A_REPLICA' | 'TARGET_UNFIT',
  message: string,
): Promise<AdminResult<never>> {
  return Promise.resolve({ ok: false, error: { code, message } })
}

function reassignmentOf({ membership }: PartitionImage): Pick<PartitionView, 'reassignment'> {
  if (membership?.reassignment === undefined) return {}
  const { voters, reassignment } = membership
  return { reassignment: { voters: nodeIdsOf(voters), target: nodeIdsOf(reassignment.target) } }
}

function addressesOf({ listeners }: BrokerImage): Record<string, string> {
  return Object.fromEntries(listeners.map((listener) => [listener.name, hostPort(listener)]))
}
