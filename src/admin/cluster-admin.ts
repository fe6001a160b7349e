// What operators may ask of a cluster and tell it to do, as the node implements it. The HTTP API (`api/`) is one way to it;
// nothing here knows about HTTP.

import type { ScalingAdmin } from './scaling/scaling-admin.ts'

/** The cluster as the asked node sees it; every call answers from memory. */
export interface ClusterAdmin {
  /** Reassignments, balancing and the removal of nodes. Unlike the rest, it asks other nodes. */
  readonly scaling: ScalingAdmin
  view(): ClusterOverview
  topics(): Iterable<string>
  topic(name: string): TopicView | undefined
  /** 0 for a topic that does not exist. */
  partitionCount(topic: string): number
  /** By index. Empty for a topic that does not exist. */
  partitionsOf(topic: string): readonly PartitionView[]
  /** Undefined: nothing of the partition is in the bucket. */
  tierOf(topic: string, partition: number): TierView | undefined
  /** As `partitionsOf`, from an index on, each described only when it is taken: a topic may have tens of thousands. */
  eachPartition(topic: string, from?: number): Iterable<PartitionView>

  /** Hands one partition's leadership over. Resolves when the new leader has taken it, or it is known that none did. */
  transferLeader(request: TransferRequest): Promise<AdminResult<TransferDone>>

  /**
   * Every leadership leaves that node's machine, paced, and none returns until `undrain`: an intent in the cluster's metadata, which
   * outlives restarts. Resolves once the intent is committed; `view().nodes` shows how many leaderships are left.
   */
  drain(nodeId: number): Promise<AdminResult<DrainAccepted>>
  undrain(nodeId: number): Promise<AdminResult<DrainAccepted>>

  /**
   * The cluster begins to write the latest formats that all its nodes know; from then on none can go back to a version that does not.
   * `dryRun`: only says whether it could.
   */
  upgrade(options: { readonly dryRun: boolean }): Promise<AdminResult<UpgradeDone>>

  /** All metadata as of one moment, for a backup. `secrets`: with what people are not shown otherwise. */
  metadataCopy(options: { readonly secrets: boolean }): AdminResult<MetadataCopy>
}

export interface MetadataCopy {
  readonly clusterId: string
  /** Of the metadata log: everything below it is in here. */
  readonly offset: number
  /** Snapshots (`controller/metadata/metadata-snapshot.ts`), which are made when they are asked for. */
  readonly open: () => Uint8Array
  readonly secret: (() => Uint8Array) | undefined
  /** Topic ids (`deleted-topics.ts`). */
  readonly deletedTopics: readonly string[]
}

export interface ClusterOverview {
  readonly clusterId: string
  /** The node that answers. */
  readonly nodeId: number
  readonly controller: {
    /** Null: none is known. */
    readonly leader: number | null
    readonly epoch: number
  }
  readonly nodes: readonly NodeView[]
  /** Nodes that were admitted and are still catching up with the metadata. Only while there are any. */
  readonly joining?: readonly number[]
  /** Nodes of version 0.1 don't say it. */
  readonly level?: LevelView
  /** Only while there are any. */
  readonly suspects?: SuspectsView
}

/** Of formats (`base/format-level.ts`). */
export interface LevelView {
  /** Nothing of a later one is written. */
  readonly inForce: number
  /** The last one that the asked node knows. */
  readonly known: number
}

/** Replicas of the asked node that neither vote nor count until they are healed, since its disk was damaged. */
export interface SuspectsView {
  readonly replicas: number
  /**
   * Of these, such that stay so: groups of fewer than three voters, or without a majority that is whole, have nobody to vouch for what
   * was forgotten.
   */
  readonly stuck: number
}

export interface NodeView {
  readonly nodeId: number
  readonly rack: string | null
  /** Equal for the shards of one machine. Absent if no node of the cluster is a shard. */
  readonly machine?: string
  /** Heard of within the election timeout, by the asked node. */
  readonly up: boolean
  /** Of the running process, as far as known. */
  readonly bootId: string | null
  /** Of Chronik; null: not known, or 0.1, which does not say it. */
  readonly version?: string | null
  readonly draining: boolean
  /** Its part in the metadata log. Absent from versions in which every node is a voter. */
  readonly role?: 'voter' | 'learner'
  /** It is being removed. Absent: it is not. */
  readonly leaving?: boolean
  /** All that it and the asked node send each other; absent: it is that node, or they are not connected. */
  readonly encrypted?: boolean
  /** Why the asked node does not reach it, in words for people; absent: it does, or is that node. */
  readonly trouble?: string
  /** `host:port`, as advertised; by listener name. */
  readonly kafka: Readonly<Record<string, string>>
  readonly raft: string | null
  readonly http: string | null
}

