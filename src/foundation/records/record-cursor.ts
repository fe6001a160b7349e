// Iterates over the records of an uncompressed batch payload without allocating, and checks their bounds. This is the
// only parser of the record layout, which is Kafka's `DefaultRecord` (KIP-98). In strict mode, a null must have
// length -1 rather than any negative length, and a varint must fit its type.

import type { DecompressionStrictness } from './codec-fault.ts'

/** The maximum size of a record's varints and attributes byte, if no varint is longer than two bytes. */
const SHORT_BYTES_MAX = 12

export class RecordCursor {
  offsetDelta = 0
  /** The current record's timestamp delta, rounded if it is not a safe integer (see `exactTimestampDelta`). */
  timestampDelta = 0
  keyAt = 0
  /** The key's length, or -1 for a null key. */
  keyBytes = -1
  valueAt = 0
  /** The value's length, or -1 for a null value. */
  valueBytes = -1
  headerCount = 0
  /**
   * The position of the first header. Each header is a length-prefixed key and a length-prefixed value, where length -1
   * means null.
   */
  headersAt = 0
  /** The parse error that made `next` return false. Undefined at the normal end of the payload. */
  fault: string | undefined
  /** Where the next record starts. */
  at: number
  readonly bytes: Uint8Array
  readonly #end: number
  #recordEnd = 0
  readonly #isLenient: boolean
  /** The last timestamp delta that was not a safe integer. */
  #wideDelta = 0n

  /** Creates a cursor over the records in `bytes[from, to)`. */
  constructor(bytes: Uint8Array, from: number, to: number, strictness: DecompressionStrictness = 'strict') {
    this.#isLenient = strictness === 'lenient'
    this.bytes = bytes
    this.at = from
    this.#end = to
    this.#recordEnd = to
  }

  get exactTimestampDelta(): bigint {
    return Number.isSafeInteger(this.timestampDelta) ? BigInt(this.timestampDelta) : this.#wideDelta
  }

  get remainingBytes(): number {
    return this.#end - this.at
  }

