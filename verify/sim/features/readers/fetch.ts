// Fetches by topic id, without any check for truncation. The model and the foreign clients use it instead of Chronik's consumer,
// which is one of the rows.

import { KafkaError, throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { batchPositionsIn, leaderEpochAt } from '#foundation/records/batch-header.ts'
import { recordsOf } from '#foundation/records/read.ts'
import type { PlacedValue } from './log-model.ts'

export const TOPIC = 'events'

export interface FetchedValue extends PlacedValue {
  readonly epoch: number
}

export const textOf = (bytes: Uint8Array | null): string => Buffer.from(bytes ?? []).toString()

/** Returns all records from `offset` on. Throws the client's errors. */
export async function fetchFrom(
  client: Cluster,
  { topicId, partition, offset }: { readonly topicId: string; readonly partition: number; readonly offset: number },
): Promise<FetchedValue[]> {
  const leader = client.leaderOf(TOPIC, partition)
  if (leader === undefined) throw new KafkaError(ErrorCode.LEADER_NOT_AVAILABLE, 'fetch')
  const topics = [{ topicId, partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: 1 << 20 }] }]
  const connection = await client.connectionTo(leader.node)
  const response = await connection.request(fetch, () => ({
    maxWaitMs: 0,
    minBytes: 1,
    topics,
    forgottenTopicsData: [],
  }))
  const answer = response.responses[0]?.partitions[0]
  throwIfError(answer?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_ID, `fetch of partition ${partition} at ${offset}`)
  const bytes = answer!.records ?? new Uint8Array(0)
  return [...batchPositionsIn(bytes)].flatMap((at) =>
    [...recordsOf(bytes, at)]
      .filter((record) => record.offset >= offset)
      .map((record) => ({
        partition,
        offset: record.offset,
        value: textOf(record.value),
        epoch: leaderEpochAt(bytes, at),
      })),
  )
}
