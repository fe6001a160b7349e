// The batches that a leader has appended since it last sent to its followers. Followers that are up to date get them without a read of
// the log.

import type { Offset } from '../../base/brand.ts'
import type { Position } from '../../base/position.ts'
import type { AppendPlan } from '../leader/append-frame.ts'
import type { BatchRun } from './entry-codec.ts'

/** A larger run is cheaper in its own frame, which is not copied and is checksummed once for all followers. */
const RUN_BYTES_MAX = 32 << 10

export class FreshBatches implements BatchRun {
  readonly from: Offset
  readonly chunks: Uint8Array[]
  bytes: number
  end: Position

  constructor(batches: Uint8Array, from: Offset, end: Position) {
    this.from = from
    this.chunks = [batches]
    this.bytes = batches.length
    this.end = end
  }

  /** Adds the next append of the same epoch. */
  add(batches: Uint8Array, end: Position): void {
    this.chunks.push(batches)
    this.bytes += batches.length
    this.end = end
  }

  /** Whether these are exactly the planned batches, and small enough to copy. */
  canServe({ from, below }: AppendPlan): boolean {
    return from === this.from && below === this.end.offset && this.bytes <= RUN_BYTES_MAX
  }
}
