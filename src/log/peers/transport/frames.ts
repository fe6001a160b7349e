// Framing after the handshake: length u32 | CRC-32C u32 of the payload | payload, big-endian. An empty frame is a
// keepalive.

import { crc32c } from '#foundation/base/crc32c.ts'
import { copyBytesUnlessInPlace, copyOf } from '#foundation/base/copy-bytes.ts'

export const FRAME_HEADER_BYTES = 8

/** Optional hints that a sender passes along with a frame's payload. */
export interface FrameSendOptions {
  /** The precomputed `payloadCrc`, so that a frame sent to several nodes is checksummed once. */
  readonly crc?: number
  /**
   * Called once the payload's memory may be reused. It may never be called, and is not called for a frame that was not
   * queued.
   */
  readonly onTaken?: (() => void) | undefined
}

export function payloadCrc(payload: readonly Uint8Array[]): number {
  let crc = 0
  for (const chunk of payload) crc = crc32c(chunk, crc)
  return crc
}

export function frameHeader(payload: readonly Uint8Array[], crc = payloadCrc(payload)): Uint8Array {
  let length = 0
  for (const chunk of payload) length += chunk.byteLength
  const header = new Uint8Array(FRAME_HEADER_BYTES)
  writeU32(header, 0, length)
  writeU32(header, 4, crc)
  return header
}

export function putFrameHeader(bytes: Uint8Array, start: number, end: number): void {
  const payload = bytes.subarray(start + FRAME_HEADER_BYTES, end)
  writeU32(bytes, start, payload.length)
  writeU32(bytes, start + 4, crc32c(payload))
}

/**
 * Splits one connection's byte stream into payloads. The first fault is final, because the next frame boundary is then
 * unknown.
 */
export class FrameReader {
  readonly #frameBytesMax: number
  /** Collects a header that may span chunks. */
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES)
  #headerFilled = 0
  /** Collects a payload that spans chunks. Allocated with the declared size. */
  #payload: Uint8Array | undefined
  #payloadFilled = 0
  #fault: string | undefined

  constructor(options: { readonly frameBytesMax: number }) {
    this.#frameBytesMax = options.frameBytesMax
  }

  get fault(): string | undefined {
    return this.#fault
  }

  /**
   * Returns the unfilled part of the current payload's buffer, so that the socket can read directly into it. Undefined
   * if less than `bytesMin` is left.
   */
  lendRoom(bytesMin: number): Uint8Array | undefined {
    const payload = this.#payload
    if (payload === undefined || payload.length - this.#payloadFilled < bytesMin) return undefined
    return payload.subarray(this.#payloadFilled)
  }

  /**
   * Returns the payloads that are now complete and verified, including those before a fault. A payload that lies within
   * the chunk is a view of it, unless the chunk `isBorrowed`. Any other is copied into one buffer, which is allocated
   * only after its length has been validated.
   */
  push(chunk: Uint8Array, isBorrowed = false): Uint8Array[] {
    const payloads: Uint8Array[] = []
    let at = 0
    while (at < chunk.byteLength && this.#fault === undefined) {
      if (this.#payload !== undefined) {
        at = this.#fill(this.#payload, chunk, at, payloads)
        continue
      }
      while (this.#headerFilled < FRAME_HEADER_BYTES && at < chunk.byteLength) {
        this.#header[this.#headerFilled++] = chunk[at++]!
      }
      if (this.#headerFilled < FRAME_HEADER_BYTES) break
      this.#headerFilled = 0
      at = this.#begin(chunk, at, payloads, isBorrowed)
    }
    return payloads
  }

  /** Handles a complete header. Returns the position in the chunk at which to continue. */
  #begin(chunk: Uint8Array, at: number, payloads: Uint8Array[], isBorrowed: boolean): number {
    const length = readU32(this.#header, 0)
    if (length > this.#frameBytesMax) {
      this.#fault = `the frame declares ${length} bytes, but at most ${this.#frameBytesMax} are allowed`
      return at
    }
    if (length <= chunk.byteLength - at) {
      const payload = plainView(chunk, at, length)
      this.#finish(isBorrowed ? plainView(copyOf(payload), 0, length) : payload, payloads)
      return at + length
    }
    this.#payload = plainView(Buffer.allocUnsafeSlow(length), 0, length)
    this.#payloadFilled = 0
    return at
  }

  #fill(payload: Uint8Array, chunk: Uint8Array, at: number, payloads: Uint8Array[]): number {
    const part = chunk.subarray(at, at + payload.byteLength - this.#payloadFilled)
    copyBytesUnlessInPlace(payload, this.#payloadFilled, part)
    this.#payloadFilled += part.byteLength
    if (this.#payloadFilled === payload.byteLength) {
      this.#payload = undefined
      this.#finish(payload, payloads)
    }
    return at + part.byteLength
  }

  #finish(payload: Uint8Array, payloads: Uint8Array[]): void {
    if (crc32c(payload) !== readU32(this.#header, 4)) {
      this.#fault = `the checksum of a frame of ${payload.byteLength} bytes does not match`
    } else if (payload.byteLength > 0) {
      payloads.push(payload)
    }
  }
}

/** Returns a plain Uint8Array view, never a Buffer, because `Buffer.slice` does not copy. */
function plainView(bytes: Uint8Array, at: number, length: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + at, length)
}

function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24
  bytes[at + 1] = value >>> 16
  bytes[at + 2] = value >>> 8
  bytes[at + 3] = value
}

function readU32(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
}
