// The partitions of this node. Follows the metadata image to open, configure and delete the local replicas, and looks
// them up for the handlers. Topics are keyed by id, so a topic that is recreated under the same name is a different
// topic.

import type { LeaderEpoch, NodeId } from '#foundation/base/brand.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import {
  partitionDirectoryName,
  logIdOf,
  OFFSETS_TOPIC,
  type MetadataChange,
  type TopicImage,
} from '#kafka/controller/metadata/metadata-image.ts'
import { hasVoter, replicaHoldersOf, membershipOf } from '#kafka/controller/reassignment/membership.ts'
import type { Env } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { TurnQueue } from '#foundation/env/turn-queue.ts'
import { Partition, type PartitionOptions, type TopicTraffic } from '#kafka/partition/partition.ts'
import type { PartitionSchedules } from '#kafka/partition/produce.ts'
import { MissingBatchTracker } from '#kafka/partition/producers/missing-batches.ts'
import type { ProducerMemory } from '#kafka/partition/producers/producer-memory.ts'
import type { GroupCoordinatorControl } from '#kafka/groups/group-api.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { mayDeleteReplica } from '#log/raft/removal.ts'
import { BATCH_HEADER_BYTES, baseSequenceAt, producerEpochAt, producerIdAt } from '#foundation/records/batch-header.ts'
import type { RemoteLog } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLogHost, LogSpec, ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { EarlyBatches, type RejectedBatch } from './produce/early-batches.ts'
import { type LocalTopic, openOf, logConfigOf } from './local-topic.ts'

/** The delay before retrying a failed open, for example on a full disk. */
const RETRY_MS = 1000
/**
 * Paces opens and deletions so that heartbeats get through. One request may cause thousands, each taking a fraction of
 * a millisecond.
 */
export const LOG_CHANGES = { begunPerTurn: 50, underWay: 2000 }
/** How many partitions of one topic to enqueue per event loop turn. With thousands, even enqueueing takes a while. */
const QUEUED_PER_TURN = 500
/** How many partitions may rebuild their producer state concurrently. */
const REBUILDS_MAX = 4

/** Returns the tiered storage part of a log, which holds the records that are no longer on local disk. */
export type RemoteLogFactory = (log: ReplicatedLog) => RemoteLog

/** A coordinator, which keeps its state in the replicas of an internal topic that are on this node. */
export interface InternalTopicOwner {
  addPartition(index: number, log: ReplicatedLog): void
  removePartition(index: number): void
}

export interface PartitionsOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly nodeId: NodeId
  readonly host: ReplicatedLogHost
  readonly metadata: MetadataView
  readonly producerMemory: ProducerMemory
  readonly activity?: PartitionOptions['activity']
  /** Notified of the local `__consumer_offsets` partitions and of deleted topics. */
  readonly groups: Pick<GroupCoordinatorControl, 'addPartition' | 'removePartition' | 'onTopicsDeleted'>
  /** Absent where this node has no object store. */
  readonly olderRecordsOf?: RemoteLogFactory | undefined
  /** Called when a replica has opened, and whenever its configs may have changed. */
  readonly onConfigured?: (partition: Partition) => void
}

