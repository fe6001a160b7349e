// Fetches the partitions that one broker leads, with one request at a time that covers all of them, on a dedicated
// connection (`lane`). After an error it hands a partition back, so that the host looks up the leader again. A `place`
// is a fetch position.

import {
  FetchSession,
  type SessionFetchResult,
  type SessionFetchPosition,
  isSameFetchPosition,
  fetchPositionKey,
} from '#clients/client/consumer/fetch-session.ts'
import { RackFetcher, showsCompaction } from '#clients/client/consumer/rack-fetcher.ts'
import { isTransient, KafkaError } from '#clients/client/client-error.ts'
import type { Cluster, NodeInfo, ConnectionPoolKey } from '#clients/client/cluster.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import { watchLeaders } from '#clients/client/leader-watch.ts'
import {
  requestListOffsets,
  EARLIEST_OFFSET_TIMESTAMP,
  LATEST_OFFSET_TIMESTAMP,
} from '#clients/client/partition-offsets.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { ErrorCode, errorName, isRetriable } from '#foundation/protocol/error-codes.ts'
import { BadBatchError } from '#foundation/records/read.ts'

const RETRY_MS = 200
/** How long fetches may fail before a warning is logged. Longer than an election takes. */
const FAILING_MS = 10_000
/** A fetch that is pending for this long is a slow transfer, and not a poll of idle partitions. */
const SLOW_FETCH_MS = 5_000
const STORAGE_HINT = '; if it is tiered, run "chronik tier check"'

/** A partition with its read position. Times are on the monotonic clock. */
export interface FetchablePartition {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly name: string
  /**
   * Why the partition can't be read. If set, the owner reports the problem, so the reader logs no warning of its own.
   */
  readonly waitingFor?: string | undefined
  place(leaderEpoch: number): SessionFetchPosition
  /** Called when a fetch sent at `askedMs` returned nothing new for the partition. */
  caughtUp(askedMs: number): void
  /** Records a failed fetch. Returns how long all fetches have been failing. */
  failed(nowMs: number): number
}

export class UnreadablePartition extends Error {
  override readonly name = 'UnreadablePartition'
  readonly partition: FetchablePartition
  constructor(partition: FetchablePartition, message: string) {
    super(message)
    this.partition = partition
  }
}

export interface BrokerPartitionFetcherOptions<P extends FetchablePartition> {
  /** Names the job in log messages. */
  readonly job: 'backup' | 'link' | 'Iceberg writer'
  readonly limits: Parameters<FetchSession['fetch']>[1]
  readonly cluster: Cluster
  /**
   * If true, partitions are also handed back when the connection was replaced between two fetches: the node may have
   * restarted.
   */
  readonly reportsReconnects?: boolean
  /**
   * True for a partition whose records may come from a follower in the client's rack. By default, the leader serves
   * all.
   */
  readonly mayReadFollower?: (partition: P) => boolean
  readonly quietLog: QuietLog
  /**
   * `failed` is called with UnreadablePartition when every fetch of a partition has failed for this long. Fetching
   * continues.
   */
  readonly fetchTimeoutMs: number
  /** Backpressure: resolves when the host can accept more data. */
  room(): Promise<void>
  /**
   * Receives a partition's successful fetch result. `askedMs` is when the fetch was sent, or -Infinity while the
   * leader's high watermark may be stale. Throws BadBatchError.
   */
  take(partition: P, fetched: SessionFetchResult, askedMs: number): void
  /**
   * Called when the fetch offset is outside the leader's log, which starts at `logStart`. Return false to retry after a
   * metadata refresh.
   */
  outOfRange(partition: P, leader: { readonly logStart: number; readonly epoch: number }): boolean
  unauthorized(topic: string): void
  /** Called when the node no longer leads these partitions, or their leader is unknown. */
  lost(partitions: readonly P[]): void
  /** Called with an error that no retry can fix. */
  failed(error: unknown): void
}

