// Compiles an Avro schema into closures that copy the wanted fields into column buffers, and check and skip the others.

import { getOrInsert } from '../../../base/get-or-insert.ts'
import type { AvroCursor } from '../../../schemas/avro/cursor.ts'
import { AvroDecoder } from '../../../schemas/avro/decode.ts'
import { UnwrappedUnionBranches } from '../../../schemas/avro/json-kinds.ts'
import { avroDecimalDigits, bytesLogicalType } from '../../../schemas/avro/logical-types.ts'
import type { AvroCollection, AvroRecord, AvroType } from '../../../schemas/avro/types.ts'
import type { ColumnBuffer, FieldBuffers } from '../buffer.ts'
import { codecJsonWriter } from '../json/read.ts'
import { twosComplement } from '../numbers.ts'
import { isIntegerKind } from '../types.ts'
import { NO_FIELDS } from '../value-format.ts'
import { avroTemporalType } from './describe.ts'

/** Consumes one value, and stores it in a row that is NULL. */
type Read = (cursor: AvroCursor, row: number) => void

/** The readers of one schema. */
export class AvroReaders {
  readonly #decoder = new AvroDecoder(new UnwrappedUnionBranches())
  readonly #skips = new Map<AvroType, Read>()

  root(type: AvroType, fields: FieldBuffers): Read {
    if (type.kind === 'union') return unionReader(type.branches.map((branch) => this.root(branch, fields)))
    return type.kind === 'record' ? this.#record(type, fields) : this.#skip(type)
  }

  #record(type: AvroRecord, fields: FieldBuffers): Read {
    if (type.fields.length === 0) return () => {}
    // Compile the fields on first use, because a record may contain itself.
    let reads: Read[] | undefined
    return (cursor, row) => {
      reads ??= type.fields.map((field) => {
        const buffer = fields.byName.get(field.name)
        if (buffer === undefined) fields.onUnknown(field.name)
        return buffer ? this.#value(field.type, buffer) : this.#skip(field.type)
      })
      cursor.descend()
      cursor.spend(reads.length)
      for (let i = 0; i < reads.length; i++) reads[i]!(cursor, row)
      cursor.ascend()
    }
  }

  #value(type: AvroType, buffer: ColumnBuffer): Read {
    const { kind } = buffer.type
    if (type.kind === 'null') return () => {}
    // In a JSON column, a union of several types needs the codec's wrapper, which names the branch.
    if (type.kind === 'union' && (kind !== 'JSON' || type.branches.length <= 1)) {
      return unionReader(type.branches.map((branch) => this.#value(branch, buffer)))
    }
    if (type.kind === 'record' && kind === 'STRUCT') {
      const read = this.#record(type, buffer.fields())
      return (cursor, row) => {
        buffer.valid[row] = 1
        read(cursor, row)
      }
    }
    if ((type.kind === 'array' && kind === 'LIST') || (type.kind === 'map' && kind === 'MAP')) {
      return this.#collection(type, buffer)
    }
    const print = this.#decoder.printerOf(type)
    const write = codecJsonWriter(buffer)
    const viaJson: Read = (cursor, row) => write(row, print(cursor))
    return numberReader(type, buffer, viaJson) ?? textReader(type, buffer) ?? viaJson
  }

  #collection({ kind, element }: AvroCollection, buffer: ColumnBuffer): Read {
    const read = this.#value(element, buffer.children.at(-1)!)
    const readItems = itemsReader(
      kind === 'map'
        ? (cursor, row) => {
            const index = buffer.addEntry(row, cursor.string())
            read(cursor, index)
          }
        : (cursor, row) => read(cursor, buffer.addElement(row)),
    )
    return (cursor, row) => {
      buffer.open(row)
      readItems(cursor, row)
    }
  }

  /** Returns a reader that stores nothing. It rejects the same data as one that stores the value. */
  #skip(type: AvroType): Read {
    return getOrInsert(this.#skips, type, (): Read => {
      switch (type.kind) {
        case 'null':
          return () => {}
        case 'boolean':
          return (cursor) => cursor.boolean()
        case 'int':
          return (cursor) => cursor.int()
        case 'long':
          return (cursor) => cursor.long()
        case 'float':
          return (cursor) => cursor.advance(4)
        case 'double':
          return (cursor) => cursor.advance(8)
        case 'string':
        case 'bytes':
          return (cursor) => cursor.advance(cursor.count())
        case 'fixed':
          return (cursor) => cursor.advance(type.size)
        case 'enum':
          return (cursor) => cursor.choose(type.symbols, 'enum')
        case 'union':
          return unionReader(type.branches.map((branch) => this.#skip(branch)))
        case 'record':
          return this.#record(type, NO_FIELDS)
        case 'array':
          return itemsReader(this.#skip(type.element))
        case 'map': {
          const skip = this.#skip(type.element)
          return itemsReader((cursor, row) => {
            cursor.advance(cursor.count())
            skip(cursor, row)
          })
        }
      }
    })
  }
}

