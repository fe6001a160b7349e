// Writes and reads the records of a test cluster with Chronik's own client.

import { messageOfError } from '#foundation/base/error-text.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import { decodeRecordsFromOffset } from '#clients/client/consumer/fetched-batch.ts'
import { fetchFromLeader } from '#clients/client/consumer/leader-fetch.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { RetryLoop } from '#foundation/env/retry.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import {
  fromWireBytes,
  TEST_CALL_BYTES_MAX,
  toWireBytes,
  type WireRecord,
  wireRecordBytes,
  type WireRecordsQuery,
  type WireStoredRecord,
} from './protocol.ts'
import type { TestRecordPosition } from './types.ts'

const POLL_MS = 10

/** Each call has its own producer, which can't hold the sequence numbers of a topic that the test has deleted since. */
export async function produceTestRecords(
  cluster: Cluster,
  { topic, records, timeoutMs }: { topic: string; records: readonly WireRecord[]; timeoutMs: number },
): Promise<TestRecordPosition[]> {
  const limits = { deliveryTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs, bufferBytes: 2 * TEST_CALL_BYTES_MAX }
  const producer = new Producer(cluster, { ...limits, lingerMs: 0, retryBackoffMs: 20, retryBackoffMaxMs: 200 })
  try {
    const sent = records.map(({ key, value, headers, partition, timestamp }) =>
      producer.send({
        topic,
        key: fromWireBytes(key),
        value: fromWireBytes(value),
        headers: headers.map(([name, bytes]) => ({ key: Buffer.from(name), value: fromWireBytes(bytes) })),
        ...(partition === undefined ? {} : { partition }),
        ...(timestamp === undefined ? {} : { timestampMs: timestamp }),
      }),
    )
    // Nothing may be written after the call has failed.
    const outcomes = await Promise.allSettled(sent)
    const written = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []))
    const failed = outcomes.find((outcome) => outcome.status === 'rejected')
    if (failed === undefined) return written.map(({ partition, offset }) => ({ partition, offset }))
    if (records.length === 1) throw failed.reason
    const which = `${written.length} of ${records.length} records were acknowledged, but not the one at index ${outcomes.indexOf(failed)}`
    throw new Error(`${which}: ${messageOfError(failed.reason)}`, { cause: failed.reason })
  } finally {
    producer.abort()
  }
}

/** Passes the partition's committed records from `from` on to `take`, and returns the offset at which to continue. */
export async function readCommittedRecords(
  cluster: Cluster,
  at: TopicPartition & { readonly from: number },
  take: (record: LogRecord) => void,
): Promise<number> {
  const find = async (place: 'beginning' | 'end'): Promise<number> =>
    (await findOffsets(cluster, [{ ...at, at: place }], undefined, 'read_committed'))[0]!.offset
  const [start, end] = await Promise.all([find('beginning'), find('end')])
  let offset = Math.max(start, at.from)
  while (offset < end) {
    const { bytes, aborted } = await fetchFromLeader(cluster, { ...at, offset }, { isolation: 'read_committed' })
    const { records, next } = decodeRecordsFromOffset(bytes, offset, { aborted })
    if (next === undefined) throw new Error(`${at.topic}-${at.partition} returns no batch at offset ${offset}`)
    for (const record of records) take(record)
    offset = next
  }
  return offset
}

export async function readTestRecords(cluster: Cluster, query: WireRecordsQuery): Promise<WireStoredRecord[]> {
  const { topic, count, timeoutMs } = query
  const found: WireStoredRecord[] = []
  const positions = new Map<number, number>()
  let bytes = 0
  const take = (partition: number, { offset, timestampMs, key, value, headers }: LogRecord): void => {
    const record = {
      partition,
      offset,
      timestamp: timestampMs,
      key: toWireBytes(key),
      value: toWireBytes(value),
      headers: headers.map((header) => [Buffer.from(header.key).toString(), toWireBytes(header.value)] as const),
    }
    bytes += wireRecordBytes(record)
    if (bytes > TEST_CALL_BYTES_MAX) {
      throw new Error(`the records of ${topic} exceed ${TEST_CALL_BYTES_MAX} bytes in Base64; use a Kafka consumer`)
    }
    found.push(record)
  }
  const loop = new RetryLoop(cluster.env, { delay: POLL_MS, timeoutMs })
  let partitions: number[] | undefined
  do {
    partitions = await partitionsOf(cluster, query)
    const reads = (partitions ?? []).map(async (partition) => {
      const at = { topic, partition, from: positions.get(partition) ?? 0 }
      positions.set(partition, await readCommittedRecords(cluster, at, (record) => take(partition, record)))
    })
    await Promise.all(reads)
    // With a count, the code under test may still create the topic.
  } while (found.length < count && (await loop.again()))
  if (partitions === undefined) throw new Error(`there is no topic ${topic}`)
  if (found.length < count) {
    const why = (await hasOpenTransaction(cluster, topic, partitions))
      ? '; an open transaction hides later records'
      : ''
    throw new Error(`${topic} has ${found.length} of ${count} records after ${timeoutMs} ms${why}`)
  }
  return found.toSorted((a, b) => a.partition - b.partition || a.offset - b.offset)
}

async function hasOpenTransaction(cluster: Cluster, topic: string, partitions: readonly number[]): Promise<boolean> {
  const ends = partitions.map((partition) => ({ topic, partition, at: 'end' as const }))
  // In this order, a record that arrives between the two requests does not count.
  const written = await findOffsets(cluster, ends, undefined, 'read_uncommitted')
  const stable = await findOffsets(cluster, ends, undefined, 'read_committed')
  return stable.some(({ offset }, i) => offset < written[i]!.offset)
}

async function partitionsOf(cluster: Cluster, { topic, partition }: WireRecordsQuery): Promise<number[] | undefined> {
  try {
    const all = (await describeTopics(cluster, [topic]))[0]!.partitions.map((partition) => partition.partition)
    if (partition === undefined) return all
    if (all.includes(partition)) return [partition]
    throw new Error(`topic ${topic} has no partition ${partition}`)
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION') return undefined
    throw error
  }
}
