// Administration of transactions (KIP-664): list, describe and abort them, and find those that hold back a last stable
// offset. Every function throws KafkaError, RequestError or ClientError.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { describeProducers } from '#foundation/protocol/messages/describe-producers.ts'
import { describeTransactions } from '#foundation/protocol/messages/describe-transactions.ts'
import { listTransactions } from '#foundation/protocol/messages/list-transactions.ts'
import { writeTxnMarkers } from '#foundation/protocol/messages/write-txn-markers.ts'
import { KafkaError, RequestError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { Coordinator } from '../coordinator.ts'
import { coversAllCoordinatorPartitions, withLeadershipCheck } from '../admin/group-list.ts'
import { groupByLeader, byTopic, type TopicPartition } from '../partition-offsets.ts'
import type { ProducerIdentity } from '../producer/produce-batch.ts'
import { retryKafkaRequest } from '../retrying.ts'

export interface TransactionDescription extends ProducerIdentity {
  readonly transactionalId: string
  /** Kafka's name: `Empty`, `Ongoing`, `PrepareCommit`, `CompleteAbort` and so on. */
  readonly state: string
  readonly coordinator: number
  readonly timeoutMs: number
  /** The start time of the current or last transaction, or -1 if there was none. */
  readonly startTimeMs: number
  readonly partitions: readonly TopicPartition[]
}

export interface PartitionProducer extends TopicPartition, ProducerIdentity {
  readonly lastSequence: number
  readonly lastTimestampMs: number
  readonly coordinatorEpoch: number
  /** The first offset of the producer's open transaction in the partition. Null if it has none. */
  readonly openSince: number | null
}

/** The states in which partitions may still lack the transaction's marker. */
export const UNFINISHED_TRANSACTION_STATES: readonly string[] = [
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'PrepareEpochFence',
]

const STATE_TOPIC = '__transaction_state'
const IDS_PER_REQUEST = 500
/**
 * The coordinator epoch sent with an operator's abort. Chronik ignores it and aborts through the coordinator. Kafka
 * would abort only one partition and so break atomicity; this invalid epoch makes Kafka reject the request.
 */
const NO_DIRECT_MARKER = -2

/**
 * Lists the transactions in one of `states`, or in any if it is empty, sorted by id. Retries while a coordinator moves,
 * so none is missed.
 */
export function findTransactions(cluster: Cluster, states: readonly string[] = []): Promise<TransactionDescription[]> {
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const { nodes } = await cluster.refresh([])
    const results = await Promise.allSettled(
      nodes.map(async (node) => {
        const connection = await cluster.connectionTo(node)
        return withLeadershipCheck(connection, node.id, STATE_TOPIC, () =>
          transactionsOfNode(connection, node.id, states),
        )
      }),
    )
    const lists = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    if (lists.length === 0 || !coversAllCoordinatorPartitions(lists)) {
      const missing = 'some transactional ids have no coordinator'
      const failure: unknown = results.find((result) => result.status === 'rejected')?.reason
      throw failure ?? new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE, missing)
    }
    const byId = new Map(
      lists.flatMap(({ value }) => value.map((transaction) => [transaction.transactionalId, transaction])),
    )
    return [...byId.values()].toSorted((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1))
  })
}

export async function transactionsOfNode(
  connection: BrokerConnection,
  nodeId: number,
  states: readonly string[],
): Promise<TransactionDescription[]> {
  const { errorCode, transactionStates } = await connection.request(listTransactions, () => ({
    stateFilters: states,
    producerIdFilters: [],
  }))
  throwIfError(errorCode, `transactions of node ${nodeId}`)
  const ids = transactionStates.map(({ transactionalId }) => transactionalId)
  const found: TransactionDescription[] = []
  for (let at = 0; at < ids.length; at += IDS_PER_REQUEST) {
    found.push(...(await describeTxnsAtCoordinator(connection, nodeId, ids.slice(at, at + IDS_PER_REQUEST))))
  }
  return found.filter(({ state }) => states.length === 0 || states.includes(state))
}

