// Queries partition leaders in parallel with a short timeout. A leader that does not respond causes missing entries,
// not an error.

import type { BrokerConnection } from '#clients/client/connection.ts'
import { isRequestFailure } from '#clients/client/client-error.ts'
import { type Isolation, ISOLATION_CODES } from '#clients/client/consumer/consumer-options.ts'
import { byTopic, clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { Turns } from '#foundation/env/turns.ts'
import { describeLogDirs } from '#foundation/protocol/messages/describe-log-dirs.ts'
import { listOffsets } from '#foundation/protocol/messages/list-offsets.ts'
import { ApiError } from '../errors.ts'
import { poll, raceTimeout } from '#foundation/env/retry.ts'
import type { ApiContext } from './context.ts'

/** Longer than any healthy node needs, but short enough for an interactive request. */
export const NODE_QUERY_MS_MAX = 1_500

const PARTITIONS_PER_REQUEST = 100

const EARLIEST = -2
const LATEST = -1
/** The ListOffsets timestamp for the first offset on the leader's local disk (KIP-405). */
const EARLIEST_LOCAL = -4

export interface PartitionOffsetBounds {
  readonly logStart: number
  /** The high watermark; under `read_committed`, the last stable offset. */
  readonly end: number
  /** The epoch of the leader that reported `end`. */
  readonly leaderEpoch: number
}

/** Keyed by `clientPartitionKey`. Partitions whose leader did not respond are missing. */
export type ByPartition<T> = ReadonlyMap<string, T>

/** Throws ApiError if the topic or one of the partitions does not exist. */
export function requirePartitionsExist(context: ApiContext, topic: string, indexes: Iterable<number>): void {
  const count = countOf(context, topic)
  for (const index of indexes) {
    if (index < count) continue
    const there = count === 1 ? 'partition 0 alone' : `partitions 0 to ${count - 1}`
    throw new ApiError('UNKNOWN_TOPIC_OR_PARTITION', `${topic} has ${there}`)
  }
}

/** Throws ApiError if the topic does not exist. */
export function allPartitions(context: ApiContext, topic: string): readonly TopicPartition[] {
  return Array.from({ length: countOf(context, topic) }, (_, partition) => ({ topic, partition }))
}

function countOf({ admin }: ApiContext, topic: string): number {
  const count = admin.partitionCount(topic)
  if (count > 0) return count
  throw new ApiError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic ${topic}`)
}

export async function fetchPartitionOffsetBounds(
  context: ApiContext,
  partitions: readonly TopicPartition[],
  isolation: Isolation = 'read_uncommitted',
): Promise<ByPartition<PartitionOffsetBounds>> {
  const [starts, ends] = await Promise.all([
    fetchOffsetsAtTime(context, partitions, EARLIEST),
    listOffsetsAt(context, partitions, LATEST, isolation, ({ offset, leaderEpoch }) => ({ end: offset, leaderEpoch })),
  ])
  const extents = new Map<string, PartitionOffsetBounds>()
  // `Turns` yields to the event loop now and then.
  for await (const [key, end] of new Turns(context.timers).each(ends)) {
    const logStart = starts.get(key)
    if (logStart !== undefined) extents.set(key, { logStart, ...end })
  }
  return extents
}

export function fetchHighWatermarks(
  context: ApiContext,
  partitions: readonly TopicPartition[],
): Promise<ByPartition<number>> {
  return fetchOffsetsAtTime(context, partitions, LATEST)
}

export function fetchLastStableOffsets(
  context: ApiContext,
  partitions: readonly TopicPartition[],
): Promise<ByPartition<number>> {
  return fetchOffsetsAtTime(context, partitions, LATEST, 'read_committed')
}

export interface EndOffsetWithLagExclusions {
  /** The high watermark. */
  readonly end: number
  /** A lower bound of the markers and aborted records from `lagFrom` up to `end`. */
  readonly skipped: number
}

/**
 * Fetches high watermarks and skipped counts. `lagFrom` is a consumer's offset, or -1. Each partition may appear only
 * once. `lagFrom` is a Chronik extension of ListOffsets, by which the leader also returns that consumer's `lag`,
 * without markers and aborted records.
 */
export function fetchEndOffsetsForLag(
  context: ApiContext,
  readers: readonly (TopicPartition & { readonly lagFrom: number })[],
): Promise<ByPartition<EndOffsetWithLagExclusions>> {
  return askLeaders(context, readers, async (connection, led) => {
    const from = new Map(led.map((partition) => [clientPartitionKey(partition), partition.lagFrom]))
    const answer = await connection.request(listOffsets, () => ({
      replicaId: -1,
      isolationLevel: ISOLATION_CODES.read_uncommitted,
      topics: byTopic(led).map(([name, list]) => ({
        name,
        partitions: list.map(({ partition, lagFrom }) => ({ partitionIndex: partition, timestamp: LATEST, lagFrom })),
      })),
    }))
    return answer.topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(({ errorCode }) => errorCode === 0)
        .map(({ partitionIndex, offset: end, lag }) => {
          const key = clientPartitionKey({ topic: name, partition: partitionIndex })
          const skipped = lag < 0 ? 0 : Math.max(0, end - (from.get(key) ?? end) - lag)
          return [key, { end, skipped }] as const
        }),
    )
  })
}

/** Fetches the first offset on each leader's local disk. */
export function fetchLocalStartOffsets(
  context: ApiContext,
  partitions: readonly TopicPartition[],
): Promise<ByPartition<number>> {
  return fetchOffsetsAtTime(context, partitions, EARLIEST_LOCAL)
}

/** Fetches each partition's first offset with a timestamp at or after `timestampMs`, or -1 if there is none. */
export function fetchOffsetsAtTime(
  context: ApiContext,
  partitions: readonly TopicPartition[],
  timestampMs: number,
  isolation: Isolation = 'read_uncommitted',
): Promise<ByPartition<number>> {
  return listOffsetsAt(context, partitions, timestampMs, isolation, ({ offset }) => offset)
}

function listOffsetsAt<T>(
  context: ApiContext,
  partitions: readonly TopicPartition[],
  timestampMs: number,
  isolation: Isolation,
  resultOf: (found: { readonly offset: number; readonly leaderEpoch: number }) => T,
): Promise<ByPartition<T>> {
  return askLeaders(context, partitions, async (connection, led) => {
    const answer = await connection.request(listOffsets, () => ({
      replicaId: -1,
      isolationLevel: ISOLATION_CODES[isolation],
      topics: byTopic(led).map(([name, list]) => ({
        name,
        partitions: list.map(({ partition }) => ({ partitionIndex: partition, timestamp: timestampMs })),
      })),
    }))
    return answer.topics.flatMap(({ name, partitions: found }) =>
      found.flatMap((at) =>
        at.errorCode === 0
          ? [[clientPartitionKey({ topic: name, partition: at.partitionIndex }), resultOf(at)] as const]
          : [],
      ),
    )
  })
}

/** Fetches the size on disk of each leader's replica. */
export function fetchPartitionSizes(
  context: ApiContext,
  partitions: readonly TopicPartition[],
): Promise<ByPartition<number>> {
  return askLeaders(context, partitions, async (connection, led) => {
    const answer = await connection.request(describeLogDirs, () => ({
      topics: byTopic(led).map(([topic, list]) => ({ topic, partitions: list.map(({ partition }) => partition) })),
    }))
    return answer.results.flatMap(({ topics }) =>
      topics.flatMap(({ name, partitions: found }) =>
        found.map(
          ({ partitionIndex, partitionSize }) =>
            [clientPartitionKey({ topic: name, partition: partitionIndex }), partitionSize] as const,
        ),
      ),
    )
  })
}

const TRIES = 3
const PAUSE_MS = 300

/** Retries until every partition has a result, because a leader that just failed or resigned is replaced quickly. */
export function retryUntilAllLeadersRespond<T extends readonly (ReadonlyMap<string, unknown> | undefined)[]>(
  { kafka }: ApiContext,
  count: number,
  ask: () => Promise<T>,
): Promise<T> {
  const until = (answers: T): boolean => answers.every((answer) => answer === undefined || answer.size === count)
  return poll(kafka.cluster.env, { delay: PAUSE_MS, attemptsMax: TRIES, until }, ask)
}

/** Retries while the result is incomplete, for about as long as the timeout of a single request. */
export function retryUntilComplete<T extends { readonly complete: boolean }>(
  { kafka }: ApiContext,
  ask: () => Promise<T>,
): Promise<T> {
  const until = ({ complete }: T): boolean => complete
  return poll(kafka.cluster.env, { delay: PAUSE_MS, timeoutMs: NODE_QUERY_MS_MAX - PAUSE_MS, until }, ask)
}

export function noLeaderError({ topic, partition }: TopicPartition): ApiError {
  return new ApiError(
    'LEADER_NOT_AVAILABLE',
    `${topic}-${partition} has no leader at the moment, or its leader does not respond`,
    { status: 503 },
  )
}

export async function askLeaders<T, Asked extends TopicPartition>(
  context: ApiContext,
  partitions: readonly Asked[],
  ask: (connection: BrokerConnection, led: readonly Asked[]) => Promise<readonly (readonly [string, T])[]>,
): Promise<ByPartition<T>> {
  const found = new Map<string, T>()
  const leaders = await byLeader(context, partitions)
  await Promise.all(
    [...leaders].map(async ([leader, led]) => {
      // Send batches, so that no single response blocks a node for long.
      for (let at = 0; at < led.length; at += PARTITIONS_PER_REQUEST) {
        const some = led.slice(at, at + PARTITIONS_PER_REQUEST)
        const answer = await askNode(context, leader, (connection) => ask(connection, some))
        if (answer === undefined) return
        for (const [key, value] of answer) found.set(key, value)
      }
    }),
  )
  return found
}

async function byLeader<Asked extends TopicPartition>(
  { admin, timers }: ApiContext,
  partitions: readonly Asked[],
): Promise<ReadonlyMap<number, readonly Asked[]>> {
  const leaders = new Map<number, Asked[]>()
  for await (const partition of new Turns(timers).each(partitions)) {
    const [view] = admin.eachPartition(partition.topic, partition.partition)
    const leader = view?.leader ?? null
    if (leader === null) continue
    const led = leaders.get(leader)
    if (led === undefined) leaders.set(leader, [partition])
    else led.push(partition)
  }
  return leaders
}

/** Sends a request to one node, as `kafka.readOnly`. Returns undefined if the node is down, times out or returns an error. */
export async function askNode<T>(
  { kafka }: ApiContext,
  nodeId: number,
  ask: (connection: BrokerConnection) => Promise<T>,
  timeoutMs = NODE_QUERY_MS_MAX,
): Promise<T | undefined> {
  const address = kafka.addressOf(nodeId)
  if (address === undefined) return undefined
  const cluster = kafka.readOnly
  return raceTimeout(cluster.env.timers, cluster.connectionTo(address).then(ask), timeoutMs).catch((error: unknown) => {
    if (isRequestFailure(error)) return undefined
    throw error
  })
}
