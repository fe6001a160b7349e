// An incremental fetch session with one node (KIP-227), using topic ids (KIP-516). A request lists only the partitions
// whose position has changed, and a response only those with new data. A recreated topic counts as a different topic.

import type { NetAddress } from '#foundation/env/network.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestInputOf, ResponseOf } from '#foundation/protocol/message.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { KafkaError, RequestError, throwIfError } from '../client-error.ts'
import type { Cluster, ConnectionPoolKey } from '../cluster.ts'
import type { AbortedTransactionStart } from '#foundation/records/aborted-batch-filter.ts'
import { ISOLATION_CODES } from './consumer-options.ts'
import type { FetchRequestLimits } from './fetch-request.ts'

export interface SessionFetchPosition {
  readonly topicId: string
  /**
   * The topic name, for brokers before Kafka 3.1, which fetch by name. Those brokers do not check `topicId`, so the
   * caller must detect a recreated topic from metadata.
   */
  readonly topic?: string
  readonly partition: number
  readonly offset: number
  /** The epoch of the last batch read before `offset`, with which the leader detects log divergence. -1 if unknown. */
  readonly lastEpoch: number
  /** The known leader epoch. -1 skips the epoch check. */
  readonly leaderEpoch: number
}

export interface SessionFetchResult {
  readonly place: SessionFetchPosition
  readonly errorCode: number
  readonly highWatermark: number
  /** -1 while the leader does not know it yet. */
  readonly lastStableOffset?: number
  /** Under `read_committed`, the aborted transactions that have batches among `bytes`. */
  readonly aborted?: readonly AbortedTransactionStart[]
  /** The log start offset, or -1 on error. */
  readonly logStart: number
  /** True if the leader's log diverges from the records read earlier. No records are returned then. */
  readonly isOther: boolean
  /** If `isOther` is true, the logs diverge at or before this offset. */
  readonly divergesAt?: number
  /** True if the partition was fetched by topic id, so the broker has checked the id. */
  readonly isById?: boolean
  /**
   * The follower to which the leader redirects a fetch that names a rack (KIP-392), or -1. No records are returned
   * then.
   */
  readonly preferredReplica?: number
  /** True if `bytes` and `aborted` come from a follower. All other fields are always the leader's. */
  readonly isFromFollower?: boolean
  /** The raw record batches. The last one may be truncated. */
  readonly bytes: Uint8Array
}

export interface FetchSessionResponse {
  /** Partitions without new data are omitted. */
  readonly partitions: readonly SessionFetchResult[]
  /** True if a quota was exceeded, in which case the response says nothing about any partition. */
  readonly isThrottled: boolean
}

export interface SessionFetchLimits extends FetchRequestLimits {
  /**
   * If true, every request is a full one, and the broker caches no session. It suits a reader whose partitions keep
   * changing.
   */
  readonly isSessionless?: boolean
  readonly rack?: string | undefined
}

const ANSWER_GRACE_MS = 10_000
const DIVERGENCE_SINCE = 12
const TOPIC_IDS_SINCE = 13
const EPOCH_MAX = 0x7fff_ffff
const SESSIONLESS_EPOCH = -1
const SESSION_LOST_CODES: readonly number[] = [
  ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  ErrorCode.INVALID_FETCH_SESSION_EPOCH,
  ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
]

export class FetchSession {
  readonly #cluster: Cluster
  /** `lane` selects one of the client's connections to the node. */
  readonly #at: { readonly node: NetAddress; readonly lane: ConnectionPoolKey }
  /** The session id, or 0 if there is no session. */
  #id = 0
  #epoch = 0
  /** The positions that the broker's session holds, keyed by `fetchPositionKey`. */
  #sessionPositions = new Map<string, SessionFetchPosition>()

  constructor(cluster: Cluster, at: { readonly node: NetAddress; readonly lane: ConnectionPoolKey }) {
    this.#cluster = cluster
    this.#at = at
  }

  /**
   * `places` is the full set of partitions to fetch, keyed by `fetchPositionKey`. Calls must not overlap. Throws
   * KafkaError, RequestError.
   */
  async fetch(
    places: ReadonlyMap<string, SessionFetchPosition>,
    limits: SessionFetchLimits,
  ): Promise<FetchSessionResponse> {
    try {
      return await this.#fetch(places, limits)
    } catch (error) {
      const hadSession = this.#epoch !== 0
      this.restart()
      // The broker evicted the session or restarted, so retry with a full fetch.
      const isOver = hadSession && error instanceof KafkaError && SESSION_LOST_CODES.includes(error.code)
      if (!isOver) throw error
      return this.#fetch(places, limits)
    }
  }