/** Undefined if the coordinator does not know the id. */
export function findTransaction(
  cluster: Cluster,
  transactionalId: string,
): Promise<TransactionDescription | undefined> {
  const coordinator = new Coordinator(cluster, transactionalId, 'main', 'transaction')
  return coordinator.call({ timeoutMs: cluster.requestTimeoutMs }, async (connection) => {
    const [found] = await describeTxnsAtCoordinator(connection, coordinator.nodeId ?? -1, [transactionalId])
    return found
  })
}

/** Describes the ids at one coordinator. Unknown ids are omitted. */
export async function describeTxnsAtCoordinator(
  connection: BrokerConnection,
  coordinator: number,
  transactionalIds: readonly string[],
): Promise<TransactionDescription[]> {
  const response = await connection.request(describeTransactions, () => ({ transactionalIds }))
  return response.transactionStates
    .filter(({ errorCode }) => errorCode !== ErrorCode.TRANSACTIONAL_ID_NOT_FOUND)
    .map(({ errorCode, transactionalId, producerId, producerEpoch, ...transaction }) => {
      throwIfError(errorCode, `transactional id ${transactionalId}`)
      return {
        transactionalId,
        state: transaction.transactionState,
        coordinator,
        producerId,
        producerEpoch,
        timeoutMs: transaction.transactionTimeoutMs,
        startTimeMs: transaction.transactionStartTimeMs,
        partitions: transaction.topics.flatMap(({ topic, partitions }) =>
          partitions.map((partition) => ({ topic, partition })),
        ),
      }
    })
}

/**
 * The producers that the leaders of these partitions remember. The partitions must exist. Needs the Read ACL on their
 * topics.
 */
export function findProducers(cluster: Cluster, partitions: readonly TopicPartition[]): Promise<PartitionProducer[]> {
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const found: PartitionProducer[] = []
    for (const [node, led] of await groupByLeader(cluster, partitions)) {
      const connection = await cluster.connectionTo(node)
      const { topics } = await connection.request(describeProducers, () => ({
        topics: byTopic(led).map(([name, list]) => ({
          name,
          partitionIndexes: list.map(({ partition }) => partition),
        })),
      }))
      for (const { name: topic, partitions: results } of topics) {
        for (const { partitionIndex: partition, errorCode, activeProducers, ...more } of results) {
          if (errorCode !== ErrorCode.NONE) await cluster.refresh([topic])
          throwIfError(errorCode, `producers of ${topic}-${partition}`, more.errorMessage)
          for (const { currentTxnStartOffset: start, lastTimestamp, ...producer } of activeProducers) {
            const openSince = start < 0 ? null : start
            found.push({ topic, partition, ...producer, lastTimestampMs: lastTimestamp, openSince })
          }
        }
      }
    }
    return found
  })
}

/**
 * Asks the coordinator to abort the producer's open transaction and to fence the producer. `partition` is any partition
 * of the transaction. Resolves when the abort is decided. Throws INVALID_TXN_STATE if nothing is open or the commit is
 * already decided, and INVALID_PRODUCER_EPOCH if the transaction has ended. Needs the Alter ACL on the cluster.
 */
export function requestTransactionAbort(
  cluster: Cluster,
  { producerId, producerEpoch }: ProducerIdentity,
  { topic, partition }: TopicPartition,
): Promise<void> {
  return retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    await cluster.refresh([topic])
    // Prefer the partition leader. Any node can forward to the coordinator, but only the leader can abort a hanging
    // transaction that no coordinator knows.
    const leader = cluster.leaderOf(topic, partition)?.node
    const connection = await (leader === undefined ? cluster.anyConnection() : cluster.connectionTo(leader))
    const topics = [{ name: topic, partitionIndexes: [partition] }]
    const marker = { producerId, producerEpoch, transactionResult: false, topics }
    const { markers } = await connection.request(writeTxnMarkers, () => ({
      markers: [{ ...marker, coordinatorEpoch: NO_DIRECT_MARKER }],
    }))
    const result = markers[0]?.topics[0]?.partitions[0]
    if (result === undefined) throw new RequestError('malformed', 'WriteTxnMarkers: empty response')
    throwIfError(result.errorCode, `abort the transaction of producer ${producerId}`)
  })
}
