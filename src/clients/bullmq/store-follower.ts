// Feeds a cache with the records of one of a store's topics. It has the cache begin again if the topic was recreated, or
// has lost records that the cache has seen. `LogReader` tells that (decision 0236), however long the log is by now.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { leaderEpochAt } from '#foundation/records/batch-header.ts'
import { dataRecordsIn, type LogRecord } from '#foundation/records/read.ts'
import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster, NodeInfo } from '#clients/client/cluster.ts'
import { CONSUMER_DEFAULTS } from '#clients/client/consumer/consumer-options.ts'
import {
  EARLIEST_OFFSET_TIMESTAMP,
  groupByLeader,
  LATEST_OFFSET_TIMESTAMP,
  requestListOffsets,
  type TopicPartition,
} from '#clients/client/partition-offsets.ts'
import type { LogHistory } from '#clients/client/reader/log-history.ts'
import { type LogRead, LogReader } from '#clients/client/reader/log-reader.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'

export interface FollowingCache {
  apply(record: LogRecord): void
  /** Forgets all records. */
  clear(): void
  /** The cache skips all but this many of the newest unread offsets. Default: it skips none. */
  readonly offsetsMax?: number
}

/** The leader of one topic id in one epoch. It refuses the fetches of a position that it has not checked. */
interface Source {
  readonly node: NodeInfo
  readonly epoch: number
  readonly topicId: string
}

export class StoreFollower {
  readonly #cluster: Cluster
  readonly #place: TopicPartition
  readonly #cache: FollowingCache
  readonly #reader: LogReader
  #offset = 0
  /** The leader epoch of the last batch that was read. */
  #lastEpoch: number | undefined
  #history: LogHistory | undefined
  /** In whose log the position is valid. */
  #checkedAt: Source | undefined

  constructor(cluster: Cluster, topic: string, cache: FollowingCache) {
    this.#cluster = cluster
    this.#place = { topic, partition: 0 }
    this.#cache = cache
    this.#reader = new LogReader(cluster)
  }

  /**
   * Resolves once the cache has every record that was acknowledged before this call. That usually takes one round trip.
   * Calls must not overlap. Throws KafkaError, RequestError, BadBatchError.
   */
  catchUp(): Promise<void> {
    const cluster = this.#cluster
    const { topic, partition } = this.#place
    return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async (progressed) => {
      const [node] = (await groupByLeader(cluster, [this.#place])).keys()
      const info = cluster.topic(topic)
      if (info === undefined) throw this.#errorOf(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      const source = { node: node!, epoch: info.partitions[partition]!.leaderEpoch, topicId: info.topicId }
      try {
        await this.#check(source)
        await this.#readToEnd(source, progressed)
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
        if (error.code === ErrorCode.UNKNOWN_LEADER_EPOCH) cluster.forgetLeader(topic, partition)
        await cluster.refresh([topic])
        throw error
      }
    })
  }

  async #check(source: Source): Promise<void> {
    const { topicId, epoch } = this.#checkedAt ?? {}
    if (topicId === source.topicId && epoch === source.epoch) return
    const { history, changes } = await this.#reader.check(
      { ...this.#place, topicId, offset: this.#offset, history: this.#history, lastEpoch: this.#lastEpoch },
      { topicId: source.topicId, leader: source, replicasOf: () => [] },
    )
    if (changes.length > 0) this.#restart()
    this.#history = history
    this.#checkedAt = source
  }

  async #readToEnd(source: Source, progressed: () => void): Promise<void> {
    // Only ListOffsets confirms the leadership, and only a fetch names the topic's id.
    const [end, first] = await Promise.all([this.#listOffset(source, LATEST_OFFSET_TIMESTAMP), this.#read(source, 0)])
    const floor = end - (this.#cache.offsetsMax ?? Infinity)
    if (end < this.#offset) this.#restart()
    else if (this.#offset >= floor) await this.#take(source, first)
    this.#offset = Math.max(this.#offset, floor)
    while (this.#offset < end) {
      const from = this.#offset
      // The wait gives the broker time to read from tiered storage.
      await this.#take(source, await this.#read(source, CONSUMER_DEFAULTS.fetchWaitMs))
      if (this.#offset === from) throw this.#errorOf(ErrorCode.REQUEST_TIMED_OUT)
      progressed()
    }
  }

  async #read({ node, epoch, topicId }: Source, fetchWaitMs: number): Promise<LogRead> {
    const wanted = { ...this.#place, offset: this.#offset, topicId, leaderEpoch: epoch }
    const limits = { ...CONSUMER_DEFAULTS, fetchWaitMs, isolation: 'read_uncommitted' } as const
    const read = (await this.#reader.read({ node, lane: 'main' }, [wanted], limits))[0]!
    if (read.kind === 'refused') throw this.#errorOf(read.errorCode)
    if (read.kind === 'late') throw this.#errorOf(ErrorCode.REQUEST_TIMED_OUT)
    return read
  }

  async #take(source: Source, read: LogRead): Promise<void> {
    if (read.kind !== 'batches') {
      // Retention has deleted the next records.
      this.#offset = Math.max(this.#offset, await this.#listOffset(source, EARLIEST_OFFSET_TIMESTAMP))
      return
    }
    for (const batch of read.batches) {
      for (const record of dataRecordsIn(batch)) {
        if (record.offset < this.#offset) continue
        this.#cache.apply(record)
        this.#offset = record.offset + 1
      }
      this.#lastEpoch = leaderEpochAt(batch, 0)
    }
    this.#offset = read.next ?? this.#offset
  }

  async #listOffset({ node }: Source, timestamp: number): Promise<number> {
    const [found] = await requestListOffsets(this.#cluster, node, [{ ...this.#place, timestamp }])
    throwIfError(found?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `offset of ${this.#place.topic}-0`)
    return found!.offset
  }

  #restart(): void {
    this.#offset = 0
    this.#lastEpoch = undefined
    this.#cache.clear()
  }

  #errorOf(code: number): KafkaError {
    return new KafkaError(code, `fetch of ${this.#place.topic}-0 at offset ${this.#offset}`)
  }
}
