// Counts the offsets for which a `read_committed` consumer receives no record: markers and aborted records. Lag leaves
// them out, so that a group that has read everything has none.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { LAG_EXACT_OFFSETS_MAX } from '#foundation/protocol/messages/list-offsets.ts'
import * as header from '#foundation/records/batch-header.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { isReadFailure } from '../errors.ts'
import type { ReadCommittedView } from './read-committed-view.ts'
import { AbortedTransactionLookup } from './aborted-set.ts'
import type { TransactionIndex } from './transaction-index.ts'

const READ_BYTES_MAX = 256 * 1024

export interface MarkerAndAbortedCountSource {
  readonly log: Pick<ReplicatedLog, 'localStart' | 'read'>
  readonly stable: Pick<ReadCommittedView, 'lastStableOffset' | 'abortedIn'>
  readonly transactionIndex: Pick<TransactionIndex, 'isUnused' | 'recordsEnd'>
}

/**
 * Returns a lower bound. Offsets after the last record are always counted; earlier ones only if the range is small and
 * local.
 */
export async function countMarkerAndAbortedOffsets(
  of: MarkerAndAbortedCountSource,
  from: Offset,
  to: Offset,
): Promise<number> {
  const { log, stable, transactionIndex } = of
  const end = Math.min(to, stable.lastStableOffset ?? from)
  if (transactionIndex.isUnused || from >= end) return 0
  const recordsEnd = asOffset(Math.max(from, Math.min(transactionIndex.recordsEnd, end)))
  const trailing = end - recordsEnd
  if (recordsEnd - from > LAG_EXACT_OFFSETS_MAX || from < log.localStart) return trailing
  try {
    return trailing + (await countByReading(of, from, recordsEnd))
  } catch (error) {
    // If the read fails, count only the trailing offsets. The reported lag may then be too high, as it may for a large
    // range.
    if (isReadFailure(error)) return trailing
    throw error
  }
}

async function countByReading({ log, stable }: MarkerAndAbortedCountSource, from: Offset, to: Offset) {
  let count = 0
  for (let next = from, budget = READ_BYTES_MAX; next < to && budget > 0;) {
    const stored = await log.read({ from: next, below: to, maxBytes: budget })
    if (stored.bytes === 0) break
    const aborted = new AbortedTransactionLookup(await stable.abortedIn(next, stored.next))
    for (const chunk of stored.chunks) {
      for (const at of header.batchPositionsIn(chunk)) {
        if (!header.isControlAt(chunk, at) && aborted.of(chunk, at) === undefined) continue
        count += header.nextOffsetAt(chunk, at) - Math.max(from, header.baseOffsetAt(chunk, at))
      }
    }
    stored.release?.()
    budget -= stored.bytes
    next = stored.next
  }
  return count
}
