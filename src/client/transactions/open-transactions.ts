// Which transactions are open in which partitions, and waiting for the markers of one that has ended.

import { ErrorCode } from '../../protocol/error-codes.ts'
import { existingOf } from '../admin/groups.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { byTopic, findOffsets, keyOf, type TopicPartition } from '../partition-offsets.ts'
import type { ProducerIdentity } from '../producer/produce-batch.ts'
import { retrying } from '../retrying.ts'
import { findProducers, findTransaction, type TransactionDescription } from './admin-transactions.ts'

/** One transaction in one partition. */
export interface OpenInPartition extends TopicPartition, ProducerIdentity {
  readonly firstOffset: number
  readonly highWatermark: number
  /** It is the partition's oldest open transaction, so the last stable offset stays at `firstOffset`. */
  readonly holdsBack: boolean
}

export interface OpenInPartitions {
  readonly open: readonly OpenInPartition[]
  /** The topics that were left out because the caller lacks the Read ACL. */
  readonly denied: readonly string[]
}

/** Asks the leaders; partitions that do not exist are left out. Throws KafkaError, RequestError. */
export async function findOpenIn(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<OpenInPartitions> {
  const distinct = [...new Map(partitions.map((one) => [keyOf(one), one])).values()]
  const open: OpenInPartition[] = []
  const denied: string[] = []
  for (const [topic, ofTopic] of byTopic(await existingOf(cluster, distinct))) {
    try {
      open.push(...(await openIn(cluster, ofTopic)))
    } catch (error) {
      if (!(error instanceof KafkaError) || error.error !== 'TOPIC_AUTHORIZATION_FAILED') throw error
      denied.push(topic)
    }
  }
  return { open, denied }
}

async function openIn(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<OpenInPartition[]> {
  const producers = (await findProducers(cluster, partitions)).flatMap(({ openSince, ...one }) =>
    openSince === null ? [] : [{ ...one, firstOffset: openSince }],
  )
  const groups = [...Map.groupBy(producers, keyOf).values()]
  const ends = await findOffsets(
    cluster,
    groups.map((group) => ({ ...group[0]!, at: 'end' })),
  )
  return groups.flatMap((group, i) =>
    group
      .toSorted((a, b) => a.firstOffset - b.firstOffset)
      .map(({ topic, partition, producerId, producerEpoch, firstOffset }, rank) => ({
        topic,
        partition,
        producerId,
        producerEpoch,
        firstOffset,
        highWatermark: ends[i]!.offset,
        holdsBack: rank === 0,
      })),
  )
}

/**
 * Waits until the id has no decided transaction whose markers are still being written, and resolves with its state then. Throws a
 * transient KafkaError if that takes longer than a request may.
 */
export function untilMarkersWritten(
  cluster: Cluster,
  transactionalId: string,
): Promise<TransactionDescription | undefined> {
  return retrying(cluster, { timeoutMs: cluster.requestTimeoutMs, firstBackoffMs: 5 }, async () => {
    const found = await findTransaction(cluster, transactionalId)
    if (found?.state.startsWith('Prepare') !== true) return found
    const detail = 'some partitions do not have its marker yet'
    throw new KafkaError(ErrorCode.CONCURRENT_TRANSACTIONS, `transaction ${transactionalId}`, detail)
  })
}