export class Partitions {
  readonly #env: PartitionsOptions['env']
  readonly #nodeId: NodeId
  readonly #host: ReplicatedLogHost
  readonly #metadata: MetadataView
  readonly #groups: PartitionsOptions['groups']
  readonly #remoteLogOf: RemoteLogFactory | undefined
  readonly #onConfigured: PartitionsOptions['onConfigured']
  readonly #rebuilds = new Limiter(REBUILDS_MAX)
  readonly #producerMemory: ProducerMemory
  readonly activity: PartitionOptions['activity']
  readonly #logChanges: TurnQueue
  readonly #byId = new Map<string, LocalTopic>()
  readonly #byName = new Map<string, LocalTopic>()
  /** Idempotent batches that were rejected before this node knew their partition, and whose retries must come first. */
  readonly #early = new EarlyBatches()
  readonly #owners = new Map<string, InternalTopicOwner>()
  /** Shared by all partitions. */
  readonly #lookups: Pick<PartitionOptions, 'link' | 'table'> = {
    // `link` is the cluster link that copies into the topic. `table` tells how far its Iceberg table has got.
    link: (topicId) => this.#metadata.image.links.get(topicId),
    table: ({ topicId, index, log }) => ({
      offset: this.#metadata.image.icebergTables.get(topicId)?.offsets.get(index) ?? 0,
      isDiskShort: this.#host.isShortOfDisk(log.voters),
    }),
  }
  #openSchedules: ((partition: Partition) => PartitionSchedules) | undefined
  #stopListening: (() => void) | undefined
  #closed = false

  constructor(options: PartitionsOptions) {
    this.#env = options.env
    this.#logChanges = new TurnQueue(options.env.timers, LOG_CHANGES)
    this.#nodeId = options.nodeId
    this.#host = options.host
    this.#metadata = options.metadata
    this.#groups = options.groups
    this.activity = options.activity
    this.#producerMemory = options.producerMemory
    this.#remoteLogOf = options.olderRecordsOf
    this.#onConfigured = options.onConfigured
    this.host(OFFSETS_TOPIC, options.groups)
  }

  /** Gives the local replicas of an internal topic to its coordinator. Call it before `start`. */
  host(topic: string, owner: InternalTopicOwner): void {
    this.#owners.set(topic, owner)
  }

  /** Passes to `open` each local replica of a topic that holds scheduled records. Call it before `start`. */
  hostSchedules(open: (partition: Partition) => PartitionSchedules): void {
    this.#openSchedules = open
  }

  /**
   * The topic's coordinator, if any. Checks `isInternal`, because a user topic may predate an internal topic of the
   * same name.
   */
  #ownerOf({ name, isInternal }: TopicImage): InternalTopicOwner | undefined {
    return isInternal ? this.#owners.get(name) : undefined
  }

  /** Starts following the metadata image. Resolves once every partition assigned to this node is open. */
  async start(): Promise<void> {
    this.#stopListening = this.#metadata.onChange((change) => this.#onChange(change))
    // The node serves no client yet, so a partition that it won now would be unavailable, and elections would delay the
    // other opens.
    const release = this.#host.holdElections()
    for (const topic of this.#metadata.image.topics.values()) this.#add(topic)
    await this.whenOpen(this.#byName.keys()).finally(release)
  }

  get(topic: string, index: number): Partition | undefined {
    return this.#byName.get(topic)?.partitions[index]
  }

  /** Undefined if the partition has no open replica on this node. */
  getById(topicId: string, index: number): Partition | undefined {
    return this.#byId.get(topicId)?.partitions[index]
  }

  /** By index; undefined where this node has no open replica. */
  ofTopic(topicId: string): readonly (Partition | undefined)[] | undefined {
    return this.#byId.get(topicId)?.partitions
  }

  *all(): Iterable<Partition> {
    for (const topic of this.#byId.values()) yield* openOf(topic)
  }

  /** The traffic of the topics that have a partition on this node or have had traffic through it. */
  *traffic(): Iterable<{ readonly topic: string; readonly traffic: TopicTraffic }> {
    for (const { image, partitions, traffic } of this.#byId.values()) {
      const hadTraffic = traffic.producedBytes + traffic.fetchedBytes > 0
      if (hadTraffic || partitions.some((partition) => partition !== undefined)) yield { topic: image.name, traffic }
    }
  }

  /** Resolves once the topics' local partitions are open or have failed to open for now. Unknown topics are ignored. */
  async whenOpen(topics: Iterable<string>): Promise<void> {
    const opening: Promise<void>[] = []
    for (const name of topics) opening.push(...(this.#byName.get(name)?.opening ?? []))
    await Promise.all(opening)
  }

  /**
   * Call when a producer's batch gets a retriable error because its partition is unknown or not open. If this node
   * comes to open it, the producer's later batches must not overtake the retry (law R12.8 in docs/laws.md).
   */
  onRejectedBeforeOpen(
    asked: { topic: string; topicId: string; index: number },
    batch: Uint8Array | null,
    mayWrite: RejectedBatch['mayWrite'],
  ): void {
    if (batch === null || batch.length < BATCH_HEADER_BYTES || producerIdAt(batch, 0) < 0) return
    const rejected = {
      index: asked.index,
      producerId: producerIdAt(batch, 0),
      producerEpoch: producerEpochAt(batch, 0),
      sequence: baseSequenceAt(batch, 0),
      sinceMs: this.#env.clock.nowMs(),
      mayWrite,
    }
    const name = asked.topicId === ZERO_UUID ? asked.topic : this.#early.nameOfDeleted(asked.topicId)
    const topic = name === undefined ? this.#byId.get(asked.topicId) : this.#byName.get(name)
    const successor = topic?.partitions[asked.index]
    if (successor !== undefined) {
      if (mayWrite(successor.topic)) successor.producers.sequences.onRejected(batch, ErrorCode.NOT_LEADER_OR_FOLLOWER)
    } else if (topic?.image.partitions[asked.index] !== undefined) this.#awaitRetry(topic, rejected)
    else if (asked.index >= 0) this.#early.add(asked, rejected)
  }

  #awaitRetry(topic: LocalTopic, { index, producerId, mayWrite, ...batch }: RejectedBatch): void {
    if (!this.#isListed(topic.image, index) || !mayWrite(topic.image.name)) return
    topic.missing ??= new Map()
    const missing = topic.missing.get(index) ?? new MissingBatchTracker(this.#producerMemory.missingBatchSlots)
    topic.missing.set(index, missing)
    missing.add(producerId, { ...batch, error: ErrorCode.NOT_LEADER_OR_FOLLOWER, ledEpoch: undefined })
  }

  /** Closes the partitions but leaves their logs open. Call it before closing the log host. */
  close(): void {
    this.#closed = true
    this.#stopListening?.()
    for (const partition of this.all()) partition.close()
    this.#byId.clear()
    this.#byName.clear()
  }

  #onChange(change: MetadataChange): void {
    for (const topic of change.topicsDeleted) this.#delete(topic)
    if (change.topicsDeleted.length > 0) {
      this.#groups.onTopicsDeleted(change.topicsDeleted)
    }
    for (const topic of change.topicsCreated) this.#add(topic)
    for (const topic of change.topicsChanged) this.#update(topic)
    if (change.brokerConfigsChanged) {
      for (const topic of this.#byId.values()) this.#configure(topic)
    }
  }

  #add(image: TopicImage): void {
    if (this.#byId.has(image.id)) return
    const config = this.#metadata.topicConfigs(image)
    const topic = {
      image,
      config,
      logConfig: logConfigOf(config),
      deleted: false,
      partitions: [],
      traffic: { producedBytes: 0, producedRecords: 0, fetchedBytes: 0 },
      opening: new Set<Promise<void>>(),
      busy: new Set<number>(),
    }
    this.#byId.set(image.id, topic)
    this.#byName.set(image.name, topic)
    this.#openMissing(topic, 0)
  }

  #update(image: TopicImage): void {
    const topic = this.#byId.get(image.id)
    if (topic === undefined) return
    const before = topic.image
    topic.image = image
    if (image.configs !== before.configs) this.#configure(topic)
    for (const { index, membership } of before.partitions) {
      if (image.partitions[index]?.membership === membership) continue
      const opening = this.#reconcile(topic, index)
      if (opening !== undefined) this.#whileOpening(topic, opening)
    }
    this.#openMissing(topic, before.partitions.length)
  }

  #configure(topic: LocalTopic): void {
    topic.config = this.#metadata.topicConfigs(topic.image)
    topic.logConfig = logConfigOf(topic.config)
    for (const partition of topic.partitions) {
      if (partition === undefined) continue
      partition.config = topic.config
      this.#host.configure(partition.log.id, topic.logConfig)
      this.#onConfigured?.(partition)
    }
  }

  #delete(image: TopicImage): void {
    const topic = this.#byId.get(image.id)
    if (topic === undefined) return
    topic.deleted = true
    this.#early.onTopicDeleted(image)
    for (const missing of topic.missing?.values() ?? []) missing.expire(Infinity)
    this.#byId.delete(image.id)
    if (this.#byName.get(image.name) === topic) this.#byName.delete(image.name)
    void this.#dropEach(topic)
  }

  /**
   * Closes and drops a deleted topic's replicas. This may span event loop turns, because lookups no longer find them.
   */
  async #dropEach({ image, partitions, busy }: LocalTopic): Promise<void> {
    // Only open replicas are dropped here. A replica that is still opening drops its own log when it sees `deleted`.
    const open = partitions.filter((partition) => partition !== undefined)
    const moved = image.partitions.filter(
      ({ index, membership }) => membership !== undefined && partitions[index] === undefined,
    )
    for (const [i, partition] of open.entries()) {
      if (i > 0 && i % QUEUED_PER_TURN === 0) await this.#nextTurn()
      this.#ownerOf(image)?.removePartition(partition.index)
      partition.close()
      this.#drop(image, partition.index)
    }
    // Also drop reassigned partitions that have no open replica, because their removal may have left a tombstone (a
    // durable note of the removal) on this node.
    for (const { index } of moved) if (!busy.has(index)) this.#drop(image, index)
  }

  #nextTurn(): Promise<void> {
    return new Promise((resolve) => void this.#env.timers.soon(resolve))
  }

  #openMissing(topic: LocalTopic, from: number): void {
    const to = topic.image.partitions.length
    while (topic.partitions.length < to) topic.partitions.push(undefined)
    if (from >= to) return
    for (const batch of this.#early.take(topic.image, to, this.#env.clock.nowMs())) this.#awaitRetry(topic, batch)
    this.#whileOpening(topic, this.#openEach(topic, from, to))
  }

  /** Starts opening the first partitions at once, and the rest in later event loop turns. */
  async #openEach(topic: LocalTopic, from: number, to: number): Promise<void> {
    const opening: Promise<void>[] = []
    for (let index = from; index < to; index++) {
      if (index > from && (index - from) % QUEUED_PER_TURN === 0) {
        await this.#nextTurn()
        if (this.#closed || topic.deleted) return
      }
      const opened = this.#reconcile(topic, index)
      if (opened !== undefined) opening.push(opened)
    }
    await Promise.all(opening)
  }

  #whileOpening(topic: LocalTopic, opened: Promise<void>): void {
    const opening = opened.finally(() => topic.opening.delete(opening))
    topic.opening.add(opening)
  }

  /**
   * Opens or removes the local replica to match the metadata, and returns the promise of an open. A replica on disk is
   * opened even if the metadata does not list it, because the metadata may have lost the reassignment that made it a
   * voter.
   */
  #reconcile(topic: LocalTopic, index: number): Promise<void> | undefined {
    if (this.#closed || topic.deleted || topic.busy.has(index)) return undefined
    const { image } = topic
    if (topic.partitions[index] !== undefined) {
      if (this.#removalEpoch(topic, index) !== undefined) void this.#remove(topic, index)
      return undefined
    }
    const isWanted = this.#isListed(image, index) || this.#host.isStored(logIdOf(image, index))
    return isWanted ? this.#open(topic, index) : undefined
  }

  /**
   * Returns the epoch of the recorded configuration that excludes this replica, if that proves it safe to delete (law
   * R7); else undefined.
   */
  #removalEpoch({ image, partitions }: LocalTopic, index: number): LeaderEpoch | undefined {
    const epoch = image.partitions[index]?.membership?.epoch
    const log = partitions[index]?.log
    if (epoch === undefined || log === undefined || this.#isListed(image, index)) return undefined
    return mayDeleteReplica(log.logEnd, epoch) ? epoch : undefined
  }

  async #remove(topic: LocalTopic, index: number): Promise<void> {
    topic.busy.add(index)
    try {
      await this.#logChanges.run(() => this.#removeIfProven(topic, index))
    } catch (error) {
      this.#logFailure('a moved replica could not be deleted; retrying', topic.image, index, error)
      return this.#reconcileLater(topic, index)
    }
    this.#reconcileAgain(topic, index)
  }

  /** Checks again before removing, because the log and the metadata may have changed while this was queued. */
  async #removeIfProven(topic: LocalTopic, index: number): Promise<void> {
    const epoch = this.#closed || topic.deleted ? undefined : this.#removalEpoch(topic, index)
    if (epoch === undefined) return
    const partition = topic.partitions[index]!
    topic.partitions[index] = undefined
    this.#ownerOf(topic.image)?.removePartition(index)
    partition.close()
    await this.#host.remove(partition.log.id, epoch)
  }

  /** Call after an open or a removal, during which the metadata may have changed. */
  #reconcileAgain(topic: LocalTopic, index: number): void {
    topic.busy.delete(index)
    const opening = this.#reconcile(topic, index)
    if (opening !== undefined) this.#whileOpening(topic, opening)
  }

  #reconcileLater(topic: LocalTopic, index: number): void {
    if (this.#closed) return
    this.#env.timers.after(RETRY_MS, () => this.#reconcileAgain(topic, index))
  }

  #open(topic: LocalTopic, index: number): Promise<void> {
    topic.busy.add(index)
    return this.#logChanges
      .run(() => this.#host.open(this.#specOf(topic, index)))
      .then((log) => this.#opened(topic, index, log))
      .catch((error: unknown) => this.#openFailed(topic, index, error))
  }

  #opened(topic: LocalTopic, index: number, log: ReplicatedLog): void {
    if (this.#closed) return
    const older = topic.image.isInternal ? undefined : this.#remoteLogOf?.(log)
    const partition = new Partition({
      topic: topic.image.name,
      topicId: topic.image.id,
      index,
      log,
      config: topic.config,
      activity: this.activity,
      traffic: topic.traffic,
      env: this.#env,
      rebuilds: this.#rebuilds,
      producerMemory: this.#producerMemory,
      ...this.#lookups,
      ...(older === undefined ? {} : { older }),
    })
    if (topic.deleted) {
      partition.close()
      return this.#drop(topic.image, index)
    }
    const missing = topic.missing?.get(index)
    if (missing !== undefined) partition.producers.sequences.adopt(missing)
    topic.missing?.delete(index)
    this.#host.configure(log.id, topic.logConfig)
    // Only a new topic can become a schedule topic, so a config change never has to do this.
    if (topic.config[SCHEDULE_TARGET_CONFIG] !== '') partition.schedules = this.#openSchedules?.(partition)
    topic.partitions[index] = partition
    this.#onConfigured?.(partition)
    this.#ownerOf(topic.image)?.addPartition(index, log)
    this.#reconcileAgain(topic, index)
  }

  #openFailed(topic: LocalTopic, index: number, error: unknown): void {
    if (this.#closed || topic.deleted) return
    this.#logFailure('a partition could not be opened; retrying', topic.image, index, error)
    this.#reconcileLater(topic, index)
  }

  #drop(image: TopicImage, index: number): void {
    const dropped = this.#logChanges.run(() => this.#host.drop(logIdOf(image, index)))
    dropped.catch((error: unknown) =>
      this.#logFailure('the log of a deleted partition could not be removed', image, index, error),
    )
  }

  #logFailure(message: string, { name }: TopicImage, partition: number, error: unknown): void {
    if (this.#closed) return
    this.#env.log.error(message, { topic: name, partition, error: stackOfError(error) })
  }

  /**
   * Builds the log's spec from the initial voters, not the current ones, with which new empty replicas could elect each
   * other (law R7).
   */
  #specOf({ image, logConfig }: LocalTopic, index: number): LogSpec {
    const { initial, epoch } = membershipOf(image.partitions[index]!)
    return {
      id: logIdOf(image, index),
      directory: partitionDirectoryName(image, index),
      config: logConfig,
      voters: initial,
      // Followers may learn of a commit late, with the next append.
      commitMayWait: true,
      ...(epoch === undefined ? {} : { recordedEpoch: epoch }),
    }
  }

  /** Whether the metadata assigns a replica to this node. Both the node id and the directory id must match (law R6). */
  #isListed({ partitions }: TopicImage, index: number): boolean {
    const self = { nodeId: this.#nodeId, directoryId: this.#host.directoryId }
    return hasVoter(replicaHoldersOf(membershipOf(partitions[index]!)), self)
  }
}
