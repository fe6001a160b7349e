// What one compaction knows about transactions. Aborted records go in the first pass that meets them. A marker goes one delete horizon
// after the last batch of its transaction, emptied batches included: a replay would otherwise open a transaction that never ends.
// Law R10 covers a removed marker as it covers a removed tombstone.

import type { Offset } from '../../base/brand.ts'
import * as header from '../../records/batch-header.ts'
import { deleteHorizonAt } from '../../records/filter.ts'
import { hasTransactionalBatch, markerAt } from '../../records/markers.ts'
import type { AbortedRange } from '../../replicated-log/remote-log.ts'
import type { StoredBytes } from '../../storage/store.ts'
import { AbortedSet } from './aborted-set.ts'

export interface CompactedTransactions {
  /** Fails with StoreError. */
  abortedIn(from: Offset, to: Offset): readonly AbortedRange[] | Promise<readonly AbortedRange[]>
  /** Whether a replay needs the batch or marker at this offset for the sequence and epochs of a producer that has not expired. */
  isRemembered(producerId: number, baseOffset: Offset): boolean
}

/** `begins`: it gets a new delete horizon. `waits`: for the horizon that it has. */
export type MarkerFate = 'stays' | 'begins' | 'waits' | 'goes'

export class TransactionCleaner {
  readonly #transactions: CompactedTransactions
  #aborted = new AbortedSet([])
  #lastMarkerOffset = -1
  /** By producer id, of the transaction whose marker comes next: whether one of its batches stays. Absent: it has none. */
  readonly #hasBatchLeft = new Map<number, boolean>()
  /** The offsets of the abort markers that stay, ascending. */
  readonly abortsKept: Offset[] = []

  constructor(transactions: CompactedTransactions) {
    this.#transactions = transactions
  }

  /** To be called after each read, before its batches are judged. */
  async prepare(from: Offset, { chunks, next }: StoredBytes): Promise<void> {
    if (!chunks.some(hasTransactionalBatch)) return
    this.#aborted = new AbortedSet(await this.#transactions.abortedIn(from, next))
  }

  isAborted(bytes: Uint8Array, at: number): boolean {
    return this.#aborted.of(bytes, at) !== undefined
  }

  isRemembered(bytes: Uint8Array, at: number): boolean {
    const producerId = header.producerIdAt(bytes, at)
    return this.#transactions.isRemembered(producerId, header.baseOffsetAt(bytes, at))
  }

  /** While keys are collected. The last marker stays, so that a reader at the end of the log has a batch to reach. */
  noteMarker(offset: Offset): void {
    this.#lastMarkerOffset = offset
  }

  /** While segments are rewritten, for each transactional data batch. */
  noteBatch(producerId: number, isKept: boolean): void {
    this.#hasBatchLeft.set(producerId, isKept || this.#hasBatchLeft.get(producerId) === true)
  }

  /** While segments are rewritten, for each control batch. Markers from `removableBelow` on stay, since another replica needs them. */
  fateOfMarker(
    bytes: Uint8Array,
    at: number,
    limits: { readonly nowMs: number; readonly removableBelow: Offset },
  ): MarkerFate {
    const marker = markerAt(bytes, at)
    if (marker === undefined) return 'stays'
    const offset = header.baseOffsetAt(bytes, at)
    const hasBatchLeft = this.#hasBatchLeft.get(marker.producerId)
    this.#hasBatchLeft.delete(marker.producerId)
    const horizonMs = deleteHorizonAt(bytes, at)
    let fate: MarkerFate
    if (hasBatchLeft === true || offset >= this.#lastMarkerOffset || this.isRemembered(bytes, at)) {
      fate = 'stays'
    } else if (hasBatchLeft === false || horizonMs === undefined) {
      fate = 'begins'
    } else {
      fate = limits.nowMs > horizonMs && offset < limits.removableBelow ? 'goes' : 'waits'
    }
    if (fate !== 'goes' && !marker.committed) this.abortsKept.push(offset)
    return fate
  }
}
