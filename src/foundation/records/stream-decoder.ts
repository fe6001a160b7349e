// Decodes many concatenated compressed streams into one buffer, reusing a single zlib decoder. Node's synchronous
// functions create a new decoder for every stream, which for tiny streams costs far more than the decoding. On untested
// Node versions it falls back to those functions. It also decodes large output, which they would hold twice.

import { outputTooLargeFault } from './codec-fault.ts'
import { SCRATCH_OUTPUT_BYTES } from './scratch/block-decoders.ts'
import type { LargeOutputs } from './scratch/large-outputs.ts'
import { type ZlibEngine, zlibEngineOf, type ZlibStream } from './zlib-engine.ts'

export interface DecodedStream {
  readonly buffer: Uint8Array
  /** In bytes of input. */
  readonly consumed: number
}

export interface ZlibStreamFormat {
  readonly create: () => ZlibStream
  /** The codec's flush mode for the end of the input. */
  readonly finish: number
  /** Decodes the first stream through Node's public functions. */
  readonly decodeFirst: (input: Uint8Array, bytesMax: number) => DecodedStream
}

const FIRST_OUTPUT_BYTES = 4096
/** Given room for a whole frame, zstd takes a shortcut that skips its checks of the window and block sizes. */
const WRITE_BYTES_MAX = 1024 * 1024
const DEFLATE_EXPANSION_MAX = 1032

/** The size in the trailer, which is that of the last member. */
export function gzipExpectedBytes(bytes: Uint8Array): number {
  const at = bytes.length - 4
  const declared = (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
  return Math.min(declared, bytes.length * DEFLATE_EXPANSION_MAX)
}

/** Where output goes that exceeds the reused memory. */
export interface LargeOutputPlan {
  readonly outputs: LargeOutputs
  readonly expectedBytes: number
}

export class ConcatenatedStreamDecoder {
  readonly #format: ZlibStreamFormat
  readonly #stream: ZlibStream
  readonly #engine: ZlibEngine | undefined
  readonly #bytesMax: number
  readonly #large: LargeOutputPlan | undefined
  #output: Uint8Array = Buffer.allocUnsafe(FIRST_OUTPUT_BYTES)
  #length = 0

  /** `bytesMax` limits the total output of all streams. */
  constructor(format: ZlibStreamFormat, bytesMax: number, large?: LargeOutputPlan) {
    this.#format = format
    this.#large = large
    this.#stream = format.create()
    this.#engine = zlibEngineOf(this.#stream)
    this.#bytesMax = bytesMax
    // Suppress the stream's `error` event, because `decode` already reports errors by throwing.
    this.#stream.on('error', () => {})
  }

  get length(): number {
    return this.#length
  }

  output(from = 0): Uint8Array {
    return this.#output.subarray(from, this.#length)
  }

  /** Decodes the stream that begins at `from`, and returns where it ends. Throws CodecFault and zlib's errors. */
  decode(input: Uint8Array, from: number): number {
    if (this.#engine === undefined) return this.#decodeWithNewDecoder(input, from)
    const { _handle: handle, _writeState: state } = this.#engine
    const { finish } = this.#format
    for (let at = from; ;) {
      if (this.#length === this.#output.length) this.#grow()
      const output = this.#output
      const room = Math.min(output.length - this.#length, WRITE_BYTES_MAX)
      handle.writeSync(finish, input, at, input.length - at, output, this.#length, room)
      if (this.#stream.errored !== null) throw this.#stream.errored
      // `state[0]` counts the unused output bytes (zlib's `avail_out`), and `state[1]` the unread input (`avail_in`).
      this.#length += room - state[0]!
      at = input.length - state[1]!
      if (this.#length > this.#bytesMax) throw outputTooLargeFault(this.#bytesMax)
      if (state[0]! > 0) return at
    }
  }

  /** Resets the decoder between streams, for codecs that do not continue automatically. */
  reset(): void {
    if ('reset' in this.#stream) this.#stream.reset()
  }

  /** Frees the decoder's native memory. */
  close(): void {
    this.#stream.destroy()
  }

  #decodeWithNewDecoder(input: Uint8Array, from: number): number {
    const room = this.#bytesMax - this.#length
    const { buffer, consumed } = this.#format.decodeFirst(input.subarray(from), room)
    if (buffer.length > room) throw outputTooLargeFault(this.#bytesMax)
    while (this.#length + buffer.length > this.#output.length) this.#grow()
    this.#output.set(buffer, this.#length)
    this.#length += buffer.length
    return from + consumed
  }

  /**
   * Doubles the output buffer, up to one byte more than `bytesMax`. The extra byte reveals output that exceeds the
   * limit.
   */
  #grow(): void {
    const needed = Math.min(2 * this.#output.length, this.#bytesMax + 1)
    const large = this.#large
    if (large !== undefined && Math.max(needed, large.expectedBytes) > SCRATCH_OUTPUT_BYTES) {
      this.#output = large.outputs.grow(this.#output, needed, large.expectedBytes, this.#bytesMax + 1)
      return
    }
    const grown = Buffer.allocUnsafe(needed)
    grown.set(this.#output)
    this.#output = grown
  }
}
