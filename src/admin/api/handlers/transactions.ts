// Transactions as their coordinators describe them, and aborting one through its coordinator.

import { compareTopicPartitions } from '../../../client/admin/groups.ts'
import { KafkaError } from '../../../client/client-error.ts'
import { clientPartitionKey } from '../../../client/partition-offsets.ts'
import {
  findTransaction,
  requestTransactionAbort,
  type TransactionDescription,
  UNFINISHED_TRANSACTION_STATES,
} from '../../../client/transactions/admin-transactions.ts'
import { Turns } from '../../../env/turns.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '../../../security/acl-operations.ts'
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
  transactions: ({ query }, here, may) =>
    withScanConcurrencyLimit(here, () =>
      retryUntilComplete(here, async () => {
        const { coordinators, complete } = await listTransactionalIds(here, {
          stateFilters: query.all ? [] : UNFINISHED_TRANSACTION_STATES,
          durationFilter: query.olderThanMs ?? -1,
        })
        const { items, next, total } = await pageOfNames(new Turns(here.timers), coordinators.keys(), {
          ...query,
          isVisible: (id) => mayDescribeTransaction(may, id),
        })
        const described = await describeTransactionalIds(here, items, coordinators)
        const transactions = described.found.map((one) => rowOf(here, one, may))
        return { transactions, next, total, complete: complete && described.complete }
      }),
    ),

  transaction: async ({ params: { transactionalId } }, here, may) => {
    const found = await existing(here, transactionalId)
    const partitions = found.partitions
      .filter(({ topic }) => mayDescribeTopic(may, topic))
      .toSorted(compareTopicPartitions)
    const ends = await fetchPartitionStableOffsets(here, partitions)
    const holders = await fetchBlockingProducers(here, mostBlockedPartitions(ends.values()))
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
    return { ...rowOf(here, found, may), partitionsDetail }
  },

  abortTransaction: async ({ params: { transactionalId }, body }, here, may) => {
    if (!may(AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)) {
      throw authorizationError(AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)
    }
    const found = await existing(here, transactionalId)
    const { startTimeMs = found.startTimeMs } = body
    const [partition] = found.partitions
    if (found.state !== 'Ongoing' || found.startTimeMs !== startTimeMs || partition === undefined) {
      throw notAborted(found, startTimeMs)
    }
    try {
      await requestTransactionAbort(here.kafka.cluster, found, partition)
    } catch (error) {
      if (!(error instanceof KafkaError) || !HAS_ENDED.includes(error.error)) throw error
      const now = await existing(here, transactionalId)
      // The transaction has already ended. If it was aborted, report success: an earlier attempt may have aborted it and lost its response.
      if (now.startTimeMs !== startTimeMs || !now.state.endsWith('Abort')) {
        throw notAborted(now, startTimeMs)
      }
    }
  },

  topicTransactions: async ({ params: { name } }, here, may) => {
    const all = allPartitions(here, name)
    const ends = await fetchPartitionStableOffsets(here, all)
    const held = mostBlockedPartitions(ends.values()).toSorted(compareTopicPartitions)
    const holders = await fetchBlockingProducers(here, held)
    const producerIds = [...new Set(holders.values())].filter((id) => id !== null)
    const { found, complete } = await transactionsOf(here, producerIds)
    const open = found.filter(({ state }) => UNFINISHED_TRANSACTION_STATES.includes(state))
    const rows = new Map(open.map((one) => [one.producerId, rowOf(here, one, may)]))
    // Skip partitions whose last stable offset has advanced since, because the coordinator may have described a newer transaction.
    const stableNow = await fetchLastStableOffsets(here, held)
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
  here: ApiContext,
  producerIdFilters: readonly number[],
): ReturnType<typeof describeTransactionalIds> {
  // Return early, because ListTransactions with an empty filter would list every transactional id.
  if (producerIdFilters.length === 0) return { found: [], complete: true }
  const { coordinators, complete } = await listTransactionalIds(here, { producerIdFilters })
  const described = await describeTransactionalIds(here, [...coordinators.keys()], coordinators)
  return { found: described.found, complete: complete && described.complete }
}

async function existing(here: ApiContext, id: string): Promise<TransactionDescription> {
  const mayExist = id !== '' && transactionStatePartitionCount(here) > 0
  const found = mayExist ? await findTransaction(here.kafka.cluster, id) : undefined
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
