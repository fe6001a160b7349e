// Sends the Fetch requests of all scans of one query, two at a time at most, and retries them over leader changes.
// Each of the two has a lane: its own connections to the brokers. A fetch returns a piece for each partition that
// advanced, which holds its committed batches.

import { hostPort } from '#foundation/base/hosts.ts'
import { isTransient, KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { ConnectionPoolKey, NodeInfo } from '#clients/client/cluster.ts'
import { fetchBatches, type FetchedBatches } from '#clients/client/consumer/fetch-request.ts'
import {
  fetchPositionKey,
  FetchSession,
  type SessionFetchLimits,
  type SessionFetchPosition,
} from '#clients/client/consumer/fetch-session.ts'
import { RackFetcher } from '#clients/client/consumer/rack-fetcher.ts'
import { watchLeaders } from '#clients/client/leader-watch.ts'
import { clientPartitionKey, groupByLeader, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { LogReader, type PositionInLog } from '#clients/client/reader/log-reader.ts'
import { Condition } from '#foundation/env/condition.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { completeBatchSizeAt, leaderEpochAt, nextOffsetAt } from '#foundation/records/batch-header.ts'
import { countDataRecords } from '#foundation/records/count-records.ts'
import type { QueryContext } from '../query.ts'
import { QueryError } from '../result.ts'
import { type FetchedPiece, isInTail, type RangeCursor, takeCommittedBatches } from './committed-batches.ts'
import type { QueryTopics } from './query-topics.ts'

const FETCH_BYTES_MAX = 2 * 1024 * 1024
/** A fetch is sized for the offsets that remain, so that a short range does not read far beyond its end. */
const BYTES_PER_OFFSET_GUESS = 1024
const PARTITION_BYTES_MIN = 32 * 1024
/** The records exist already, so a broker waits only if it is a new leader or reads from tiered storage. */
const FETCH_WAIT_MS = 500
const OUTSTANDING_FETCHES_MAX = 6

export class RangeFetcher {
  fetchedBytes = 0
  /**
   * The number of fetches, over all scans, that have begun and that the query has not consumed. It bounds this
   * process's memory.
   */
  outstanding = 0
  readonly #context: QueryContext
  readonly #topics: QueryTopics
  readonly #signal: AbortSignal
  readonly #lanes: readonly ConnectionPoolKey[]
  readonly #freeLanes: ConnectionPoolKey[]
  /** By partition, the furthest position that each leader has served, by that leader's epoch. */
  readonly #positions = new Map<string, Map<number, PositionInLog>>()
  /** By the leader's address. */
  readonly #rackFetchers = new Map<string, RackFetcher>()
  readonly #laneFreed = new Condition()

  constructor(context: QueryContext, topics: QueryTopics, signal: AbortSignal) {
    this.#context = context
    this.#topics = topics
    this.#signal = signal
    this.#lanes = [context.cluster.openLane(), context.cluster.openLane()]
    this.#freeLanes = [...this.#lanes]
  }

  get mayReadAhead(): boolean {
    return this.outstanding < OUTSTANDING_FETCHES_MAX
  }

  leaderId(topic: string, partition: number): number | undefined {
    return this.#context.cluster.leaderOf(topic, partition)?.node.id
  }

  /** Advances at least one of the cursors, or throws. */
  async fetch(topic: string, cursors: readonly RangeCursor[]): Promise<FetchedPiece[]> {
    while (this.#freeLanes.length === 0) await this.#laneFreed.until(() => this.#freeLanes.length > 0)
    const lane = this.#freeLanes.pop()!
    try {
      return await this.#topics.request(`the topic ${topic}`, async () => {
        try {
          return await this.#attempt(topic, cursors, lane)
        } catch (error) {
          // This also refreshes the leaders for the next attempt.
          if (isTransient(error) && !this.#signal.aborted) await this.#topics.confirm([topic])
          throw error
        }
      })
    } finally {
      this.#freeLanes.push(lane)
      this.#laneFreed.wake()
    }
  }

  /** Throws if a partition was truncated between two fetches. */
  confirmPositions(): Promise<void> {
    return this.#topics.request('the leader epochs', () => this.#confirm())
  }

  /** A partition that only one leader has served needs no check. */
  async #confirm(): Promise<void> {
    const { cluster } = this.#context
    const served = [...this.#positions.values()].filter(({ size }) => size > 1).flatMap((byEpoch) => [...byEpoch])
    if (served.length > 0) await cluster.refresh([...new Set(served.map(([, { topic }]) => topic))])
    const reader = new LogReader(cluster)
    for (const [servedIn, position] of served) {
      const { topic, partition, offset } = position
      const leader = cluster.leaderOf(topic, partition) ?? { node: undefined, epoch: -1 }
      if (leader.node !== undefined && leader.epoch === servedIn) continue
      const { changes } = await reader.check(position, { topicId: undefined, leader, replicasOf: () => [] })
      if (changes.length === 0) continue
      throw new QueryError(
        'data-changed',
        `Partition ${partition} of ${topic} was truncated during the query: its new leader lacks records below offset ${offset} ` +
          'that the query has read. Run it again.',
      )
    }
  }

  /** `leaderEpoch` is the one with which the fetch was fenced. */
  #notePosition(at: TopicPartition, leaderEpoch: number, batches: Uint8Array): void {
    let last: number | undefined
    for (let start = 0, size; (size = completeBatchSizeAt(batches, start)) !== undefined; start += size) last = start
    if (last === undefined) return
    const byEpoch = this.#positions.getOrInsertComputed(clientPartitionKey(at), () => new Map())
    const offset = nextOffsetAt(batches, last)
    if (offset <= (byEpoch.get(leaderEpoch)?.offset ?? -1)) return
    byEpoch.set(leaderEpoch, { ...at, topicId: undefined, offset, lastEpoch: leaderEpochAt(batches, last) })
  }

  close(): void {
    for (const lane of this.#lanes) this.#context.cluster.closeLane(lane)
  }

  #leaderEpoch(topic: string, partition: number): number {
    return this.#context.cluster.leaderOf(topic, partition)?.epoch ?? -1
  }

  async #attempt(topic: string, cursors: readonly RangeCursor[], lane: ConnectionPoolKey): Promise<FetchedPiece[]> {
    const wanted = cursors.map((cursor) => ({ topic, partition: cursor.partition, cursor }))
    const [group] = await groupByLeader(this.#context.cluster, wanted)
    const [node, led] = group!
    const ledCursors = led.map(({ cursor }) => cursor)
    // These are the leader epochs that `#request` sends, because it reads them before it first waits.
    const epochs = new Map(led.map(({ cursor }) => [cursor, this.#leaderEpoch(topic, cursor.partition)]))
    const response = await this.#request(topic, ledCursors, node, lane)

    const bytes = [...response.values()].reduce((sum, partition) => sum + partition.bytes.length, 0)
    this.fetchedBytes += bytes
    const records = [...response.values()].reduce((sum, partition) => sum + countDataRecords(partition.bytes), 0)
    await this.#context.onFetched?.(topic, bytes, records)

    // Every error is thrown before any cursor moves, so that a retry loses nothing.
    const answers = led.flatMap(({ cursor, ...partition }) => {
      const answer = response.get(clientPartitionKey(partition))
      if (answer?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) throw recordsDeleted(topic, cursor)
      throwIfError(answer?.errorCode ?? 0, `partition ${cursor.partition}`)
      return answer === undefined ? [] : [{ cursor, answer }]
    })
    const pieces = answers.flatMap(({ cursor, answer }) => takeCommittedBatches(topic, cursor, answer) ?? [])
    for (const { cursor, answer } of answers)
      this.#notePosition({ topic, partition: cursor.partition }, epochs.get(cursor)!, answer.bytes)
    if (pieces.length > 0) return pieces
    const { partition, next } = ledCursors[0]!
    throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, `partition ${partition}`, `no records came for offset ${next}`)
  }

  async #request(
    topic: string,
    cursors: readonly RangeCursor[],
    node: NodeInfo,
    lane: ConnectionPoolKey,
  ): Promise<Map<string, FetchedBatches>> {
    const { cluster } = this.#context
    this.#signal.throwIfAborted()
    const { topicId } = this.#topics.authorized(topic)
    const wanted = cursors.map(({ partition, next }) => {
      return { topic, partition, offset: next, leaderEpoch: this.#leaderEpoch(topic, partition) }
    })
    const offsets = Math.max(...cursors.map(({ next, end, budget }) => Math.min(end - next, budget?.records ?? end)))
    // A frozen leader keeps its connections open. Closing the lane is not enough, because that does not end a
    // handshake.
    const abandoned = Promise.withResolvers<never>()
    const moved = ({ partition }: { readonly partition: number }): void => {
      abandoned.reject(new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, `partition ${partition}`))
      cluster.closeLane(lane)
    }
    const stopWatch = watchLeaders(cluster, node, { waiting: () => wanted, moved })
    const limits: SessionFetchLimits = {
      isolation: cursors.every(isInTail) ? 'read_uncommitted' : 'read_committed',
      isSessionless: true,
      fetchWaitMs: FETCH_WAIT_MS,
      fetchBytesMin: 1,
      fetchBytesMax: FETCH_BYTES_MAX,
      partitionBytesMax: Math.min(Math.max(offsets * BYTES_PER_OFFSET_GUESS, PARTITION_BYTES_MIN), FETCH_BYTES_MAX),
    }
    const response =
      cluster.rack === undefined
        ? fetchBatches(cluster, { node, lane }, wanted, { ...limits, topicId })
        : this.#fetchInRack(
            topic,
            { node, lane },
            wanted.map((position) => ({ ...position, topicId, lastEpoch: -1 })),
            limits,
          )
    return Promise.race([response, abandoned.promise]).finally(stopWatch)
  }

  async #fetchInRack(
    topic: string,
    at: { readonly node: NodeInfo; readonly lane: ConnectionPoolKey },
    wanted: readonly SessionFetchPosition[],
    limits: SessionFetchLimits,
  ): Promise<Map<string, FetchedBatches>> {
    const { cluster } = this.#context
    const fetcher = this.#rackFetchers.getOrInsertComputed(hostPort(at.node), () => new RackFetcher(cluster, at.node))
    const places = new Map(wanted.map((place) => [fetchPositionKey(place), place]))
    const session = new FetchSession(cluster, at)
    const { partitions } = await fetcher.fetch({ lane: at.lane, session, places, limits, topicOf: () => topic })
    return new Map(
      partitions.map(({ place: { partition }, lastStableOffset = -1, aborted = [], ...fetched }) => [
        clientPartitionKey({ topic, partition }),
        { ...fetched, lastStableOffset, aborted },
      ]),
    )
  }
}

function recordsDeleted(topic: string, { partition, next }: RangeCursor): QueryError {
  const what = `Offset ${next} of partition ${partition} of ${topic} was deleted before the query had read it.`
  const advice = 'Run it again, or leave out the oldest records with a condition on _kafka_timestamp.'
  return new QueryError('data-changed', `${what} ${advice}`)
}
