// One Fetch to one node, without a fetch session, and what its answer holds.

import { crc32c } from '../../base/crc32c.ts'
import type { NetAddress } from '../../env/network.ts'
import { fetch } from '../../protocol/messages/fetch.ts'
import { ATTRIBUTES_AT, crcAt, isControlAt, nextOffsetAt, wholeBatchBytesAt } from '../../records/batch-header.ts'
import { BadBatchError, recordsOf, type LogRecord } from '../../records/read.ts'
import { AbortedFilter, type AbortedStart } from './aborted-filter.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster, RequestLane } from '../cluster.ts'
import { type ConsumerOptions, type Isolation, ISOLATION_CODES } from './consumer-options.ts'
import { byTopic, keyOf, type TopicPartition } from '../partition-offsets.ts'

export interface FetchedPartition {
  readonly errorCode: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  /** From the offset asked on, without control batches; under `read_committed` also without aborted records. */
  readonly records: readonly LogRecord[]
  /** The offset after the last batch; undefined when none came. */
  readonly next: number | undefined
}

type Wanted = TopicPartition & { readonly offset: number }

/** Later versions name topics by id only. */
const FETCH_VERSION_MAX = 12
const ANSWER_GRACE_MS = 10_000

/** Throws KafkaError, RequestError; BadBatchError for a batch that is damaged. */
export async function fetchFrom(
  cluster: Cluster,
  at: { readonly node: NetAddress; readonly lane: RequestLane },
  wanted: readonly Wanted[],
  options: ConsumerOptions,
): Promise<Map<string, FetchedPartition>> {
  const offsets = new Map(wanted.map((partition) => [keyOf(partition), partition.offset]))
  const partitions = new Map<string, FetchedPartition>()
  const led = wanted.map((one) => ({ ...one, leaderEpoch: cluster.leaderOf(one.topic, one.partition)?.epoch ?? -1 }))
  for (const [key, { bytes, aborted, ...answer }] of await fetchBatches(cluster, at, led, options)) {
    const from = offsets.get(key) ?? 0
    const filter = new AbortedFilter(aborted)
    partitions.set(key, { ...answer, ...recordsFrom(bytes, from, options.checkCrcs, Infinity, filter) })
  }
  return partitions
}

export interface FetchedBatches {
  readonly errorCode: number
  readonly highWatermark: number
  readonly lastStableOffset: number
  /** Empty under `read_uncommitted`. */
  readonly aborted: readonly AbortedStart[]
  /** Batches as they came; the last one may be cut. */
  readonly bytes: Uint8Array
}

/** By `keyOf`. `leaderEpoch` -1: whichever the leader has. Throws KafkaError, RequestError. */
export async function fetchBatches(
  cluster: Cluster,
  at: { readonly node: NetAddress; readonly lane: RequestLane },
  wanted: readonly (Wanted & { readonly leaderEpoch: number })[],
  options: Omit<ConsumerOptions, 'checkCrcs' | 'onOutOfRange' | 'retryBackoffMs' | 'isolation'> & {
    /** Default: `read_uncommitted`. */
    readonly isolation?: Isolation
  },
): Promise<Map<string, FetchedBatches>> {
  const connection = await cluster.connectionTo(at.node, at.lane)
  const answer = await connection.request(
    fetch,
    () => ({
      isolationLevel: ISOLATION_CODES[options.isolation ?? 'read_uncommitted'],
      maxWaitMs: options.fetchWaitMs,
      minBytes: options.fetchBytesMin,
      maxBytes: options.fetchBytesMax,
      topics: byTopic(wanted).map(([topic, partitions]) => ({
        topic,
        partitions: partitions.map(({ partition, offset, leaderEpoch }) => ({
          partition,
          fetchOffset: offset,
          currentLeaderEpoch: leaderEpoch,
          partitionMaxBytes: options.partitionBytesMax,
        })),
      })),
      forgottenTopicsData: [],
    }),
    { versionMax: FETCH_VERSION_MAX, timeoutMs: options.fetchWaitMs + ANSWER_GRACE_MS },
  )
  throwIfError(answer.errorCode, 'fetch')
  const asked = new Set(wanted.map(keyOf))
  const partitions = new Map<string, FetchedBatches>()
  for (const { topic, partitions: answers } of answer.responses) {
    for (const { partitionIndex, errorCode, highWatermark, records, ...more } of answers) {
      const key = keyOf({ topic, partition: partitionIndex })
      const bytes = records ?? new Uint8Array(0)
      if (!asked.has(key)) continue
      const { lastStableOffset } = more
      const aborted = more.abortedTransactions ?? []
      partitions.set(key, { errorCode, highWatermark, lastStableOffset, aborted, bytes })
    }
  }
  return partitions
}

/**
 * The records from `offset` on. The bytes may begin with records before it, since batches come whole, and end in a
 * cut batch. They are copied out of the answer's frame only by whoever keeps them.
 */
export function recordsFrom(
  bytes: Uint8Array,
  offset: number,
  checkCrcs: boolean,
  partsMax = Infinity,
  filter?: AbortedFilter,
): { records: LogRecord[]; next: number | undefined } {
  const records: LogRecord[] = []
  let next: number | undefined
  for (let at = 0; ;) {
    const length = wholeBatchBytesAt(bytes, at)
    if (length === undefined) break
    if (checkCrcs && crc32c(bytes.subarray(at + ATTRIBUTES_AT, at + length)) !== crcAt(bytes, at)) {
      throw new BadBatchError(`a batch at or after offset ${offset} has a wrong CRC`)
    }
    if (filter?.isAborted(bytes, at) !== true && !isControlAt(bytes, at)) {
      for (const record of recordsOf(bytes, at, undefined, partsMax)) {
        if (record.offset >= offset) records.push(record)
      }
    }
    next = Math.max(nextOffsetAt(bytes, at), offset)
    at += length
  }
  return { records, next }
}
