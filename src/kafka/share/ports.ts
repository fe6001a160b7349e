// What share partitions need from the rest of the node: the partitions that they deliver from, the cluster's metadata,
// and RPC.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { GroupConfigs } from '#foundation/base/config/group/group-configs.ts'
import type { TopicLimits } from '#foundation/base/config/topic/limit-configs.ts'
import type { QueueTopicSettings, ShareConfigs } from '#foundation/base/config/topic/queue-configs.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { EraStart } from '#foundation/base/era.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import type { LossView } from '#log/replicated-log/position-mending.ts'
import type { LogReadResult } from '#log/storage/store.ts'

export interface SharePartitionId extends ShareTopicPartition {
  readonly groupId: string
}

/** Matches Kafka's share partition key, whose hash selects the partition of `__share_group_state`. */
export function sharePartitionKey({ groupId, topicId, partition }: SharePartitionId): string {
  return `${groupId}:${topicId}:${partition}`
}

/** A key for maps in memory. It needs no separator, because topic ids have a fixed length. */
export function topicPartitionKey({ topicId, partition }: ShareTopicPartition): string {
  return `${topicId}${partition}`
}

export interface ShareErrorStatus {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export const SHARE_SUCCESS: ShareErrorStatus = { errorCode: 0, errorMessage: null }
export const SHARE_NOT_LEADER: ShareErrorStatus = { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, errorMessage: null }

export interface ShareReadResult {
  readonly errorCode: ErrorCode
  /** Offsets between the requested one and the first batch (or `next`, where there is no batch) hold no records. */
  readonly records: LogReadResult | undefined
  /** The aborted transactions that overlap the batches; empty unless the read was `read_committed`. */
  readonly aborted: readonly { readonly producerId: number; readonly firstOffset: number }[]
  /** Set instead of `records` if they are in tiered storage. Never rejects. */
  readonly readRemote?: () => Promise<ShareReadResult>
}

/** This node's replica of a partition. */
export interface ShareSourceReplica {
  readonly topic: string
  /** Undefined unless this node leads the partition. */
  readonly leaderEpoch: number | undefined
  readonly logStartOffset: number
  /** Reports that a group skips this many unfinished records, which end at the log start offset. */
  onDeletedSkipped?(count: number): void
  /** The start offset of each era, ascending. */
  readonly eraStarts: readonly EraStart[]
  /** True while a restore is filling the log. Nothing may be delivered meanwhile. */
  readonly isRestoring: boolean
  /** The high watermark, or the last stable offset; -1 while that is not known. */
  endOffset(readCommitted: boolean): number
  /**
   * A lower bound on the number of markers (plus aborted records under `read_committed`) between `from` and the high
   * watermark.
   */
  countSkipped(from: number, readCommitted: boolean): Promise<number>
  /** Returns at least one batch if there is any below `endOffset`. */
  read(from: number, maxBytes: number, readCommitted: boolean): ShareReadResult | Promise<ShareReadResult>
  /** The offset of the first record at or after the time; -1 if there is none. */
  offsetAt(timestampMs: number): Promise<{ readonly error: ErrorCode; readonly offset: number }>
  /**
   * Resolves with NONE once a majority has confirmed this leadership, so that `endOffset` is not stale (law R9 in
   * docs/laws.md).
   */
  confirmLeadership(): Promise<ErrorCode>
  /**
   * Calls `onProgress` synchronously from the log whenever an offset or the leadership changes. Returns a function that
   * unsubscribes.
   */
  watch(onProgress: () => void): () => void
  countFetched(bytes: number, records: number): void
  /** Counts the records that an HTTP receiver has acquired. Their bytes count when its node fetches them. */
  countReceived(records: number): void
  /** Appends a batch as a producer with `acks=all` would, and resolves when it is committed. */
  append(batch: Uint8Array): Promise<ShareErrorStatus>
}

export interface ShareTopic {
  readonly topicId: string
  readonly name: string
  readonly partitionCount: number
  /** The topic's `errors.deadletterqueue.group.enable` config. */
  readonly acceptsDeadLetters: boolean
  /** Its `chronik.job.events.enable` config. */
  readonly acceptsJobEvents: boolean
  readonly retentionMs: number
  readonly batchBytesMax: number
  readonly replicationFactor: number
  /** Undefined unless the topic is a job queue (`chronik.queue.enable`). */
  readonly queue: QueueTopicSettings | undefined
  readonly limits: TopicLimits | undefined
  readonly isOrdered: boolean
}

export interface ShareCluster {
  readonly nodeId: NodeId
  /** Undefined if there are no other nodes. */
  readonly calls: RpcTransport | undefined
  /** Tells where logs have lost records in an accepted data loss. If absent, no losses are assumed. */
  readonly losses?: LossView
  /** Whether this node reaches the given one. It always reaches itself. */
  isUp(node: NodeId): boolean
  /** The other live nodes. */
  livePeers(): readonly NodeId[]
  brokerConfigs(): BrokerConfigs
  groupConfigs(groupId: string): GroupConfigs
  shareConfigs(id: Pick<SharePartitionId, 'groupId' | 'topicId'>): ShareConfigs
  /** Whether `FeatureLevel.SAFE_DEFAULTS` is active. */
  hasDeadLetterTopicIds(): boolean
  topicById(topicId: string): ShareTopic | undefined
  topicByName(name: string): ShareTopic | undefined
  /** Whether deletion protection covers the topic, also through an owner. It may look at every topic. */
  isProtected(topic: string): boolean
  /** `__share_group_state`; undefined until it is created. */
  stateTopic(): ShareTopic | undefined
  /** The partition of `__share_group_state` for a key, by Kafka's hash. */
  statePartitionOf(key: string, partitionCount: number): number
  createStateTopic(): Promise<ShareErrorStatus>
  /** The dead-letter topic of a `queue` has no retention, and takes the largest dead letter. */
  createDeadLetterTopic(name: string, queue: ShareTopic | undefined): Promise<ShareErrorStatus>
  createJobEventsTopic(name: string, queue: ShareTopic): Promise<ShareErrorStatus>
  /** Resolves with true once this node's metadata has everything that was committed before the call. */
  catchUp(): Promise<boolean>
  leaderOf(partition: ShareTopicPartition): NodeId | undefined
  /** Returns undefined if this node has no open replica of the partition. */
  source(partition: ShareTopicPartition): ShareSourceReplica | undefined
}
