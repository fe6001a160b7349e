// Reads the records at given offsets of one partition, such as those that a share group has locked or that dead letters refer to.

import type { NetAddress } from '../../env/network.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { codecIdAt, completeBatchSizeAt, nextOffsetAt } from '../../records/batch-header.ts'
import { type Codec, codecOf } from '../../records/codecs.ts'
import { BadBatchError, BATCH_RECORDS_AND_HEADERS_MAX, type LogRecord, TooManyPartsError } from '../../records/read.ts'
import { KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster, ConnectionPoolKey } from '../cluster.ts'
import { clientPartitionKey, type TopicPartition } from '../partition-offsets.ts'
import { decodeRecordsFromOffset, fetchBatches } from './fetch-request.ts'

export interface RecordSource extends TopicPartition {
  readonly topicId: string
  readonly node: NetAddress
  readonly leaderEpoch: number
  readonly lane: ConnectionPoolKey
  /** The size of each fetch. */
  readonly fetchBytes: number
}

export type RecordAtOffset = { readonly offset: number } & (
  | { readonly kind: 'found'; readonly record: LogRecord; readonly compression: Codec }
  /** The leader's log has no record there: it was deleted or compacted away, or the offset lies beyond the end. */
  | { readonly kind: 'gone' }
  | { readonly kind: 'unreadable'; readonly problem: string }
)

/** A fetch waits only if the leader has to read from tiered storage or is short of memory. */
const FETCH_WAIT_MS = 2_000

/**
 * Yields one result for each of the ascending `offsets`, and fetches only as far as the caller reads. The records are views of a
 * response. Throws KafkaError, RequestError.
 */
export async function* readRecordsAt(
  cluster: Cluster,
  source: RecordSource,
  offsets: readonly number[],
): AsyncGenerator<RecordAtOffset, void, void> {
  const { topic, partition, topicId, leaderEpoch, fetchBytes } = source
  const options = {
    topicId,
    fetchWaitMs: FETCH_WAIT_MS,
    fetchBytesMin: 1,
    fetchBytesMax: fetchBytes,
    partitionBytesMax: fetchBytes,
  }
  const context = `fetch of ${topic}-${partition}`
  for (let i = 0; i < offsets.length;) {
    const offset = offsets[i]!
    const responses = await fetchBatches(cluster, source, [{ topic, partition, offset, leaderEpoch }], options)
    const response = responses.get(clientPartitionKey(source))
    if (response === undefined) throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, context)
    const { errorCode, highWatermark, bytes } = response
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      yield { offset: offsets[i++]!, kind: 'gone' }
      continue
    }
    throwIfError(errorCode, context)
    const first = i
    for (let at = 0, size; (size = completeBatchSizeAt(bytes, at)) !== undefined; at += size) {
      const from = i
      while (i < offsets.length && offsets[i]! < nextOffsetAt(bytes, at)) i++
      if (i > from) yield* recordsInBatch(bytes.subarray(at, at + size), offsets.slice(from, i))
    }
    if (i > first) continue
    if (offset < highWatermark) throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE, context)
    yield { offset: offsets[i++]!, kind: 'gone' }
  }
}

function recordsInBatch(batch: Uint8Array, offsets: readonly number[]): RecordAtOffset[] {
  try {
    const wanted = new Set(offsets)
    const { records } = decodeRecordsFromOffset(batch, offsets[0]!, true, BATCH_RECORDS_AND_HEADERS_MAX)
    const found = Map.groupBy(
      records.filter(({ offset }) => wanted.has(offset)),
      ({ offset }): number => offset,
    )
    const compression = codecOf(codecIdAt(batch, 0)) ?? 'none'
    return offsets.map((offset) => {
      const record = found.get(offset)?.[0]
      return record === undefined ? { offset, kind: 'gone' } : { offset, kind: 'found', record, compression }
    })
  } catch (error) {
    if (!(error instanceof BadBatchError || error instanceof TooManyPartsError)) throw error
    return offsets.map((offset) => ({ offset, kind: 'unreadable', problem: error.message }))
  }
}
