// Looks up the latest committed record of a key in a topic that has a key index. Only Chronik serves this.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import { Deadline } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseOf } from '#foundation/protocol/message.ts'
import { lookUpKeyApi } from '#foundation/protocol/messages/look-up-key.ts'
import { BATCH_RECORDS_AND_HEADERS_MAX, codecIdAt } from '#foundation/records/batch-header.ts'
import { type Codec, codecOf, UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { laterRecordOf } from '#foundation/records/latest-record.ts'
import { partitionOfKey } from '#foundation/records/partitioner.ts'
import { type LogRecord, recordsOf } from '#foundation/records/read.ts'
import { KafkaError, throwIfError } from './client-error.ts'
import type { Cluster, ConnectionPoolKey, NodeInfo } from './cluster.ts'
import { groupByLeader } from './partition-offsets.ts'
import { retryKafkaRequest } from './retrying.ts'

export const KEY_LOOKUP_TIMEOUT_MS = 10_000

/**
 * A connection serves one lookup at a time. Lookups that must wait, as for a transaction, are repeated on connections
 * of their own, so that they don't hold up the others.
 */
const POOLS = { prompt: { connectionsMax: 8, waitMs: 20 }, waiting: { connectionsMax: 16, waitMs: Infinity } } as const
/** The time for a response beyond the leader's waits. After it, the client looks for another leader. */
const RESPONSE_MS = 5_000
const MUST_WAIT: ReadonlySet<number> = new Set([ErrorCode.OFFSET_NOT_AVAILABLE, ErrorCode.UNSTABLE_OFFSET_COMMIT])

export interface KeyQuery {
  readonly topic: string
  readonly key: Uint8Array
  /** Asks only this partition, or only the one that Kafka's default partitioner chooses. Default: all. */
  readonly partition?: number | 'murmur2' | undefined
  /** Accepts a record that a deposed leader, or an open transaction, may have made outdated. */
  readonly allowsStale?: boolean | undefined
  readonly timeoutMs?: number | undefined
}

export interface KeyRecord extends LogRecord {
  readonly partition: number
  readonly compression: Codec
  /** The size in which the record was sent. */
  readonly batchBytes: number
}

type Request = Omit<RequestOf<typeof lookUpKeyApi>, 'maxWaitMs'>
type Response = ResponseOf<typeof lookUpKeyApi>

/**
 * Resolves to the key's latest record, which may be a tombstone, or to undefined if every partition that was asked has
 * none. Retries transient failures, and throws KafkaError, RequestError, ClientError or TooManyPartsError.
 */
export function lookUpKey(cluster: Cluster, query: KeyQuery): Promise<KeyRecord | undefined> {
  const { topic, timeoutMs = KEY_LOOKUP_TIMEOUT_MS } = query
  const deadline = new Deadline(cluster.env.clock, timeoutMs)
  const stop = new AbortController()
  let isCacheTrusted = cluster.topic(topic) !== undefined
  return retryKafkaRequest(cluster, { timeoutMs, signal: stop.signal }, async () => {
    try {
      if (!isCacheTrusted) await refreshTopic(cluster, query, stop)
      isCacheTrusted = false
      return await askLeaders(cluster, query, deadline)
    } catch (error) {
      if (deadline.isExpired) stop.abort()
      throw error
    }
  })
}

/** Ends the retries if the topic or the partition does not exist. */
async function refreshTopic(cluster: Cluster, { topic, partition }: KeyQuery, stop: AbortController): Promise<void> {
  const { topics } = await cluster.refresh([topic])
  const errorCode = topics[0]?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) stop.abort()
  throwIfError(errorCode, `topic ${topic}`)
  const count = cluster.topic(topic)?.partitions.length ?? Infinity
  if (typeof partition !== 'number' || partition < count) return
  stop.abort()
  throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${topic}`, `it has no partition ${partition}`)
}

async function askLeaders(cluster: Cluster, query: KeyQuery, deadline: Deadline): Promise<KeyRecord | undefined> {
  const { topic, key, partition: wanted, allowsStale = false } = query
  const count = cluster.topic(topic)?.partitions.length ?? 0
  if (count === 0) throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${topic}`)
  const asked =
    wanted === undefined
      ? Array.from({ length: count }, (_, i) => i)
      : [wanted === 'murmur2' ? partitionOfKey(key, count) : wanted]
  const leaders = await groupByLeader(
    cluster,
    asked.map((partition) => ({ topic, partition })),
  )
  const responses = await Promise.all(
    Array.from(leaders, async ([leader, led]) => {
      const request = { topic, key, allowsStale, partitions: led.map(({ partition }) => partition) }
      const prompt = await askLeader(cluster, leader, request, 'prompt', deadline)
      const response = MUST_WAIT.has(prompt.errorCode)
        ? await askLeader(cluster, leader, request, 'waiting', deadline)
        : prompt
      throwIfError(response.errorCode, `topic ${topic}`, response.errorMessage)
      return response
    }),
  )
  if (typeof wanted !== 'number' && responses.some(({ partitionCount }) => partitionCount > count))
    throw new KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, `topic ${topic}`, 'partitions were added')
  return responses.flatMap(recordsIn).reduce<KeyRecord | undefined>(laterRecordOf, undefined)
}

/** Uses the pool's first idle connection, or else the one with the fewest requests. */
async function askLeader(
  cluster: Cluster,
  leader: NodeInfo,
  request: Request,
  pool: keyof typeof POOLS,
  deadline: Deadline,
): Promise<Response> {
  const { connectionsMax, waitMs } = POOLS[pool]
  const connect = (i: number) => cluster.connectionTo(leader, `lookup-${pool}-${i}` as ConnectionPoolKey)
  let connection = await connect(0)
  for (let i = 1; i < connectionsMax && connection.pendingCount > 0; i++) {
    const other = await connect(i)
    if (other.pendingCount < connection.pendingCount) connection = other
  }
  if (connection.levelMax < FeatureLevel.KEYS_AND_JOBS) {
    const kind = connection.isChronik ? 'runs an earlier version of Chronik' : 'is another kind of Kafka broker'
    throw new KafkaError(
      ErrorCode.UNSUPPORTED_VERSION,
      `topic ${request.topic}`,
      `node ${leader.id} ${kind}, which can't look up keys`,
    )
  }
  const maxWaitMs = Math.ceil(Math.min(waitMs, deadline.leftMs))
  return connection.request(lookUpKeyApi, () => ({ ...request, maxWaitMs }), { timeoutMs: maxWaitMs + RESPONSE_MS })
}

function recordsIn({ partition, batch }: Response): KeyRecord[] {
  if (batch === null) return []
  const records = recordsOf(batch, 0, UNCOMPRESSED_BYTES_MAX, BATCH_RECORDS_AND_HEADERS_MAX)
  const compression = codecOf(codecIdAt(batch, 0)) ?? 'none'
  return Array.from(records, (record) => ({ ...record, partition, compression, batchBytes: batch.length }))
}
