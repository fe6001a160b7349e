// The node's cluster administration interface. It is independent of HTTP; the HTTP API (`api/`) is one of its callers.

import type { BucketFindings } from '#foundation/base/features/bucket-findings.ts'
import type { NodeDamage } from '#foundation/base/features/scrub-terms.ts'
import type { HealthVerdict } from '#log/health/verdict.ts'
import type { ScalingAdmin } from './scaling/scaling-admin.ts'
import type { ReplicaSurvey } from './survival/survey-types.ts'
import type { NodeRollback } from '#foundation/base/features/rollback-terms.ts'

/** The cluster as this node sees it. Queries are served from memory. */
export interface ClusterAdmin {
  /** Reassignments, balancing and node removal. Unlike the other queries, these contact other nodes. */
  readonly scaling: ScalingAdmin
  view(): ClusterOverview
  metadataQuorum(): MetadataQuorumView
  /**
   * Asks the live nodes for the state of their replicas. A node that does not respond delays the result by a few
   * seconds at most.
   */
  surveyReplicas(): Promise<ReplicaSurvey>
  topics(): Iterable<string>
  /** The topics whose payload validation is on. Absent while the node has no metadata. */
  validatingTopics?(): readonly string[]
  topic(name: string): TopicView | undefined
  /** 0 for a topic that does not exist. */
  partitionCount(topic: string): number
  /** Sorted by partition index. Empty if the topic does not exist. */
  partitionsOf(topic: string): readonly PartitionView[]
  /** Returns undefined if the partition has no data in tiered storage. */
  tierOf(topic: string, partition: number): TieredPartitionView | undefined
  /**
   * Like `partitionsOf`, but lazy and starting at index `from`, because a topic may have tens of thousands of
   * partitions.
   */
  eachPartition(topic: string, from?: number): Iterable<PartitionView>

  /**
   * Transfers one partition's leadership. Resolves when the new leader has taken over or the transfer is known to have
   * failed.
   */
  transferLeader(request: LeaderTransferRequest): Promise<AdminResult<LeaderTransferResult>>

  /**
   * Gradually moves all leaderships off the node's machine, until `undrain`. The drain is recorded in the cluster
   * metadata, so it survives restarts. Resolves once that record is committed; `view().nodes` shows how many
   * leaderships are left.
   */
  drain(nodeId: number): Promise<AdminResult<NodeDrainResult>>
  undrain(nodeId: number): Promise<AdminResult<NodeDrainResult>>

  /**
   * Raises the feature level to the highest that all nodes support. Afterwards no node can be downgraded to a version
   * without that level. `dryRun` only checks whether this is possible.
   */
  upgrade(options: { readonly dryRun: boolean }): Promise<AdminResult<FeatureUpgradeResult>>

  /** A point-in-time copy of all metadata, for a backup. With `secrets`, it includes the stored credentials. */
  metadataCopy(options: { readonly secrets: boolean }): AdminResult<MetadataBackupSnapshot>
}

export interface MetadataBackupSnapshot {
  readonly clusterId: string
  /** The copy reflects all metadata log entries below this offset. */
  readonly offset: number
  /**
   * These functions encode the non-secret and the secret snapshot on demand
   * (`controller/metadata/metadata-snapshot.ts`).
   */
  readonly open: () => Uint8Array
  readonly secret: (() => Uint8Array) | undefined
  /** Encodes the users whose credentials were revoked, if there are any. */
  readonly revocations?: () => Uint8Array | undefined
  /** The ids of deleted topics (`deleted-topics.ts`). */
  readonly deletedTopics: readonly string[]
}

export interface ClusterOverview {
  readonly clusterId: string
  /** The responding node. */
  readonly nodeId: number
  readonly controller: {
    /** Null if no leader is known. */
    readonly leader: number | null
    readonly epoch: number
  }
  readonly nodes: readonly NodeView[]
  /** Nodes that were admitted and are still catching up with the metadata. Absent if there are none. */
  readonly joining?: readonly number[]
  /** Absent from the responses of version 0.1. */
  readonly level?: FeatureLevelView
  /**
   * The reach of the ACLs: what they deny beyond the resources and principals that they name. That is nothing with
   * `direct`, and the copies of a denied topic with `copies`. Absent with the widest reach, `strict`, or if this node
   * has no authorizer.
   */
  readonly acls?: { readonly reach: 'direct' | 'copies'; readonly warning: string }
  /** Absent unless replicas on this node are suspect. */
  readonly suspects?: DamagedReplicaCounts
}

export interface MetadataQuorumView {
  /** The voters of the metadata log: one set, or the old and the new one while they change. */
  readonly sets: readonly (readonly number[])[]
  readonly inSync: readonly number[]
}

/** Feature levels (`base/format-level.ts`). */
export interface FeatureLevelView {
  /** The active feature level. No format of a higher level is written. */
  readonly inForce: number
  /** The highest feature level that this node supports. */
  readonly known: number
}

/** Counts the replicas on this node that are suspect after disk damage. */
export interface DamagedReplicaCounts {
  readonly replicas: number
  /**
   * How many of these replicas cannot recover automatically, because their Raft group has fewer than three voters or no
   * intact majority.
   */
  readonly stuck: number
}

