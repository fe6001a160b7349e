// Decodes Avro's binary encoding to JSON text. The input is untrusted, so no memory is allocated based on a declared item count.

import { type JsonKind, RECORD_DEPTH_MAX, InvalidRecordError } from '../records/codec.ts'
import type { UnwrappedUnionBranches } from './json-kinds.ts'
import { bytesLogicalType, integerLogicalType } from './logical-types.ts'
import { type AvroCollection, type AvroType, avroTypeName, type AvroUnion } from './types.ts'

/** The limit on the JSON output size. A small input can produce a huge output, because nulls take no bytes and field names are repeated. */
const OUTPUT_CHARACTERS = { base: 256 * 1024, perByte: 200, max: 32 * 1024 * 1024 }

const KIND_BY_FIRST_CHAR: Readonly<Record<string, JsonKind>> = {
  n: 'null',
  t: 'boolean',
  f: 'boolean',
  '"': 'string',
  '[': 'array',
  '{': 'object',
}

export function decodeAvro(type: AvroType, payload: Uint8Array, bare: UnwrappedUnionBranches): string {
  return new AvroDecoder(payload, bare).document(type)
}

class AvroDecoder {
  readonly #bytes: Buffer
  readonly #bare: UnwrappedUnionBranches
  readonly #charactersMax: number
  readonly #parts: string[] = []
  readonly #path: string[] = []
  #characters = 0
  #at = 0

  constructor(payload: Uint8Array, bare: UnwrappedUnionBranches) {
    const { base, perByte, max } = OUTPUT_CHARACTERS
    this.#bytes = Buffer.from(payload.buffer, payload.byteOffset, payload.length)
    this.#bare = bare
    this.#charactersMax = Math.min(max, base + perByte * payload.length)
  }

  document(type: AvroType): string {
    this.#value(type)
    const left = this.#bytes.length - this.#at
    if (left > 0) this.#fail(`${left} bytes follow the end of the value`)
    return this.#parts.join('')
  }

  #value(type: AvroType): void {
    if (type.kind === 'union') return this.#union(type)
    if ('element' in type) return this.#collection(type)
    if (type.kind !== 'record') return this.#emit(this.#scalar(type))
    this.#emit('{')
    for (const [i, field] of type.fields.entries()) {
      this.#emit(`${i > 0 ? ',' : ''}${JSON.stringify(field.name)}:`)
      this.#child(`.${field.name}`, field.type)
    }
    this.#emit('}')
  }

  #child(step: string, type: AvroType): void {
    if (this.#path.length >= RECORD_DEPTH_MAX) {
      throw new InvalidRecordError(`the record is nested more than ${RECORD_DEPTH_MAX} levels deep`)
    }
    this.#path.push(step)
    this.#value(type)
    this.#path.pop()
  }

  #scalar(type: AvroType): string {
    switch (type.kind) {
      case 'boolean':
        return ['false', 'true'][this.#take(1).readUInt8()] ?? this.#fail('invalid boolean')
      case 'int':
      case 'long': {
        const value = this.#long()
        if (type.kind === 'int' && BigInt.asIntN(32, value) !== value) this.#fail('the int is out of range')
        const text = integerLogicalType(type)?.print(value)
        return text === undefined ? String(value) : `"${text}"`
      }
      case 'float':
        return printFloat(shortestFloat(this.#take(4).readFloatLE()))
      case 'double':
        return printFloat(this.#take(8).readDoubleLE())
      case 'string':
        return this.#string()
      case 'bytes':
      case 'fixed': {
        const raw = this.#take(type.kind === 'fixed' ? type.size : Number(this.#long()))
        return JSON.stringify(bytesLogicalType(type)?.print(raw) ?? raw.toString('latin1'))
      }
      case 'enum':
        return JSON.stringify(type.symbols[Number(this.#long())] ?? this.#fail('invalid enum index'))
      default:
        return 'null'
    }
  }

  #union(union: AvroUnion): void {
    const branch = union.branches[Number(this.#long())] ?? this.#fail('invalid union index')
    const wrapper = this.#parts.push('') - 1
    this.#value(branch)
    const kind = KIND_BY_FIRST_CHAR[this.#parts[wrapper + 1]?.[0] ?? ''] ?? 'number'
    if (this.#bare.of(union, kind) === branch) return
    const opening = `{${JSON.stringify(avroTypeName(branch))}:`
    this.#parts[wrapper] = opening
    this.#characters += opening.length
    this.#emit('}')
  }

  #collection({ kind, element }: AvroCollection): void {
    this.#emit(kind === 'array' ? '[' : '{')
    let index = 0
    for (let count = Number(this.#long()); count !== 0; count = Number(this.#long())) {
      // A negative count is followed by the block's size in bytes.
      if (count < 0) this.#long()
      for (const end = index + Math.abs(count); index < end; index++) {
        if (index > 0) this.#emit(',')
        if (kind === 'map') this.#emit(`${this.#string()}:`)
        this.#child(`[${index}]`, element)
      }
    }
    this.#emit(kind === 'array' ? ']' : '}')
  }

  #string(): string {
    return JSON.stringify(this.#take(Number(this.#long())).toString())
  }

  #long(): bigint {
    let zigzag = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#bytes[this.#at++] ?? this.#fail('the record ends too early')
      zigzag |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80 && zigzag >> 64n === 0n) return (zigzag >> 1n) ^ -(zigzag & 1n)
    }
    return this.#fail('an integer has more than 64 bits')
  }

  #take(length: number): Buffer {
    if (length < 0) this.#fail('negative length')
    if (length > this.#bytes.length - this.#at) this.#fail('the record ends too early')
    return this.#bytes.subarray(this.#at, (this.#at += length))
  }

  #emit(text: string): void {
    this.#characters += text.length
    if (this.#characters > this.#charactersMax) {
      throw new InvalidRecordError(`the record expands to more than ${this.#charactersMax} characters`)
    }
    this.#parts.push(text)
  }

  #fail(reason: string): never {
    throw new InvalidRecordError(reason, this.#path.join(''))
  }
}

/** Returns the shortest decimal that round-trips as a float: 0.1 rather than 0.10000000149011612. */
function shortestFloat(float: number): number {
  for (let digits = 1; digits <= 9 && float !== 0; digits++) {
    const rounded = Number(float.toPrecision(digits))
    if (Math.fround(rounded) === float) return rounded
  }
  return float
}

function printFloat(value: number): string {
  if (Object.is(value, -0)) return '-0'
  return Number.isFinite(value) ? String(value) : `"${value}"`
}
