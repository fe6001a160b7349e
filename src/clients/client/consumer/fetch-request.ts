// Sends one Fetch request to one node, without a fetch session, and decodes the response. The caller's `lane` selects
// one of the client's connections to that node.

import type { NetAddress } from '#foundation/env/network.ts'
import { fetch, WITHHELD_THROTTLE_MS } from '#foundation/protocol/messages/fetch.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { AbortedTransactionStart } from '#foundation/records/aborted-batch-filter.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster, ConnectionPoolKey } from '../cluster.ts'
import { type ConsumerOptions, type Isolation, ISOLATION_CODES } from './consumer-options.ts'
import { byTopic, clientPartitionKey, type TopicPartition } from '../partition-offsets.ts'

interface Wanted extends TopicPartition {
  readonly offset: number
  /** If every partition has one, a broker that knows topic ids refuses to serve another topic of the same name. */
  readonly topicId?: string | undefined
}

/** The highest Fetch version that identifies topics by name, and the first that identifies them by id. */
const FETCH_VERSION_MAX = 12
const FETCH_VERSION_BY_ID = 13
const ANSWER_GRACE_MS = 10_000

export interface FetchRequestLimits extends Pick<
  ConsumerOptions,
  'fetchWaitMs' | 'fetchBytesMin' | 'fetchBytesMax' | 'partitionBytesMax'
> {
  /** Default: `read_uncommitted`. */
  readonly isolation?: Isolation
}

export interface FetchedBatches {
  readonly errorCode: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  /** Empty under `read_uncommitted`. */
  readonly aborted: readonly AbortedTransactionStart[]
  /** The raw record batches. The last one may be truncated. */
  readonly bytes: Uint8Array
}

/**
 * Fetches raw batches, keyed by `clientPartitionKey`. The result is empty if the node had no records ready. A
 * `leaderEpoch` of -1 skips the epoch check. Throws KafkaError, RequestError.
 */
export async function fetchBatches(
  cluster: Cluster,
  at: { readonly node: NetAddress; readonly lane: ConnectionPoolKey },
  wanted: readonly (Wanted & { readonly leaderEpoch: number })[],
  options: FetchRequestLimits & {
    /** The `topicId` of every partition in `wanted`. */
    readonly topicId?: string | undefined
  },
): Promise<Map<string, FetchedBatches>> {
  const ids = new Map(wanted.map(({ topic, topicId }) => [topic, options.topicId ?? topicId ?? ZERO_UUID]))
  const versionMax = [...ids.values()].includes(ZERO_UUID) ? FETCH_VERSION_MAX : FETCH_VERSION_BY_ID
  const connection = await cluster.connectionTo(at.node, at.lane)
  const request = () =>
    connection.request(
      fetch,
      () => ({
        isolationLevel: ISOLATION_CODES[options.isolation ?? 'read_uncommitted'],
        maxWaitMs: options.fetchWaitMs,
        minBytes: options.fetchBytesMin,
        maxBytes: options.fetchBytesMax,
        topics: byTopic(wanted).map(([topic, partitions]) => ({
          topic,
          topicId: ids.get(topic)!,
          partitions: partitions.map(({ partition, offset, leaderEpoch }) => ({
            partition,
            fetchOffset: offset,
            currentLeaderEpoch: leaderEpoch,
            partitionMaxBytes: options.partitionBytesMax,
          })),
        })),
        forgottenTopicsData: [],
      }),
      { versionMax, timeoutMs: options.fetchWaitMs + ANSWER_GRACE_MS },
    )
  let answer = await request()
  // A fetch that exceeds a quota is answered without any partitions, and the connection holds the next one back for the
  // throttle time. Records that were not ready may never be, so that wait is left to the caller and its deadline.
  // Chronik marks that case with a throttle time of `WITHHELD_THROTTLE_MS`.
  while (answer.errorCode === 0 && answer.throttleTimeMs > WITHHELD_THROTTLE_MS && answer.responses.length === 0) {
    answer = await request()
  }
  throwIfError(answer.errorCode, 'fetch')
  const names = new Map([...ids].map(([name, id]) => [id, name]))
  const asked = new Set(wanted.map(clientPartitionKey))
  const partitions = new Map<string, FetchedBatches>()
  for (const { partitions: answers, ...named } of answer.responses) {
    const topic = named.topicId === ZERO_UUID ? named.topic : (names.get(named.topicId) ?? '')
    for (const { partitionIndex, errorCode, highWatermark, records, ...more } of answers) {
      const key = clientPartitionKey({ topic, partition: partitionIndex })
      const bytes = records ?? new Uint8Array(0)
      if (!asked.has(key)) continue
      const { lastStableOffset } = more
      const aborted = more.abortedTransactions ?? []
      partitions.set(key, { errorCode, highWatermark, lastStableOffset, aborted, bytes })
    }
  }
  return partitions
}
