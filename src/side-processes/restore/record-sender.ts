// Sends copied batches to the leaders of their partitions, for a restore or a cluster link. Each node gets a few
// requests at a time, each on its own connection (`lane`) and for many partitions. A partition has one write in flight,
// which the code calls a `cut`.

import { isTransient, KafkaError, RequestError } from '#clients/client/client-error.ts'
import type { Cluster, NodeInfo, ConnectionPoolKey } from '#clients/client/cluster.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import { watchLeaders } from '#clients/client/leader-watch.ts'
import type { TopicPartition } from '#clients/client/partition-offsets.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { BatchesToWrite } from './batch-write-builder.ts'

const REQUESTS_AT_ONCE = 3
const REQUEST_BYTES = 8 * 1024 * 1024
const RETRY_MS = 200
/** After this long without a response, the sender checks whether the leaders have moved. */
const RESPONSE_MS = 1_000

export interface SendablePartition extends TopicPartition {
  /** True if the partition has something to send. */
  readonly isReady: boolean
  /** The batches that follow the log's end. Throws DamagedPiece if they are truncated or overlap. */
  nextWrite(bytesMax: number): BatchesToWrite
}

export type PartitionWrites<P> = readonly (readonly [P, BatchesToWrite])[]

export interface RecordSenderOptions<P, Result> {
  readonly cluster: Cluster
  /** The approximate size of one write. */
  readonly partitionBytes: number
  /** Sends one request. Returns the results in the order of `sent`. */
  request(connection: BrokerConnection, sent: PartitionWrites<P>): Promise<readonly (Result | undefined)[]>
  /**
   * Handles a write's result, which is undefined if the request failed. Return false to retry after a pause and a
   * metadata refresh.
   */
  settle(partition: P, cut: BatchesToWrite, result: Result | undefined): boolean
  /** Called when a node does not know the partition's topic, perhaps only temporarily. */
  missing?(partition: P): void
  /** Called when the metadata shows no leader for the partition. */
  leaderless?(partition: P): void
  /**
   * Called with an error that no retry can fix. If `partition` is given, only that partition is affected; it pauses
   * until the next `wake`.
   */
  failed(error: unknown, partition?: P): void
}

class NextRequest<P extends SendablePartition> {
  readonly node: NodeInfo
  readonly sent: (readonly [P, BatchesToWrite])[] = []
  #bytes = 0
  #isFull = false

  constructor(node: NodeInfo) {
    this.node = node
  }

