// A consumer group member that reads its assigned partitions and commits offsets. Delivery is at least once, because
// the records of one `poll` are auto-committed no earlier than the next.

import { ClientError, isTransient, KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { ConsumerOptions } from './consumer-options.ts'
import { Consumer, type ConsumedRecord } from './consumer.ts'
import { GroupMember, type GroupMemberOptions } from './group-member.ts'
import { commitOffsets, fetchCommitted, type CommittedOffset, type OffsetCommitter } from './group-offsets.ts'
import { type BatchReader, recordsOfBatches } from './fetched-batch.ts'
import { GroupStarts } from './group-starts.ts'
import { ServerAssignedMember } from './server-assigned-member.ts'
import type { Membership } from './membership.ts'
import { clientPartitionKey, type TopicPartition } from '../partition-offsets.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { retry } from '#foundation/env/retry.ts'

export interface GroupConsumerOptions extends GroupMemberOptions {
  /** group.protocol. Under `consumer` (KIP-848) the coordinator sets the session timeout and the heartbeat interval. */
  readonly protocol: 'classic' | 'consumer'
  /** Under `consumer`: also subscribe to the topics that match this RE2 pattern. */
  readonly pattern?: string
  /** Under `consumer`: `uniform` or `range`. */
  readonly assignor?: string
  /**
   * Where to start in a partition whose committed offset is missing or out of range. A partition that is newer than the
   * consumer is read from its beginning.
   */
  readonly startAt: 'beginning' | 'end'
  /**
   * How often `poll` commits the records that earlier polls returned. If undefined, only explicit `commit` calls do.
   */
  readonly autoCommitMs: number | undefined
  /** metadata.max.age.ms: how often the consumer checks whether the topics exist or have new partitions. */
  readonly metadataMs: number
  readonly consumer?: Partial<ConsumerOptions>
  /** For a program that replaces its consumer: shared by all of them, so that each goes on where the last one stopped. */
  readonly starts?: GroupStarts
}

export const GROUP_CONSUMER_DEFAULTS: Omit<GroupConsumerOptions, 'groupId' | 'topics'> = {
  protocol: 'classic',
  sessionTimeoutMs: 45_000,
  rebalanceTimeoutMs: 60_000,
  heartbeatMs: 3000,
  startAt: 'end',
  autoCommitMs: 5000,
  metadataMs: 5_000,
}

/** The pause before offsets are fetched or committed again. */
const RETRY_MS = 100
const STALE_EPOCH_TRIES = 5

export class GroupConsumer {
  readonly #cluster: Cluster
  readonly #options: GroupConsumerOptions
  readonly #consumer: Consumer
  readonly #member: Membership
  readonly #starts: GroupStarts
  /** The partitions that the member owns, with their topic ids if the protocol provides them. */
  #owned = new Map<string, TopicPartition & { readonly topicId?: string }>()
  /** Owned partitions whose committed offsets are still to be fetched. */
  #unpositioned: readonly TopicPartition[] = []
  /** The offsets last committed or fetched, so that unchanged offsets are not committed again. */
  readonly #committed = new Map<string, number>()
  #nextCommitMs = 0
  #nextMetadataCheckMs = 0
  /** The topics' partition counts at the last join, as text, for detecting changes. */
  #partitions = ''
  /** The topics' ids before the last join. */
  #topicIds = new Map<string, string | undefined>()
  #closed = false

  constructor(
    cluster: Cluster,
    options: Partial<GroupConsumerOptions> & Pick<GroupConsumerOptions, 'groupId' | 'topics'>,
  ) {
    this.#cluster = cluster
    this.#options = { ...GROUP_CONSUMER_DEFAULTS, ...options }
    const { startAt, consumer } = this.#options
    this.#starts = options.starts ?? new GroupStarts(startAt)
    this.#consumer = new Consumer(cluster, {
      onOutOfRange: startAt,
      ...consumer,
      onRecreation: (recreation) => {
        // The committed offset was deleted with its topic.
        this.#committed.delete(clientPartitionKey(recreation))
        consumer?.onRecreation?.(recreation)
      },
    })
    const wakeUp = (): void => this.#consumer.wakeUp()
    this.#member =
      this.#options.protocol === 'classic'
        ? new GroupMember(cluster, this.#options, wakeUp)
        : new ServerAssignedMember(cluster, { ...this.#options, kind: 'consumer' }, wakeUp)
  }

  /** The assigned partitions. Empty while a classic group rebalances, and after the member was fenced. */
  get assignment(): TopicPartition[] {
    return this.#member.isStable || this.#member.keepsPartitions ? this.#consumer.assignment : []
  }

  /** False during a rebalance, until the committed offsets of the new partitions are known. */
  get isStable(): boolean {
    return this.#member.isStable && this.#unpositioned.length === 0
  }

  /**
   * True after a `poll` if a new partition cannot be read yet because an open transaction has pending offsets for it.
   */
  get hasPendingOffsets(): boolean {
    return this.#member.isStable && this.#unpositioned.length > 0
  }

  /** The generation, or the member epoch. */
  get generation(): number {
    return this.#member.committer.generationId
  }

  /** The member's identity, for `TransactionalProducer.sendOffsets`. */
  get committer(): OffsetCommitter {
    return this.#member.committer
  }

  get memberId(): string {
    return this.#member.memberId
  }

  /** The offset after the last record returned, or the start offset if none has been. Undefined until that is known. */
  position(partition: TopicPartition): number | undefined {
    return this.#consumer.position(partition)
  }

  /**
   * Returns the next records. Joins the group first if necessary, which can take a whole rebalance. Records from
   * earlier polls count as processed. Throws like `Consumer.poll`, and also errors from joining and committing.
   */
  poll(waitMs: number): Promise<ConsumedRecord[]> {
    return this.pollAs(waitMs, recordsOfBatches)
  }

  /** See `Consumer.pollAs`. */
  async pollAs<T>(waitMs: number, read: BatchReader<T>): Promise<T> {
    if (this.#closed) throw new ClientError('closed', 'the consumer is closed')
    const nowMs = this.#cluster.env.clock.monotonicMs()
    const { autoCommitMs } = this.#options
    if (autoCommitMs !== undefined && (nowMs >= this.#nextCommitMs || !this.#member.isStable)) {
      this.#nextCommitMs = nowMs + autoCommitMs
      await this.tryCommit()
    }
    if (this.#member.isStable && nowMs >= this.#nextMetadataCheckMs) {
      await this.#checkPartitionCounts()
      // The next call joins, so that what was returned so far can be committed first.
      if (!this.#member.isStable) return read([])
    }
    if (!this.#member.isStable) await this.#join()
    if (this.#unpositioned.length > 0) await this.#position()
    const isWaiting = this.#unpositioned.length > 0
    return this.#consumer.pollAs(isWaiting ? Math.min(waitMs, RETRY_MS) : waitMs, read)
  }

  /** The positions after what `poll` has returned, for `TransactionalProducer.sendOffsets`. */
  consumed(): CommittedOffset[] {
    return this.#consumer.consumed().map((position) => ({ ...position, topicId: this.topicIdOf(position) }))
  }

  /** Makes the next `poll` resume every partition at its committed offset, as needed after an aborted transaction. */
  rewind(): void {
    this.#consumer.assign([])
    this.#starts.forget()
    this.#unpositioned = [...this.#owned.values()]
  }

  /** The offsets that `commit` would write now. */
  uncommitted(): CommittedOffset[] {
    return this.consumed().filter((position) => this.#committed.get(clientPartitionKey(position)) !== position.offset)
  }

  /**
   * Commits the positions after the returned records. Throws KafkaError. After a rebalance, another member may get the
   * records again.
   */
  async commit(positions: readonly CommittedOffset[] = this.#consumer.consumed()): Promise<void> {
    const changed = positions.filter(
      (position) => this.#committed.get(clientPartitionKey(position)) !== position.offset,
    )
    if (changed.length === 0) return
    const { groupId } = this.#options
    const { requestTimeoutMs, env } = this.#cluster
    const isRetriable = (error: unknown): boolean => {
      this.#member.noteError(error)
      // Retry a stale member epoch, because a heartbeat response with the new epoch is on its way.
      return isStaleEpoch(error)
    }
    const offsets = changed.map((position) => ({ ...position, topicId: position.topicId ?? this.topicIdOf(position) }))
    await retry(env, { delay: RETRY_MS, attemptsMax: STALE_EPOCH_TRIES, isRetriable }, () =>
      commitOffsets(this.#member.coordinator, groupId, offsets, this.#member.committer, requestTimeoutMs),
    )
    for (const position of changed) this.#committed.set(clientPartitionKey(position), position.offset)
  }

  /** The topic that a position in this partition refers to, so that it is not committed for a recreated one. */
  topicIdOf(partition: TopicPartition): string | undefined {
    const topicId = this.#consumer.logOf(partition).topicId ?? this.#cluster.topic(partition.topic)?.topicId
    return topicId === ZERO_UUID ? undefined : topicId
  }

  /** Commits if auto-commit is enabled, leaves the group, and stops. */
  async close(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    try {
      if (this.#options.autoCommitMs !== undefined) await this.tryCommit()
      await this.#member.leave()
    } catch (error) {
      // Leaving is best effort: otherwise the coordinator removes the member when its session times out.
      if (!isTransient(error)) throw error
    } finally {
      this.abort()
    }
  }

  /** Stops without leaving the group. The coordinator removes the member when its session times out. */
  abort(): void {
    this.#closed = true
    this.#member.stop()
    this.#own([])
    this.#consumer.close()
  }

  /**
   * Like `commit`, but ignores transient errors and errors caused by a rebalance. The records are then delivered again.
   */
  async tryCommit(positions?: readonly CommittedOffset[]): Promise<void> {
    if (this.#member.memberId === '') return
    try {
      await this.commit(positions)
    } catch (error) {
      if (!isTransient(error) && !isStaleEpoch(error) && this.#member.isStable) throw error
    }
  }

  /**
   * Rejoins the group if a topic's partition count has changed. Only classic groups need this; otherwise the
   * coordinator detects it.
   */
  async #checkPartitionCounts(): Promise<void> {
    const member = this.#member
    if (!(member instanceof GroupMember)) return
    this.#scheduleMetadataCheck()
    try {
      await this.#cluster.refresh(this.#options.topics)
    } catch (error) {
      if (!isTransient(error)) throw error
    }
    if (this.#partitions !== this.#counts() || this.#mayLackRecreatedTopic()) member.rejoin()
  }

  /** A topic that was deleted and created again during the join may have been left out of the assignment. */
  #mayLackRecreatedTopic(): boolean {
    const owned = new Set(Array.from(this.#owned.values(), ({ topic }) => topic))
    return [...this.#topicIds].some(([topic, id]) => !owned.has(topic) && this.#cluster.topic(topic)?.topicId !== id)
  }

  #scheduleMetadataCheck(): void {
    this.#nextMetadataCheckMs = this.#cluster.env.clock.monotonicMs() + this.#options.metadataMs
  }

  #counts(): string {
    return this.#options.topics
      .map((topic) => `${topic} ${this.#cluster.topic(topic)?.partitions.length ?? 0}`)
      .join(', ')
  }

  async #join(): Promise<void> {
    if (!this.#member.keepsPartitions) this.#own([])
    if (!this.#starts.hasStarted) await this.#noteInitialTopics()
    await this.#checkPartitionCounts()
    this.#partitions = this.#counts()
    this.#topicIds = new Map(this.#options.topics.map((topic) => [topic, this.#cluster.topic(topic)?.topicId]))
    this.#own(await this.#member.join())
  }

  async #noteInitialTopics(): Promise<void> {
    const { topics, pattern } = this.#options
    const cluster = this.#cluster
    const refresh = () => cluster.refresh(pattern === undefined ? topics : 'all')
    this.#starts.start(
      (await retryKafkaRequest(cluster, { timeoutMs: this.#options.rebalanceTimeoutMs }, refresh)).topics,
    )
  }

  /** Applies a new assignment. A partition that stays assigned keeps its position and its fetches. */
  #own(partitions: Awaited<ReturnType<Membership['join']>>): void {
    const before = this.#owned
    this.#owned = new Map(partitions.map((partition) => [clientPartitionKey(partition), partition]))
    const stays = (partition: TopicPartition): boolean => {
      const now = this.#owned.get(clientPartitionKey(partition))
      return now !== undefined && now.topicId === before.get(clientPartitionKey(partition))?.topicId
    }
    for (const { offset, ...partition } of this.#consumer.consumed()) {
      if (!stays(partition))
        this.#starts.remember({ ...partition, from: { offset }, log: this.#consumer.logOf(partition) })
    }
    this.#consumer.remove(this.#consumer.assignment.filter((partition) => !stays(partition)))
    const kept = new Set(this.#consumer.assignment.map(clientPartitionKey))
    this.#unpositioned = partitions.filter((partition) => !kept.has(clientPartitionKey(partition)))
  }

  /**
   * Seeks the new partitions to their committed offsets. Does nothing while an open transaction has pending offsets for
   * one of them.
   */
  async #position(): Promise<void> {
    const { groupId } = this.#options
    const partitions = this.#unpositioned
    const { coordinator } = this.#member
    const timeoutMs = this.#cluster.requestTimeoutMs
    let committed: readonly CommittedOffset[]
    try {
      committed = await fetchCommitted(coordinator, groupId, partitions, timeoutMs, true)
    } catch (error) {
      if (error instanceof KafkaError && error.error === 'UNSTABLE_OFFSET_COMMIT') return
      throw error
    }
    this.#unpositioned = []
    for (const partition of partitions) this.#committed.delete(clientPartitionKey(partition))
    for (const offset of committed) this.#committed.set(clientPartitionKey(offset), offset.offset)
    this.#consumer.add(
      partitions.map(({ topic, partition }) => {
        const offset = this.#committed.get(clientPartitionKey({ topic, partition }))
        if (offset === undefined) return this.#starts.startOf({ topic, partition }, this.#cluster)
        const topicId =
          this.#owned.get(clientPartitionKey({ topic, partition }))?.topicId ?? this.#cluster.topic(topic)?.topicId
        return { topic, partition, from: { offset }, log: { topicId } }
      }),
    )
    this.#starts.forget(partitions)
  }
}

function isStaleEpoch(error: unknown): boolean {
  return error instanceof KafkaError && error.error === 'STALE_MEMBER_EPOCH'
}
