// Asks every partition of `__transaction_state` about transactions that are open in a data partition. A batch carries a
// producer id but no transactional id, so there is no way to tell which coordinator to ask.
//
// The verdict on a transaction is an error code: NONE if a coordinator holds the transaction, INVALID_PRODUCER_EPOCH if
// it holds only a later one of that producer, and otherwise TRANSACTIONAL_ID_NOT_FOUND. A request's `shards` are
// partitions of `__transaction_state`.

import type { NodeId } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { BatchedRpcs, BatchedRpcSender } from './rpc/batched-rpc.ts'
import { TRANSACTION_LOOKUP_RPC, type TransactionLookup, type TransactionLookupResult } from './rpc/messages.ts'
import type { TransactionCluster } from './transaction-cluster.ts'
import type { TransactionPartition } from './transaction-partition.ts'
import type { ProducerInPartition } from './transitions.ts'

export interface TransactionLookupRpcOptions {
  readonly cluster: Pick<TransactionCluster, 'statePartitionCount' | 'coordinatorOf' | 'caughtUp'>
  readonly rpcs: Pick<BatchedRpcs, 'open'>
  readonly partitionAt: (partition: number) => TransactionPartition | undefined
}

const NOT_FOUND: number = ErrorCode.TRANSACTIONAL_ID_NOT_FOUND

/** Whether a verdict proves that no coordinator will ever end the transaction. */
export function isOrphanTransactionCode(verdict: number): boolean {
  return verdict === NOT_FOUND || verdict === ErrorCode.INVALID_PRODUCER_EPOCH
}

export class TransactionLookupRpc {
  readonly #options: TransactionLookupRpcOptions
  readonly #send: BatchedRpcSender<TransactionLookup, TransactionLookupResult>

  constructor(options: TransactionLookupRpcOptions) {
    this.#options = options
    this.#send = options.rpcs.open(TRANSACTION_LOOKUP_RPC, (items) => items.map((item) => this.#handleInquiry(item)))
  }

  /**
   * Returns a verdict for each transaction, from `TransactionPartition.inquire` or, with `abort`,
   * `TransactionPartition.abort`. The verdict is "not held" only if every coordinator partition confirms that. If one
   * did not respond, it is COORDINATOR_NOT_AVAILABLE.
   */
  async ask(transactions: readonly ProducerInPartition[], abort = false): Promise<number[]> {
    const { cluster } = this.#options
    // If `__transaction_state` is unknown, refresh the metadata to confirm that it does not exist. A restored cluster
    // may have open transactions without that topic.
    const isKnown = cluster.statePartitionCount() !== undefined || (await cluster.caughtUp())
    const partitionsByNode = new Map<NodeId | undefined, number[]>()
    for (let statePartition = 0; statePartition < (cluster.statePartitionCount() ?? 0); statePartition++) {
      const node = cluster.coordinatorOf(statePartition)
      partitionsByNode.set(node, [...(partitionsByNode.get(node) ?? []), statePartition])
    }
    const results = await Promise.all(
      Array.from(partitionsByNode, async ([node, statePartitions]) =>
        node === undefined
          ? TRANSACTION_LOOKUP_RPC.unknown
          : this.#send(node, { shards: statePartitions, abort, transactions }),
      ),
    )
    const isComplete = isKnown && results.every(({ errorCode }) => errorCode === ErrorCode.NONE)
    return transactions.map((_, i) => {
      const verdict = combined(results.map(({ verdicts }) => verdicts[i] ?? NOT_FOUND))
      return isComplete || !isOrphanTransactionCode(verdict) ? verdict : ErrorCode.COORDINATOR_NOT_AVAILABLE
    })
  }

  async #handleInquiry(inquiry: TransactionLookup): Promise<TransactionLookupResult> {
    const local = inquiry.shards.flatMap((partition) => this.#options.partitionAt(partition) ?? [])
    const confirmations = await Promise.all(local.map((statePartition) => statePartition.confirm()))
    const statePartitions = local.filter(
      ({ unavailable }, i) => confirmations[i] === ErrorCode.NONE && unavailable === ErrorCode.NONE,
    )
    const verdicts = inquiry.abort
      ? await Promise.all(
          inquiry.transactions.map(async (open) =>
            combined(await Promise.all(statePartitions.map((statePartition) => statePartition.abort(open)))),
          ),
        )
      : inquiry.transactions.map((open) =>
          combined(statePartitions.map((statePartition) => statePartition.inquire(open))),
        )
    const isComplete = statePartitions.length === inquiry.shards.length
    return { errorCode: isComplete ? ErrorCode.NONE : ErrorCode.NOT_COORDINATOR, verdicts }
  }
}

/**
 * Combines the coordinators' answers about one transaction. The answer of the coordinator that is tracking the
 * transaction wins.
 */
function combined(verdicts: readonly number[]): number {
  return (
    verdicts.find((verdict) => !isOrphanTransactionCode(verdict)) ??
    verdicts.find((verdict) => verdict !== NOT_FOUND) ??
    NOT_FOUND
  )
}
