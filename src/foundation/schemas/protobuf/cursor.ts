// Reads the primitives of Protobuf's wire format.

import { InvalidRecordError } from '../records/codec.ts'

export const WIRE = { varint: 0, fixed64: 1, sized: 2, groupStart: 3, groupEnd: 4, fixed32: 5 } as const

/** The limit on nesting. Like Google's parsers, it allows 100 levels within the record's own message. */
export const PROTO_DEPTH_MAX = 101

const TWO_TO_32 = 2 ** 32
/** With a high word of less than this magnitude, a 64-bit integer is a safe integer. */
const HIGH_SAFE = 2 ** 21

/** The methods throw InvalidRecordError for malformed data. */
export class ProtoCursor {
  bytes: Uint8Array = new Uint8Array(0)
  at = 0
  /** The end of the message that is being read. */
  end = 0
  /** The words of the last varint or fixed-size value, as signed integers. */
  low = 0
  high = 0
  /** True once a field that the schema lacks has been skipped. */
  hasUnknownFields = false
  #depth = 0
  readonly #scratch = new DataView(new ArrayBuffer(8))

  start(bytes: Uint8Array, at: number): this {
    this.bytes = bytes
    this.at = at
    this.end = bytes.length
    this.hasUnknownFields = false
    this.#depth = 0
    return this
  }

  /** Reads a varint into `low` and `high`, and returns `low`. */
  varint(): number {
    let low = 0
    let high = 0
    for (let shift = 0; shift < 70; shift += 7) {
      if (this.at >= this.end) throw new InvalidRecordError('the record ends too early')
      const byte = this.bytes[this.at++]!
      const bits = byte & 0x7f
      if (shift < 32) low |= bits << shift
      if (shift >= 28) high |= shift === 28 ? bits >> 4 : bits << (shift - 32)
      if (byte >= 0x80) continue
      this.high = high
      return (this.low = low)
    }
    throw new InvalidRecordError('an integer has more than 64 bits')
  }

  fixed32(): number {
    const { bytes } = this
    const at = this.advance(4)
    return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
  }

  fixed64(): void {
    this.low = this.fixed32()
    this.high = this.fixed32()
  }

  /** Returns `low` and `high` as one integer, which is a number if that is exact. */
  integer(isSigned: boolean): number | bigint {
    const high = isSigned ? this.high : this.high >>> 0
    const low = this.low >>> 0
    return Math.abs(high) < HIGH_SAFE ? high * TWO_TO_32 + low : (BigInt(high) << 32n) + BigInt(low)
  }

  zigzag64(): number | bigint {
    const sign = -(this.varint() & 1)
    this.low = ((this.low >>> 1) | (this.high << 31)) ^ sign
    this.high = (this.high >>> 1) ^ sign
    return this.integer(true)
  }

  float(): number {
    this.#scratch.setInt32(0, this.fixed32())
    return this.#scratch.getFloat32(0)
  }

  double(): number {
    this.#scratch.setInt32(4, this.fixed32())
    this.#scratch.setInt32(0, this.fixed32())
    return this.#scratch.getFloat64(0)
  }

  /** Returns a field's number times 8, plus its wire type. */
  tag(): number {
    const start = this.at
    const tag = this.varint() >>> 0
    if (this.high !== 0 || tag < 8 || this.at - start > 5) throw new InvalidRecordError('invalid field number')
    return tag
  }

  /** Consumes a length and as many bytes, and returns the position of the first. */
  sized(): number {
    const length = this.varint() >>> 0
    return this.advance(this.high === 0 ? length : Infinity)
  }

  advance(length: number): number {
    if (length > this.end - this.at) throw new InvalidRecordError('the record ends too early')
    this.at += length
    return this.at - length
  }

  /** Consumes the value that follows the tag. Returns the end of its content, which excludes a group's closing tag. */
  skip(tag: number): number {
    const wireType = tag & 7
    if (wireType === WIRE.varint) this.varint()
    else if (wireType === WIRE.sized) this.sized()
    else if (wireType === WIRE.fixed32) this.advance(4)
    else if (wireType === WIRE.fixed64) this.advance(8)
    else if (wireType === WIRE.groupStart) return this.#skipGroup(tag)
    else throw new InvalidRecordError(`invalid wire type ${wireType}`)
    return this.at
  }

  #skipGroup(tag: number): number {
    this.descend()
    for (;;) {
      const end = this.at
      const inner = this.tag()
      if (inner !== tag - WIRE.groupStart + WIRE.groupEnd) this.skip(inner)
      else {
        this.ascend()
        return end
      }
    }
  }

  /** Calls `read` with the cursor limited to the content of the message, group or packed list that follows the tag. */
  within(tag: number, row: number, read: (cursor: ProtoCursor, row: number) => void): void {
    const outerEnd = this.end
    let start = this.at
    if ((tag & 7) === WIRE.groupStart) this.end = this.#skipGroup(tag)
    else {
      start = this.sized()
      this.end = this.at
    }
    const after = this.at
    this.at = start
    read(this, row)
    this.at = after
    this.end = outerEnd
  }

  descend(): void {
    if (++this.#depth > PROTO_DEPTH_MAX) {
      throw new InvalidRecordError(`the record is nested more than ${PROTO_DEPTH_MAX - 1} levels deep`)
    }
  }

  ascend(): void {
    this.#depth--
  }
}
