// What partitions take on the disks of their leaders, and in the bucket (DescribeLogDirs).

import { describeLogDirs } from '../../protocol/messages/describe-log-dirs.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { byLeader, byTopic, keyOf, type TopicPartition } from '../partition-offsets.ts'
import { retrying } from '../retrying.ts'

export interface PartitionSizes {
  readonly diskBytes: number
  /** Null: nothing, or the brokers are Kafka's, which do not say it. */
  readonly tier: {
    readonly start: number
    /** Exclusive. */
    readonly end: number
    readonly bytes: number
  } | null
}

/** By `keyOf`. Throws KafkaError, RequestError; it takes the right to describe the cluster. */
export function sizesOf(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
): Promise<ReadonlyMap<string, PartitionSizes>> {
  return retrying(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const sizes = new Map<string, PartitionSizes>()
    for (const [node, led] of await byLeader(cluster, partitions)) {
      const connection = await cluster.connectionTo(node)
      const answer = await connection.request(describeLogDirs, () => ({
        topics: byTopic(led).map(([topic, some]) => ({ topic, partitions: some.map(({ partition }) => partition) })),
      }))
      throwIfError(answer.errorCode, 'sizes of partitions')
      for (const { errorCode, topics } of answer.results) {
        throwIfError(errorCode, 'sizes of partitions')
        for (const { name: topic, partitions: found } of topics) {
          for (const { partitionIndex: partition, partitionSize: diskBytes, tier } of found) {
            sizes.set(keyOf({ topic, partition }), { diskBytes, tier: tier.end < 0 ? null : tier })
          }
        }
      }
    }
    return sizes
  })
}
