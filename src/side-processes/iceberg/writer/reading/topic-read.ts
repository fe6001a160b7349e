// One read of a topic by the Iceberg writer: from the table's offsets up to the last stable offsets at the read's
// start. The caller takes the fetched batches in chunks of bounded size, and fetching pauses while it converts one.
//
// A cursor's `divergence` is set if the log no longer matches what was read before, which ends the read. `unfollow`
// stops the fetches of a partition.

import { assert } from '#foundation/base/assert.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { SessionFetchResult } from '#clients/client/consumer/fetch-session.ts'
import { Condition } from '#foundation/env/condition.ts'
import { Deadline } from '#foundation/env/retry.ts'
import type { TablePosition } from '../../table/checkpoint.ts'
import { type FetchedRange, PARTITION_BEGINNING, PartitionCursor } from './partition-cursor.ts'

export interface TopicReadOptions {
  readonly topic: { readonly name: string; readonly topicId: string; readonly partitionCount: number }
  readonly positions: ReadonlyMap<number, TablePosition>
  /** Fetched first. It rotates, so that a backlog in some partitions does not starve the others. */
  readonly firstPartition: number
  /** Fetching pauses while this many bytes wait to be taken or are being converted. */
  readonly chunkBytes: number
  /** The read ends when no partition has made progress for this long. */
  readonly stallMs: number
  /** If true, a partition is done after one response, which tells where its log starts. */
  readonly isProbe: boolean
}

export class TopicRead {
  readonly topic: string
  readonly cursors: readonly PartitionCursor[]
  readonly #cluster: Cluster
  readonly #options: TopicReadOptions
  readonly #unfollow: (cursor: PartitionCursor) => void
  readonly #unfinished: Set<PartitionCursor>
  readonly #changed = new Condition()
  readonly #stall: Deadline
  #ranges: FetchedRange[] = []
  /** Includes aborted batches, because the ranges keep the whole response in memory. */
  #bytes = 0
  /** True while the caller holds a chunk. */
  #isPaused = false
  #isEnded = false
  #failure: { readonly error: unknown } | undefined

  constructor(cluster: Cluster, options: TopicReadOptions, unfollow: (cursor: PartitionCursor) => void) {
    const { name: topic, topicId, partitionCount } = options.topic
    const { clock } = cluster.env
    this.topic = topic
    this.cursors = Array.from({ length: partitionCount }, (_, i) => {
      const partition = (options.firstPartition + i) % partitionCount
      const position = options.positions.get(partition) ?? PARTITION_BEGINNING
      return new PartitionCursor({ topic, topicId, partition }, position, clock.monotonicMs())
    })
    this.#cluster = cluster
    this.#options = options
    this.#unfollow = unfollow
    this.#unfinished = new Set(this.cursors)
    this.#stall = new Deadline(clock, options.stallMs)
  }

  /** The partitions that have not reached their end. */
  get unfinished(): readonly PartitionCursor[] {
    return [...this.#unfinished]
  }

  /** True if `next` has returned everything that it will. */
  get isOver(): boolean {
    return this.#ranges.length === 0 && (this.#isEnded || this.#unfinished.size === 0)
  }

  /** Returns the next chunk, which may be empty, and takes the previous one as released. */
  async next(): Promise<readonly FetchedRange[]> {
    assert(!this.isOver, 'the read is over')
    this.#isPaused = false
    this.#stall.restart()
    this.#changed.wake()
    const isReady = (): boolean => this.#isEnded || this.#unfinished.size === 0 || this.#isFull
    while (!isReady()) {
      await this.#changed.until(isReady, this.#stall.leftMs, this.#cluster.env)
      if (isReady() || !this.#stall.isExpired) continue
      if (this.#isReceiving) this.#stall.restart()
      else this.end()
    }
    const ranges = this.#ranges
    this.#ranges = []
    this.#bytes = 0
    this.#isPaused = true
    return ranges
  }

  /** Stops fetching. What has arrived can still be taken. */
  end(): void {
    this.#isEnded = true
    for (const cursor of this.#unfinished) this.#unfollow(cursor)
    this.#changed.wake()
  }

  /** Resolves when another fetch may be sent. */
  room(): Promise<void> {
    return this.#changed.until(() => this.#isEnded || !(this.#isPaused || this.#isFull))
  }

  take(cursor: PartitionCursor, fetched: SessionFetchResult, askedMs: number): void {
    const range = cursor.take(fetched, askedMs)
    if (cursor.divergence !== undefined) return this.end()
    const isDone = cursor.isDone || (this.#options.isProbe && cursor.hasAnswered)
    if (range !== undefined && this.#options.isProbe) {
      this.#ranges.push({ ...range, batches: [] })
    } else if (range !== undefined) {
      this.#ranges.push(range)
      this.#bytes += fetched.bytes.length
    }
    if (isDone) {
      this.#unfinished.delete(cursor)
      this.#unfollow(cursor)
    }
    if (isDone || range !== undefined) this.#stall.restart()
    this.#changed.wake()
  }

  outOfRange(cursor: PartitionCursor, leader: { readonly logStart: number; readonly epoch: number }): void {
    cursor.outOfRange(leader)
    if (cursor.divergence !== undefined) this.end()
  }

  fail(error: unknown): void {
    this.#failure ??= { error }
    this.end()
  }

  /** Throws if the read has ended because the cluster refused its fetches. */
  throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure.error
  }

  get #isFull(): boolean {
    return this.#bytes >= this.#options.chunkBytes
  }

  /** A large response on a slow network is progress, although nothing has been delivered yet. */
  get #isReceiving(): boolean {
    const leaders = new Set(
      this.unfinished.map(({ topic, partition }) => this.#cluster.leaderOf(topic, partition)?.node),
    )
    return [...leaders].some((node) => node !== undefined && this.#cluster.isReceivingFrom(node))
  }
}
