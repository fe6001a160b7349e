// Tracks what a backup has read of each partition since it requested a cut. Each piece may show later transactions or
// missing records, which decide whether the cut is usable. The backup tracks this until it stores the cut, and a
// restore continues from there to the restored point in time.

import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import type { ChunkRecordRange } from '../chunk-index.ts'
import type { BackupPosition } from '../positions.ts'
import type { PartitionOfTopicId } from '#side-processes/cluster-reader/cut-taker.ts'

export interface PartitionSinceCut extends PartitionOfTopicId {
  /**
   * The log start offset before the cut. A restore uses it, because Kafka Streams may since have deleted input that it
   * must process again.
   */
  readonly logStart: number
  readonly hasTransactions: boolean
  /** True if records were deleted or compacted before the backup read them. */
  readonly hasHole: boolean
  /** True if the cluster lost records that the backup had read. */
  readonly hasLoss: boolean
}

type Piece = Pick<ChunkRecordRange, 'partition' | 'from' | 'logStart' | 'isTransactional' | 'isCompacted'>

/** Returns undefined if the piece only appends plain records. `before` is undefined for a partition's first piece. */
export function effectOfPiece(
  topicId: string,
  piece: Piece,
  before: Pick<BackupPosition, 'next' | 'logStart'> = { next: 0, logStart: 0 },
): PartitionSinceCut | undefined {
  const { partition, from, isTransactional: hasTransactions } = piece
  const hasHole = from > before.next || piece.isCompacted
  const hasLoss = from < before.next
  if (!hasTransactions && !hasHole && !hasLoss && piece.logStart === before.logStart) return undefined
  return { topicId, partition, logStart: before.logStart, hasTransactions, hasHole, hasLoss }
}

export class SinceCut {
  /** By `fetchPositionKey`. */
  readonly partitions = new Map<string, PartitionSinceCut>()

  /** Effects must be added in order. */
  add(effect: PartitionSinceCut): void {
    const key = fetchPositionKey(effect)
    const first = this.partitions.getOrInsertComputed(key, () => effect)
    this.partitions.set(key, {
      ...first,
      hasTransactions: first.hasTransactions || effect.hasTransactions,
      hasHole: first.hasHole || effect.hasHole,
      hasLoss: first.hasLoss || effect.hasLoss,
    })
  }
}
