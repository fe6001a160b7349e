// Filters the backed-up batches of a compacted partition down to the records that a restore writes. An earlier scan has
// chosen them: the whole tail, and a set of offsets below it. A record is left out only if it is aborted, superseded,
// or an expired tombstone (law R10 in docs/laws.md).

import { assert } from '#foundation/base/assert.ts'
import * as header from '#foundation/records/batch-header.ts'
import { filterBatch } from '#foundation/records/filter.ts'
import type { OffsetSet } from './offset-set.ts'

export class KeptRecords {
  /** Every batch from this offset on is kept. */
  readonly tailFrom: number
  /** The kept offsets below `tailFrom`. */
  readonly #offsets: OffsetSet
  /** Equal for two results that keep the same offsets. */
  readonly checksum: string

  constructor(tailFrom: number, offsets: OffsetSet) {
    this.tailFrom = tailFrom
    this.#offsets = offsets
    this.checksum = `${tailFrom}:${offsets.seal()}`
  }

  get firstOffset(): number {
    return Math.min(this.tailFrom, this.#offsets.lowest)
  }

  /**
   * Filters one stored range of batches. The returned `to` is the end of the last kept batch, so that a single empty
   * batch can cover the gap up to the next kept one.
   */
  filter(
    piece: { readonly from: number; readonly to: number },
    bytes: Uint8Array,
  ): { readonly bytes: Uint8Array; readonly to: number } {
    if (piece.from >= this.tailFrom) return { bytes, to: piece.to }
    const batches: Uint8Array[] = []
    let to = 0
    for (const at of header.batchPositionsIn(bytes)) {
      if (header.baseOffsetAt(bytes, at) >= piece.to) break
      const batch = this.#filterBatch(bytes.subarray(at, at + header.batchBytesAt(bytes, at)))
      if (batch === undefined) continue
      batches.push(batch)
      to = Math.min(piece.to, header.nextOffsetAt(batch, 0))
    }
    return { bytes: Buffer.concat(batches), to }
  }

  #filterBatch(whole: Uint8Array): Uint8Array | undefined {
    const next = header.nextOffsetAt(whole, 0)
    if (next > this.tailFrom) return whole
    const records = header.recordCountAt(whole, 0)
    const wanted = records === 0 ? 0 : this.#offsets.countIn(header.baseOffsetAt(whole, 0), next)
    if (wanted === 0) return undefined
    if (wanted === records) return whole
    const { batch, kept } = filterBatch(whole, 0, ({ offset }) => this.#offsets.countIn(offset, offset + 1) > 0)
    assert(kept === wanted, () => `law R10: the batch before offset ${next} lacks a record that supersedes others`)
    return batch
  }
}