function unionReader(branches: readonly Read[]): Read {
  return (cursor, row) => cursor.choose(branches, 'union')(cursor, row)
}

function itemsReader(readItem: Read): Read {
  return (cursor, row) => {
    for (let count = cursor.block(); count > 0; count = cursor.block()) {
      cursor.descend()
      cursor.spend(count)
      for (; count > 0; count--) readItem(cursor, row)
      cursor.ascend()
    }
  }
}

/** Returns undefined if the column's type is not the field's. `viaJson` reports a value that is out of range. */
function numberReader(type: AvroType, buffer: ColumnBuffer, viaJson: Read): Read | undefined {
  const target = buffer.type
  if (type.kind === 'boolean' && target.kind === 'BOOLEAN') {
    return (cursor, row) => buffer.trySetInteger(row, cursor.boolean())
  }
  if (type.kind === 'float' && (target.kind === 'FLOAT' || target.kind === 'DOUBLE')) {
    return (cursor, row) => buffer.setFloat(row, cursor.float())
  }
  if (type.kind === 'double' && target.kind === 'DOUBLE') return (cursor, row) => buffer.setFloat(row, cursor.double())
  const scaled =
    (read: (cursor: AvroCursor) => number | bigint, factor: number): Read =>
    (cursor, row) => {
      const start = cursor.at
      if (buffer.trySetScaled(row, read(cursor), factor)) return
      cursor.at = start
      viaJson(cursor, row)
    }
  if (type.kind === 'int' || type.kind === 'long') {
    const read = type.kind === 'int' ? (cursor: AvroCursor) => cursor.int() : (cursor: AvroCursor) => cursor.long()
    const [temporalKind, factor = 1] = avroTemporalType(type) ?? []
    if (target.kind === temporalKind) return scaled(read, factor)
    const isInteger = temporalKind === undefined || buffer.place.isDeclared
    return isInteger && isIntegerKind(target.kind) ? scaled(read, 1) : undefined
  }
  if (target.kind !== 'DECIMAL' || target.scale !== avroDecimalDigits(type)?.scale) return undefined
  return scaled((cursor) => twosComplement(cursor.bytes, advanceBytes(cursor, type), cursor.at), 1)
}

function textReader(type: AvroType, buffer: ColumnBuffer): Read | undefined {
  const { kind } = buffer.type
  if (kind !== 'VARCHAR' && kind !== 'BLOB') return undefined
  if (type.kind === 'enum') {
    const symbols = type.symbols.map((symbol) => Buffer.from(symbol))
    return (cursor, row) => {
      const symbol = cursor.choose(symbols, 'enum')
      buffer.setBytes(row, symbol, 0, symbol.length)
    }
  }
  if (type.kind !== 'string' && type.kind !== 'bytes' && type.kind !== 'fixed') return undefined
  if (kind === 'VARCHAR' && bytesLogicalType(type) !== undefined) return undefined
  return (cursor, row) => buffer.setBytes(row, cursor.bytes, advanceBytes(cursor, type), cursor.at)
}

function advanceBytes(cursor: AvroCursor, type: AvroType): number {
  return cursor.advance(type.kind === 'fixed' ? type.size : cursor.count())
}
