// Builds a record batch of dead letters as Kafka 4.4 defines them: headers that say where the record was and why it
// failed, and, if the group asks for it, the record's key and value. The dead letters of a queue also have the record's
// own headers, and its origin.

import {
  type DeadLetterTopicIds,
  formatTopicIds,
  TOPIC_IDS_HEADER,
} from '#foundation/base/features/dead-letter-topic-ids.ts'
import {
  EARLIER_FAILURES_HEADER,
  type FailureHistory,
  formatFailureHistory,
  historyAfter,
} from '#foundation/base/features/failure-history.ts'
import { BatchBuilder, type RecordToAppend } from '#foundation/records/build.ts'
import { headersKeepingOrigin } from '#foundation/records/idempotency-key.ts'
import type { LogReadResult } from '#log/storage/store.ts'
import { defaultJobError } from '../delivery/acknowledgements.ts'
import type { DeliveryRange } from '../delivery/delivery-ranges.ts'
import type { SharePartitionId, ShareSourceReplica } from '../ports.ts'
import { readSourceFrom, sourceRecordsWithin } from '../source-records.ts'

export interface DeadLetterRequest {
  readonly id: SharePartitionId
  readonly source: ShareSourceReplica
  /** Ascending; at least one. */
  readonly ranges: readonly DeliveryRange[]
  /**
   * The failure history before the first dead letter: a hash chain over the offsets that have failed, by which a reader
   * notices a missing dead letter. If undefined, no dead letter gets the history header.
   */
  readonly earlier: FailureHistory | undefined
  /** If undefined, no dead letter gets the header with the topic ids. */
  readonly topicIds?: DeadLetterTopicIds | undefined
  readonly copiesRecords: boolean
  readonly copiesHeaders: boolean
  /** The maximum batch size. A record that exceeds it on its own gets a dead letter without its key and value. */
  readonly batchBytesMax: number
  readonly nowMs: number
}

export interface DeadLetterBatch {
  readonly batch: Uint8Array
  /** The batch has a dead letter for every requested offset up to and including this one. */
  readonly lastOffset: number
  /** The offsets whose key and value the group asked for, but which are deleted, undecodable or too large. */
  readonly uncopied: readonly number[]
}

type Content = Pick<RecordToAppend, 'key' | 'value' | 'headers'>

/** A batch is closed once it reaches this size. The source partition is read in units of the same size. */
const BATCH_BYTES_TARGET = 256 * 1024
const NO_CONTENT: Content = { key: null, value: null }
const utf8 = new TextEncoder()

/**
 * Builds a batch for as many offsets as fit, and at least one. Returns an error message if the records can't be read
 * now.
 */
export async function buildDeadLetters(request: DeadLetterRequest): Promise<DeadLetterBatch | string> {
  const { source, ranges } = request
  const from = ranges[0]!.firstOffset
  if (!request.copiesRecords) return build(request, new Map(), Infinity)
  // Retention has deleted these records, so their dead letters have no key or value.
  if (from < source.logStartOffset) return build(request, new Map(), source.logStartOffset)
  const records = await readSourceFrom(source, from, BATCH_BYTES_TARGET)
  if (typeof records === 'string') return records
  try {
    return build(request, contentsOf(records, request), records.next)
  } finally {
    records.release?.()
  }
}

/** Returns keys and values by offset, omitting records that were compacted away or can't be decoded. */
function contentsOf(records: LogReadResult, { id, ranges, copiesHeaders }: DeadLetterRequest): Map<number, Content> {
  const contents = new Map<number, Content>()
  for (const record of sourceRecordsWithin(records, ranges, copiesHeaders)) {
    const headers = copiesHeaders ? headersKeepingOrigin(id.partition, record) : []
    contents.set(record.offset, { key: record.key, value: record.value, headers })
  }
  return contents
}

function build(request: DeadLetterRequest, contents: ReadonlyMap<number, Content>, below: number): DeadLetterBatch {
  const builder = new BatchBuilder()
  const fits = (letter: RecordToAppend): boolean => builder.bytes + builder.sizeOf(letter) <= request.batchBytesMax
  const uncopied: number[] = []
  let lastOffset = -1
  let { earlier } = request
  ranges: for (const range of request.ranges) {
    for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
      const { key, value, headers = [] } = contents.get(offset) ?? NO_CONTENT
      const bare = { ...NO_CONTENT, timestampMs: request.nowMs, headers: headersOf(request, range, offset, earlier) }
      const letter = { ...bare, key, value, headers: [...headers, ...bare.headers] }
      const isFull = offset >= below || builder.bytes >= BATCH_BYTES_TARGET || !fits(letter)
      if (isFull && builder.count > 0) break ranges
      if (request.copiesRecords && !(contents.has(offset) && fits(letter))) uncopied.push(offset)
      builder.append(fits(letter) ? letter : bare)
      lastOffset = offset
      earlier &&= historyAfter(earlier, offset)
    }
  }
  return { batch: builder.build(), lastOffset, uncopied }
}

/** Header names and default messages match Kafka's, because consumers of dead letters match on them. */
function headersOf(
  { id, source, topicIds }: DeadLetterRequest,
  { delivery }: DeliveryRange,
  offset: number,
  earlier?: FailureHistory,
) {
  const headers = {
    '__dlq.errors.topic': source.topic,
    '__dlq.errors.partition': id.partition,
    '__dlq.errors.offset': offset,
    '__dlq.errors.group': id.groupId,
    '__dlq.errors.delivery.count': delivery.count,
    '__dlq.errors.message': delivery.error || defaultJobError(delivery.isRejected),
    ...(topicIds && { [TOPIC_IDS_HEADER]: formatTopicIds(topicIds) }),
    ...(earlier && { [EARLIER_FAILURES_HEADER]: formatFailureHistory(earlier) }),
  }
  return Object.entries(headers).map(([key, value]) => ({ key: utf8.encode(key), value: utf8.encode(String(value)) }))
}
