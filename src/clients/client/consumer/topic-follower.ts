// Keeps a consumer without a group on all partitions of its topics. No fetch response tells of an added partition, so
// it polls the metadata.

import { isTransient } from '../client-error.ts'
import type { Cluster, TopicInfo } from '../cluster.ts'
import { metadataAgeMsMax } from '../metadata-changes.ts'
import { clientPartitionKey } from '../partition-offsets.ts'
import type { ConsumedRecord, Consumer } from './consumer.ts'
import { type BatchReader, recordsOfBatches } from './fetched-batch.ts'

/** The topics' names, or a test that also selects topics that are created later. */
export type FollowedTopics = readonly string[] | ((name: string) => boolean)

export class TopicFollower {
  readonly #cluster: Cluster
  readonly #consumer: Consumer
  readonly #topics: FollowedTopics
  #nextRefreshMs = 0
  #failure: unknown

  /** The consumer must already be assigned the partitions that exist. */
  constructor(cluster: Cluster, consumer: Consumer, topics: FollowedTopics) {
    this.#cluster = cluster
    this.#consumer = consumer
    this.#topics = topics
  }

  /** Like `Consumer.poll`. The metadata is refreshed in the background, so that a slow node delays no record. */
  poll(waitMs: number): Promise<ConsumedRecord[]> {
    return this.pollAs(waitMs, recordsOfBatches)
  }

  async pollAs<T>(waitMs: number, read: BatchReader<T>): Promise<T> {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#cluster.env.clock.monotonicMs() >= this.#nextRefreshMs) void this.#refresh()
    return this.#consumer.pollAs(waitMs, read)
  }

  /** Every record of a new partition is newer than the consumer, so it starts at the beginning. */
  addNewPartitions(topics: readonly TopicInfo[]): void {
    const assigned = new Set(this.#consumer.assignment.map(clientPartitionKey))
    const all = topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partition }) => ({ topic: name, partition })),
    )
    const added = all.filter((partition) => !assigned.has(clientPartitionKey(partition)))
    this.#consumer.add(added.map((partition) => ({ ...partition, from: 'beginning', isNew: true })))
  }

  async #refresh(): Promise<void> {
    const selection = this.#topics
    const isNamed = typeof selection !== 'function'
    let partitions = 0
    this.#nextRefreshMs = Infinity
    try {
      const { topics } = await this.#cluster.refresh(isNamed ? selection : 'all')
      for (const topic of topics) partitions += topic.partitions.length
      this.addNewPartitions(isNamed ? topics : topics.filter(({ name }) => selection(name)))
    } catch (error) {
      if (!isTransient(error)) this.#failure = error
    }
    this.#nextRefreshMs = this.#cluster.env.clock.monotonicMs() + metadataAgeMsMax(partitions)
  }
}
