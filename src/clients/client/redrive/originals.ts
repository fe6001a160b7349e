// Finds the record that a redrive sends back to its topic for each dead letter. It prefers the original (the record
// that failed), which has the headers, and otherwise takes the dead letter's own copy.

import { RetryLoop } from '#foundation/env/retry.ts'
import { headersKeepingOrigin } from '#foundation/records/idempotency-key.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import { describeTopics } from '../admin/topics.ts'
import { isTransient, KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { readRecordsAt, type RecordAtOffset } from '../consumer/records-at.ts'
import { groupByLeader, type TopicPartition } from '../partition-offsets.ts'
import { FETCH_BYTES } from './committed-records.ts'
import type { DeadLetterOrigin, RecordContent } from './dead-letter.ts'

export type RedriveSource =
  | { readonly kind: 'original'; readonly content: RecordContent & Pick<LogRecord, 'timestampMs'> }
  | { readonly kind: 'copy'; readonly content: RecordContent; readonly why: string; readonly isOffsetReused: boolean }
  | { readonly kind: 'missing'; readonly why: string }

/** How far a producer's clock may be ahead of the broker's before a record counts as newer than its dead letter. */
const CLOCK_SKEW_MS_MAX = 1_000

/**
 * Yields a result for each of the ascending offsets. A deleted topic or partition has no records. Throws KafkaError,
 * RequestError.
 */
export async function* readOriginals(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  offsets: readonly number[],
): AsyncGenerator<RecordAtOffset, void, void> {
  const loop = new RetryLoop(cluster.env, { delay: { firstMs: 50, maxMs: 1_000 }, timeoutMs: cluster.requestTimeoutMs })
  for (let read = 0; read < offsets.length;) {
    try {
      const rest = offsets.slice(read)
      const info = await findTopic(cluster, topic)
      if (info === undefined || partition >= info.partitions.length) {
        return yield* rest.map((offset) => ({ offset, kind: 'gone' }) as const)
      }
      const [node] = (await groupByLeader(cluster, [{ topic, partition }])).keys()
      // A lane is one of the client's connections to a node. Short requests share `main`.
      const source = { topic, partition, topicId: info.topicId, node: node!, leaderEpoch: -1, lane: 'main' } as const
      for await (const result of readRecordsAt(cluster, { ...source, fetchBytes: FETCH_BYTES }, rest)) {
        read++
        yield result
        loop.deadline.restart()
      }
    } catch (error) {
      if (!isTransient(error) || !(await loop.again())) throw error
    }
  }
}

/** Returns undefined if the topic does not exist. Throws KafkaError, RequestError. */
export async function findTopic(cluster: Cluster, name: string) {
  try {
    return (await describeTopics(cluster, [name]))[0]
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'UNKNOWN_TOPIC_OR_PARTITION') return undefined
    throw error
  }
}

/** `writtenMs` is the dead letter's timestamp, or undefined to skip the check that the record is not newer. */
export function chooseSource(
  origin: DeadLetterOrigin,
  read: RecordAtOffset,
  writtenMs: number | undefined,
): RedriveSource {
  if (read.kind === 'found' && isOriginal(origin, read.record, writtenMs)) {
    const headers = headersKeepingOrigin(origin.partition, read.record)
    return { kind: 'original', content: { ...read.record, headers } }
  }
  const why = {
    found: 'its offset now has another or a newer record, as if the topic had been created again',
    gone: 'the original is gone',
    unreadable: `the original cannot be read: ${read.kind === 'unreadable' && read.problem}`,
  }[read.kind]
  if (origin.copy === undefined) return { kind: 'missing', why: `${why}, and the dead letter has no copy` }
  return {
    kind: 'copy',
    content: origin.copy,
    why: origin.copyHasHeaders ? why : `${why}; the copy has no headers`,
    isOffsetReused: read.kind === 'found',
  }
}

/** The record at a dead letter's offset may belong to a later topic of the same name. */
function isOriginal(
  { copy, timestampMs }: DeadLetterOrigin,
  record: LogRecord,
  writtenMs: number | undefined,
): boolean {
  // Spring's copy is serialized again, so its bytes may differ from the original's.
  if (timestampMs !== undefined) return record.timestampMs === timestampMs
  if (copy !== undefined) return hasSameKeyAndValue(copy, record)
  return writtenMs === undefined || record.timestampMs <= writtenMs + CLOCK_SKEW_MS_MAX
}

export const hasSameKeyAndValue = (a: RecordContent, b: RecordContent): boolean =>
  isSame(a.key, b.key) && isSame(a.value, b.value)

const isSame = (a: Uint8Array | null, b: Uint8Array | null): boolean =>
  a === null || b === null ? a === b : Buffer.compare(a, b) === 0