interface LedPartition<P> {
  readonly partition: P
  readonly epoch: number
  /**
   * False until the leader has answered ListOffsets. Before that, a new leader's high watermark may be stale, so
   * reaching it does not mean that the reader has caught up.
   */
  isSure: boolean
  hasReadFollower?: boolean
}

export class BrokerPartitionFetcher<P extends FetchablePartition> {
  readonly #host: BrokerPartitionFetcherOptions<P>
  readonly #node: NodeInfo
  readonly #led = new Map<string, LedPartition<P>>()
  readonly #places = new Map<string, SessionFetchPosition>()
  /** Partitions dropped since the last fetch, which the fetch session therefore still contains. */
  readonly #dropped = new Map<string, P>()
  readonly #rackFetcher: RackFetcher
  /** The partitions in which the leader has shown compaction. No follower serves them. */
  readonly #compacted = new WeakSet<P>()
  #lane: ConnectionPoolKey
  #session: FetchSession
  #connection: BrokerConnection | undefined
  /**
   * True if a partition was just reset to its log start offset. The next fetch then returns at once, before retention
   * moves that offset again.
   */
  #isAtLogStart = false
  /** When the pending fetch was sent, on the monotonic clock. Infinity if there is none. */
  #fetchingSinceMs = Infinity
  #isRunning = false
  #isClosed = false

  constructor(host: BrokerPartitionFetcherOptions<P>, node: NodeInfo) {
    this.#host = host
    this.#node = node
    this.#rackFetcher = new RackFetcher(host.cluster, node)
    this.#lane = host.cluster.openLane()
    this.#session = new FetchSession(host.cluster, { node, lane: this.#lane })
  }

