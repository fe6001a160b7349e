// The client and server of the RPC by which a partition's leader asks the transaction coordinator to add the partition
// to a transaction, or to verify that it was added (KIP-890).
//
// The result of a join has a position in the coordinator's log, by which the partition orders it against markers.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { CoordinatorRoute } from '#log/replicated-log/coordinator-router.ts'
import type {
  AddPartitionToTxn,
  AddPartitionToTxnPort,
  AddPartitionToTxnResult,
} from '#log/replicated-log/transaction-ports.ts'
import { packPartitions } from './partition-set.ts'
import type { BatchedRpcs, BatchedRpcSender } from './rpc/batched-rpc.ts'
import { ADD_PARTITION_TO_TXN_RPC, type AddPartitionToTxnRpcResult } from './rpc/messages.ts'
import type { TransactionCluster } from './transaction-cluster.ts'
import { isValidTransactionalId } from './transaction-records.ts'
import type { TransactionPartition } from './transaction-partition.ts'
import type { TransitionResult } from './transition-queue.ts'

export interface AddPartitionToTxnRpcOptions {
  readonly cluster: Pick<TransactionCluster, 'statePartitionCount' | 'statePartitionOf' | 'coordinatorOf' | 'caughtUp'>
  readonly rpcs: Pick<BatchedRpcs, 'open'>
  readonly route: (transactionalId: string) => CoordinatorRoute<TransactionPartition>
}

/** Maps the coordinator's fatal errors to those that the partition returns. All other errors are retriable. */
const FINAL_ERRORS: ReadonlyMap<number, ErrorCode> = new Map<number, ErrorCode>([
  [ErrorCode.PRODUCER_FENCED, ErrorCode.INVALID_PRODUCER_EPOCH],
  [ErrorCode.INVALID_PRODUCER_ID_MAPPING, ErrorCode.INVALID_PRODUCER_ID_MAPPING],
  [ErrorCode.TRANSACTION_ABORTABLE, ErrorCode.TRANSACTION_ABORTABLE],
  [ErrorCode.POLICY_VIOLATION, ErrorCode.TRANSACTION_ABORTABLE],
])

export class AddPartitionToTxnRpc implements AddPartitionToTxnPort {
  readonly #options: AddPartitionToTxnRpcOptions
  readonly #send: BatchedRpcSender<AddPartitionToTxn, AddPartitionToTxnRpcResult>

  constructor(options: AddPartitionToTxnRpcOptions) {
    this.#options = options
    this.#send = options.rpcs.open(ADD_PARTITION_TO_TXN_RPC, (joins) => this.#handleJoins(joins))
  }

  async join(join: AddPartitionToTxn): Promise<AddPartitionToTxnResult> {
    const { cluster } = this.#options
    const { transactionalId, producerId } = join
    if (!isValidTransactionalId(transactionalId) || !Number.isSafeInteger(producerId)) {
      return refused(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    }
    if (cluster.statePartitionCount() === undefined && !(await cluster.caughtUp())) {
      return refused(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    }
    const partitionCount = cluster.statePartitionCount()
    if (partitionCount === undefined) return refused(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    const node = cluster.coordinatorOf(cluster.statePartitionOf(transactionalId, partitionCount))
    if (node === undefined) return refused(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    const { errorCode, position } = await this.#send(node, join)
    if (errorCode === ErrorCode.NONE) return { kind: 'joined', position }
    return refused(FINAL_ERRORS.get(errorCode) ?? ErrorCode.COORDINATOR_NOT_AVAILABLE)
  }

  /**
   * Handles a batch of requests to add or verify partitions. All partitions that one producer adds share a single state
   * transition.
   */
  #handleJoins(joins: readonly AddPartitionToTxn[]): Promise<AddPartitionToTxnRpcResult>[] {
    const added = new Map<AddPartitionToTxn, Promise<AddPartitionToTxnRpcResult>>()
    const byProducer = Map.groupBy(
      joins.filter(({ verifyOnly }) => !verifyOnly),
      (join) => `${join.producerId} ${join.producerEpoch} ${join.transactionalId}`,
    )
    for (const group of byProducer.values()) {
      const { transactionalId, producerId, producerEpoch } = group[0]!
      const partitions = packPartitions(group.map(({ topic, partition }) => [topic, [partition]]))
      const topicIds = group.map(({ topicId }) => topicId)
      const result = this.#onStatePartition(transactionalId, (statePartition) =>
        statePartition.add(transactionalId, { producerId, producerEpoch, partitions, topicIds, clientVersion: 2 }),
      )
      for (const join of group) added.set(join, result)
    }
    return joins.map(
      (join) =>
        added.get(join) ??
        this.#onStatePartition(join.transactionalId, (statePartition) =>
          statePartition.verify(join.transactionalId, join),
        ),
    )
  }

  async #onStatePartition(
    transactionalId: string,
    act: (statePartition: TransactionPartition) => Promise<TransitionResult>,
  ): Promise<AddPartitionToTxnRpcResult> {
    const { coordinatorPartition: statePartition } = this.#options.route(transactionalId)
    if (statePartition === undefined) return ADD_PARTITION_TO_TXN_RPC.unknown
    const { errorCode, position } = await act(statePartition)
    return position === undefined ? ADD_PARTITION_TO_TXN_RPC.unknown : { errorCode, position }
  }
}

function refused(errorCode: ErrorCode): AddPartitionToTxnResult {
  return { kind: 'refused', errorCode }
}
