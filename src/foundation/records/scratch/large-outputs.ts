// The buffers for output that exceeds the reused memory. The garbage collector would let several of them pile up, so each
// is freed as soon as it has been outgrown or its decoder has failed.

import { freeBuffer } from '#foundation/base/free-buffer.ts'
import { SCRATCH_OUTPUT_BYTES } from './block-decoders.ts'

/** The expected size may leave out the last block, of which LZ4 has the largest. */
const SLACK_BYTES = 4 * 1024 * 1024
/** The operating system provides pages only once they are used, so a buffer that is too large costs nothing. */
const GROWTH = 9
/** glibc maps a buffer of this size on its own, and unmaps it when it is freed. It keeps the pages of smaller ones. */
const MAPPED_BYTES = 32 * 1024 * 1024

export class LargeOutputs {
  readonly #buffers: Uint8Array<ArrayBuffer>[] = []

  /** Returns a buffer of `needed` to `bytesMax` bytes that begins with `written`, which it may free. */
  grow(written: Uint8Array, needed: number, expected: number, bytesMax: number): Uint8Array<ArrayBuffer> {
    const wanted = expected + SLACK_BYTES >= needed && expected > 0 ? expected + SLACK_BYTES : GROWTH * written.length
    const length = Math.min(bytesMax, Math.max(needed, wanted, SCRATCH_OUTPUT_BYTES))
    const grown = new Uint8Array(new ArrayBuffer(Math.max(length, MAPPED_BYTES)), 0, length)
    grown.set(written)
    this.free()
    this.#buffers.push(grown)
    return grown
  }

  /** Frees all buffers but that of `kept`, which is left to its owner. */
  free(kept?: Uint8Array): void {
    while (this.#buffers.length > 0) {
      const bytes = this.#buffers.pop()!
      if (bytes.buffer !== kept?.buffer) freeBuffer(bytes)
    }
  }
}
