// Reads a partition as it lies in the log, batch by batch, without the consumer's help: for the last reading, and to see that
// bytes once served never change.

import { crc32c } from '../../base/crc32c.ts'
import { isTransient, throwIfError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
import type { BrokerConnection } from '../../client/connection.ts'
import { fetch } from '../../protocol/messages/fetch.ts'
import { baseOffsetAt, isControlAt, lastOffsetAt, producerIdAt, wholeBatchBytesAt } from '../../records/batch-header.ts'
import { recordsOf, type LogRecord } from '../../records/read.ts'
import type { Bytes, SeenRecord } from '../history/history.ts'
import { crcOf, tokenOf } from '../history/tokens.ts'

/** Later versions name topics by id only. */
const FETCH_VERSION_MAX = 12

export interface Fetched {
  readonly logStart: number
  readonly highWatermark: number
  readonly records: readonly SeenRecord[]
  readonly batches: Bytes['batches']
  /** After the last batch. */
  readonly next: number
}

export interface LogPlace {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** One answer, from `offset` on; where it fails, the next call finds the leader anew. Throws KafkaError, RequestError. */
export function fetchRaw(cluster: Cluster, at: LogPlace, incarnation = at.topic): Promise<Fetched> {
  return fromLeader(cluster, at, (connection) => fetchOn(connection, at, incarnation))
}

/** What `ask` gets from the leader of the partition, as it is known; after a failure that passes it is looked for anew. */
export async function fromLeader<T>(
  cluster: Cluster,
  { topic, partition }: LogPlace,
  ask: (connection: BrokerConnection) => Promise<T>,
): Promise<T> {
  if (cluster.leaderOf(topic, partition) === undefined) await cluster.refresh([topic])
  const leader = cluster.leaderOf(topic, partition)
  const connection = leader === undefined ? await cluster.anyConnection() : await cluster.connectionTo(leader.node)
  try {
    return await ask(connection)
  } catch (error) {
    // A leader that resigned (it found a damaged range, say) may be leader again much later, or never.
    if (isTransient(error)) await cluster.refresh([topic])
    throw error
  }
}

/** The same as `fetchRaw` from one node, whoever leads. */
export async function fetchOn(connection: BrokerConnection, at: LogPlace, incarnation = at.topic): Promise<Fetched> {
  const { bytes, ...ends } = await fetchBytes(connection, at)
  return { ...ends, ...seenIn(bytes, incarnation, at.partition, at.offset) }
}

/** Batches as they are served, the last of them perhaps cut off. */
export async function fetchBytes(
  connection: BrokerConnection,
  { topic, partition, offset }: LogPlace,
): Promise<Pick<Fetched, 'logStart' | 'highWatermark'> & { readonly bytes: Uint8Array }> {
  const answer = await connection.request(
    fetch,
    () => ({
      maxWaitMs: 0,
      minBytes: 1,
      maxBytes: 4 << 20,
      topics: [{ topic, partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: 1 << 20 }] }],
      forgottenTopicsData: [],
    }),
    { versionMax: FETCH_VERSION_MAX },
  )
  throwIfError(answer.errorCode, 'fetch')
  const found = answer.responses[0]?.partitions[0]
  if (found === undefined) throw new Error(`no response for ${topic}-${partition}`)
  throwIfError(found.errorCode, `fetch of ${topic}-${partition} at ${offset}`)
  const { highWatermark, logStartOffset: logStart } = found
  return { logStart, highWatermark, bytes: found.records ?? new Uint8Array(0) }
}

/** The batches, and the records from `from` on, as the history names them. */
export function seenIn(
  bytes: Uint8Array,
  topic: string,
  partition: number,
  from: number,
): Pick<Fetched, 'records' | 'batches' | 'next'> {
  const records: SeenRecord[] = []
  const batches: Bytes['batches'][number][] = []
  let next = from
  for (const batch of wholeBatches(bytes, from)) {
    const { offset, last, producerId } = batch
    for (const { offset: at, key, value } of batch.records) {
      const crc = crcOf(key, value)
      records.push({ topic, partition, offset: at, value: tokenOf(value), crc, producerId })
    }
    batches.push({ offset, last, crc: crc32c(batch.bytes) })
    next = last + 1
  }
  return { records, batches, next }
}

export interface ServedBatch {
  readonly offset: number
  readonly last: number
  readonly producerId: number
  readonly bytes: Uint8Array
  /** Those that were asked for; none of a marker. */
  readonly records: readonly LogRecord[]
}

/** What an answer holds from `from` on, but for a batch that is cut off. */
export function* wholeBatches(bytes: Uint8Array, from: number): Generator<ServedBatch, void> {
  for (let at = 0; ;) {
    const length = wholeBatchBytesAt(bytes, at)
    if (length === undefined) return
    const records = isControlAt(bytes, at) ? [] : [...recordsOf(bytes, at)]
    yield {
      offset: baseOffsetAt(bytes, at),
      last: lastOffsetAt(bytes, at),
      producerId: producerIdAt(bytes, at),
      bytes: bytes.subarray(at, at + length),
      records: records.filter(({ offset }) => offset >= from),
    }
    at += length
  }
}
