// Copies a cluster link's records: fetches from the source's partition leaders and writes to the destination's, reusing
// the backup and restore code. Batches wait in a queue for each partition. Three memory limits apply, so that a blocked
// partition does not starve the others:
// - Queued bytes are ready to be written.
// - Parked bytes belong to partitions whose writes fail.
// - Held bytes wait at a commit gate.
//
// This process copies only the topics that it has claimed. Dropping a topic discards its queues, and topic discovery
// may then claim it again.

import { ClusterFollower } from '#side-processes/cluster-reader/cluster-follower.ts'
import { Condition } from '#foundation/env/condition.ts'
import { assert } from '#foundation/base/assert.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import type { SessionFetchResult } from '#clients/client/consumer/fetch-session.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { writeLinkedApi } from '#foundation/protocol/messages/link.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { RecordSender, type PartitionWrites } from '#side-processes/restore/record-sender.ts'
import type { LinkOptions } from '../link-types.ts'
import type { PartitionCopyState } from './partition-copy.ts'
import { PartitionHealth } from './partition-health.ts'
import { hasDeleteHorizon } from './source-batches.ts'
import type { TopicCopyState } from './topic-copy.ts'
import { AdaptiveRequestSize } from './adaptive-request-size.ts'

const MIB = 1024 * 1024
/** Fetching pauses above this many queued bytes. Each source broker may still add one response. */
const QUEUED_BYTES_MAX = 32 * MIB
/**
 * A separate limit for the bytes queued in partitions that the destination currently rejects. Fetching pauses above it.
 */
const PARKED_BYTES_MAX = 256 * MIB
/**
 * A separate limit for the bytes that wait at commit gates. Fetching pauses above it, until a gate is released or
 * opened.
 */
const HELD_BYTES_MAX = 128 * MIB
const FETCH_BYTES_MAX = 8 * MIB
/**
 * A copied tombstone keeps the source's delete horizon, so it may expire soon after it arrives. A backup of the
 * destination assumes that tombstones stay for half of `delete.retention.ms` (decision 0124).
 */
const LATE_TOMBSTONES =
  'the link is copying tombstones that expire soon, so lagging consumers and backups of the destination may miss them: ' +
  'start such a backup with --new-base once the link has caught up'
const PARTITION_BYTES = 2 * MIB
const FETCH_WAIT_MS = 100
const LOG_INTERVAL_MS = 60_000
/** The delay before retrying a write that the destination rejected with a non-retriable error. */
const REFUSED_RETRY_MS = 5_000

type Result = ResponseOf<typeof writeLinkedApi>['results'][number]

interface CopierEvents {
  /** Called when progress must be stored in the destination's metadata soon. */
  reportDue(): void
  /** An error that no retry can fix. */
  failed(error: unknown): void
}

const queuedBytesOf = (partitions: readonly PartitionCopyState[]): number =>
  partitions.reduce((sum, { queue }) => sum + queue.bytes, 0)

export class RecordCopier {
  readonly topics = new Map<string, TopicCopyState>()
  readonly copied = { bytes: 0, records: 0 }
  /** Whether the commit gate of a newly opened partition is closed. */
  gatesNewPartitions = false
  readonly heldBytesMax: number
  readonly #options: LinkOptions
  readonly #events: CopierEvents
  readonly #follower: ClusterFollower<PartitionCopyState>
  readonly #sender: RecordSender<PartitionCopyState, Result>
  readonly #quietLog: QuietLog
  readonly #queueSpace = new Condition()
  readonly #health: PartitionHealth
  readonly #fetchSize: AdaptiveRequestSize
  readonly #writeSize = new AdaptiveRequestSize(2 * PARTITION_BYTES)
  /** Partitions that are not fetched until the destination takes a write again. */
  readonly #parked = new Set<PartitionCopyState>()
  /** Partitions that are not fetched because they are ahead of the others, and hold too much at their gates. */
  readonly #paused = new Set<PartitionCopyState>()
  /** The partitions whose gates may hold batches back. */
  readonly #holding = new Set<PartitionCopyState>()
  /** The bytes queued in all partitions, except those in `#parked`. */
  #queuedBytes = 0
  /** Requests in flight that carry records of partitions whose last write succeeded. */
  #writes = 0
  /** Fetching pauses until this monotonic time to stay within the rate limit. */
  #throttledUntilMs = -Infinity
  #isClosed = false

