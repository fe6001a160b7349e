// Summarizes a base in one pass over its index, which may be too large for memory. The summary keeps only a short
// history for each partition.

import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import type { NamedChunk } from './chain.ts'
import type { BackupCut } from './cuts/find-cut.ts'
import { PartitionHistory, type PartitionSummary } from './partition-history.ts'
import { PartitionMap } from './partition-map.ts'

export class BaseSummary {
  readonly histories = new PartitionMap<PartitionHistory>()
  /** The ids of the topics that the cluster reported as deleted while this copy was written. */
  readonly deletedTopics = new Set<string>()
  chunks = 0
  #previousMs = -1
  #upToMs: number | undefined

  /** Chunks must be added in write order. */
  add({ object, index }: NamedChunk): void {
    const { writtenMs, upToMs } = index
    const facts = { object, previousMs: this.#previousMs, behindMs: writtenMs - (this.#upToMs ??= writtenMs) }
    for (const { topicId, pieces } of index.topics) {
      for (const piece of pieces) {
        const { partition } = piece
        this.histories.getOrInsert(topicId, partition, () => new PartitionHistory(topicId, partition)).add(piece, facts)
      }
    }
    for (const id of index.deletedTopics) this.deletedTopics.add(id)
    this.chunks += 1
    this.#previousMs = writtenMs
    if (upToMs >= 0) this.#upToMs = upToMs
  }
}

/**
 * Returns the partition as it is restored at `cut`, a transactionally consistent point. It gets the log start offset
 * from before the cut, unless the cluster has lost records since.
 */
export function summaryAt(history: PartitionHistory, cut: BackupCut | undefined): PartitionSummary {
  const since = cut?.since.get(fetchPositionKey(history))
  return history.summary(since?.hasLoss === false ? since.logStart : undefined)
}