export interface NodeView {
  readonly nodeId: number
  readonly rack: string | null
  /** Equal for the shards of one machine. Absent if no node of the cluster is a shard. */
  readonly machine?: string
  /** Whether the responding node has heard from this node within the election timeout. */
  readonly up: boolean
  /** Identifies the running process. Null if unknown. */
  readonly bootId: string | null
  /** The Chronik version. Null if unknown, or for 0.1, which does not report it. */
  readonly version?: string | null
  readonly draining: boolean
  /** The node's role in the metadata log. Absent from versions in which every node is a voter. */
  readonly role?: 'voter' | 'learner'
  /** True while the node is being removed, and otherwise absent. */
  readonly leaving?: boolean
  /**
   * Whether all traffic with the responding node uses TLS. Absent for the responding node itself, or if they are not
   * connected.
   */
  readonly encrypted?: boolean
  /**
   * The number of founders with which the node would found a new cluster on an empty directory. Absent if it would not,
   * or is down.
   */
  readonly founders?: number
  /**
   * A human-readable reason why the responding node cannot reach this node. Absent if it is reachable or is the
   * responding node.
   */
  readonly trouble?: string
  /** Absent if the node is down, or runs a version that does not report its health. */
  readonly health?: HealthVerdict
  /** Absent if the node reports no damaged replica. */
  readonly damage?: NodeDamage
  /** Absent unless the node reports a recent rollback of its data directory. */
  readonly rollback?: NodeRollback
  /** Absent if the node's check of tiered storage has nothing to report. */
  readonly bucket?: BucketFindings
  /** `host:port`, as advertised; by listener name. */
  readonly kafka: Readonly<Record<string, string>>
  readonly raft: string | null
  readonly http: string | null
}

export interface TopicView {
  readonly id: string
  readonly internal: boolean
  /** The topic's config overrides, by name. */
  readonly configs: Readonly<Record<string, string>>
  readonly cleanupPolicy: readonly string[]
  /** Whether closed segments are uploaded to tiered storage. */
  readonly tiered: boolean
}

/** The part of a partition that is in tiered storage. */
export interface TieredPartitionView {
  readonly start: number
  /** Exclusive. */
  readonly end: number
  readonly segments: number
  readonly bytes: number
}

export interface PartitionView {
  readonly partition: number
  /** Null if no leader is known. */
  readonly leader: number | null
  readonly leaderEpoch: number
  /** The preferred leader first. During a reassignment: the target, then the replicas that are being removed. */
  readonly replicas: readonly number[]
  /** Only during a reassignment. */
  readonly reassignment?: {
    /** The replicas that count towards a majority. */
    readonly voters: readonly number[]
    readonly target: readonly number[]
  }
  /** True while the partition is briefly leaderless because a reassignment is changing its voters. */
  readonly switching?: boolean
  readonly isr: readonly number[]
  /** The ISR size that `acks=all` requires, capped at the number of voters. */
  readonly minInSync: number
  /** Null if the responding node holds no replica. */
  readonly highWatermark: number | null
  /** The log end offset of the responding node's replica. */
  readonly logEnd: number | null
}

/** Returns the replicas that count towards a majority. New replicas that are still catching up are excluded. */
export const votingReplicas = (partition: Pick<PartitionView, 'replicas' | 'reassignment'>): readonly number[] =>
  partition.reassignment?.voters ?? partition.replicas

export const isOffline = ({ leader, switching }: PartitionView): boolean => leader === null && switching !== true

export const isUnderReplicated = (partition: PartitionView): boolean =>
  votingReplicas(partition).some((nodeId) => !partition.isr.includes(nodeId))

export interface LeaderTransferRequest {
  readonly topic: string
  readonly partition: number
  /** Defaults to the preferred replica or, if that already leads, the most up-to-date other replica. */
  readonly to?: number
}

export interface LeaderTransferResult {
  readonly leader: number
  readonly leaderEpoch: number
}

export interface NodeDrainResult {
  /** The number of partitions that the drained node still leads, as far as the responding node knows. */
  readonly leaderships: number
}

export interface FeatureUpgradeResult {
  /** The feature level before and after the upgrade. With `dryRun`, `level` is the level that could be reached. */
  readonly before: number
  readonly level: number
}

export type AdminResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: AdminError }

export interface AdminError {
  readonly code: AdminErrorCode
  /** A human-readable description of the problem, with the remedy if there is one. */
  readonly message: string
  /** With `NOT_LEADER`, the node to retry on, if known. */
  readonly nodeId?: number
}

export type AdminErrorCode =
  | 'UNKNOWN_TOPIC_OR_PARTITION'
  | 'UNKNOWN_NODE'
  /** The target holds no replica of the partition. */
  | 'NOT_A_REPLICA'
  /** The target is down, lagging or has an unhealthy disk, so a transfer would make the partition unavailable. */
  | 'TARGET_UNFIT'
  /** A node is down, or runs a version that does not support the next feature level. */
  | 'UPGRADE_BLOCKED'
  /** A node is down or leaving, or a partition is offline. */
  | 'BALANCE_BLOCKED'
  /** A partition would end with fewer replicas, has no majority, or would not fit on a disk. */
  | 'REMOVAL_BLOCKED'
  | 'INVALID_REPLICA_ASSIGNMENT'
  /** The active feature level does not support the operation. */
  | 'UNSUPPORTED_VERSION'
  /** The responding node cannot perform the operation and does not forward it. */
  | 'NOT_LEADER'
  /** There is no leader, because no majority is available. */
  | 'NO_LEADER'
  /** The outcome is unknown. Retrying is safe. */
  | 'TIMED_OUT'

/** Whether the node serves clients: it holds the metadata, and knows a controller with a majority. */
export type Readiness =
  | { readonly ready: true }
  | {
      readonly ready: false
      readonly reason: string
      /** True if the node will become ready by itself once enough other nodes are up. */
      readonly waitsForNodes?: boolean
      /**
       * True if the node, with all shards of its machine, was removed from the cluster. Set only if the caller asks
       * whether a Raft majority can count on the node (`asVoter`).
       */
      readonly isRemoved?: boolean
    }
