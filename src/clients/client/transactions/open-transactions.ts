// Finds the open transactions in partitions, and waits for the markers of a transaction that has ended.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { filterExistingPartitions } from '../admin/groups.ts'
import { KafkaError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { byTopic, findOffsets, clientPartitionKey, type TopicPartition } from '../partition-offsets.ts'
import type { ProducerIdentity } from '../producer/produce-batch.ts'
import { retryKafkaRequest } from '../retrying.ts'
import { findProducers, findTransaction, type TransactionDescription } from './admin-transactions.ts'

export interface OpenPartitionTransaction extends TopicPartition, ProducerIdentity {
  readonly firstOffset: number
  readonly highWatermark: number
  /** True if it is the partition's oldest open transaction, which pins the last stable offset at `firstOffset`. */
  readonly holdsBack: boolean
}

export interface OpenTransactionsResult {
  readonly open: readonly OpenPartitionTransaction[]
  /** The topics that were left out because the caller lacks the Read ACL. */
  readonly denied: readonly string[]
}

/**
 * Asks the leaders for their open transactions. Nonexistent partitions are skipped. Throws KafkaError, RequestError.
 */
export async function findOpenTransactions(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
): Promise<OpenTransactionsResult> {
  const distinct = [...new Map(partitions.map((partition) => [clientPartitionKey(partition), partition])).values()]
  const open: OpenPartitionTransaction[] = []
  const denied: string[] = []
  for (const [topic, ofTopic] of byTopic(await filterExistingPartitions(cluster, distinct))) {
    try {
      open.push(...(await openIn(cluster, ofTopic)))
    } catch (error) {
      if (!(error instanceof KafkaError) || error.error !== 'TOPIC_AUTHORIZATION_FAILED') throw error
      denied.push(topic)
    }
  }
  return { open, denied }
}

async function openIn(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<OpenPartitionTransaction[]> {
  const producers = (await findProducers(cluster, partitions)).flatMap(({ openSince, ...producer }) =>
    openSince === null ? [] : [{ ...producer, firstOffset: openSince }],
  )
  const groups = [...Map.groupBy(producers, clientPartitionKey).values()]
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
 * Waits until all commit or abort markers of the transaction are written, and returns its final description. Throws a
 * retriable KafkaError if that takes longer than the request timeout.
 */
export function waitForTransactionMarkers(
  cluster: Cluster,
  transactionalId: string,
): Promise<TransactionDescription | undefined> {
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs, firstBackoffMs: 5 }, async () => {
    const found = await findTransaction(cluster, transactionalId)
    if (found?.state.startsWith('Prepare') !== true) return found
    const detail = 'some partitions do not have its marker yet'
    throw new KafkaError(ErrorCode.CONCURRENT_TRANSACTIONS, `transaction ${transactionalId}`, detail)
  })
}