export interface TopicView {
  readonly id: string
  readonly internal: boolean
  /** What was set for it, by name. */
  readonly configs: Readonly<Record<string, string>>
  readonly cleanupPolicy: readonly string[]
  /** Its closed segments go into the bucket. */
  readonly tiered: boolean
}

/** What the bucket has of one partition. */
export interface TierView {
  readonly start: number
  /** Exclusive. */
  readonly end: number
  readonly segments: number
  readonly bytes: number
}

export interface PartitionView {
  readonly partition: number
  /** Null: none is known. */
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
  /** It has no leader for a moment, because its reassignment changes the voters. */
  readonly switching?: boolean
  readonly isr: readonly number[]
  /** How many have to be in sync for `acks=all`: never more than there are. */
  readonly minInSync: number
  /** Null where the asked node holds no replica. */
  readonly highWatermark: number | null
  /** The end of that replica's log, exclusive. */
  readonly logEnd: number | null
}

/** A new replica that is still catching up is no voter, so it makes no partition under-replicated. */
export const votingReplicas = (partition: Pick<PartitionView, 'replicas' | 'reassignment'>): readonly number[] =>
  partition.reassignment?.voters ?? partition.replicas

export const isOffline = ({ leader, switching }: PartitionView): boolean => leader === null && switching !== true

export const isUnderReplicated = (partition: PartitionView): boolean =>
  votingReplicas(partition).some((nodeId) => !partition.isr.includes(nodeId))

export interface TransferRequest {
  readonly topic: string
  readonly partition: number
  /** Absent: the preferred replica, or the most caught up one where that leads already. */
  readonly to?: number
}

export interface TransferDone {
  readonly leader: number
  readonly leaderEpoch: number
}

export interface DrainAccepted {
  /** Leaderships that the node has now, as far as the asked node knows. */
  readonly leaderships: number
}

export interface UpgradeDone {
  /** Of formats, before and now (or, with `dryRun`, as it could be). */
  readonly before: number
  readonly level: number
}

export type AdminResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly error: AdminError }

export interface AdminError {
  readonly code: AdminErrorCode
  /** For a person: what is wrong, and what to do where there is something. */
  readonly message: string
  /** With `NOT_LEADER`: the node to ask instead, where known. */
  readonly nodeId?: number
}

export type AdminErrorCode =
  | 'UNKNOWN_TOPIC_OR_PARTITION'
  | 'UNKNOWN_NODE'
  /** The target holds no replica of the partition. */
  | 'NOT_A_REPLICA'
  /** The target is down, not caught up, or its disk is unfit: to hand over would stop the partition. */
  | 'TARGET_UNFIT'
  /** A node is down, or runs a version that does not know the next formats. */
  | 'UPGRADE_BLOCKED'
  /** A node is down or leaving, or a partition is offline. */
  | 'BALANCE_BLOCKED'
  /** A partition would end with fewer replicas, has no majority, or would not fit on a disk. */
  | 'REMOVAL_BLOCKED'
  | 'INVALID_REPLICA_ASSIGNMENT'
  /** The active feature level does not have it. */
  | 'UNSUPPORTED_VERSION'
  /** The asked node can't do it itself and does not pass it on. */
  | 'NOT_LEADER'
  /** Nobody leads: there is no majority. */
  | 'NO_LEADER'
  /** It is not known whether it happened; to ask again does no harm. */
  | 'TIMED_OUT'

/** Whether the node serves clients: it holds the metadata, and knows a controller with a majority. */
export type Readiness =
  | { readonly ready: true }
  | {
      readonly ready: false
      readonly reason: string
      /** It goes on by itself once enough others are there. */
      readonly waitsForNodes?: boolean
    }
