// Starts and lists partition reassignments (KIP-455).

import { alterPartitionReassignments } from '#foundation/protocol/messages/alter-partition-reassignments.ts'
import { listPartitionReassignments } from '#foundation/protocol/messages/list-partition-reassignments.ts'
import { callController } from './topics.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster, TopicInfo } from '../cluster.ts'

export interface PartitionReassignmentTarget {
  readonly partition: number
  /** The target replicas, with the preferred leader first. */
  readonly replicas: readonly number[]
}

/**
 * Resolves when the targets are recorded. Throws a KafkaError for the first partition that was refused; others may be
 * moving.
 */
export async function reassignPartitions(
  cluster: Cluster,
  topic: string,
  targets: readonly PartitionReassignmentTarget[],
): Promise<void> {
  const partitions = targets.map(({ partition, replicas }) => ({ partitionIndex: partition, replicas }))
  await callController(cluster, true, async (connection) => {
    const response = await connection.request(alterPartitionReassignments, () => ({
      timeoutMs: cluster.requestTimeoutMs,
      topics: [{ name: topic, partitions }],
    }))
    throwIfError(response.errorCode, `reassigning ${topic}`, response.errorMessage)
    for (const result of response.responses.flatMap((each) => each.partitions)) {
      throwIfError(result.errorCode, `reassigning ${topic}-${result.partitionIndex}`, result.errorMessage)
    }
  })
}

/**
 * The replicas that each partition has, or is being reassigned to. List `moving` before the topic is described: in the
 * opposite order, a reassignment that ends in between would leave its extra replicas in the result.
 */
export function targetReplicasOf(
  { name, partitions }: TopicInfo,
  moving: Awaited<ReturnType<typeof listReassignments>> | undefined,
): PartitionReassignmentTarget[] {
  const targets = new Map(moving?.get(name)?.map(({ partition, replicas }) => [partition, replicas]))
  return partitions.map(({ partition, replicas }) => ({ partition, replicas: targets.get(partition) ?? replicas }))
}

export function listReassignments(
  cluster: Cluster,
): Promise<ReadonlyMap<string, readonly PartitionReassignmentTarget[]>> {
  return callController(cluster, true, async (connection) => {
    const response = await connection.request(listPartitionReassignments, () => ({
      timeoutMs: cluster.requestTimeoutMs,
      topics: null,
    }))
    throwIfError(response.errorCode, 'listing reassignments', response.errorMessage)
    return new Map(
      response.topics.map(({ name, partitions }) => [
        name,
        partitions.map(({ partitionIndex, replicas, removingReplicas }) => ({
          partition: partitionIndex,
          replicas: replicas.filter((nodeId) => !removingReplicas.includes(nodeId)),
        })),
      ]),
    )
  })
}
