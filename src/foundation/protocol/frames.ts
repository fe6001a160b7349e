// Splits a byte stream into Kafka's frames: an int32 size, then that many bytes. CPU and memory use depend on the bytes
// received, not on the declared size, so a connection that declares a large frame and then stays silent costs little.
//
// A frame's buffer starts small and doubles. Before it gets large, the caller has either stopped reading or charged the
// declared size to its memory budget, so the buffer can then grow in big steps, which avoids repeated copying. The full
// size is allocated only after much data has arrived, because the garbage collector counts the whole buffer, including
// pages that were never written. A caller that limits the memory itself may supply a buffer of the full size instead.

import { copyBytesUnlessInPlace, copyOf } from '#foundation/base/copy-bytes.ts'
import { ProtocolError } from './errors.ts'

const SIZE_BYTES = 4
const API_KEY_BYTES = 2
const KIB = 1024
/** The initial buffer size for a frame that needs it, enough for a full batch from Kafka's producer. */
const INITIAL_BUFFER_BYTES = 20 * KIB
/** The buffer doubles until this many bytes have arrived. */
const DOUBLING_BYTES_MAX = 96 * KIB
/**
 * The buffer size after the doubling phase. If more bytes than this arrive, the buffer grows to the full frame size.
 */
const LARGE_BUFFER_BYTES = 1024 * KIB

export interface FrameSplitterOptions {
  /** Larger frames are refused (`socket.request.max.bytes`). */
  readonly frameBytesMax: number
  /**
   * May supply the buffer for a frame that has to be copied: exactly `size` bytes, which `push` returns once they are
   * filled. `apiKey` is the frame's first int16.
   */
  readonly bufferFor?: (apiKey: number, size: number) => Uint8Array | undefined
}

export class FrameSplitter {
  readonly #bufferFor: FrameSplitterOptions['bufferFor']
  readonly #frameBytesMax: number
  /** The bytes received so far of a size prefix that spans two chunks. */
  readonly #sizeBytes = new Uint8Array(SIZE_BYTES)
  #sizeFilled = 0
  /** The buffer of the frame being assembled, or undefined between frames. */
  #frame: Uint8Array | undefined
  /** The memory of `#frame`, unless the caller supplied it. */
  #allocated: ArrayBuffer | undefined
  #frameSize = 0
  #frameFilled = 0
  /**
   * True if the socket may still write into the frame's buffer, in which case only the garbage collector may free it.
   */
  #isLent = false

  constructor(options: FrameSplitterOptions) {
    this.#bufferFor = options.bufferFor
    this.#frameBytesMax = options.frameBytesMax
  }

  get bufferedBytes(): number {
    return this.#sizeFilled + this.#frameFilled
  }

  /** The size of the buffer allocated for the incomplete frame. */
  get allocatedBytes(): number {
    return this.#frame?.length ?? 0
  }

  /** The declared size of the incomplete frame, or 0 between frames. */
  get announcedBytes(): number {
    return this.#frame === undefined ? 0 : this.#frameSize
  }

