// The offsets of a partition from the last stable offset to the high watermark. An open transaction keeps a
// `read_committed` fetch from them, although other producers' records among them are committed. So a query reads them
// with `read_uncommitted`: once for the transaction markers, and then for the records that those show to be committed.

import type { AbortedTransactionStart } from '#foundation/records/aborted-batch-filter.ts'
import { baseOffsetAt, exactProducerIdAt, isControlAt, isTransactionalAt } from '#foundation/records/batch-header.ts'
import { markerAt } from '#foundation/records/markers.ts'
import { QueryError } from '../result.ts'

export const UNCOMMITTED_TRANSACTIONS_MAX = 100_000

export class UnstableTail {
  /** The last stable offset. */
  readonly start: number
  readonly end: number
  /** The pass for the markers, which the first scan that reaches the tail begins. */
  filling: Promise<void> | undefined
  /** The first offset of each producer's transaction that has had no marker. */
  readonly #open = new Map<number | bigint, number>()
  readonly #aborted: (AbortedTransactionStart & { readonly markerOffset: number })[] = []

  constructor(start: number, end: number) {
    this.start = start
    this.end = end
  }

  /** Call it for every batch of the tail, in order. */
  add(bytes: Uint8Array, at: number): void {
    if (!isTransactionalAt(bytes, at)) return
    const [producerId, offset] = [exactProducerIdAt(bytes, at), baseOffsetAt(bytes, at)]
    const firstOffset = this.#open.get(producerId)
    if (!isControlAt(bytes, at)) this.#open.set(producerId, firstOffset ?? offset)
    else if (firstOffset !== undefined) {
      const marker = markerAt(bytes, at)
      if (marker !== undefined) this.#open.delete(producerId)
      if (marker?.committed === false) this.#aborted.push({ producerId, firstOffset, markerOffset: offset })
    }
    if (this.#open.size + this.#aborted.length <= UNCOMMITTED_TRANSACTIONS_MAX) return
    throw new QueryError(
      'query-failed',
      `More than ${UNCOMMITTED_TRANSACTIONS_MAX} open or aborted transactions follow the open transaction at offset ` +
        `${this.start}. Run the query again when that has ended.`,
    )
  }

  /** The transactions that a fetch from this offset must leave out, even if they have been committed since. */
  uncommittedFrom(offset: number): AbortedTransactionStart[] {
    const open = [...this.#open].map(([producerId, firstOffset]) => ({ producerId, firstOffset }))
    return [...this.#aborted.filter(({ markerOffset }) => markerOffset >= offset), ...open]
  }
}
