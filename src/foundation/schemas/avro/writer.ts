// Writes the primitives of Avro's binary encoding into a buffer that grows.

const INITIAL_BYTES = 1024
/** A larger buffer is not kept for the next value. */
const KEPT_BYTES_MAX = 1024 * 1024
const VARINT_BYTES_MAX = 10
/** The length of a shorter string takes one byte. */
const SHORT_STRING_LENGTH = 64

export class AvroWriter {
  /** Set it to an earlier value to undo what was written since. */
  length = 0
  #bytes = Buffer.allocUnsafeSlow(INITIAL_BYTES)

  /** Returns a copy of what was written, and empties the writer. */
  take(): Uint8Array {
    const taken = Buffer.allocUnsafe(this.length)
    this.#bytes.copy(taken, 0, 0, this.length)
    this.length = 0
    if (this.#bytes.length > KEPT_BYTES_MAX) this.#bytes = Buffer.allocUnsafeSlow(INITIAL_BYTES)
    return taken
  }

  /** A number must be an integer within 2^52 of zero. */
  long(value: number | bigint): void {
    const bytes = this.#reserve(VARINT_BYTES_MAX)
    let at = this.length
    if (typeof value === 'bigint') {
      let rest = BigInt.asUintN(64, (value << 1n) ^ (value >> 63n))
      for (; rest >= 0x80n; rest >>= 7n) bytes[at++] = Number(rest & 0x7fn) | 0x80
      bytes[at++] = Number(rest)
    } else {
      let rest = value < 0 ? -2 * value - 1 : 2 * value
      for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest & 0x7f) | 0x80
      bytes[at++] = rest
    }
    this.length = at
  }

  boolean(value: boolean): void {
    this.#reserve(1)[this.length++] = value ? 1 : 0
  }

  float(value: number): void {
    this.length = this.#reserve(4).writeFloatLE(value, this.length)
  }

  double(value: number): void {
    this.length = this.#reserve(8).writeDoubleLE(value, this.length)
  }

  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length).set(bytes, this.length)
    this.length += bytes.length
  }

  bytes(bytes: Uint8Array): void {
    this.long(bytes.length)
    this.raw(bytes)
  }

  string(text: string): void {
    if (text.length < SHORT_STRING_LENGTH && this.#tryAscii(text)) return
    const length = Buffer.byteLength(text)
    this.long(length)
    this.length += this.#reserve(length).write(text, this.length)
  }

  /** For a short string, this loop is faster than two calls out of JavaScript. */
  #tryAscii(text: string): boolean {
    const bytes = this.#reserve(1 + text.length)
    const start = this.length + 1
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i)
      if (unit >= 0x80) return false
      bytes[start + i] = unit
    }
    bytes[this.length] = 2 * text.length
    this.length = start + text.length
    return true
  }

  #reserve(count: number): Buffer {
    if (this.length + count > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * (this.length + count))
      this.#bytes.copy(larger, 0, 0, this.length)
      this.#bytes = larger
    }
    return this.#bytes
  }
}