  /** Whether a fetch has been pending for a long time while bytes keep arriving from the node. */
  get isReceivingSlowly(): boolean {
    const { cluster } = this.#host
    const pendingMs = cluster.env.clock.monotonicMs() - this.#fetchingSinceMs
    return pendingMs >= SLOW_FETCH_MS && cluster.isReceivingFrom(this.#node)
  }

  leads(partition: P, epoch: number): void {
    const key = fetchPositionKey(partition)
    if (this.#led.get(key)?.epoch === epoch) return
    this.#led.set(key, { partition, epoch, isSure: false })
    this.#places.set(key, partition.place(epoch))
    if (!this.#isRunning) void this.#run()
  }

  isAt({ host, port }: NodeInfo): boolean {
    return this.#node.host === host && this.#node.port === port
  }

  drop(partition: P): void {
    const key = fetchPositionKey(partition)
    if (this.#led.get(key)?.partition !== partition) return
    this.#led.delete(key)
    if (!this.#dropped.has(key)) this.#dropped.set(key, partition)
    this.#places.delete(key)
  }

  /** Stops fetching, and hands the partitions back to the host to be reassigned. */
  close(): void {
    this.#isClosed = true
    this.#host.cluster.closeLane(this.#lane)
    this.#handBack([...this.#led.values()])
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    while (this.#led.size > 0 && !this.#isClosed) {
      await this.#host.room()
      if (this.#isClosed) break
      try {
        await this.#fetchRound()
      } catch (error) {
        if (this.#isClosed) break
        if (!isTransient(error)) this.#host.failed(error)
        this.#reconnect()
        await sleepFor(this.#host.cluster.env.timers, RETRY_MS)
      }
    }
    this.#isRunning = false
  }

  /** Reconnects and hands all partitions back, because leadership may have moved and the connection may be hung. */
  #reconnect(): void {
    const { cluster } = this.#host
    cluster.closeLane(this.#lane)
    this.#lane = cluster.openLane()
    this.#connection = undefined
    this.#session = new FetchSession(cluster, { node: this.#node, lane: this.#lane })
    this.#handBack([...this.#led.values()])
  }

  #handBack(led: readonly LedPartition<P>[]): void {
    for (const { partition } of led) this.drop(partition)
    if (led.length > 0) this.#host.lost(led.map(({ partition }) => partition))
  }

  /**
   * Runs one fetch round over all partitions. Fails as soon as leadership has moved, even if the node never responds.
   */
  async #fetchRound(): Promise<void> {
    const { promise: moved, reject } = Promise.withResolvers<never>()
    moved.catch(() => undefined)
    const unwatch = watchLeaders(this.#host.cluster, this.#node, {
      waiting: () => [...this.#led.values()].map(({ partition }) => partition),
      moved: () => reject(new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, 'fetch')),
      answerMs: this.#host.limits.fetchWaitMs,
    })
    const unlessMoved: AwaitResponse = (answer) => {
      // Prevent an unhandled rejection if the request fails after `moved` has won the race.
      answer.catch(() => undefined)
      return Promise.race([answer, moved])
    }
    try {
      const unsure = [...this.#led.values()].filter(({ isSure }) => !isSure)
      for (const led of (await this.#listOffsets(unsure, LATEST_OFFSET_TIMESTAMP, unlessMoved)).keys())
        led.isSure = true
      if (this.#host.reportsReconnects === true && !this.#isClosed) {
        const connection = await unlessMoved(this.#host.cluster.connectionTo(this.#node, this.#lane))
        if (connection !== (this.#connection ??= connection)) return this.#reconnect()
      }
      const outOfRange = await this.#fetch(unlessMoved)
      this.#resetOutOfRange(await this.#listOffsets(outOfRange, EARLIEST_OFFSET_TIMESTAMP, unlessMoved))
    } finally {
      this.#fetchingSinceMs = Infinity
      unwatch()
    }
  }

  /** Sends ListOffsets. Partitions that return an error are left out, because the next fetch reports the cause. */
  async #listOffsets(
    wanted: readonly LedPartition<P>[],
    timestamp: number,
    answered: AwaitResponse,
  ): Promise<Map<LedPartition<P>, number>> {
    if (wanted.length === 0) return new Map()
    const byName = new Map(wanted.map((led) => [led.partition.name, led]))
    const asked = wanted.map(({ partition: { topic, partition } }) => ({ topic, partition, timestamp }))
    const found = new Map<LedPartition<P>, number>()
    for (const answer of await answered(requestListOffsets(this.#host.cluster, this.#node, asked))) {
      const led = byName.get(`${answer.topic}-${answer.partition}`)
      if (led !== undefined && answer.errorCode === 0) found.set(led, answer.offset)
    }
    return found
  }

  /** Fetches once. Returns the partitions whose fetch offset is out of range. */
  async #fetch(answered: AwaitResponse): Promise<readonly LedPartition<P>[]> {
    this.#renewSessionIfReplaced()
    const askedMs = this.#host.cluster.env.clock.monotonicMs()
    this.#fetchingSinceMs = askedMs
    const limits = this.#isAtLogStart ? { ...this.#host.limits, fetchBytesMin: 1 } : this.#host.limits
    const topicOf = (key: string): string | undefined => {
      const { partition } = this.#led.get(key)!
      return this.#host.mayReadFollower?.(partition) === true && !this.#compacted.has(partition)
        ? partition.topic
        : undefined
    }
    const request = { lane: this.#lane, session: this.#session, places: this.#places, limits, topicOf }
    const answer = await answered(this.#rackFetcher.fetch(request))
    const told = new Set<LedPartition<P>>()
    const outOfRange: LedPartition<P>[] = []
    const lost: LedPartition<P>[] = []
    for (const fetched of answer.partitions) {
      const led = this.#led.get(fetchPositionKey(fetched.place))
      if (led === undefined || !isSameFetchPosition(fetched.place, led.partition.place(led.epoch))) continue
      told.add(led)
      if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) outOfRange.push(led)
      else if (fetched.errorCode !== 0) this.#onFetchError(led, fetched.errorCode, lost)
      else if (!this.#admits(led, fetched) || !this.#take(led, fetched, askedMs)) lost.push(led)
    }
    if (!answer.isThrottled) {
      for (const led of this.#led.values()) {
        if (led.isSure && !told.has(led)) led.partition.caughtUp(askedMs)
      }
    }
    this.#handBack(lost)
    return outOfRange
  }

  /**
   * Starts a new fetch session if a partition was dropped and added again. An incremental fetch would never report its
   * unchanged high watermark.
   */
  #renewSessionIfReplaced(): void {
    const isReplaced = [...this.#dropped].some(([key, old]) => (this.#led.get(key)?.partition ?? old) !== old)
    this.#dropped.clear()
    if (isReplaced) this.#session = new FetchSession(this.#host.cluster, { node: this.#node, lane: this.#lane })
  }

  /**
   * Returns false if the leader's response shows compaction after records were read from a follower. The leader may
   * already have removed the tombstones of those records, so the partition is handed back, as after a change of leader.
   */
  #admits(led: LedPartition<P>, fetched: SessionFetchResult): boolean {
    if (fetched.isFromFollower === true) led.hasReadFollower = true
    if (this.#host.cluster.rack === undefined || !showsCompaction(fetched)) return true
    this.#compacted.add(led.partition)
    return led.hasReadFollower !== true
  }

  /** Returns false if a batch was corrupt. */
  #take(led: LedPartition<P>, fetched: SessionFetchResult, askedMs: number): boolean {
    const { partition, isSure } = led
    try {
      this.#host.take(partition, fetched, isSure ? askedMs : -Infinity)
    } catch (error) {
      if (!(error instanceof BadBatchError)) throw error
      this.#host.quietLog.warn('fetched a corrupt batch; retrying', {
        partition: partition.name,
        reason: error.message,
      })
      return false
    }
    this.#updatePlace(led)
    return true
  }

  /** Updates the fetch position, unless the host has dropped the partition. */
  #updatePlace(led: LedPartition<P>): void {
    const key = fetchPositionKey(led.partition)
    if (this.#led.get(key) !== led) return
    const place = led.partition.place(led.epoch)
    // Without a session, the broker fills each response in the order of the request, so a partition that was served
    // goes last.
    const isSessionless = this.#host.limits.isSessionless === true || this.#host.cluster.rack !== undefined
    if (isSessionless && place.offset !== this.#places.get(key)?.offset) this.#places.delete(key)
    this.#places.set(key, place)
  }

  #onFetchError(led: LedPartition<P>, code: number, lost: LedPartition<P>[]): void {
    const { partition, epoch } = led
    const failingMs = partition.failed(this.#host.cluster.env.clock.monotonicMs())
    const mayPass = isRetriable(code) || code === ErrorCode.FENCED_LEADER_EPOCH
    const hint = code === ErrorCode.KAFKA_STORAGE_ERROR ? STORAGE_HINT : ''
    if (code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
      this.#host.unauthorized(partition.topic)
    } else if (failingMs >= this.#host.fetchTimeoutMs) {
      const place = `offset ${partition.place(epoch).offset} of ${partition.name}`
      const why = `for ${Math.round(failingMs / 1000)} s (${errorName(code)})${hint}`
      this.#host.failed(new UnreadablePartition(partition, `${place} could not be fetched ${why}`))
    } else if (!mayPass || failingMs >= FAILING_MS) {
      this.#host.quietLog.warn(`the ${this.#host.job} is waiting for a partition that can't be fetched${hint}`, {
        partition: partition.name,
        offset: partition.place(epoch).offset,
        error: errorName(code),
      })
    }
    lost.push(led)
  }

  #resetOutOfRange(logStarts: ReadonlyMap<LedPartition<P>, number>): void {
    this.#isAtLogStart = logStarts.size > 0
    for (const [led, logStart] of logStarts) {
      const { partition, epoch } = led
      if (this.#led.get(fetchPositionKey(partition)) !== led) continue
      if (this.#host.outOfRange(partition, { logStart, epoch })) this.#updatePlace(led)
      else this.#handBack([led])
    }
  }
}

/** Waits for a response, but rejects once the node no longer leads any of the partitions. */
type AwaitResponse = <T>(answer: Promise<T>) => Promise<T>
