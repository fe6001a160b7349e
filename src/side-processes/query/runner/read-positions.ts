// Detects log truncation during a query. After an unclean leader election or a data loss that an operator has accepted,
// a partition has other records at offsets that the query has read (KIP-320).

import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { clientPartitionKey, groupByLeader, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { offsetForLeaderEpoch } from '#foundation/protocol/messages/offset-for-leader-epoch.ts'
import { completeBatchSizeAt, leaderEpochAt, nextOffsetAt } from '#foundation/records/batch-header.ts'
import { QueryError } from '../result.ts'

/** The end of a batch, and the leader epoch in which it was written. */
interface ReadPosition {
  readonly epoch: number
  readonly offset: number
}

interface ReadPartition extends TopicPartition {
  /** The furthest position that each leader has served, by that leader's epoch. */
  readonly furthest: Map<number, ReadPosition>
}

export class ReadPositions {
  readonly #partitions = new Map<string, ReadPartition>()

  /** `leaderEpoch` is the one with which the fetch was fenced. */
  add({ topic, partition, leaderEpoch }: TopicPartition & { readonly leaderEpoch: number }, batches: Uint8Array): void {
    const key = clientPartitionKey({ topic, partition })
    const { furthest } = this.#partitions.getOrInsertComputed(key, () => ({ topic, partition, furthest: new Map() }))
    let last: number | undefined
    for (let at = 0, size; (size = completeBatchSizeAt(batches, at)) !== undefined; at += size) last = at
    if (last === undefined) return
    const position = { epoch: leaderEpochAt(batches, last), offset: nextOffsetAt(batches, last) }
    if (position.offset > (furthest.get(leaderEpoch)?.offset ?? -1)) furthest.set(leaderEpoch, position)
  }

  /**
   * Checks with OffsetForLeaderEpoch that the current leaders have all that was read. A partition that only one leader
   * has served needs no check. Throws QueryError, and the client's errors.
   */
  async confirm(cluster: Cluster): Promise<void> {
    const moved = [...this.#partitions.values()].filter(({ furthest }) => furthest.size > 1)
    if (moved.length === 0) return
    await cluster.refresh([...new Set(moved.map(({ topic }) => topic))])
    for (const [node, partitions] of await groupByLeader(cluster, moved)) {
      const connection = await cluster.connectionTo(node)
      for (const { topic, partition, furthest } of partitions) {
        const currentLeaderEpoch = cluster.leaderOf(topic, partition)?.epoch ?? -1
        for (const [servedIn, { epoch, offset }] of furthest) {
          if (servedIn === currentLeaderEpoch || epoch < 0) continue
          const topics = [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch: epoch }] }]
          const response = await connection.request(offsetForLeaderEpoch, () => ({ replicaId: -1, topics }))
          const end = response.topics[0]?.partitions[0]
          throwIfError(end?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `partition ${partition} of ${topic}`)
          if (end!.leaderEpoch >= epoch && end!.endOffset >= offset) continue
          throw new QueryError(
            'data-changed',
            `Partition ${partition} of ${topic} was truncated during the query: its new leader lacks records below offset ${offset} ` +
              'that the query has read. Run it again.',
          )
        }
      }
    }
  }
}
