// Thrift's compact protocol, in which Parquet stores its footer and page headers. A struct is kept field by field, so
// that whatever is not changed is written back as it was read.

import { assert } from '#foundation/base/assert.ts'

export const THRIFT = { true: 1, false: 2, byte: 3, i16: 4, i32: 5, i64: 6, double: 7, binary: 8, list: 9, struct: 12 }

export type ThriftValue = bigint | Uint8Array | ThriftList | ThriftStruct | undefined

interface ThriftList {
  readonly type: number
  readonly items: readonly ThriftValue[]
}

const DOUBLE_BYTES = 8
/** A longer list has its length in a varint, and a larger step between field ids has the id in one. */
const NIBBLE_MAX = 15

export class ThriftStruct {
  readonly fields = new Map<number, { readonly type: number; readonly value: ThriftValue }>()

  has(id: number): boolean {
    return this.fields.has(id)
  }

  integer(id: number): number | undefined {
    return this.has(id) ? Number(this.fields.get(id)!.value) : undefined
  }

  binary(id: number): Uint8Array | undefined {
    return this.fields.get(id)?.value as Uint8Array | undefined
  }

  struct(id: number): ThriftStruct | undefined {
    return this.fields.get(id)?.value as ThriftStruct | undefined
  }

  structs(id: number): readonly ThriftStruct[] {
    return ((this.fields.get(id)?.value as ThriftList | undefined)?.items ?? []) as readonly ThriftStruct[]
  }

  set(id: number, type: number, value?: ThriftValue): this {
    this.fields.set(id, { type, value })
    return this
  }

  add(id: number, amount: number): void {
    const field = this.fields.get(id)
    if (field !== undefined) this.set(id, field.type, (field.value as bigint) + BigInt(amount))
  }
}

export class ThriftReader {
  at = 0
  readonly #bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  struct(): ThriftStruct {
    const struct = new ThriftStruct()
    for (let id = 0, head = this.#byte(); head !== 0; head = this.#byte()) {
      id = head >> 4 === 0 ? Number(this.#value(THRIFT.i16)) : id + (head >> 4)
      const type = head & 0x0f
      // A boolean field has its value in its type.
      struct.set(id, type, type <= THRIFT.false ? undefined : this.#value(type))
    }
    return struct
  }

  #value(type: number): ThriftValue {
    if (type <= THRIFT.byte) return this.take(1)
    if (type <= THRIFT.i64) {
      const zigzag = this.#varint()
      return (zigzag >> 1n) ^ -(zigzag & 1n)
    }
    if (type === THRIFT.double) return this.take(DOUBLE_BYTES)
    if (type === THRIFT.binary) return this.take(Number(this.#varint()))
    if (type === THRIFT.struct) return this.struct()
    if (type !== THRIFT.list)
      throw new Error(`A Parquet file has the Thrift type ${type}, which the format does not use.`)
    const head = this.#byte()
    const length = head >> 4 === NIBBLE_MAX ? Number(this.#varint()) : head >> 4
    return { type: head & 0x0f, items: Array.from({ length }, () => this.#value(head & 0x0f)) }
  }

  take(length: number): Uint8Array {
    if (this.at + length > this.#bytes.length) throw new Error('A Parquet file ends inside its metadata.')
    return this.#bytes.subarray(this.at, (this.at += length))
  }

  #byte(): number {
    return this.at < this.#bytes.length ? this.#bytes[this.at++]! : this.take(1)[0]!
  }

  #varint(): bigint {
    let value = 0n
    for (let shift = 0n; ; shift += 7n) {
      const byte = this.#byte()
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
  }
}

export function encodeThrift(root: ThriftStruct): Uint8Array {
  const bytes: number[] = []
  const putVarint = (value: bigint): void => {
    let rest = value
    for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80)
    bytes.push(Number(rest))
  }
  const putStruct = ({ fields }: ThriftStruct): void => {
    let previous = 0
    for (const [id, { type, value }] of [...fields].toSorted(([a], [b]) => a - b)) {
      const isNear = id > previous && id - previous <= NIBBLE_MAX
      bytes.push(isNear ? ((id - previous) << 4) | type : type)
      if (!isNear) put(THRIFT.i16, BigInt(id))
      if (type > THRIFT.false) put(type, value)
      previous = id
    }
    bytes.push(0)
  }
  const put = (type: number, value: ThriftValue): void => {
    assert(value !== undefined, 'only a boolean field has no value')
    if (typeof value === 'bigint') return putVarint((value << 1n) ^ (value >> 63n))
    if (value instanceof ThriftStruct) return putStruct(value)
    if (value instanceof Uint8Array) {
      if (type === THRIFT.binary) putVarint(BigInt(value.length))
      for (const byte of value) bytes.push(byte)
      return
    }
    bytes.push((Math.min(value.items.length, NIBBLE_MAX) << 4) | value.type)
    if (value.items.length >= NIBBLE_MAX) putVarint(BigInt(value.items.length))
    for (const item of value.items) put(value.type, item)
  }
  putStruct(root)
  return Uint8Array.from(bytes)
}
