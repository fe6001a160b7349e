// Where the console consumer's records come from: one partition, or a group that subscribes to a topic or to a pattern.

import { listTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { ConsumerOptions } from '#clients/client/consumer/consumer-options.ts'
import { type AssignedPartition, type ConsumedRecord, Consumer } from '#clients/client/consumer/consumer.ts'
import { GroupConsumer, type GroupConsumerOptions } from '#clients/client/consumer/group-consumer.ts'
import { GroupStarts } from '#clients/client/consumer/group-starts.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { Deadline, sleepFor } from '#foundation/env/retry.ts'

/** How often the consumer looks for topics that do not exist yet. */
const METADATA_MS = 1000

export interface ConsoleSource {
  poll(waitMs: number): Promise<ConsumedRecord[]>
  /** Reports that all polled records have been printed, except `rest`. */
  printed(rest: readonly ConsumedRecord[]): Promise<void>
  close(): Promise<void> | void
}

export function partitionSource(
  cluster: Cluster,
  partition: AssignedPartition,
  options: Partial<ConsumerOptions>,
): ConsoleSource {
  const consumer = new Consumer(cluster, options)
  consumer.assign([partition])
  return { poll: (waitMs) => consumer.poll(waitMs), printed: async () => {}, close: () => consumer.close() }
}

export interface ConsoleSubscription extends Pick<
  GroupConsumerOptions,
  'groupId' | 'protocol' | 'startAt' | 'consumer'
> {
  readonly topics: readonly string[] | RegExp
  readonly commits: boolean
}

export class GroupSource implements ConsoleSource {
  readonly #cluster: Cluster
  readonly #subscription: ConsoleSubscription
  readonly #nextListing: Deadline
  readonly #starts: GroupStarts
  /** Undefined while no topic matches. */
  #member: GroupConsumer | undefined
  #topics: readonly string[] | undefined

  constructor(cluster: Cluster, subscription: ConsoleSubscription) {
    this.#cluster = cluster
    this.#subscription = subscription
    this.#starts = new GroupStarts(subscription.startAt)
    this.#nextListing = new Deadline(cluster.env.clock, METADATA_MS)
  }

  async poll(waitMs: number): Promise<ConsumedRecord[]> {
    if (this.#topics === undefined || this.#nextListing.isExpired) await this.#subscribe()
    if (this.#member !== undefined) return this.#member.poll(waitMs)
    await sleepFor(this.#cluster.env.timers, waitMs)
    return []
  }

  /** Like Kafka's consumer, also commits the position in partitions without records. Scripts create groups that way. */
  async printed(rest: readonly ConsumedRecord[]): Promise<void> {
    const member = this.#member
    if (member === undefined || !this.#subscription.commits) return
    const unprinted = Map.groupBy(rest, clientPartitionKey)
    const positions = member.assignment.flatMap(({ topic, partition }) => {
      const offset =
        unprinted.get(clientPartitionKey({ topic, partition }))?.[0]?.offset ?? member.position({ topic, partition })
      return offset === undefined ? [] : [{ topic, partition, offset }]
    })
    await member.tryCommit(positions)
  }

  async close(): Promise<void> {
    await this.#member?.close()
  }

  /** Joins the group again if the topics have changed. The new member continues at the committed offsets. */
  async #subscribe(): Promise<void> {
    const { topics: wanted, ...options } = this.#subscription
    const topics = wanted instanceof RegExp ? await this.#matching(wanted) : wanted
    this.#nextListing.restart()
    if (topics.join() === this.#topics?.join()) return
    await this.close()
    this.#topics = topics
    this.#member =
      topics.length === 0
        ? undefined
        : new GroupConsumer(this.#cluster, {
            ...options,
            topics,
            starts: this.#starts,
            autoCommitMs: undefined,
            metadataMs: METADATA_MS,
          })
  }

  /** A topic that does not match at first is new, and is read from its beginning. */
  async #matching(pattern: RegExp): Promise<string[]> {
    const topics = (await listTopics(this.#cluster)).filter(({ name, internal }) => !internal && pattern.test(name))
    if (!this.#starts.hasStarted) this.#starts.start(topics)
    return topics.map(({ name }) => name)
  }
}
