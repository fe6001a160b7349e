// Reads the committed records of one partition up to a fixed end, one response at a time.

import { Deadline } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BATCH_RECORDS_AND_HEADERS_MAX } from '#foundation/records/batch-header.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { decodeRecordsFromOffset } from '../consumer/fetched-batch.ts'
import { fetchFromLeader } from '../consumer/leader-fetch.ts'
import type { TopicPartition } from '../partition-offsets.ts'

export const FETCH_BYTES = 256 * 1024

export interface RecordPage {
  readonly records: readonly LogRecord[]
  readonly next: number
  readonly bytes: number
}

/**
 * Makes progress from `from`, which must be below `end`. Throws KafkaError, RequestError, BadBatchError,
 * TooManyPartsError. The last means that a batch has too many records and headers.
 */
export async function readCommittedPage(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  from: number,
  end: number,
): Promise<RecordPage> {
  const deadline = new Deadline(cluster.env.clock, cluster.requestTimeoutMs)
  do {
    const wanted = { topic, partition, offset: from }
    const { bytes, aborted } = await fetchFromLeader(cluster, wanted, { partitionBytesMax: FETCH_BYTES })
    const { records, next = from } = decodeRecordsFromOffset(bytes, from, {
      partsMax: BATCH_RECORDS_AND_HEADERS_MAX,
      aborted,
    })
    if (next > from) return { records: records.filter(({ offset }) => offset < end), next, bytes: bytes.length }
  } while (!deadline.isExpired)
  const detail = `an open transaction holds back offset ${from}`
  throw new KafkaError(ErrorCode.REQUEST_TIMED_OUT, `fetch of ${topic}-${partition}`, detail)
}
