// Forwards the acknowledgements of an HTTP consumer of a share group to the partitions' leaders, and reports each
// outcome. The caller names each record by its receipt, a token for the lock that it got with the record.

import { errorMessage, ErrorCode } from '#foundation/protocol/error-codes.ts'
import { type RetryEnv, RetryLoop } from '#foundation/env/retry.ts'
import type { ShareErrorStatus } from '#kafka/share/ports.ts'
import type { ReceiptRpc } from '#kafka/share/receipts/receipt-rpc.ts'
import type { Receipt } from './receipt.ts'

export interface AcknowledgedReceipt extends Receipt {
  /** An `AcknowledgeType`. */
  readonly type: number
  readonly error?: string
  readonly result?: string
  /** True if a released record was not tried, so that its delivery does not count. */
  readonly isUnattempted?: boolean
}

export interface AcknowledgeResult {
  /** `stale` and `unavailable` certainly had no effect. */
  readonly status: 'done' | 'stale' | 'unavailable' | 'unknown'
  readonly message?: string
}

const FINDING_LEADERS = { delay: { firstMs: 20, maxMs: 200 }, timeoutMs: 5_000 }
const UNAVAILABLE: AcknowledgeResult = { status: 'unavailable', message: 'The partition has no reachable leader.' }
const NO_RESPONSE: AcknowledgeResult = { status: 'unknown', message: "The partition's leader did not respond." }

/** Returns a result for each record, in order. */
export async function acknowledgeAtLeaders(
  env: RetryEnv,
  leaders: ReceiptRpc,
  groupId: string,
  records: readonly AcknowledgedReceipt[],
): Promise<AcknowledgeResult[]> {
  const results = records.map(() => UNAVAILABLE)
  const loop = new RetryLoop(env, FINDING_LEADERS)
  do {
    const pending = [...records.keys()].filter((i) => results[i] === UNAVAILABLE)
    const calls = Array.from(
      Map.groupBy(pending, (i) => leaders.leaderOf(records[i]!)),
      async ([leader, positions]) => {
        if (leader === undefined) return
        const request = {
          groupId,
          records: positions.map((i) => ({ error: '', result: '', isUnattempted: false, ...records[i]! })),
        }
        const response = await leaders.acknowledge(leader, request)
        for (const [at, i] of positions.entries())
          results[i] = resultOf(response?.results[at] as ShareErrorStatus | undefined)
      },
    )
    await Promise.all(calls)
  } while (results.includes(UNAVAILABLE) && (await loop.again()))
  return results
}

function resultOf(outcome: ShareErrorStatus | undefined): AcknowledgeResult {
  if (outcome === undefined) return NO_RESPONSE
  const { errorCode } = outcome
  if (errorCode === ErrorCode.NONE) return { status: 'done' }
  if (errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) return UNAVAILABLE
  const status = errorCode === ErrorCode.INVALID_RECORD_STATE ? 'stale' : 'unknown'
  return { status, message: outcome.errorMessage ?? errorMessage(errorCode) }
}
