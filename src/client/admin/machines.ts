// Looks up the machine that each node runs on, using Chronik's extension of DescribeCluster.

import { describeCluster } from '../../protocol/messages/describe-cluster.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { retryKafkaRequest } from '../retrying.ts'

/** Maps each live node's id to the name of its machine. */
export function describeMachines(cluster: Cluster): Promise<ReadonlyMap<number, string>> {
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const connection = await cluster.anyConnection()
    const { errorCode, errorMessage, brokers } = await connection.request(describeCluster, () => ({
      includeClusterAuthorizedOperations: false,
    }))
    throwIfError(errorCode, 'describing the cluster', errorMessage)
    return new Map(brokers.map(({ brokerId, machine }) => [brokerId, machine ?? String(brokerId)]))
  })
}
