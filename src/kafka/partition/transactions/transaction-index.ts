// A partition's transaction index. The last stable offset is held back by the transactions without a marker, and by
// those whose marker may be uncommitted. It does no I/O. It is part of the producer state, which is updated with each
// batch that the log appends (law R9 in docs/laws.md).

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { SparseMap } from '#foundation/base/collections/sparse-map.ts'

const NO_MARKER = asOffset(-1)

export interface OpenTransaction {
  readonly producerId: number
  producerEpoch: number
  readonly firstOffset: Offset
  /** The offset of the transaction's last record so far. */
  lastOffset: Offset
  /** Wall-clock time at which its first batch reached this node. */
  readonly startedMs: number
}

export interface EndingTransaction {
  readonly firstOffset: Offset
  readonly markerOffset: Offset
}

export interface TransactionIndexSnapshot {
  /** Ascending by first offset. */
  readonly open: readonly OpenTransaction[]
  readonly ending: readonly EndingTransaction[]
  readonly lastMarkerOffset: Offset
  readonly recordsEnd: Offset
}

export class TransactionIndex {
  /** By producer id, ascending by first offset. */
  readonly #open = new SparseMap<number, OpenTransaction>()
  /**
   * Transactions whose marker may be uncommitted, ascending in both offsets. A transaction that lies entirely within
   * another is omitted, because it can never determine the LSO.
   */
  #ending: EndingTransaction[] = []
  #lastMarkerOffset = NO_MARKER
  #recordsEnd = asOffset(0)

  /** True if the log has never had a transaction. */
  get isUnused(): boolean {
    return this.#lastMarkerOffset === NO_MARKER && this.#open.size === 0
  }

  get lastMarkerOffset(): Offset {
    return this.#lastMarkerOffset
  }

  /** The offset from which the log has only markers and the records of aborted or open transactions. */
  get recordsEnd(): Offset {
    return this.#recordsEnd
  }

  get openCount(): number {
    return this.#open.size
  }

  get oldestOpen(): Readonly<OpenTransaction> | undefined {
    return this.#open.size === 0 ? undefined : this.#open.values().next().value
  }

  openOf(producerId: number): Readonly<OpenTransaction> | undefined {
    return this.#open.size === 0 ? undefined : this.#open.get(producerId)
  }

  allOpen(): Iterable<Readonly<OpenTransaction>> {
    return this.#open.values()
  }

  /** Only markers below the high watermark count. The caller bounds the result by the log start offset. */
  lastStableOffset(highWatermark: Offset): Offset {
    this.markCommitted(highWatermark)
    const open = this.oldestOpen?.firstOffset ?? highWatermark
    const ending = this.#ending[0]?.firstOffset ?? highWatermark
    return asOffset(Math.min(open, ending, highWatermark))
  }

  markCommitted(highWatermark: Offset): void {
    if (this.#ending.length === 0 || this.#ending[0]!.markerOffset >= highWatermark) return
    this.#ending = this.#ending.filter(({ markerOffset }) => markerOffset >= highWatermark)
  }

  /** Notes that consumer-visible records extend up to `end`. */
  addRecords(end: Offset): void {
    if (end > this.#recordsEnd) this.#recordsEnd = end
  }

  /** Opens or extends a transaction. `batch` describes the transaction as if it began with this batch. */
  addBatch(batch: OpenTransaction): void {
    const open = this.#open.get(batch.producerId)
    if (open === undefined) {
      this.#open.set(batch.producerId, batch)
      return
    }
    open.producerEpoch = batch.producerEpoch
    open.lastOffset = batch.lastOffset
  }

  addMarker(
    { producerId, committed }: { readonly producerId: number; readonly committed: boolean },
    markerOffset: Offset,
  ): void {
    this.#lastMarkerOffset = markerOffset
    const open = this.#open.get(producerId)
    if (open === undefined) return
    this.#open.delete(producerId)
    if (committed) this.addRecords(asOffset(open.lastOffset + 1))
    const { firstOffset } = open
    while ((this.#ending.at(-1)?.firstOffset ?? -1) >= firstOffset) this.#ending.pop()
    this.#ending.push({ firstOffset, markerOffset })
  }

  /**
   * Ends all open transactions without markers. Use this when they ended at or after `offset` but compaction may have
   * removed the markers.
   */
  endAll(offset: Offset): void {
    for (const { lastOffset } of this.#open.values()) {
      this.addRecords(asOffset(lastOffset + 1))
      this.#lastMarkerOffset = offset
    }
    this.#open.clear()
  }

  image(): TransactionIndexSnapshot {
    return {
      open: [...this.#open.values()],
      ending: this.#ending,
      lastMarkerOffset: this.#lastMarkerOffset,
      recordsEnd: this.#recordsEnd,
    }
  }

  restore({ open, ending, lastMarkerOffset, recordsEnd }: TransactionIndexSnapshot): void {
    this.#open.clear()
    for (const transaction of open) this.#open.set(transaction.producerId, { ...transaction })
    this.#ending = [...ending]
    this.#lastMarkerOffset = lastMarkerOffset
    this.#recordsEnd = recordsEnd
  }
}

export function emptyTransactionIndex(end: Offset): TransactionIndexSnapshot {
  return { open: [], ending: [], lastMarkerOffset: NO_MARKER, recordsEnd: end }
}