  constructor(options: LinkOptions, events: CopierEvents) {
    const { source, destination, log, bytesPerSecondMax = Infinity } = options
    const failed = (error: unknown): void => events.failed(error)
    const fetchBytesMax = Math.ceil(Math.min(FETCH_BYTES_MAX, bytesPerSecondMax / 4))
    const fetchSize = new AdaptiveRequestSize(fetchBytesMax)
    const writeSize = this.#writeSize
    this.#fetchSize = fetchSize
    this.#health = new PartitionHealth(options)
    this.#options = options
    this.heldBytesMax = options.heldBytesMax ?? HELD_BYTES_MAX
    this.#events = events
    this.#quietLog = new QuietLog({ clock: source.env.clock, log, intervalMs: LOG_INTERVAL_MS })
    this.#follower = new ClusterFollower<PartitionCopyState>({
      job: 'link',
      cluster: source,
      log,
      mayReadFollower: ({ owner }) => !owner.mayBeCompacted,
      fetchTimeoutMs: Infinity,
      failed,
      limits: {
        fetchWaitMs: FETCH_WAIT_MS,
        get fetchBytesMin(): number {
          return Math.ceil(fetchSize.bytes / 16)
        },
        get fetchBytesMax(): number {
          return fetchSize.bytes
        },
        partitionBytesMax: PARTITION_BYTES,
      },
      reportsReconnects: true,
      unassigned: ({ cursor }) => cursor.onUnassigned(),
      room: () => this.#untilQueueSpace(),
      take: (partition, fetched, askedMs) => this.#take(partition, fetched, askedMs),
      outOfRange: (partition, leader) => {
        const isDecided = partition.cursor.outOfRange(leader, this.#nowMs)
        this.wake(partition)
        return isDecided
      },
      unauthorized: (topic) => this.waitFor(topic, "the link's user lacks the Read ACL on the topic in the source"),
    })
    this.#sender = new RecordSender<PartitionCopyState, Result>({
      cluster: destination,
      get partitionBytes(): number {
        return writeSize.bytes
      },
      failed,
      request: (connection, sent) => this.#write(connection, sent),
      settle: (partition, _cut, result) => this.#settle(partition, result),
    })
  }

  get partitions(): PartitionCopyState[] {
    return [...this.topics.values()].flatMap(({ partitions }) => partitions)
  }

  /** Whether records are on their way to the destination, or are arriving slowly from the source. */
  get isTransferring(): boolean {
    return this.#writes > 0 || this.#follower.isReceivingSlowly
  }

  /** The bytes that wait at commit gates, except in `#parked`. */
  get heldBytes(): number {
    let bytes = 0
    for (const partition of this.#holding) {
      if (partition.owner.isDropped || !partition.gate.isHolding) this.#holding.delete(partition)
      else if (!this.#parked.has(partition)) bytes += partition.gate.heldBytes
    }
    return bytes
  }

  /** To be called after the partition's gate has let batches through. */
  released(partition: PartitionCopyState): void {
    this.#queueSpace.wake()
    this.wake(partition)
  }

  /** Stops fetching the partitions in `ahead`, and resumes the others. */
  pauseOnly(ahead: ReadonlySet<PartitionCopyState>): void {
    for (const partition of this.#paused) {
      if (ahead.has(partition)) continue
      this.#paused.delete(partition)
      if (this.#isFetched(partition)) this.#follower.add(partition)
    }
    for (const partition of ahead) {
      this.#paused.add(partition)
      this.#follower.remove(partition)
    }
  }

  /**
   * To be called about every second. Notes which partitions can't be read or written, and keeps them from holding back
   * the others.
   */
  checkPartitions(): void {
    const nowMs = this.#nowMs
    this.#limitParked()
    const isThrottled = !this.#hasQueueSpace || this.#throttledUntilMs > nowMs
    for (const partition of this.partitions) {
      const before = partition.delay
      if (this.#health.isWriteFailing(partition, nowMs)) this.#park(partition)
      partition.unwritable = this.#health.whyUnwritable(partition, nowMs)
      const isFetched = this.#isFetched(partition)
      const unreadable = this.#health.whyUnreadable(partition, { nowMs, isFetched, isThrottled })
      partition.waitingFor ??= unreadable
      const reason = partition.delay
      if (reason !== before) this.#events.reportDue()
      if (reason !== undefined && before === undefined)
        this.#quietLog.warn('a partition is not being copied', { partition: partition.name, reason })
      this.#sender.wake(partition)
    }
  }

  copy(topic: TopicCopyState, partitionCount: number): void {
    if (topic.isDropped || this.#isClosed) return
    assert((this.topics.get(topic.link.name) ?? topic) === topic, 'a link copies a topic under two generations')
    this.topics.set(topic.link.name, topic)
    for (const partition of topic.growTo(partitionCount)) this.wake(partition)
  }

  drop(topic: TopicCopyState): void {
    if (topic.isDropped) return
    topic.isDropped = true
    this.topics.delete(topic.link.name)
    for (const partition of topic.partitions) {
      this.#follower.remove(partition)
      if (!this.#parked.delete(partition)) this.#queuedBytes -= partition.queue.bytes
    }
    assert(this.#queuedBytes >= 0, 'a link has released more bytes than it queued')
    this.#queueSpace.wake()
  }

  stop(partition: PartitionCopyState, reason: string): void {
    if (partition.isStopped) return
    partition.stop(reason)
    this.#follower.remove(partition)
    this.#options.log.error('a partition is no longer copied', {
      partition: partition.name,
      reason: partition.state.stopped,
    })
    this.#events.reportDue()
  }

  /** Marks the topic's partitions as unreadable. The reason is shown until a fetch succeeds. */
  waitFor(topic: string, reason: string): void {
    for (const partition of this.topics.get(topic)?.partitions ?? []) partition.waitingFor = reason
    this.#quietLog.warn("a topic of the source can't be read", { topic, reason })
  }

  /** Advances the partition: stops it on a problem, requests a report if it is blocked, and wakes the sender. */
  wake(partition: PartitionCopyState): void {
    const { cursor, queue } = partition
    if (cursor.problem !== undefined) this.stop(partition, cursor.problem)
    if (queue.isBlocked) this.#events.reportDue()
    this.#sender.wake(partition)
  }

  close(): void {
    this.#isClosed = true
    this.#follower.close()
    this.#sender.close()
    this.#queueSpace.wake()
  }

  get #nowMs(): number {
    return this.#options.source.env.clock.monotonicMs()
  }

  get #hasQueueSpace(): boolean {
    const { heldBytes } = this
    return this.#queuedBytes - heldBytes < QUEUED_BYTES_MAX && heldBytes < this.heldBytesMax && !this.#isParkedFull
  }

  #isFetched(partition: PartitionCopyState): boolean {
    const { isOpen, isStopped, owner } = partition
    return isOpen && !isStopped && !owner.isDropped && !this.#parked.has(partition) && !this.#paused.has(partition)
  }

  get #isParkedFull(): boolean {
    return queuedBytesOf([...this.#parked]) > (this.#options.parkedBytesMax ?? PARKED_BYTES_MAX)
  }

  async #untilQueueSpace(): Promise<void> {
    await this.#queueSpace.until(() => this.#isClosed || this.#hasQueueSpace)
    const debtMs = this.#throttledUntilMs - this.#nowMs
    if (debtMs > 0) await this.#queueSpace.until(() => this.#isClosed, debtMs, this.#options.source.env)
  }

  #take(partition: PartitionCopyState, fetched: SessionFetchResult, askedMs: number): void {
    const { bytesPerSecondMax = Infinity } = this.#options
    const costMs = (1000 * fetched.bytes.length) / bytesPerSecondMax
    this.#throttledUntilMs = Math.max(this.#throttledUntilMs, this.#nowMs - FETCH_WAIT_MS) + costMs
    const before = partition.queue.bytes
    this.#fetchSize.observe(fetched.bytes.length, askedMs, this.#nowMs)
    const isLate = partition.behindMs > partition.owner.deleteRetentionMs / 2
    try {
      partition.take(fetched, askedMs)
    } catch (error) {
      if (error instanceof BadBatchError) partition.waitingFor = `in the source, ${error.message}`
      throw error
    }
    if (isLate && hasDeleteHorizon(fetched.bytes)) this.#quietLog.warn(LATE_TOMBSTONES, { partition: partition.name })
    this.#queuedBytes += partition.queue.bytes - before
    if (partition.gate.isHolding) this.#holding.add(partition)
    this.wake(partition)
  }

  #park(partition: PartitionCopyState): void {
    if (!partition.isOpen || this.#parked.has(partition)) return
    this.#parked.add(partition)
    this.#follower.remove(partition)
    this.#queuedBytes -= partition.queue.bytes
    this.#queueSpace.wake()
  }

  #resume(partition: PartitionCopyState): void {
    if (!this.#parked.delete(partition)) return
    this.#queuedBytes += partition.queue.bytes
    if (this.#isFetched(partition)) this.#follower.add(partition)
  }

  /**
   * Limits the memory held by unwritable partitions by dropping the topic that holds the most. That discards its
   * queues; after the topic is claimed again, a partition is fetched only once its destination leader responds.
   */
  #limitParked(): void {
    if (!this.#isParkedFull) return
    // Consider only partitions already reported as unwritable, which means they have failed for longer than an
    // election.
    const stuck = [...this.#parked].filter(({ unwritable }) => unwritable !== undefined)
    const [largest] = [...Map.groupBy(stuck, ({ owner }) => owner)].toSorted(
      ([, a], [, b]) => queuedBytesOf(b) - queuedBytesOf(a),
    )
    if (largest !== undefined) this.drop(largest[0])
  }

  async #write(connection: BrokerConnection, sent: PartitionWrites<PartitionCopyState>): Promise<readonly Result[]> {
    const weight = Number(sent.some(([partition, { parts }]) => parts.length > 0 && !this.#parked.has(partition)))
    this.#writes += weight
    const sentMs = this.#nowMs
    const bytes = sent.flatMap(([, { parts }]) => parts).reduce((sum, { length }) => sum + length, 0)
    const results = await write(connection, sent).finally(() => (this.#writes -= weight))
    this.#writeSize.observe(bytes, sentMs, this.#nowMs)
    return results
  }

  #settle(partition: PartitionCopyState, result: Result | undefined): boolean {
    if (partition.owner.isDropped) return true
    if (result?.errorCode !== ErrorCode.NONE) return this.#refused(partition, result)
    this.#health.written(partition)
    partition.unwritable = undefined
    this.#resume(partition)
    if (!partition.isOpen) {
      partition.open(result.end, this.gatesNewPartitions)
      if (!partition.isStopped) this.#follower.add(partition)
    }
    // If the destination's log is longer than what we fetched, another process wrote to it (possible after metadata
    // loss), so start over.
    if (result.end > partition.queue.next) {
      this.drop(partition.owner)
      return true
    }
    const before = partition.queue.bytes
    const { bytes, records } = partition.commit(result)
    this.copied.bytes += bytes
    this.copied.records += records
    this.#queuedBytes += partition.queue.bytes - before
    this.#queueSpace.wake()
    this.wake(partition)
    return true
  }

  #refused(partition: PartitionCopyState, result: Result | undefined): boolean {
    const code = result?.errorCode ?? ErrorCode.REQUEST_TIMED_OUT
    // Drop the topic if it was fenced, or if the destination lost data (OFFSET_OUT_OF_RANGE). Claiming it again resumes
    // at the new log end.
    if (code === ErrorCode.FENCED_STATE_EPOCH || code === ErrorCode.OFFSET_OUT_OF_RANGE) {
      this.drop(partition.owner)
      return true
    }
    const error = new KafkaError(code, `write to ${partition.name}`, result?.errorMessage)
    if (code === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) this.#events.failed(error)
    if (!error.retriable) partition.retryAtMs = this.#nowMs + REFUSED_RETRY_MS
    this.#health.refused(partition, `${error.error}: ${result?.errorMessage ?? errorMessage(code)}`, this.#nowMs)
    return false
  }
}

async function write(
  connection: BrokerConnection,
  sent: PartitionWrites<PartitionCopyState>,
): Promise<readonly Result[]> {
  const writes = sent.map(([{ owner, partition, logStartToCopy }, { from, parts }]) => ({
    topicId: owner.link.topicId,
    generation: owner.link.generation,
    partition,
    at: from,
    logStart: logStartToCopy,
    records: parts.length === 0 ? null : parts,
  }))
  return (await connection.request(writeLinkedApi, () => ({ writes }))).results
}
