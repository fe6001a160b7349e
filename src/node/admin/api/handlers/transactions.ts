// Transactions as their coordinators describe them, and aborting one through its coordinator.

import { compareTopicPartitions } from '#clients/client/admin/groups.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import {
  findTransaction,
  requestTransactionAbort,
  type TransactionDescription,
  UNFINISHED_TRANSACTION_STATES,
} from '#clients/client/transactions/admin-transactions.ts'
import { Turns } from '#foundation/env/turns.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { ApiError } from '../../errors.ts'
import { authorizationError } from '../access.ts'
import { type Handlers, type ApiContext, withScanConcurrencyLimit } from '../context.ts'
import { allPartitions, fetchLastStableOffsets, retryUntilComplete } from '../leaders.ts'
import type { OperationResponse, IsAuthorized } from '../operation.ts'
import type { transactionOperations } from '../operations/transactions.ts'
import { pageOfNames } from '../pages.ts'
import {
  describeTransactionalIds,
  fetchBlockingProducers,
  isBlockedByTransaction,
  listTransactionalIds,
  mostBlockedPartitions,
  transactionStatePartitionCount,
  fetchPartitionStableOffsets,
} from '../transaction-queries.ts'
import { mayDescribeTopic, mayDescribeTransaction } from '../visible.ts'

type Operations = typeof transactionOperations
type Row = OperationResponse<Operations['transactions']>['transactions'][number]

export const transactionHandlers: Handlers<Operations> = {
  transactions: ({ query }, context, may) =>
    withScanConcurrencyLimit(context, () =>
      retryUntilComplete(context, async () => {
        const { coordinators, complete } = await listTransactionalIds(context, {
          stateFilters: query.all ? [] : UNFINISHED_TRANSACTION_STATES,
          durationFilter: query.olderThanMs ?? -1,
        })
        // `Turns` lets the pass over all ids yield to the event loop.
        const { items, next, total } = await pageOfNames(new Turns(context.timers), coordinators.keys(), {
          ...query,
          isVisible: (id) => mayDescribeTransaction(may, id),
        })
        const described = await describeTransactionalIds(context, items, coordinators)
        const transactions = described.found.map((transaction) => rowOf(context, transaction, may))
        return { transactions, next, total, complete: complete && described.complete }
      }),
    ),

  transaction: async ({ params: { transactionalId } }, context, may) => {
    const found = await existing(context, transactionalId)
    const partitions = found.partitions
      .filter(({ topic }) => mayDescribeTopic(may, topic))
      .toSorted(compareTopicPartitions)
    const ends = await fetchPartitionStableOffsets(context, partitions)
    const holders = await fetchBlockingProducers(context, mostBlockedPartitions(ends.values()))
    const partitionsDetail = partitions.map((at) => {
      const end = ends.get(clientPartitionKey(at))
      const holder = end === undefined || isBlockedByTransaction(end) ? holders.get(clientPartitionKey(at)) : null
      return {
        ...at,
        lastStableOffset: end?.lastStableOffset ?? null,
        highWatermark: end?.highWatermark ?? null,
        holdsBack: holder === undefined ? null : holder === found.producerId,
      }
    })
    return { ...rowOf(context, found, may), partitionsDetail }
  },

  abortTransaction: async ({ params: { transactionalId }, body }, context, may) => {
    if (!may(AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)) {
      throw authorizationError(AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)
    }
    const found = await existing(context, transactionalId)
    const { startTimeMs = found.startTimeMs } = body
    const [partition] = found.partitions
    if (found.state !== 'Ongoing' || found.startTimeMs !== startTimeMs || partition === undefined) {
      throw notAborted(found, startTimeMs)
    }
    try {
      await requestTransactionAbort(context.kafka.cluster, found, partition)
    } catch (error) {
      if (!(error instanceof KafkaError) || !HAS_ENDED.includes(error.error)) throw error
      const now = await existing(context, transactionalId)
      // The transaction has already ended. If it was aborted, report success: an earlier attempt may have aborted it
      // and lost its response.
      if (now.startTimeMs !== startTimeMs || !now.state.endsWith('Abort')) {
        throw notAborted(now, startTimeMs)
      }
    }
  },

  topicTransactions: async ({ params: { name } }, context, may) => {
    const all = allPartitions(context, name)
    const ends = await fetchPartitionStableOffsets(context, all)
    const held = mostBlockedPartitions(ends.values()).toSorted(compareTopicPartitions)
    const holders = await fetchBlockingProducers(context, held)
    const producerIds = [...new Set(holders.values())].filter((id) => id !== null)
    const { found, complete } = await transactionsOf(context, producerIds)
    const open = found.filter(({ state }) => UNFINISHED_TRANSACTION_STATES.includes(state))
    const rows = new Map(open.map((transaction) => [transaction.producerId, rowOf(context, transaction, may)]))
    // Skip partitions whose last stable offset has advanced since, because the coordinator may have described a newer
    // transaction.
    const stableNow = await fetchLastStableOffsets(context, held)
    const partitions = held.flatMap(({ topic, ...end }) => {
      const key = clientPartitionKey({ topic, partition: end.partition })
      const holder = holders.get(key)
      if (holder === null || (stableNow.get(key) ?? -1) > end.lastStableOffset) return []
      const row = rows.get(holder ?? -1)
      const isVisible = row !== undefined && mayDescribeTransaction(may, row.transactionalId)
      return [{ ...end, openMs: row?.openMs ?? null, transaction: isVisible ? row : null }]
    })
    return {
      partitions,
      total: [...ends.values()].filter(isBlockedByTransaction).length - held.length + partitions.length,
      complete: complete && ends.size === all.length && holders.size === held.length,
    }
  },
}

