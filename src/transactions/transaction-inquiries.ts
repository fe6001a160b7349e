// Asks every partition of `__transaction_state` about transactions that are open in a data partition. A batch carries a producer id
// but no transactional id, so there is no way to tell which coordinator to ask.

import type { NodeId } from '../base/brand.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import type { BatchedRpcs, SendItem } from './rpc/batched-rpc.ts'
import { INQUIRY_RPC, type TransactionInquiry, type TransactionInquiryResult } from './rpc/messages.ts'
import type { TransactionCluster } from './transaction-cluster.ts'
import type { TransactionPartition } from './transaction-partition.ts'
import type { ProducerInPartition } from './transitions.ts'

export interface TransactionInquiriesOptions {
  readonly cluster: Pick<TransactionCluster, 'shardCount' | 'coordinatorOf' | 'caughtUp'>
  readonly rpcs: Pick<BatchedRpcs, 'open'>
  readonly shardAt: (partition: number) => TransactionPartition | undefined
}

const NOT_FOUND: number = ErrorCode.TRANSACTIONAL_ID_NOT_FOUND

/** Whether a verdict proves that no coordinator will ever end the transaction. */
export function isNotHeld(verdict: number): boolean {
  return verdict === NOT_FOUND || verdict === ErrorCode.INVALID_PRODUCER_EPOCH
}

export class TransactionInquiries {
  readonly #options: TransactionInquiriesOptions
  readonly #send: SendItem<TransactionInquiry, TransactionInquiryResult>

  constructor(options: TransactionInquiriesOptions) {
    this.#options = options
    this.#send = options.rpcs.open(INQUIRY_RPC, (items) => items.map((item) => this.#answer(item)))
  }

  /**
   * Returns a verdict for each transaction, from `TransactionPartition.inquire` or, with `abort`, `TransactionPartition.abort`. The
   * verdict is "not held" only if every coordinator partition confirms that. If one did not respond, it is COORDINATOR_NOT_AVAILABLE.
   */
  async ask(transactions: readonly ProducerInPartition[], abort = false): Promise<number[]> {
    const { cluster } = this.#options
    // A restored cluster may have open transactions and no `__transaction_state`.
    const isKnown = cluster.shardCount() !== undefined || (await cluster.caughtUp())
    const shardsByNode = new Map<NodeId | undefined, number[]>()
    for (let shard = 0; shard < (cluster.shardCount() ?? 0); shard++) {
      const node = cluster.coordinatorOf(shard)
      shardsByNode.set(node, [...(shardsByNode.get(node) ?? []), shard])
    }
    const results = await Promise.all(
      Array.from(shardsByNode, async ([node, shards]) =>
        node === undefined ? INQUIRY_RPC.unknown : this.#send(node, { shards, abort, transactions }),
      ),
    )
    const isComplete = isKnown && results.every(({ errorCode }) => errorCode === ErrorCode.NONE)
    return transactions.map((_, i) => {
      const verdict = combined(results.map(({ verdicts }) => verdicts[i] ?? NOT_FOUND))
      return isComplete || !isNotHeld(verdict) ? verdict : ErrorCode.COORDINATOR_NOT_AVAILABLE
    })
  }

  async #answer(inquiry: TransactionInquiry): Promise<TransactionInquiryResult> {
    const local = inquiry.shards.flatMap((partition) => this.#options.shardAt(partition) ?? [])
    const confirmations = await Promise.all(local.map((shard) => shard.confirm()))
    const shards = local.filter(
      ({ unavailable }, i) => confirmations[i] === ErrorCode.NONE && unavailable === ErrorCode.NONE,
    )
    const verdicts = inquiry.abort
      ? await Promise.all(
          inquiry.transactions.map(async (open) =>
            combined(await Promise.all(shards.map((shard) => shard.abort(open)))),
          ),
        )
      : inquiry.transactions.map((open) => combined(shards.map((shard) => shard.inquire(open))))
    const isComplete = shards.length === inquiry.shards.length
    return { errorCode: isComplete ? ErrorCode.NONE : ErrorCode.NOT_COORDINATOR, verdicts }
  }
}

/** Combines the coordinators' verdicts, preferring that of the one that holds the transaction. */
function combined(verdicts: readonly number[]): number {
  return (
    verdicts.find((verdict) => !isNotHeld(verdict)) ?? verdicts.find((verdict) => verdict !== NOT_FOUND) ?? NOT_FOUND
  )
}
