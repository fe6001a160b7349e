// TxnOffsetCommit: the group's partition of `__consumer_offsets` is added to the transaction like any other, and the
// offsets are appended as a transactional batch. The member is validated only at the append, because a rebalance may
// happen while the partition is added.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf } from '#foundation/protocol/message.ts'
import type { txnOffsetCommit } from '#foundation/protocol/messages/txn-offset-commit.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import type { AddPartitionToTxn, AddPartitionToTxnResult } from '#log/replicated-log/transaction-ports.ts'
import type { TransactionalAppender, TxnVerification } from '#log/replicated-log/transactional-appends.ts'
import type { GroupMetadataPort, GroupRequestContext, OffsetCommitResponse } from './group-api.ts'
import { offsetsPartitionForGroup } from './group-partition.ts'
import type { OffsetsPartition, OffsetCommit } from './offsets-partition.ts'
import {
  appendOffsets,
  refreshMetadataForCommit,
  needsMetadataCatchUp,
  offsetCommitErrorResponse,
} from './offset-commit.ts'

export type TxnOffsetCommitRequest = RequestOf<typeof txnOffsetCommit>

/** What TxnOffsetCommit needs to add a partition of `__consumer_offsets` to a transaction and append to it. */
export interface OffsetsTransactionPort {
  /** Undefined if the partition is not open on this node. */
  appenderOf(partition: number): TransactionalAppender | undefined
  join(join: Omit<AddPartitionToTxn, 'topic' | 'topicId'>): Promise<AddPartitionToTxnResult>
}

const ABORTABLE_SINCE = 4
/**
 * The first TxnOffsetCommit version that adds the partition to the transaction implicitly (KIP-890). With earlier
 * versions the client sends AddOffsetsToTxn, and the broker only verifies that.
 */
const IMPLICIT_JOIN_SINCE = 5
export const TXN_OFFSET_TOPIC_IDS_SINCE = 6

export async function commitTransactionalOffsets(
  offsetsPartition: OffsetsPartition,
  request: TxnOffsetCommitRequest,
  context: GroupRequestContext,
  port: OffsetsTransactionPort,
): Promise<OffsetCommitResponse> {
  const { host } = offsetsPartition
  const { metadata } = host
  const { transactionalId, producerId, producerEpoch } = request
  const { apiVersion } = context
  const refuse = (errorCode: ErrorCode): OffsetCommitResponse => offsetCommitErrorResponse(request, errorCode)
  if (producerId < 0 || producerEpoch < 0) return refuse(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
  const byId = apiVersion >= TXN_OFFSET_TOPIC_IDS_SINCE
  if (needsMetadataCatchUp(request, byId, metadata) && !(await refreshMetadataForCommit(metadata))) {
    return refuse(ErrorCode.COORDINATOR_NOT_AVAILABLE)
  }
  /** Stores nothing. A partition that is invalid in itself keeps its own error. */
  const refuseValid = (errorCode: ErrorCode): Promise<OffsetCommitResponse> =>
    appendOffsets({ ...request, retentionTimeMs: -1 }, context, host, {
      byId,
      isTransactional: true,
      admit: undefined,
      append: () => Promise.resolve(errorCode),
    })
  // As in Kafka, such a request does not begin a transaction.
  if (!namesKnownPartition(request, byId, metadata)) return refuseValid(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  const count = metadata.offsetsPartitionCount()
  const partition = count === undefined ? -1 : offsetsPartitionForGroup(request.groupId, count)
  const appender = port.appenderOf(partition)
  if (appender === undefined) return refuse(ErrorCode.NOT_COORDINATOR)
  // The guard lets the append detect that the transaction has ended meanwhile. There is none if the transaction is
  // already open in this partition.
  const guard = appender.beginJoin({ producerId, producerEpoch })
  let join: TxnVerification | undefined
  if (guard !== undefined) {
    const verifyOnly = apiVersion < IMPLICIT_JOIN_SINCE
    const joined = await port.join({ transactionalId, producerId, producerEpoch, partition, verifyOnly })
    if (joined.kind === 'refused') return refuseValid(joinErrorCode(joined.errorCode, apiVersion))
    join = { guard, position: joined.position }
  }
  return appendOffsets({ ...request, retentionTimeMs: -1 }, context, host, {
    byId,
    isTransactional: true,
    admit: host.limits.offsetAdmission(offsetsPartition.offsets, request.groupId, true),
    append: (commit) => appendInTransaction(offsetsPartition, commit, { request, apiVersion, appender, join }),
  })
}

function namesKnownPartition({ topics }: TxnOffsetCommitRequest, byId: boolean, metadata: GroupMetadataPort): boolean {
  return topics.some((topic) => {
    const name = byId ? metadata.topicName(topic.topicId) : topic.name
    const count = name === undefined ? 0 : (metadata.partitionCount(name) ?? 0)
    return topic.partitions.some(({ partitionIndex }) => partitionIndex >= 0 && partitionIndex < count)
  })
}

function joinErrorCode(errorCode: ErrorCode, apiVersion: number): ErrorCode {
  const isUnknown = errorCode === ErrorCode.TRANSACTION_ABORTABLE && apiVersion < ABORTABLE_SINCE
  return isUnknown ? ErrorCode.INVALID_TXN_STATE : errorCode
}

function appendErrorCode(errorCode: ErrorCode, apiVersion: number): ErrorCode {
  if (errorCode === ErrorCode.INVALID_TXN_STATE) return joinErrorCode(ErrorCode.TRANSACTION_ABORTABLE, apiVersion)
  // All other errors but fencing are retriable, and their codes are valid only in Produce responses.
  return errorCode === ErrorCode.INVALID_PRODUCER_EPOCH ? errorCode : ErrorCode.COORDINATOR_NOT_AVAILABLE
}

interface JoinedTransaction {
  readonly request: TxnOffsetCommitRequest
  readonly apiVersion: number
  readonly appender: TransactionalAppender
  readonly join: TxnVerification | undefined
}

async function appendInTransaction(
  offsetsPartition: OffsetsPartition,
  commit: OffsetCommit,
  { request: { producerId, producerEpoch }, apiVersion, appender, join }: JoinedTransaction,
): Promise<ErrorCode> {
  if (offsetsPartition.unavailable !== ErrorCode.NONE) return offsetsPartition.unavailable
  let refusal: ErrorCode | undefined
  const append: ReplicatedLog['append'] = (batch, options) => {
    const result = appender.appendForCoordinator(batch, { ...options, join })
    if (result.kind !== 'refused') return result
    refusal = appendErrorCode(result.error, apiVersion)
    return { kind: 'rejected', reason: 'fenced-epoch' }
  }
  const transaction = { producerId, producerEpoch, writer: { append } }
  const outcome = await offsetsPartition.commit({ ...commit, transaction })
  return refusal ?? outcome
}
