// What a pass of compaction writes in the place of some segments: the batches that are left, and fillers for those that are not.

import { asOffset, type LeaderEpoch, type Offset } from '../../base/brand.ts'
import { FILLER_OFFSETS_MAX, fillerBatch } from '../../records/filler.ts'

const WRITE_BYTES = 256 * 1024
export const NO_HORIZON = -1

/** What compaction makes of a batch. */
export interface CompactedBatch {
  readonly base: Offset
  /** Inclusive. */
  readonly last: Offset
  readonly epoch: LeaderEpoch
  /** Undefined: only its offsets are left. */
  readonly bytes: Uint8Array | undefined
  readonly records: number
  readonly kept: number
  /** 0 where no tombstone went. */
  readonly tombstonesRemovedBelow: Offset
  /** When the tombstones that stay may go, or `NO_HORIZON`. */
  readonly deleteHorizonMs: number
  /** The batch did not say that before. */
  readonly saysMore: boolean
}

/** Joins what comes out of the batches, fillers for what did not, and writes it in pieces. */
export class CompactionOutput {
  readonly #write: (bytes: Uint8Array) => Promise<void>
  #pieces: Uint8Array[] = []
  #pending = 0
  /** Offsets up to `next` that no batch stands for yet. */
  #run: { readonly from: Offset; to: Offset; epoch: LeaderEpoch } | undefined
  #next: Offset
  records = 0
  kept = 0
  bytes = 0
  tombstonesRemovedBelow = asOffset(0)
  deleteHorizonMs = NO_HORIZON
  saysMore = false

  constructor(from: Offset, write: (bytes: Uint8Array) => Promise<void>) {
    this.#next = from
    this.#write = write
  }

  async add(batch: CompactedBatch): Promise<void> {
    // Below the log start nothing is read any more.
    if (batch.base > this.#next) this.#skip(this.#next, asOffset(batch.base - 1), batch.epoch)
    this.#next = asOffset(batch.last + 1)
    this.records += batch.records
    this.kept += batch.kept
    if (batch.tombstonesRemovedBelow > this.tombstonesRemovedBelow) {
      this.tombstonesRemovedBelow = batch.tombstonesRemovedBelow
    }
    if (batch.bytes === undefined) {
      this.#skip(batch.base, batch.last, batch.epoch)
      return
    }
    this.#endRun()
    this.saysMore ||= batch.saysMore
    this.deleteHorizonMs = Math.max(this.deleteHorizonMs, batch.deleteHorizonMs)
    this.#push(batch.bytes)
    if (this.#pending >= WRITE_BYTES) await this.#writePending()
  }

  async flush(): Promise<void> {
    this.#endRun()
    await this.#writePending()
  }

  #skip(from: Offset, to: Offset, epoch: LeaderEpoch): void {
    const run = this.#run
    if (run?.epoch === epoch && to - run.from < FILLER_OFFSETS_MAX) {
      run.to = to
      return
    }
    this.#endRun()
    this.#run = { from, to, epoch }
  }

  #endRun(): void {
    if (this.#run === undefined) return
    const { from, to, epoch } = this.#run
    this.#run = undefined
    // A linked or restored segment may begin further below the log start than one filler can span.
    for (let base = from; base <= to; base = asOffset(base + FILLER_OFFSETS_MAX)) {
      this.#push(fillerBatch(base, asOffset(Math.min(to, base + FILLER_OFFSETS_MAX - 1)), epoch))
    }
  }

  #push(bytes: Uint8Array): void {
    this.#pieces.push(bytes)
    this.#pending += bytes.length
    this.bytes += bytes.length
  }

  async #writePending(): Promise<void> {
    if (this.#pending === 0) return
    const bytes = Buffer.concat(this.#pieces)
    this.#pieces = []
    this.#pending = 0
    await this.#write(bytes)
  }
}