  /**
   * Returns the received prefix of the incomplete frame, or undefined if it is shorter than `bytesMin`. Valid until the
   * next `push`.
   */
  receivedPrefix(bytesMin: number): Uint8Array | undefined {
    if (this.#frame === undefined || this.#frameFilled < bytesMin) return undefined
    return this.#frame.subarray(0, this.#frameFilled)
  }

  /**
   * Returns the unused part of the frame's buffer, so that the socket can read directly into it and `push` need not
   * copy. Returns undefined if fewer than `bytesMin` bytes are unused.
   */
  lendFrameBuffer(bytesMin: number): Uint8Array | undefined {
    if (this.allocatedBytes - this.#frameFilled < bytesMin) return undefined
    this.#isLent = true
    return this.#frame?.subarray(this.#frameFilled)
  }

  /** The buffer of the incomplete frame, if a socket may still write into it. */
  get lentBuffer(): Uint8Array | undefined {
    return this.#isLent ? this.#frame : undefined
  }

  /**
   * Call when the stream has ended. Frees the buffer of the incomplete frame without waiting for garbage collection.
   */
  discard(): void {
    if (!this.#isLent) this.#allocated?.transfer(0)
    this.#allocated = undefined
    this.#frame = undefined
    this.#frameFilled = 0
    this.#sizeFilled = 0
  }

  /**
   * Returns the frames that this chunk completes, without their size prefixes. A frame within one chunk is a view of
   * it, so the chunk must not be modified afterwards, unless it `isBorrowed`. Throws `ProtocolError` for a negative or
   * oversized frame, after which the stream is unusable. A borrowed chunk is memory that the socket will reuse, so its
   * frames are copied.
   */
  push(chunk: Uint8Array, isBorrowed = false): Uint8Array[] {
    const frames: Uint8Array[] = []
    let at = 0
    while (at < chunk.length) {
      if (this.#frame !== undefined) {
        at = this.#fill(chunk, at, frames)
        continue
      }
      while (this.#sizeFilled < SIZE_BYTES && at < chunk.length) {
        this.#sizeBytes[this.#sizeFilled++] = chunk[at++]!
      }
      if (this.#sizeFilled < SIZE_BYTES) break
      this.#sizeFilled = 0
      const size = this.#checkedSize()
      const isWhole = chunk.length - at >= size
      const supplied = isWhole && !isBorrowed ? undefined : this.#suppliedBuffer(chunk, at, size)
      if (supplied !== undefined || !isWhole) {
        this.#frameSize = size
        this.#frameFilled = 0
        this.#frame = supplied ?? this.#allocate(Math.min(size, Math.max(INITIAL_BUFFER_BYTES, chunk.length - at)))
        continue
      }
      if (isBorrowed) {
        // Copy the rest at once, because it may hold hundreds of small frames.
        chunk = copyOf(chunk.subarray(at))
        at = 0
        isBorrowed = false
      }
      frames.push(chunk.subarray(at, at + size))
      at += size
    }
    return frames
  }

  #suppliedBuffer(chunk: Uint8Array, at: number, size: number): Uint8Array | undefined {
    if (size < API_KEY_BYTES || chunk.length - at < API_KEY_BYTES) return undefined
    return this.#bufferFor?.((chunk[at]! << 8) | chunk[at + 1]!, size)
  }

  /** Allocates without zeroing, which is safe because only the received bytes are ever exposed. */
  #allocate(bytes: number): Uint8Array {
    const buffer = Buffer.allocUnsafeSlow(bytes)
    this.#allocated = buffer.buffer
    return buffer
  }

  #checkedSize(): number {
    const bytes = this.#sizeBytes
    const size = (bytes[0]! << 24) | (bytes[1]! << 16) | (bytes[2]! << 8) | bytes[3]!
    if (size < 0 || size > this.#frameBytesMax) {
      const isTlsHandshake = bytes[0] === 0x16 && bytes[1] === 0x03
      const hint = isTlsHandshake ? ': probably the client began a TLS handshake, but this listener is plaintext' : ''
      throw new ProtocolError(`the frame declares ${size} bytes, but at most ${this.#frameBytesMax} are allowed${hint}`)
    }
    return size
  }

  /** Copies from the chunk into the frame; returns where the chunk's next frame begins. */
  #fill(chunk: Uint8Array, at: number, frames: Uint8Array[]): number {
    const taken = Math.min(chunk.length - at, this.#frameSize - this.#frameFilled)
    const frame = this.#grown(this.#frameFilled + taken)
    copyBytesUnlessInPlace(frame, this.#frameFilled, chunk.subarray(at, at + taken))
    this.#frameFilled += taken
    if (this.#frameFilled === this.#frameSize) {
      frames.push(frame)
      this.#isLent = false
      this.#allocated = undefined
      this.#frame = undefined
      this.#frameFilled = 0
    }
    return at + taken
  }

  /** Returns the frame's buffer, grown if necessary to hold `needed` bytes. */
  #grown(needed: number): Uint8Array {
    const frame = this.#frame!
    if (needed <= frame.length) return frame
    const larger = this.#allocate(Math.min(this.#frameSize, bufferSizeFor(needed, frame.length)))
    larger.set(frame.subarray(0, this.#frameFilled))
    this.#frame = larger
    return larger
  }
}

function bufferSizeFor(needed: number, room: number): number {
  if (needed <= DOUBLING_BYTES_MAX) return Math.max(needed, room * 2)
  return needed <= LARGE_BUFFER_BYTES ? LARGE_BUFFER_BYTES : Infinity
}