  /** Adds the partition's next write if it fits in the request. Throws DamagedPiece. */
  add(partition: P, bytesMax: number): void {
    if (this.#isFull) return
    const cut = partition.nextWrite(bytesMax)
    const bytes = cut.parts.reduce((sum, { length }) => sum + length, 0)
    // The first write is always accepted, because a single batch may be as large as a whole request.
    this.#isFull = this.#bytes > 0 && this.#bytes + bytes > REQUEST_BYTES
    if (this.#isFull) return
    this.#bytes += bytes
    this.sent.push([partition, cut])
  }
}

interface NodeLanes {
  readonly free: ConnectionPoolKey[]
}

export class RecordSender<P extends SendablePartition, Result> {
  readonly #host: RecordSenderOptions<P, Result>
  /** Partitions that have something to send and no write in flight. */
  readonly #ready = new Set<P>()
  readonly #inFlight = new Set<P>()
  readonly #lanes = new Map<number, NodeLanes>()
  #isRefreshing = false
  #isPumping = false
  #isClosed = false

  constructor(host: RecordSenderOptions<P, Result>) {
    this.#host = host
  }

  /** Schedules the partition if it has something to send. */
  wake(partition: P): void {
    if (partition.isReady && !this.#inFlight.has(partition)) {
      this.#ready.add(partition)
      this.#pumpSoon()
    }
  }

  close(): void {
    this.#isClosed = true
    this.#ready.clear()
    for (const { free } of this.#lanes.values()) {
      for (const lane of free) this.#host.cluster.closeLane(lane)
    }
  }

  /** Defers sending, so that partitions woken in the same event loop turn share a request. */
  #pumpSoon(): void {
    if (this.#isPumping) return
    this.#isPumping = true
    this.#host.cluster.env.timers.after(0, () => {
      this.#isPumping = false
      if (!this.#isClosed) this.#pump()
    })
  }

  #pump(): void {
    const { cluster } = this.#host
    const requests = new Map<number, NextRequest<P>>()
    const leaderless = new Set<string>()
    for (const partition of this.#ready) {
      if (!partition.isReady) {
        this.#ready.delete(partition)
        continue
      }
      const leader = cluster.leaderOf(partition.topic, partition.partition)
      if (leader === undefined) {
        leaderless.add(partition.topic)
        continue
      }
      const { node } = leader
      if (this.#lanesOf(node).free.length === 0) continue
      const request = requests.getOrInsertComputed(node.id, () => new NextRequest<P>(node))
      try {
        request.add(partition, this.#host.partitionBytes)
      } catch (error) {
        this.#ready.delete(partition)
        this.#host.failed(error, partition)
        if (this.#isClosed) return
      }
    }
    for (const { node, sent } of requests.values()) if (sent.length > 0) void this.#send(node, sent)
    if (leaderless.size > 0) this.#refreshLeaders([...leaderless])
  }

  async #send(node: NodeInfo, sent: PartitionWrites<P>): Promise<void> {
    const { cluster } = this.#host
    const lanes = this.#lanesOf(node)
    const lane = lanes.free.pop()!
    for (const [partition] of sent) {
      this.#ready.delete(partition)
      this.#inFlight.add(partition)
    }
    // Schedule another request, because more partitions may be ready for the same node.
    if (this.#ready.size > 0) this.#pumpSoon()
    let results: readonly (Result | undefined)[] = []
    try {
      results = await this.#request(node, lane, sent)
    } catch (error) {
      if (!this.#isClosed && !isTransient(error)) this.#host.failed(error)
      cluster.closeLane(lane)
    }
    if (this.#isClosed) return cluster.closeLane(lane)
    lanes.free.push(lane)
    const failed = sent.filter(([partition, cut], i) => {
      const isSettled = this.#host.settle(partition, cut, results[i])
      if (isSettled) this.#endWrite(partition)
      return !isSettled
    })
    this.#pumpSoon()
    if (failed.length > 0) {
      await sleepFor(cluster.env.timers, RETRY_MS)
      await this.#refresh([...new Set(failed.map(([{ topic }]) => topic))])
    }
    for (const [partition] of failed) this.#endWrite(partition)
  }

  /** Fails as soon as leadership has moved, so that a frozen leader does not cost the whole request timeout. */
  async #request(
    node: NodeInfo,
    lane: ConnectionPoolKey,
    sent: PartitionWrites<P>,
  ): Promise<readonly (Result | undefined)[]> {
    const { cluster } = this.#host
    const { promise: moved, reject } = Promise.withResolvers<never>()
    const unwatch = watchLeaders(cluster, node, {
      waiting: () => sent.map(([partition]) => partition),
      moved: () => reject(new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'write')),
      answerMs: RESPONSE_MS,
    })
    const response = cluster.connectionTo(node, lane).then((connection) => this.#host.request(connection, sent))
    return Promise.race([response, moved]).finally(unwatch)
  }

  #endWrite(partition: P): void {
    this.#inFlight.delete(partition)
    if (!this.#isClosed) this.wake(partition)
  }

  #refreshLeaders(topics: readonly string[]): void {
    if (this.#isRefreshing) return
    this.#isRefreshing = true
    void this.#refresh(topics)
      .then(() => sleepFor(this.#host.cluster.env.timers, RETRY_MS))
      .then(() => {
        this.#isRefreshing = false
        this.#pumpSoon()
      })
  }

  /** Refreshes the topics' metadata. If no node responds, the next send attempt tries again. */
  async #refresh(names: readonly string[]): Promise<void> {
    const { cluster } = this.#host
    try {
      const { topics } = await cluster.refresh(names)
      for (const { name, errorCode } of topics) {
        if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) this.#missing(name)
      }
      for (const waiting of this.#host.leaderless === undefined ? [] : [...this.#ready]) {
        const { topic, partition } = waiting
        const isLed = cluster.leaderOf(topic, partition) !== undefined
        if (!isLed && cluster.topic(topic) !== undefined) this.#host.leaderless?.(waiting)
      }
    } catch (error) {
      if (!this.#isClosed && !(error instanceof RequestError)) this.#host.failed(error)
    }
  }

  #missing(topic: string): void {
    for (const partition of [...this.#ready, ...this.#inFlight]) {
      if (partition.topic === topic) this.#host.missing?.(partition)
    }
  }

  #lanesOf({ id }: NodeInfo): NodeLanes {
    const known = this.#lanes.get(id)
    if (known !== undefined) return known
    const { cluster } = this.#host
    const lanes = { free: Array.from({ length: REQUESTS_AT_ONCE }, () => cluster.openLane()) }
    this.#lanes.set(id, lanes)
    return lanes
  }
}
