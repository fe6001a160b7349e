// Describes a topic's partitions for Metadata and DescribeTopicPartitions.

import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ClusterView } from '../cluster-view.ts'

export interface PartitionDescription {
  readonly errorCode: number
  readonly partitionIndex: number
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly replicaNodes: readonly number[]
  readonly isrNodes: readonly number[]
  /** Replicas on nodes that are down or lack the client's listener. */
  readonly offlineReplicas: readonly number[]
}

export interface DescribePartitionOptions {
  readonly listener: string
  /** The error for a leader that lacks the listener. Metadata before v6 does not know LISTENER_NOT_FOUND. */
  readonly unreachable?: ErrorCode
}

export function describePartition(
  cluster: ClusterView,
  { listener, unreachable = ErrorCode.LISTENER_NOT_FOUND }: DescribePartitionOptions,
  topic: TopicImage,
  index: number,
  isReachable: (nodeId: number) => boolean = (nodeId) => cluster.node(nodeId, listener) !== undefined,
): PartitionDescription {
  const partition = topic.partitions[index]
  const replicas = partition?.replicas ?? []
  const leadership = cluster.presumedLeadership(topic, index)
  const reachable = isReachable(leadership.leaderId)
  let errorCode: number = ErrorCode.NONE
  if (leadership.leaderId < 0) errorCode = ErrorCode.LEADER_NOT_AVAILABLE
  else if (!reachable) errorCode = unreachable
  return {
    errorCode,
    partitionIndex: index,
    leaderId: reachable ? leadership.leaderId : -1,
    leaderEpoch: leadership.leaderEpoch,
    replicaNodes: replicas,
    isrNodes: partition === undefined ? [] : cluster.presumedInSyncReplicas(topic, partition, leadership.leaderId),
    offlineReplicas: replicas.filter((nodeId) => !isReachable(nodeId)),
  }
}

export function describePartitions(
  cluster: ClusterView,
  on: DescribePartitionOptions,
  topic: TopicImage,
): PartitionDescription[] {
  const known = new Map<number, boolean>()
  const check = (nodeId: number): boolean => cluster.node(nodeId, on.listener) !== undefined
  const isReachable = (nodeId: number): boolean =>
    known.get(nodeId) ?? known.getOrInsertComputed(nodeId, () => check(nodeId))
  return topic.partitions.map((_, index) => describePartition(cluster, on, topic, index, isReachable))
}