  /** Moves to the next record. False at the end of the payload and on a fault. */
  next(): boolean {
    if (this.at >= this.#end || this.fault !== undefined) return false
    return this.#nextFastPath() || this.#nextSlowPath()
  }

  /**
   * Parses the common case quickly: a record without headers whose varints have at most two bytes. Returns false
   * without moving the cursor for any other record, including a malformed one.
   */
  #nextFastPath(): boolean {
    const { bytes } = this
    let at = this.at
    if (at + SHORT_BYTES_MAX > this.#end) return false
    const length = shortVarint(bytes, at)
    let longer = bytes[at]! & bytes[at + 1]!
    at += shortBytes(bytes, at)
    const end = at + length
    if (end > this.#end) return false
    at++
    const timestampDelta = shortVarint(bytes, at)
    longer |= bytes[at]! & bytes[at + 1]!
    at += shortBytes(bytes, at)
    const offsetDelta = shortVarint(bytes, at)
    longer |= bytes[at]! & bytes[at + 1]!
    at += shortBytes(bytes, at)
    const keyBytes = shortVarint(bytes, at)
    longer |= bytes[at]! & bytes[at + 1]!
    at += shortBytes(bytes, at)
    const keyAt = at
    if (keyBytes < -1) return false
    if (keyBytes > 0) at += keyBytes
    if (at + 3 > end) return false
    const valueBytes = shortVarint(bytes, at)
    longer |= bytes[at]! & bytes[at + 1]!
    at += shortBytes(bytes, at)
    const valueAt = at
    if (valueBytes < -1) return false
    if (valueBytes > 0) at += valueBytes
    if (longer >= 0x80 || at + 1 !== end || bytes[at] !== 0) return false
    this.timestampDelta = timestampDelta
    this.offsetDelta = offsetDelta
    this.keyAt = keyAt
    this.keyBytes = keyBytes
    this.valueAt = valueAt
    this.valueBytes = valueBytes
    this.headerCount = 0
    this.headersAt = end
    this.at = end
    return true
  }

  #nextSlowPath(): boolean {
    this.#recordEnd = this.#end
    const length = this.#varint()
    if (length < 0 || length > this.#end - this.at) return this.#fail(`a record of ${length} bytes is out of bounds`)
    this.#recordEnd = this.at + length
    // Skip the attributes byte, which is unused. Kafka ignores it too.
    this.at++
    this.timestampDelta = this.#varlong()
    this.offsetDelta = this.#varint()
    this.keyBytes = this.#varint()
    this.keyAt = this.at
    if (!this.#skip(this.keyBytes)) return this.#fail(`a key of ${this.keyBytes} bytes is out of bounds`)
    this.valueBytes = this.#varint()
    this.valueAt = this.at
    if (!this.#skip(this.valueBytes)) return this.#fail(`a value of ${this.valueBytes} bytes is out of bounds`)
    this.headerCount = this.#varint()
    this.headersAt = this.at
    if (this.headerCount !== 0 && !this.#skipHeaders()) return false
    if (this.fault !== undefined) return false
    if (this.at !== this.#recordEnd) return this.#fail('a record ends before or after its length')
    return true
  }

  /** The headers of the current record. The subarrays share the payload's memory. */
  headers(): RecordHeader[] {
    const resumeAt = this.at
    const headers: RecordHeader[] = []
    this.at = this.headersAt
    for (let i = 0; i < this.headerCount; i++) {
      const keyBytes = this.#varint()
      const key = this.bytes.subarray(this.at, this.at + keyBytes)
      this.at += keyBytes
      const valueBytes = this.#varint()
      const value = valueBytes < 0 ? null : this.bytes.subarray(this.at, this.at + valueBytes)
      this.at += Math.max(valueBytes, 0)
      headers.push({ key, value })
    }
    this.at = resumeAt
    return headers
  }

  /**
   * Calls `visit` for the key and the value of each header of the current record, without allocating. A negative length
   * is a null.
   */
  visitHeaders(visit: (at: number, length: number) => void): void {
    const resumeAt = this.at
    this.at = this.headersAt
    for (let i = 0; i < 2 * this.headerCount; i++) {
      const length = this.#varint()
      visit(this.at, length)
      this.at += Math.max(length, 0)
    }
    this.at = resumeAt
  }

  #skipHeaders(): boolean {
    const count = this.headerCount
    // Every header takes at least two bytes, so a count above the remaining bytes can be rejected before the loop.
    if (count < 0 || count > this.#recordEnd - this.at)
      return this.#fail(`a count of ${count} headers is out of bounds`)
    for (let i = 0; i < count; i++) {
      const keyBytes = this.#varint()
      if (keyBytes < 0 || !this.#skip(keyBytes)) return this.#fail(`a header key of ${keyBytes} bytes is out of bounds`)
      const valueBytes = this.#varint()
      if (!this.#skip(valueBytes)) return this.#fail(`a header value of ${valueBytes} bytes is out of bounds`)
    }
    return true
  }

  /** Skips `length` bytes, where -1 means null. Returns false if they extend beyond the record. */
  #skip(length: number): boolean {
    if (length < 0) return length === -1 || this.#isLenient
    if (length > this.#recordEnd - this.at) return false
    this.at += length
    return true
  }

  #varint(): number {
    const bytes = this.bytes
    let at = this.at
    // A read past the buffer yields undefined, which the bounds check on `at` below catches.
    let byte = bytes[at++]!
    if (byte < 0x80) {
      if (at > this.#recordEnd) return this.#faultValue('a record is cut off')
      this.at = at
      return (byte >>> 1) ^ -(byte & 1)
    }
    let zigzag = byte & 0x7f
    for (let shift = 7; ; shift += 7) {
      if (at >= this.#recordEnd) return this.#faultValue('a record is cut off')
      byte = bytes[at++]!
      if (shift === 28 && byte > (this.#isLenient ? 0x7f : 0x0f)) return this.#faultValue('a varint exceeds 32 bits')
      zigzag |= (byte & 0x7f) << shift
      if (byte < 0x80) break
    }
    this.at = at
    return (zigzag >>> 1) ^ -(zigzag & 1)
  }

  #varlong(): number {
    const bytes = this.bytes
    let at = this.at
    if (at >= this.#recordEnd) return this.#faultValue('a record is cut off')
    let byte = bytes[at++]!
    const negative = (byte & 1) === 1
    let magnitude = (byte & 0x7f) >>> 1
    for (let scale = 64; byte >= 0x80; scale *= 128) {
      if (at >= this.#recordEnd) return this.#faultValue('a record is cut off')
      if (at - this.at >= 10) return this.#faultValue('a varlong exceeds 64 bits')
      byte = bytes[at++]!
      magnitude += (byte & 0x7f) * scale
    }
    const from = this.at
    this.at = at
    if (magnitude >= Number.MAX_SAFE_INTEGER) return this.#wideVarlong(from)
    return negative ? -magnitude - 1 : magnitude
  }

  /** Decodes the varlong from `from` to `this.at` exactly into `#wideDelta`, and returns it rounded. */
  #wideVarlong(from: number): number {
    let zigzag = 0n
    for (let at = this.at - 1; at >= from; at--) {
      zigzag = (zigzag << 7n) | BigInt(this.bytes[at]! & 0x7f)
    }
    if (zigzag >> 64n !== 0n) return this.#faultValue('a varlong exceeds 64 bits')
    this.#wideDelta = (zigzag >> 1n) ^ -(zigzag & 1n)
    return Number(this.#wideDelta)
  }

  #fail(fault: string): false {
    this.fault ??= fault
    return false
  }

  #faultValue(fault: string): number {
    this.fault ??= fault
    return -1
  }
}

/** Decodes the varint at `at`, assuming that it has one or two bytes. */
function shortVarint(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!
  const zigzag = (first & 0x7f) | ((bytes[at + 1]! & -(first >>> 7)) << 7)
  return (zigzag >>> 1) ^ -(zigzag & 1)
}

/** The length of the varint at `at`, assuming that it has one or two bytes. */
function shortBytes(bytes: Uint8Array, at: number): number {
  return 1 + (bytes[at]! >>> 7)
}

export interface RecordHeader {
  /** The header key as raw UTF-8 bytes. */
  readonly key: Uint8Array
  readonly value: Uint8Array | null
}
