// The record path of a link: the backup's reader fetches from the source's leaders while the restore's sender writes to the destination's.

import { ClusterFollower } from '../../backup/cluster-follower.ts'
import { Waiting } from '../../backup/waiting.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { BrokerConnection } from '../../client/connection.ts'
import type { FetchedPlace } from '../../client/fetch-session.ts'
import { QuietLog } from '../../env/quiet-log.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { ResponseOf } from '../../protocol/message.ts'
import { writeLinked } from '../../protocol/messages/link.ts'
import { RecordSender, type CutWrites } from '../../restore/record-sender.ts'
import type { LinkOptions } from '../link-types.ts'
import type { PartitionCopy } from './partition-copy.ts'
import type { TopicCopy } from './topic-copy.ts'

const MIB = 1024 * 1024
/** Fetching pauses above this. Each broker of the source may add one response. */
const QUEUED_BYTES_MAX = 32 * MIB
const FETCH_BYTES_MAX = 8 * MIB
const PARTITION_BYTES = 2 * MIB
const FETCH_WAIT_MS = 100
const LOG_INTERVAL_MS = 60_000
/** An election takes less. */
const FAILING_MS = 10_000

type Result = ResponseOf<typeof writeLinked>['results'][number]

interface CopierEvents {
  /** Something must be stored in the destination's metadata soon. */
  reportDue(): void
  /** An error that no retry can fix. */
  failed(error: unknown): void
}

export class RecordCopier {
  /** By name. */
  readonly topics = new Map<string, TopicCopy>()
  readonly copied = { bytes: 0, records: 0 }
  readonly #options: LinkOptions
  readonly #events: CopierEvents
  readonly #follower: ClusterFollower<PartitionCopy>
  readonly #sender: RecordSender<PartitionCopy, Result>
  readonly #quietLog: QuietLog
  readonly #room = new Waiting()
  readonly #failingSinceMs = new WeakMap<PartitionCopy, number>()
  #queuedBytes = 0
  /** Monotonic: when the rate limit has paid for all that was fetched. */
  #paidUntilMs = -Infinity
  #isClosed = false

