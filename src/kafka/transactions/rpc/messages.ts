// The RPCs of transactions between nodes. Each carries a list of items and is answered with one result per item.
//
// Request: int8 kind, int16 version, items. Response: int16 version, results.
//
// Two of the RPCs take a cut (`../cut-collector.ts`).

import { defineRpc, type RpcDefinition } from '#log/peers/define-rpc.ts'
import { type RpcBody, structBody } from '#log/peers/rpc-bodies.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  array,
  bool,
  field,
  int16,
  int32,
  int64,
  int8,
  nullable,
  type DecodedValue,
  string,
  struct,
  type WireType,
  uuid,
} from '#foundation/protocol/schema.ts'
import { STAMP_FIELDS } from '#foundation/records/markers.ts'

type ItemList<Item> = { readonly items: readonly Item[] }

export interface BatchedRpcSpec<Item, Result> {
  readonly rpc: RpcDefinition<ItemList<Item>, ItemList<Result>>
  /** Estimates the item's encoded size. */
  readonly bytesOf: (item: Item) => number
  /** The result of an item whose outcome is unknown. */
  readonly unknown: Result
}

function itemList<Item>(name: string, item: WireType<Item, unknown>): RpcBody<ItemList<Item>, unknown> {
  // The compiler can't infer a struct's type from a field that is still generic.
  return structBody(name, [field('items', array(item))]) as unknown as RpcBody<ItemList<Item>, unknown>
}

const position = struct([field('coordinatorEpoch', int32), field('offset', int64)])

const joinItem = struct([
  field('transactionalId', string),
  field('producerId', int64),
  field('producerEpoch', int16),
  field('topic', string),
  field('topicId', uuid),
  field('partition', int32),
  field('verifyOnly', bool),
])
const joinResult = struct([field('errorCode', int16), field('position', position)])

export type AddPartitionToTxnRpcResult = DecodedValue<typeof joinResult>

export const ADD_PARTITION_TO_TXN_RPC: BatchedRpcSpec<DecodedValue<typeof joinItem>, AddPartitionToTxnRpcResult> = {
  rpc: defineRpc({
    name: 'TRANSACTION_COORDINATOR',
    kind: 0,
    request: itemList('TransactionJoinRequest', joinItem),
    response: itemList('TransactionJoinResponse', joinResult),
  }),
  bytesOf: ({ transactionalId, topic }) => 36 + transactionalId.length + topic.length,
  unknown: { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, position: { coordinatorEpoch: -1, offset: -1 } },
}

const openTransaction = struct([
  field('producerId', int64),
  field('producerEpoch', int16),
  field('topic', string),
  field('partition', int32),
])

/**
 * Asks whether any of these partitions of `__transaction_state` is tracking the given transactions. With `abort`, the
 * coordinator that finds a transaction aborts it.
 */
const inquiryItem = struct([
  field('shards', array(int32)),
  field('abort', bool),
  field('transactions', array(openTransaction)),
])
/** On success, `verdicts` has one code per transaction, as returned by `TransactionPartition.inquire`. */
const inquiryResult = struct([field('errorCode', int16), field('verdicts', array(int16))])

export type TransactionLookup = DecodedValue<typeof inquiryItem>
export type TransactionLookupResult = DecodedValue<typeof inquiryResult>

export const TRANSACTION_LOOKUP_RPC: BatchedRpcSpec<TransactionLookup, TransactionLookupResult> = {
  rpc: defineRpc({
    name: 'TRANSACTION_COORDINATOR',
    kind: 1,
    request: itemList('TransactionInquiryRequest', inquiryItem),
    response: itemList('TransactionInquiryResponse', inquiryResult),
  }),
  bytesOf: ({ shards, transactions }) =>
    transactions.reduce((sum, { topic }) => sum + 16 + topic.length, 4 * shards.length),
  unknown: { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, verdicts: [] },
}

const markerItem = struct([
  field('topicId', uuid),
  field('partition', int32),
  field('leaderEpoch', int32),
  field('producerId', int64),
  field('producerEpoch', int16),
  field('committed', bool),
  field('transactionVersion', int8),
  field('position', position),
  // For a commit, the position of its PrepareCommit record, which can be compared with a cut.
  field('stamp', nullable(struct(STAMP_FIELDS)), { tag: 0, default: null }),
])

export type MarkerRpcItem = DecodedValue<typeof markerItem>

/** The results are error codes. */
export const MARKER_RPC: BatchedRpcSpec<MarkerRpcItem, number> = {
  rpc: defineRpc({
    name: 'TRANSACTION_MARKERS',
    kind: 0,
    request: itemList<MarkerRpcItem>('TransactionMarkerRequest', markerItem),
    response: itemList('TransactionMarkerResponse', int16),
  }),
  bytesOf: ({ stamp }) => (stamp === null ? 50 : 110),
  unknown: ErrorCode.REQUEST_TIMED_OUT,
}

/** Tells a node to look at once for orphans. The item is the sender's node id; the result says whether it will. */
export const ORPHAN_CHECK_RPC: BatchedRpcSpec<number, boolean> = {
  rpc: defineRpc({
    name: 'TRANSACTION_MARKERS',
    kind: 1,
    request: itemList('OrphanCheckRequest', int32),
    response: itemList('OrphanCheckResponse', bool),
  }),
  bytesOf: () => 4,
  unknown: false,
}

const logEnds = array(struct([field('epoch', int32), field('offset', int64)]))
const holdRequest = struct([field('partitions', array(int32)), field('holdMs', int32)])
/** On success, `positions` has the log end of each requested partition of `__transaction_state`. */
const holdResult = struct([field('errorCode', int16), field('holdId', int64), field('positions', logEnds)])

export type HoldRequest = DecodedValue<typeof holdRequest>
export type HoldResult = DecodedValue<typeof holdResult>

/**
 * The first round of a cut (law R13 in docs/laws.md). The coordinator reports its log ends, and holds back later commit
 * markers.
 */
export const HOLD_RPC: BatchedRpcSpec<HoldRequest, HoldResult> = {
  rpc: defineRpc({
    name: 'TRANSACTION_COORDINATOR',
    kind: 2,
    request: itemList('HoldRequest', holdRequest),
    response: itemList('HoldResponse', holdResult),
  }),
  bytesOf: ({ partitions }) => 8 + 4 * partitions.length,
  unknown: { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, holdId: -1, positions: [] },
}

const closeCutRequest = struct([field('holdId', int64), field('positions', logEnds)])
/**
 * INVALID_TXN_STATE means that the hold had expired, and TRANSACTION_COORDINATOR_FENCED that a marker was skipped.
 * `waitsFor` is a partition that did not get its marker in time.
 */
const closeCutResult = struct([
  field('errorCode', int16),
  field('waitsFor', nullable(struct([field('topic', string), field('partition', int32)]))),
])

export type CloseCutRequest = DecodedValue<typeof closeCutRequest>
export type CloseCutResult = DecodedValue<typeof closeCutResult>

/**
 * The second round of a cut, which ends the hold and waits for earlier markers. The request repeats the first result.
 */
export const CLOSE_CUT_RPC: BatchedRpcSpec<CloseCutRequest, CloseCutResult> = {
  rpc: defineRpc({
    name: 'TRANSACTION_COORDINATOR',
    kind: 3,
    request: itemList('CloseCutRequest', closeCutRequest),
    response: itemList('CloseCutResponse', closeCutResult),
  }),
  bytesOf: ({ positions }) => 12 + 13 * positions.length,
  unknown: { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, waitsFor: null },
}
