// The OffsetForLeaderEpoch answer for librdkafka (law R15.8 in docs/laws.md, decision 0213). It may compare the answer
// with a position of a later epoch than the one that it asked about, and then skips its prefetched records. An election
// never removes a record that a consumer has seen, so it is told only of the epoch ends at which records were lost.

import { asOffset, type LeaderEpoch, type Offset } from '#foundation/base/brand.ts'
import type { EpochTable } from '#foundation/base/epoch-table.ts'
import { epochEraOf, eraStartsOf } from '#foundation/base/era.ts'

/**
 * Returns the offset up to which the log continues the history of `epoch`: the next loss offset, or else the log end
 * offset. The high watermark would not do, because a new leader's may be below what consumers have read.
 *
 * Returns undefined if the epoch may belong to another history, which leaves the log at an unknown offset.
 */
export function endOfHistory(epochs: EpochTable, epoch: LeaderEpoch, logEnd: Offset): Offset | undefined {
  if (!isInHistory(epochs, epoch)) return undefined
  const loss = eraStartsOf(epochs.entries).find(({ era, isLossless }) => era > epochEraOf(epoch) && isLossless !== true)
  return loss === undefined ? logEnd : asOffset(loss.startOffset)
}

function isInHistory({ entries }: EpochTable, epoch: LeaderEpoch): boolean {
  const first = entries[0]
  if (first === undefined || epoch <= 0) return false
  // An epoch that was deleted with its records leaves no entry. It is known to precede the table only in era 0, because
  // two rollbacks to one snapshot can give a later era two histories.
  return epoch < first.epoch ? epochEraOf(first.epoch) === 0 : entries.some((entry) => entry.epoch === epoch)
}
