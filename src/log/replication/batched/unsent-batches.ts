// The batches that a leader has appended since it last sent to its followers. Followers that are up to date get them
// without a read of the log.

import type { Offset } from '#foundation/base/brand.ts'
import { copyOf } from '#foundation/base/copy-bytes.ts'
import type { Position } from '#foundation/base/position.ts'
import type { AppendPlan } from '../leader/append-frame.ts'
import type { ContiguousBatches } from './entry-codec.ts'

/**
 * The most bytes that are copied into a batched frame. More are cheaper to send in a separate frame, which needs no
 * copy and is checksummed once for all followers.
 */
const RUN_BYTES_MAX = 32 << 10

export class UnsentBatches implements ContiguousBatches {
  readonly from: Offset
  /** Copies, because the appender may reuse its memory. Incomplete once `bytes` exceeds what `canServe` allows. */
  readonly chunks: Uint8Array[]
  bytes: number
  end: Position

  constructor(batches: Uint8Array, from: Offset, end: Position) {
    this.from = from
    this.chunks = batches.length <= RUN_BYTES_MAX ? [copyOf(batches)] : []
    this.bytes = batches.length
    this.end = end
  }

  /** Adds the batches of the next append, which must be in the same epoch. */
  add(batches: Uint8Array, end: Position): void {
    this.bytes += batches.length
    if (this.bytes <= RUN_BYTES_MAX) this.chunks.push(copyOf(batches))
    this.end = end
  }

  /** Whether these batches cover exactly the offsets of the planned append, and are small enough to copy. */
  canServe({ from, below }: AppendPlan): boolean {
    return from === this.from && below === this.end.offset && this.bytes <= RUN_BYTES_MAX
  }
}