  constructor(options: LinkOptions, events: CopierEvents) {
    const { source, destination, log, bytesPerSecondMax = Infinity } = options
    const failed = (error: unknown): void => events.failed(error)
    const fetchBytesMax = Math.ceil(Math.min(FETCH_BYTES_MAX, bytesPerSecondMax / 4))
    this.#options = options
    this.#events = events
    this.#quietLog = new QuietLog({ clock: source.env.clock, log, intervalMs: LOG_INTERVAL_MS })
    this.#follower = new ClusterFollower<PartitionCopy>({
      ...{ job: 'link', cluster: source, log, fetchTimeoutMs: Infinity, failed },
      limits: {
        fetchWaitMs: FETCH_WAIT_MS,
        fetchBytesMin: Math.ceil(fetchBytesMax / 16),
        fetchBytesMax,
        partitionBytesMax: PARTITION_BYTES,
      },
      room: () => this.#untilRoom(),
      take: (partition, fetched, askedMs) => this.#take(partition, fetched, askedMs),
      outOfRange: (partition, leader) => {
        const isDecided = partition.cursor.outOfRange(leader, this.#nowMs)
        this.wake(partition)
        return isDecided
      },
      unauthorized: (topic) =>
        this.waitFor(topic, "the link's user lacks the Read ACL on the topic in the source"),
    })
    this.#sender = new RecordSender<PartitionCopy, Result>({
      ...{ cluster: destination, partitionBytes: 2 * PARTITION_BYTES, failed, request: write },
      settle: (partition, _cut, result) => this.#settle(partition, result),
    })
  }

  get partitions(): PartitionCopy[] {
    return [...this.topics.values()].flatMap(({ partitions }) => partitions)
  }

  /** Starts to copy the topic, or its new partitions. */
  copy(topic: TopicCopy, partitionCount: number): void {
    if (topic.isDropped || this.#isClosed) return
    this.topics.set(topic.link.name, topic)
    for (const partition of topic.growTo(partitionCount)) this.wake(partition)
  }

  drop(topic: TopicCopy): void {
    if (topic.isDropped) return
    topic.isDropped = true
    this.topics.delete(topic.link.name)
    for (const partition of topic.partitions) {
      this.#follower.remove(partition)
      this.#queuedBytes -= partition.queue.bytes
    }
    this.#room.wake()
  }

  stop(partition: PartitionCopy, reason: string): void {
    if (partition.isStopped) return
    partition.stop(reason)
    this.#follower.remove(partition)
    this.#options.log.error('a partition is no longer copied', {
      partition: partition.name,
      reason: partition.state.stopped,
    })
    this.#events.reportDue()
  }

  /** The reason is shown until a fetch succeeds. */
  waitFor(topic: string, reason: string): void {
    for (const partition of this.topics.get(topic)?.partitions ?? []) partition.waitingFor = reason
    this.#quietLog.warn("a topic of the source can't be read", { topic, reason })
  }

  /** Takes the partition's next step. */
  wake(partition: PartitionCopy): void {
    const { cursor, queue } = partition
    if (cursor.problem !== undefined) this.stop(partition, cursor.problem)
    if (queue.isBlocked) this.#events.reportDue()
    this.#sender.wake(partition)
  }

  close(): void {
    this.#isClosed = true
    this.#follower.close()
    this.#sender.close()
    this.#room.wake()
  }

  get #nowMs(): number {
    return this.#options.source.env.clock.monotonicMs()
  }

  async #untilRoom(): Promise<void> {
    await this.#room.until(() => this.#isClosed || this.#queuedBytes < QUEUED_BYTES_MAX)
    const debtMs = this.#paidUntilMs - this.#nowMs
    if (debtMs > 0) await this.#room.until(() => this.#isClosed, debtMs, this.#options.source.env)
  }

  #take(partition: PartitionCopy, fetched: FetchedPlace, askedMs: number): void {
    const { bytesPerSecondMax = Infinity } = this.#options
    const costMs = (1000 * fetched.bytes.length) / bytesPerSecondMax
    this.#paidUntilMs = Math.max(this.#paidUntilMs, this.#nowMs - FETCH_WAIT_MS) + costMs
    const before = partition.queue.bytes
    partition.take(fetched, askedMs)
    this.#queuedBytes += partition.queue.bytes - before
    this.wake(partition)
  }

  #settle(partition: PartitionCopy, result: Result | undefined): boolean {
    if (partition.owner.isDropped) return true
    if (result?.errorCode !== ErrorCode.NONE) return this.#refused(partition, result)
    this.#failingSinceMs.delete(partition)
    if (!partition.isOpen) {
      partition.open(result.end)
      if (!partition.isStopped) this.#follower.add(partition)
    }
    // Only after the destination has lost metadata can two processes hold one generation.
    if (result.end > partition.queue.next) {
      this.drop(partition.owner)
      return true
    }
    const before = partition.queue.bytes
    const { bytes, records } = partition.commit(result)
    this.copied.bytes += bytes
    this.copied.records += records
    this.#queuedBytes += partition.queue.bytes - before
    this.#room.wake()
    this.wake(partition)
    return true
  }

  #refused(partition: PartitionCopy, result: Result | undefined): boolean {
    const code = result?.errorCode ?? ErrorCode.REQUEST_TIMED_OUT
    // Out of range: the destination has accepted a loss. The next generation continues at its new log end.
    if (code === ErrorCode.FENCED_STATE_EPOCH || code === ErrorCode.OFFSET_OUT_OF_RANGE) {
      this.drop(partition.owner)
      return true
    }
    const error = new KafkaError(code, `write to ${partition.name}`, result?.errorMessage)
    const sinceMs = this.#failingSinceMs.get(partition) ?? this.#nowMs
    this.#failingSinceMs.set(partition, sinceMs)
    if (!error.retriable) this.#events.failed(error)
    else if (this.#nowMs - sinceMs >= FAILING_MS) {
      this.#quietLog.warn('the link is waiting for the destination', { reason: error.message })
    }
    return false
  }
}

async function write(
  connection: BrokerConnection,
  sent: CutWrites<PartitionCopy>,
): Promise<readonly Result[]> {
  const writes = sent.map(([{ owner, partition, sourceLogStart }, { from, parts }]) => ({
    topicId: owner.link.topicId,
    generation: owner.link.generation,
    partition,
    at: from,
    logStart: sourceLogStart,
    records: parts.length === 0 ? null : parts,
  }))
  return (await connection.request(writeLinked, () => ({ writes }))).results
}
