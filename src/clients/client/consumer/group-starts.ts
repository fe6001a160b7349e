// Where a group member starts in a partition that has no committed offset. `auto.offset.reset` alone would skip the
// first records of an added partition, and whatever arrives during a rebalance before the first commit.

import type { Cluster, TopicInfo } from '../cluster.ts'
import { clientPartitionKey, type TopicPartition } from '../partition-offsets.ts'
import type { AssignedPartition } from './assigned-position.ts'

export class GroupStarts {
  readonly #startAt: 'beginning' | 'end'
  /** The topics that existed when the member started. Undefined until then. */
  #initial: ReadonlyMap<string, { readonly topicId: string; readonly partitions: number }> | undefined
  /** The member's last position in the partitions that it has given up. */
  readonly #revoked = new Map<string, AssignedPartition>()

  constructor(startAt: 'beginning' | 'end') {
    this.#startAt = startAt
  }

  get hasStarted(): boolean {
    return this.#initial !== undefined
  }

  start(topics: readonly TopicInfo[]): void {
    this.#initial = new Map(
      topics.map(({ name, topicId, partitions }) => [name, { topicId, partitions: partitions.length }]),
    )
  }

  remember(position: AssignedPartition): void {
    this.#revoked.set(clientPartitionKey(position), position)
  }

  /** Forgets the positions in these partitions, or in all. */
  forget(partitions?: readonly TopicPartition[]): void {
    if (partitions === undefined) this.#revoked.clear()
    else for (const partition of partitions) this.#revoked.delete(clientPartitionKey(partition))
  }

  startOf({ topic, partition }: TopicPartition, cluster: Pick<Cluster, 'topic'>): AssignedPartition {
    const revoked = this.#revoked.get(clientPartitionKey({ topic, partition }))
    if (revoked !== undefined) return revoked
    const initial = this.#initial?.get(topic)
    const { topicId = initial?.topicId } = cluster.topic(topic) ?? {}
    const isNew = initial === undefined || initial.topicId !== topicId || partition >= initial.partitions
    return { topic, partition, from: isNew ? 'beginning' : this.#startAt, isNew, log: { topicId } }
  }
}
