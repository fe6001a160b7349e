// The memory and the decoders that decompression reuses from batch to batch. Each is created on first use.
//
// The memory holds stale bytes of other clients' batches. Two rules keep them hidden: a decoder returns a view of only
// the bytes that it has just produced, and that view is used only within `borrow`.

import { assert } from '#foundation/base/assert.ts'
import { BlockDecoders, SCRATCH_OUTPUT_BYTES } from './block-decoders.ts'
import { LargeOutputs } from './large-outputs.ts'
import { ReusedDecoder } from './reused-decoder.ts'

export class DecompressionScratch {
  readonly large = new LargeOutputs()
  #blockDecoders: { readonly loaded: BlockDecoders | undefined } | undefined
  #output: Uint8Array<ArrayBuffer> | undefined
  readonly #streamDecoders = { gzip: new ReusedDecoder('gzip'), zstd: new ReusedDecoder('zstd') }
  #isBorrowed = false

  /** Undefined if this process can't run them. */
  get blockDecoders(): BlockDecoders | undefined {
    return (this.#blockDecoders ??= { loaded: BlockDecoders.load() }).loaded
  }

  get output(): Uint8Array<ArrayBuffer> {
    return (this.#output ??= this.blockDecoders?.output ?? new Uint8Array(SCRATCH_OUTPUT_BYTES))
  }

  /** Runs `use`, which has the memory to itself until it returns. Its large outputs are then freed. */
  borrow<T>(use: () => T): T {
    assert(!this.#isBorrowed, 'only one batch at a time is decompressed into the scratch memory')
    this.#isBorrowed = true
    try {
      return use()
    } finally {
      this.#isBorrowed = false
      this.large.free()
    }
  }

  /** Whether `bytes` is a view of the reused memory. */
  holds(bytes: Uint8Array): boolean {
    return bytes.buffer === this.#output?.buffer
  }

  /** Decompresses well-formed input of a common shape and size. Returns undefined for any other. */
  tryDecode(codec: 'gzip' | 'zstd', bytes: Uint8Array, maxBytes: number): Uint8Array | undefined {
    const length = this.#streamDecoders[codec].decode(bytes, this.output, maxBytes)
    return length === undefined ? undefined : this.output.subarray(0, length)
  }
}
