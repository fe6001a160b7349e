// Reads the whole topic of a chaos run with Chronik's client or with librdkafka. The result is added to the history,
// the list of client operations that is checked at the end of the run. The final read follows the repair of all faults.
// A token is the unique id in a record's value.

import type { ClientEnv } from '#clients/client/client-env.ts'
import type { HistoryRecorder } from '../history/recorder.ts'
import {
  readEntireTopic,
  readWithLibrdkafka,
  type TopicReadTarget,
  type PartitionContents,
  type RecordDigest,
} from './whole-log.ts'

/** Reads the topic while producers are still writing, and records the result as an ordinary consumer's poll. */
export async function recordConcurrentRead(
  env: ClientEnv,
  recorder: HistoryRecorder,
  where: TopicReadTarget,
): Promise<void> {
  const { topic } = where
  const begun = recorder.begin('passing-reader')
  const whole = await readEntireTopic(env, where)
  const records = whole.flatMap((partition, i) =>
    partition.records.map(({ offset, token: value, crc }) => ({ topic, partition: i, offset, value, crc })),
  )
  recorder.end(begun, { kind: 'poll', records })
  // Reset the reader's position, because its next read starts from the beginning again.
  recorder.note('passing-reader', { kind: 'assign', positions: [] })
}

export async function recordFinalRead(
  env: ClientEnv,
  recorder: HistoryRecorder,
  where: TopicReadTarget,
): Promise<PartitionContents[]> {
  const { topic } = where
  const begun = Array.from({ length: where.partitions }, () => recorder.begin('reader'))
  const whole = await readEntireTopic(env, where)
  for (const [partition, { records, ...ends }] of whole.entries()) {
    const read = records.map(({ offset, token: value, crc, producerId }) => ({
      topic,
      partition,
      offset,
      value,
      crc,
      producerId,
    }))
    const first = begun[partition]
    if (first !== undefined) recorder.end(first, { kind: 'final', topic, partition, ...ends, records: read })
  }
  return whole
}

export async function recordLibrdkafkaRead(
  recorder: HistoryRecorder,
  where: TopicReadTarget,
  whole: readonly PartitionContents[],
): Promise<RecordDigest[][]> {
  const { topic } = where
  const process = 'librdkafka-reader'
  const positions = whole.map((_, partition) => ({ topic, partition, from: 0 }))
  recorder.note(process, { kind: 'assign', positions })
  const begun = recorder.begin(process)
  const ends = whole.map(({ records }) => (records.at(-1)?.offset ?? -1) + 1)
  const found = await readWithLibrdkafka(where, ends)
  const records = found.flatMap((list, partition) =>
    list.map(({ offset, token: value }) => ({ topic, partition, offset, value })),
  )
  recorder.end(begun, { kind: 'poll', records })
  return found
}