  async #fetch(
    places: ReadonlyMap<string, SessionFetchPosition>,
    limits: SessionFetchLimits,
  ): Promise<FetchSessionResponse> {
    const connection = await this.#cluster.connectionTo(this.#at.node, this.#at.lane)
    const all = [...places.values()]
    const versionMax = all.some(({ topicId }) => topicId === ZERO_UUID) ? TOPIC_IDS_SINCE - 1 : Infinity
    const version = connection.versionOf(fetch, versionMax) ?? 0
    const isByName = version < TOPIC_IDS_SINCE
    if (version < DIVERGENCE_SINCE || (isByName && all.some(({ topic }) => topic === undefined))) {
      throw new RequestError('unsupported', 'the node is too old: it does not support topic ids')
    }
    if (limits.isSessionless === true) this.restart()
    const changed = [...places].filter(([key, place]) => !isSameFetchPosition(this.#sessionPositions.get(key), place))
    const gone = [...this.#sessionPositions].filter(([key]) => !places.has(key))
    // It is safe to update before sending, because the session is discarded if the request fails.
    for (const [key, place] of changed) this.#sessionPositions.set(key, place)
    for (const [key] of gone) this.#sessionPositions.delete(key)
    const answer = await connection.request(fetch, () => this.#request(changed, gone, limits), {
      timeoutMs: limits.fetchWaitMs + ANSWER_GRACE_MS,
      versionMax,
    })
    throwIfError(answer.errorCode, 'fetch')
    const partitions = fetchedOf(
      isByName ? withTopicIds(answer, this.#sessionPositions) : answer,
      this.#sessionPositions,
    )
    this.#id = answer.sessionId
    if (this.#id === 0) this.restart()
    else this.#epoch = this.#epoch === EPOCH_MAX ? 1 : this.#epoch + 1
    return { partitions, isThrottled: answer.throttleTimeMs > 0 }
  }

  #request(
    changed: readonly (readonly [string, SessionFetchPosition])[],
    gone: readonly (readonly [string, SessionFetchPosition])[],
    limits: SessionFetchLimits,
  ): RequestInputOf<typeof fetch> {
    const byTopic = Map.groupBy(changed, ([, place]) => topicKey(place))
    const goneByTopic = Map.groupBy(gone, ([, place]) => topicKey(place))
    return {
      maxWaitMs: limits.fetchWaitMs,
      minBytes: limits.fetchBytesMin,
      maxBytes: limits.fetchBytesMax,
      isolationLevel: ISOLATION_CODES[limits.isolation ?? 'read_uncommitted'],
      sessionId: this.#id,
      rackId: limits.rack ?? '',
      sessionEpoch: limits.isSessionless === true ? SESSIONLESS_EPOCH : this.#epoch,
      topics: Array.from(byTopic.values(), (places) => ({
        ...topicOf(places[0]![1]),
        partitions: places.map(([, { partition, offset, lastEpoch, leaderEpoch }]) => ({
          partition,
          fetchOffset: offset,
          lastFetchedEpoch: lastEpoch,
          currentLeaderEpoch: leaderEpoch,
          partitionMaxBytes: limits.partitionBytesMax,
        })),
      })),
      forgottenTopicsData: Array.from(goneByTopic.values(), (places) => ({
        ...topicOf(places[0]![1]),
        partitions: places.map(([, { partition }]) => partition),
      })),
    }
  }

  /** The next request is a full one. It keeps the id, so that the broker drops the old session. */
  restart(): void {
    this.#epoch = 0
    this.#sessionPositions = new Map()
  }
}

const topicOf = ({ topicId, topic = '' }: SessionFetchPosition) => ({ topicId, topic })

/** Identifies a topic by id, or by name if it has no id, as on Kafka with an old inter.broker.protocol.version. */
const topicKey = ({ topicId, topic }: Pick<SessionFetchPosition, 'topicId' | 'topic'>): string =>
  topicId === ZERO_UUID ? (topic ?? topicId) : topicId

export const fetchPositionKey = (place: Pick<SessionFetchPosition, 'topicId' | 'topic' | 'partition'>): string =>
  `${topicKey(place)}-${place.partition}`

export function isSameFetchPosition(a: SessionFetchPosition | undefined, b: SessionFetchPosition): boolean {
  return a?.offset === b.offset && a.lastEpoch === b.lastEpoch && a.leaderEpoch === b.leaderEpoch
}

function withTopicIds(
  answer: ResponseOf<typeof fetch>,
  places: ReadonlyMap<string, SessionFetchPosition>,
): ResponseOf<typeof fetch> {
  const ids = new Map(Array.from(places.values(), ({ topic, topicId }) => [topic, topicId]))
  const responses = answer.responses.map((response) => ({
    ...response,
    topicId: ids.get(response.topic) ?? response.topicId,
  }))
  return { ...answer, responses }
}

function fetchedOf(
  { responses }: ResponseOf<typeof fetch>,
  places: ReadonlyMap<string, SessionFetchPosition>,
): SessionFetchResult[] {
  const fetched: SessionFetchResult[] = []
  for (const { topicId, topic, partitions } of responses) {
    for (const { partitionIndex, errorCode, highWatermark, records, ...more } of partitions) {
      const place = places.get(fetchPositionKey({ topicId, topic, partition: partitionIndex }))
      if (place === undefined) continue
      fetched.push({
        place,
        errorCode,
        highWatermark,
        lastStableOffset: more.lastStableOffset,
        aborted: more.abortedTransactions ?? [],
        logStart: more.logStartOffset,
        isOther: more.divergingEpoch.endOffset >= 0,
        divergesAt: more.divergingEpoch.endOffset,
        preferredReplica: more.preferredReadReplica,
        isById: topic === '',
        bytes: records ?? new Uint8Array(0),
      })
    }
  }
  return fetched
}
