// Decodes Avro's binary encoding to JSON text. Each type is compiled once into a closure, so the schema is not interpreted per record.

import { getOrInsert } from '../../base/get-or-insert.ts'
import { InvalidRecordError, type JsonKind } from '../records/codec.ts'
import { AvroCursor, AvroDataError } from './cursor.ts'
import type { UnwrappedUnionBranches } from './json-kinds.ts'
import { bytesLogicalType, integerLogicalType } from './logical-types.ts'
import { type AvroCollection, type AvroRecord, type AvroType, avroTypeName, type AvroUnion } from './types.ts'

/** Consumes one value, and returns it as JSON. */
export type AvroPrinter = (cursor: AvroCursor) => string

const KIND_BY_FIRST_CHAR: Readonly<Record<string, JsonKind>> = {
  n: 'null',
  t: 'boolean',
  f: 'boolean',
  '"': 'string',
  '[': 'array',
  '{': 'object',
}

export class AvroDecoder {
  readonly #bare: UnwrappedUnionBranches
  readonly #printers = new Map<AvroType, AvroPrinter>()
  readonly #cursor = new AvroCursor()

  constructor(bare: UnwrappedUnionBranches) {
    this.#bare = bare
  }

  /** Throws InvalidRecordError. */
  decode(type: AvroType, payload: Uint8Array): string {
    try {
      const json = this.printerOf(type)(this.#cursor.start(payload))
      this.#cursor.finish()
      return json
    } catch (error) {
      throw error instanceof AvroDataError ? new InvalidRecordError(error.message, error.path) : error
    }
  }

  printerOf(type: AvroType): AvroPrinter {
    return getOrInsert(this.#printers, type, () => {
      if (type.kind === 'union') return this.#union(type)
      if (type.kind === 'record') return this.#record(type)
      if ('element' in type) return this.#collection(type)
      const print = scalarPrinter(type)
      return (cursor) => counted(cursor, print(cursor))
    })
  }

  #record({ fields }: AvroRecord): AvroPrinter {
    if (fields.length === 0) return (cursor) => counted(cursor, '{}')
    const keys = fields.map(({ name }, i) => `${i > 0 ? ',' : '{'}${JSON.stringify(name)}:`)
    const characters = keys.join('').length + 1
    // Compile the fields on first use, because a record may contain itself.
    let printers: AvroPrinter[] | undefined
    return (cursor) => {
      printers ??= fields.map((field) => this.printerOf(field.type))
      cursor.descend()
      cursor.spend(characters)
      let json = ''
      let i = 0
      try {
        for (; i < printers.length; i++) json += keys[i]! + printers[i]!(cursor)
      } catch (error) {
        throw within(`.${fields[i]!.name}`, error)
      }
      cursor.ascend()
      return `${json}}`
    }
  }

  #union(union: AvroUnion): AvroPrinter {
    const printers = union.branches.map((branch): AvroPrinter => {
      const print = this.printerOf(branch)
      const opening = `{${JSON.stringify(avroTypeName(branch))}:`
      // Reading the first character of a concatenated string would copy all of it.
      const fixedKind =
        branch.kind === 'array' ? 'array' : branch.kind === 'record' || branch.kind === 'map' ? 'object' : undefined
      return (cursor) => {
        const json = print(cursor)
        if (this.#bare.of(union, fixedKind ?? KIND_BY_FIRST_CHAR[json[0]!] ?? 'number') === branch) return json
        cursor.spend(opening.length + 1)
        return `${opening}${json}}`
      }
    })
    return (cursor) => cursor.choose(printers, 'union')(cursor)
  }

  #collection({ kind, element }: AvroCollection): AvroPrinter {
    const print = this.printerOf(element)
    return (cursor) => {
      const items: string[] = []
      for (let count = cursor.block(); count > 0; count = cursor.block()) {
        cursor.descend()
        for (; count > 0; count--) {
          const key = kind === 'map' ? `${JSON.stringify(cursor.string())}:` : ''
          cursor.spend(key.length + 1)
          try {
            items.push(key + print(cursor))
          } catch (error) {
            throw within(`[${items.length}]`, error)
          }
        }
        cursor.ascend()
      }
      cursor.spend(items.length > 0 ? 1 : 2)
      return kind === 'map' ? `{${items.join()}}` : `[${items.join()}]`
    }
  }
}

function scalarPrinter(type: AvroType): AvroPrinter {
  switch (type.kind) {
    case 'boolean':
      return (cursor) => (cursor.boolean() === 1 ? 'true' : 'false')
    case 'int':
    case 'long': {
      const logical = integerLogicalType(type)
      return (cursor) => {
        const value = type.kind === 'int' ? cursor.int() : cursor.long()
        const text = logical?.print(BigInt(value))
        return text === undefined ? String(value) : `"${text}"`
      }
    }
    case 'float':
      return (cursor) => printFloat(shortestFloat(cursor.float()))
    case 'double':
      return (cursor) => printFloat(cursor.double())
    case 'string':
      return (cursor) => JSON.stringify(cursor.string())
    case 'bytes':
    case 'fixed': {
      const logical = bytesLogicalType(type)
      return (cursor) => {
        const raw = cursor.bytes.subarray(cursor.advance(type.kind === 'fixed' ? type.size : cursor.count()), cursor.at)
        return JSON.stringify(logical?.print(raw) ?? raw.toString('latin1'))
      }
    }
    case 'enum': {
      const symbols = type.symbols.map((symbol) => JSON.stringify(symbol))
      return (cursor) => cursor.choose(symbols, 'enum')
    }
    default:
      return () => 'null'
  }
}

function counted(cursor: AvroCursor, json: string): string {
  cursor.spend(json.length)
  return json
}

function within(step: string, error: unknown): unknown {
  if (error instanceof AvroDataError) error.path = step + error.path
  return error
}

/** Returns the shortest decimal that round-trips as a float: 0.1 rather than 0.10000000149011612. */
export function shortestFloat(float: number): number {
  for (let digits = 1; digits <= 9 && float !== 0; digits++) {
    const rounded = Number(float.toPrecision(digits))
    if (Math.fround(rounded) === float) return rounded
  }
  return float
}

export function printFloat(value: number): string {
  if (Object.is(value, -0)) return '-0'
  return Number.isFinite(value) ? String(value) : `"${value}"`
}
