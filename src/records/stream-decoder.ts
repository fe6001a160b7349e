// Decodes many concatenated compressed streams with one of Node's decoders and into one buffer. Node's synchronous functions stop at the
// end of a stream, and each call creates a decoder and an output chunk: for tiny streams, that costs far more than decoding them.
// Node has no public way to keep a decoder between synchronous calls, so this uses its handle, as npm's `minizlib` does.

import type { createInflateRaw, createZstdDecompress } from 'node:zlib'
import { assert } from '../base/assert.ts'
import { tooLarge } from './codec-fault.ts'

type Stream = ReturnType<typeof createInflateRaw | typeof createZstdDecompress>

interface Engine {
  readonly _handle: {
    writeSync(
      flush: number,
      input: Uint8Array,
      inputAt: number,
      inputBytes: number,
      output: Uint8Array,
      outputAt: number,
      outputBytes: number,
    ): void
  }
  /** After a write: the free bytes of the output, and the unread bytes of the input. */
  readonly _writeState: Uint32Array
}

const FIRST_OUTPUT_BYTES = 4096

export class StreamDecoder {
  readonly #stream: Stream
  readonly #finish: number
  readonly #bytesMax: number
  #output: Uint8Array = Buffer.allocUnsafe(FIRST_OUTPUT_BYTES)
  #length = 0

  /** `finish`: the codec's flush mode for the end of the input. `bytesMax`: of all streams together. */
  constructor(
    stream: Stream,
    { finish, bytesMax }: { readonly finish: number; readonly bytesMax: number },
  ) {
    this.#stream = stream
    this.#finish = finish
    this.#bytesMax = bytesMax
    // `decode` has thrown the error before it is emitted.
    stream.on('error', () => {})
  }

  get length(): number {
    return this.#length
  }

  /** What was decoded, from this position on. */
  output(from = 0): Uint8Array {
    return this.#output.subarray(from, this.#length)
  }

  /** Decodes the stream that begins at `from`, and returns where it ends. Throws CodecFault and zlib's errors. */
  decode(input: Uint8Array, from: number): number {
    const { _handle: handle, _writeState: state } = this.#stream as unknown as Engine
    assert(state instanceof Uint32Array, 'this version of Node has an unknown zlib handle')
    for (let at = from; ;) {
      if (this.#length === this.#output.length) this.#grow()
      const output = this.#output
      const room = output.length - this.#length
      handle.writeSync(this.#finish, input, at, input.length - at, output, this.#length, room)
      if (this.#stream.errored !== null) throw this.#stream.errored
      this.#length = output.length - state[0]!
      at = input.length - state[1]!
      if (this.#length > this.#bytesMax) throw tooLarge(this.#bytesMax)
      if (this.#length < output.length) return at
    }
  }

  /** Frees the decoder's native memory. */
  close(): void {
    this.#stream.destroy()
  }

  /** One byte more than the limit tells output that fills it from output that exceeds it. */
  #grow(): void {
    const grown = Buffer.allocUnsafe(Math.min(2 * this.#output.length, this.#bytesMax + 1))
    grown.set(this.#output)
    this.#output = grown
  }
}
