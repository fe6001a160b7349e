// Fetching from the nearest replica (KIP-392). A leader redirects a consumer to an in-sync follower in the consumer's
// rack, and that follower serves what it knows to be committed (law R9 in docs/laws.md). A follower that cannot serve a
// fetch sends the consumer back to the leader.

import type { NodeId } from '#foundation/base/brand.ts'
import { RACK_AWARE_SELECTOR } from '#foundation/base/config/broker/replica-selector-configs.ts'
import type { PartitionFetchResult, FetchRequest } from '#kafka/partition/fetch.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ClusterView } from '../cluster-view.ts'
import type { Services } from '../services.ts'

/** Selects the read replica for each partition of one fetch request. */
export class ReplicaSelector {
  readonly #cluster: ClusterView
  /** The live nodes in the consumer's rack that have its listener and are healthy. */
  readonly #nearby: readonly NodeId[]
  readonly #isNearby: boolean

  private constructor(cluster: ClusterView, nearby: readonly NodeId[]) {
    this.#cluster = cluster
    this.#nearby = nearby
    this.#isNearby = nearby.includes(cluster.nodeId)
  }

  /** Returns undefined if only leaders may serve this consumer. */
  static of(
    { cluster, config }: Pick<Services, 'cluster' | 'config'>,
    consumer: { readonly rack: string; readonly listener: string },
  ): ReplicaSelector | undefined {
    if (consumer.rack === '' || config['replica.selector.class'] !== RACK_AWARE_SELECTOR) {
      return undefined
    }
    const nearby = cluster
      .nodes(consumer.listener)
      .filter(({ rack }) => rack === consumer.rack)
      .map(({ nodeId }) => nodeId as NodeId)
      .filter((nodeId) => cluster.isHealthy(nodeId))
    return nearby.length === 0 ? undefined : new ReplicaSelector(cluster, nearby)
  }

  fetch(partition: Partition, request: FetchRequest): PartitionFetchResult | Promise<PartitionFetchResult> {
    if (!partition.isLeader) {
      const allowsFollower = this.#isNearby && this.#cluster.isInSyncHere(partition)
      return partition.fetch({ ...request, allowsFollower })
    }
    const preferredReplica = this.#isNearby ? undefined : this.#select(partition, request)
    if (preferredReplica === undefined) return partition.fetch(request)
    // Do a zero-byte fetch to validate the consumer's offset and epochs before redirecting it.
    const answer = partition.fetch({ ...request, maxBytes: 0, minOneBatch: false })
    if (answer instanceof Promise) return answer
    if (answer.error !== ErrorCode.NONE || answer.diverging !== undefined) return answer
    partition.log.sendCommitsPromptly()
    return { ...answer, preferredReplica }
  }

  /**
   * The in-sync follower in the consumer's rack that has the longest log, provided that it reaches the fetch offset.
   */
  #select(partition: Partition, { fetchOffset }: FetchRequest): NodeId | undefined {
    let best: NodeId | undefined
    let bestEnd = fetchOffset - 1
    for (const nodeId of this.#cluster.inSyncAmong(partition, this.#nearby)) {
      const end = partition.log.followerEnd(nodeId) ?? -Infinity
      if (end > bestEnd) [best, bestEnd] = [nodeId, end]
    }
    return best
  }
}