const HAS_ENDED: readonly string[] = ['INVALID_TXN_STATE', 'INVALID_PRODUCER_EPOCH']

async function transactionsOf(
  context: ApiContext,
  producerIdFilters: readonly number[],
): ReturnType<typeof describeTransactionalIds> {
  // Return early, because ListTransactions with an empty filter would list every transactional id.
  if (producerIdFilters.length === 0) return { found: [], complete: true }
  const { coordinators, complete } = await listTransactionalIds(context, { producerIdFilters })
  const described = await describeTransactionalIds(context, [...coordinators.keys()], coordinators)
  return { found: described.found, complete: complete && described.complete }
}

async function existing(context: ApiContext, id: string): Promise<TransactionDescription> {
  const mayExist = id !== '' && transactionStatePartitionCount(context) > 0
  const found = mayExist ? await findTransaction(context.kafka.readOnly, id) : undefined
  if (found !== undefined) return found
  throw new ApiError('TRANSACTIONAL_ID_NOT_FOUND', `there is no transactional id ${id}`)
}

function notAborted(now: TransactionDescription, startTimeMs: number): ApiError {
  const { transactionalId: id, state } = now
  const reason =
    now.startTimeMs !== startTimeMs
      ? `that transaction of ${id} has ended, and its producer has moved on`
      : state.endsWith('Commit')
        ? `the transaction of ${id} is already committed`
        : `${id} has no open transaction; its state is ${state}`
  return new ApiError('INVALID_TXN_STATE', `nothing was aborted: ${reason}`)
}

function rowOf({ kafka }: ApiContext, found: TransactionDescription, may: IsAuthorized): Row {
  const { startTimeMs, partitions, ...rest } = found
  const isOpen = UNFINISHED_TRANSACTION_STATES.includes(found.state)
  return {
    ...rest,
    startTimeMs: startTimeMs < 0 ? null : startTimeMs,
    openMs: isOpen ? Math.max(0, Math.round(kafka.cluster.env.clock.nowMs() - startTimeMs)) : null,
    partitions: partitions.filter(({ topic }) => mayDescribeTopic(may, topic)).length,
  }
}
