// The handlers of transactions, with the ACL operations that each needs.

import { APIS } from '#foundation/protocol/apis.ts'
import { takeCutApi } from '#foundation/protocol/messages/take-cut.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { defineServedApi, type ServedApi } from '../dispatcher.ts'
import { AddOffsetsToTxnHandler } from '../handlers/transactions/add-offsets-to-txn.ts'
import { AddPartitionsToTxnHandler } from '../handlers/transactions/add-partitions-to-txn.ts'
import { DescribeTransactionsHandler } from '../handlers/transactions/describe-transactions.ts'
import { EndTxnHandler } from '../handlers/transactions/end-txn.ts'
import { ListTransactionsHandler } from '../handlers/transactions/list-transactions.ts'
import { takeCutHandler } from '../handlers/transactions/take-cut.ts'
import { WriteTxnMarkersHandler } from '../handlers/transactions/write-txn-markers.ts'
import type { Services } from '../services.ts'

const { read, write, describe, alter, clusterAction } = AclOperation

export function transactionApis(services: Services) {
  return {
    AddPartitionsToTxn: defineServedApi(
      APIS.AddPartitionsToTxn,
      'keep-repeats',
      new AddPartitionsToTxnHandler(services),
      { each: { transactionalId: [write], topic: [write], cluster: [clusterAction] } },
    ),
    AddOffsetsToTxn: defineServedApi(APIS.AddOffsetsToTxn, 'keep-repeats', new AddOffsetsToTxnHandler(services), {
      each: { transactionalId: [write], group: [read] },
    }),
    EndTxn: defineServedApi(APIS.EndTxn, 'keep-repeats', new EndTxnHandler(services), {
      each: { transactionalId: [write] },
    }),
    WriteTxnMarkers: defineServedApi(APIS.WriteTxnMarkers, 'keep-repeats', new WriteTxnMarkersHandler(services), {
      each: { cluster: [alter, clusterAction] },
    }),
    DescribeTransactions: defineServedApi(
      APIS.DescribeTransactions,
      'drop-repeats',
      new DescribeTransactionsHandler(services),
      { each: { transactionalId: [describe], topic: [describe] } },
    ),
    ListTransactions: defineServedApi(APIS.ListTransactions, 'keep-repeats', new ListTransactionsHandler(services), {
      each: { transactionalId: [describe] },
    }),
  }
}

/**
 * Chronik's own API, which ApiVersions does not list. A cut reveals no record, and its delay of other clients is
 * bounded.
 */
export function cutApi(services: Services): ServedApi {
  return defineServedApi(takeCutApi, 'keep-repeats', takeCutHandler(services), { request: describe })
}
