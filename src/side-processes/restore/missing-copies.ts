// Recovers delayed records after a restore or a cluster link's failover (law R14 in docs/laws.md).
//
// When a schedule is due, the broker appends a copy to the target topic. It then supersedes the schedule with a
// tombstone or the next occurrence, whose receipt header has the copy's offset. A backup or a link reads the two
// partitions at different moments, so it may have the receipt but not the copy. This file appends such schedules again,
// which makes them pending.

import { messageOfError } from '#foundation/base/error-text.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { ClientError, KafkaError, RequestError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import {
  type DeliveryReceipt,
  isRedeliveryHeader,
  receiptIn,
  REDELIVERY_HEADER,
} from '#foundation/records/delivery-receipt.ts'
import { scheduleHeadersKeepingOrigin } from '#foundation/records/idempotency-key.ts'
import { BadBatchError, dataRecordsIn, type LogRecord } from '#foundation/records/read.ts'

/**
 * Where the surviving records of a partition end, by its topic's id in the old cluster. Undefined for a topic that was
 * not copied.
 */
export type CopiedEndOf = (topicId: string, partition: number) => number | undefined

export const isCopyMissing = ({ topicId, partition, offset }: DeliveryReceipt, endOf: CopiedEndOf): boolean =>
  offset >= (endOf(topicId, partition) ?? Infinity)

export interface MissingCopies {
  /** How many schedules are pending again. */
  readonly rescheduled: number
  /**
   * One message for each schedule that could not be recovered, up to `NAMED_MAX`, and for each partition that could not
   * be checked.
   */
  readonly problems: readonly string[]
  /** False if a partition could not be checked, so that another attempt may recover more. */
  readonly isComplete: boolean
}

interface Missing {
  /** The record key, decoded as latin1. */
  readonly id: string
  readonly offset: number
  /** For a repeating schedule: the offset of its next occurrence, which it replaces. */
  readonly nextOffset: number | undefined
  /** Set once it is known that the schedule can't be pending again. */
  reason?: string
}

const NAMED_MAX = 1000
const AT_ONCE = { records: 200, bytes: 512 * 1024 }

/** It can be repeated after any failure, and never replaces a schedule that a client has written since. */
export async function rescheduleMissingCopies(
  cluster: Cluster,
  { topic, partitions }: { readonly topic: string; readonly partitions: number },
  endOf: CopiedEndOf,
): Promise<MissingCopies> {
  const problems: string[] = []
  let [rescheduled, lost, isComplete] = [0, 0, true]
  for (let partition = 0; partition < partitions; partition++) {
    try {
      const missing = await findMissing(cluster, { topic, partition }, endOf)
      await reschedule(cluster, { topic, partition }, missing)
      for (const { id, offset, reason } of missing) {
        if (reason === undefined) rescheduled++
        else if (++lost <= NAMED_MAX) {
          const name = escapeControlCharacters(Buffer.from(id, 'latin1').toString())
          problems.push(`the copy of schedule ${name} (${topic}-${partition}, offset ${offset}) is missing: ${reason}`)
        }
      }
    } catch (error) {
      if (![KafkaError, RequestError, ClientError, BadBatchError].some((type) => error instanceof type)) throw error
      isComplete = false
      problems.push(`${topic}-${partition} could not be checked for missing copies: ${messageOfError(error)}`)
    }
  }
  if (lost > NAMED_MAX) problems.push(`the copies of ${lost - NAMED_MAX} more schedules of ${topic} are missing`)
  return { rescheduled, problems, isComplete }
}

export const rescheduledMessage = (count: number): string =>
  `${count === 1 ? '1 delivered schedule is' : `${count} delivered schedules are`} pending again, because the copy was missing`

async function* committedRecords(cluster: Cluster, place: TopicPartition, from: number): AsyncGenerator<LogRecord> {
  for await (const { bytes, isAborted } of readStoredBatches(cluster, place, from)) {
    if (!isAborted) yield* dataRecordsIn(bytes)
  }
}

async function findMissing(cluster: Cluster, place: TopicPartition, endOf: CopiedEndOf): Promise<Missing[]> {
  const [start] = await findOffsets(cluster, [{ ...place, at: 'beginning' }])
  const newest = new Map<string, Missing>()
  const superseded: Missing[] = []
  for await (const { key, value, headers, offset } of committedRecords(cluster, place, start!.offset)) {
    const id = Buffer.from(key ?? []).toString('latin1')
    const earlier = newest.get(id)
    newest.delete(id)
    const receipt = receiptIn(headers)
    // A repeating schedule that was delivered again does not make up for its earlier, missing copies.
    const hasRepeated = earlier?.nextOffset !== undefined && receipt !== undefined
    if (earlier !== undefined && !hasRepeated && !headers.some(isRedeliveryHeader)) {
      superseded.push({ ...earlier, reason: 'its id has been used again' })
    }
    if (receipt === undefined || !isCopyMissing(receipt, endOf)) continue
    newest.set(id, { id, offset: receipt.scheduleOffset, nextOffset: value === null ? undefined : offset })
  }
  return [...superseded, ...newest.values()]
}

/** Appends the original records again, and gives the other schedules their `reason`. */
async function reschedule(cluster: Cluster, place: TopicPartition, missing: readonly Missing[]): Promise<void> {
  const wanted = new Map(missing.filter(({ reason }) => reason === undefined).map((copy) => [copy.offset, copy]))
  if (wanted.size === 0) return
  const producer = new Producer(cluster, { lingerMs: 0, autoCreateTopics: false, requestBytes: 16 * 1024 * 1024 })
  const send = async ({ nextOffset }: Missing, record: LogRecord): Promise<unknown> =>
    producer.send({
      ...place,
      key: record.key,
      value: record.value,
      headers: [
        ...scheduleHeadersKeepingOrigin(place.partition, record).filter((header) => !isRedeliveryHeader(header)),
        { ...REDELIVERY_HEADER, value: nextOffset === undefined ? null : Buffer.from(String(nextOffset)) },
      ],
    })
  let [found, bytes] = [[] as [Missing, LogRecord][], 0]
  const flush = async (): Promise<void> => {
    const outcomes = await Promise.allSettled(found.map(([copy, record]) => send(copy, record)))
    // One refused record fails its whole batch, so send those again one by one.
    for (const [i, [copy, record]] of found.entries()) {
      if (outcomes[i]!.status === 'rejected')
        await send(copy, record).catch((error) => (copy.reason = messageOfError(error)))
    }
    found = []
    bytes = 0
  }
  try {
    const first = [...wanted.keys()].reduce((least, offset) => Math.min(least, offset))
    for await (const record of committedRecords(cluster, place, first)) {
      const copy = wanted.get(record.offset)
      if (copy === undefined) continue
      wanted.delete(record.offset)
      bytes += record.value?.length ?? 0
      if (found.push([copy, record]) >= AT_ONCE.records || bytes >= AT_ONCE.bytes) await flush()
      if (wanted.size === 0) break
    }
    await flush()
  } finally {
    producer.abort()
  }
  for (const copy of wanted.values()) copy.reason = 'compaction has removed the schedule'
}
