// Keeps transactions atomic in a restore (law R13 in docs/laws.md). The backup has all records of the transactions in
// its cut, but perhaps only part of the later ones. This class turns one partition's commit markers beyond the cut into
// abort markers, and notes their producers. A marker's stamp shows on which side it lies.

import { assert } from '#foundation/base/assert.ts'
import { baseOffsetAt, batchPositionsIn, isControlAt, producerIdAt } from '#foundation/records/batch-header.ts'
import { type Cut, isCommitBeyondCutAt } from '#foundation/records/cut.ts'
import { isTransactionalOrControlAt, markerAt, turnIntoAbortMarker } from '#foundation/records/markers.ts'
import { hasUnreservedProducerIdAt } from '#foundation/records/restored-producer-ids.ts'

/**
 * A producer's commits beyond the cut follow all its other commits, so its records are aborted from `firstOffset` on.
 */
export interface AbortedCommits {
  readonly firstOffset: number
  commits: number
}

/**
 * Whether the cut aborts this marker. Markers with a reserved producer id are exempt, because an earlier restore has
 * decided them. Their stamps may lie beyond the cuts of a cluster that was rolled back.
 */
export const isAbortedByCutAt = (bytes: Uint8Array, at: number, cut: Cut): boolean =>
  hasUnreservedProducerIdAt(bytes, at) && isCommitBeyondCutAt(bytes, at, cut)

export class CutAborter {
  readonly #cut: Cut
  /** The first offset of each producer's open transaction. */
  readonly #open = new Map<number, number>()
  /** By the producer id in the backup. */
  readonly aborted = new Map<number, AbortedCommits>()

  constructor(cut: Cut) {
    this.#cut = cut
  }

  /**
   * Returns the partition's next batches as they are restored, and leaves the input unchanged. Those from `to` on are
   * not restored.
   */
  rewrite(batches: Uint8Array, to: number): Uint8Array {
    let rewritten = batches
    for (const at of batchPositionsIn(batches)) {
      if (!isTransactionalOrControlAt(batches, at)) continue
      const [producerId, offset] = [producerIdAt(batches, at), baseOffsetAt(batches, at)]
      if (offset >= to) break
      const firstOffset = this.#open.getOrInsertComputed(producerId, () => offset)
      if (!isControlAt(batches, at)) continue
      this.#open.delete(producerId)
      if (!isAbortedByCutAt(batches, at, this.#cut)) continue
      if (rewritten === batches) rewritten = new Uint8Array(batches)
      turnIntoAbortMarker(rewritten, at)
      assert(markerAt(rewritten, at)?.committed === false, 'law R13: a commit beyond the cut is restored as an abort')
      this.aborted.getOrInsertComputed(producerId, () => ({ firstOffset, commits: 0 })).commits += 1
    }
    return rewritten
  }
}
