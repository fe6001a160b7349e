// Writes DuckDB's values as the text of result cells (see `CellKind`), without rounding any number.

import * as duckdb from '@duckdb/node-api'
import { DuckDBTypeId as Id, type DuckDBType, type DuckDBValue } from '@duckdb/node-api'
import type { Cell, CellKind } from '../result.ts'
import { cellAsJson, quoteIdentifier } from '../sql-text.ts'
import { timestampText } from './timestamp-text.ts'

const TYPES_OF_KIND: Readonly<Record<Exclude<CellKind, 'text'>, readonly Id[]>> = {
  boolean: [Id.BOOLEAN],
  number: [
    [Id.TINYINT, Id.SMALLINT, Id.INTEGER, Id.BIGINT, Id.HUGEINT, Id.BIGNUM],
    [Id.UTINYINT, Id.USMALLINT, Id.UINTEGER, Id.UBIGINT, Id.UHUGEINT],
    [Id.FLOAT, Id.DOUBLE, Id.DECIMAL],
  ].flat(),
  timestamp: [Id.TIMESTAMP, Id.TIMESTAMP_S, Id.TIMESTAMP_MS, Id.TIMESTAMP_NS, Id.TIMESTAMP_TZ, Id.TIMESTAMP_TZ_NS],
  binary: [Id.BLOB, Id.GEOMETRY],
  json: [Id.LIST, Id.ARRAY, Id.STRUCT, Id.MAP, Id.UNION, Id.VARIANT],
}

export function cellKindOf(type: DuckDBType): CellKind {
  if (type.alias === 'JSON') return 'json'
  const [kind = 'text'] = Object.entries(TYPES_OF_KIND).find(([, ids]) => ids.includes(type.typeId)) ?? []
  return kind as CellKind
}

/** The library's own names leave out the alias JSON. */
export function sqlTypeName(type: DuckDBType): string {
  if (type.alias !== undefined) return type.alias
  if (type.typeId === Id.LIST) return `${sqlTypeName(type.valueType)}[]`
  if (type.typeId === Id.MAP) return `MAP(${sqlTypeName(type.keyType)}, ${sqlTypeName(type.valueType)})`
  if (type.typeId !== Id.STRUCT || type.isTuple) return type.toString()
  const entries = type.entryNames.map((name, i) => `${quoteIdentifier(name)} ${sqlTypeName(type.entryTypes[i]!)}`)
  return `STRUCT(${entries.join(', ')})`
}

export function cellWriterOf(type: DuckDBType): (value: DuckDBValue) => Cell {
  const write = textWriterOf(type)
  return (value) => (value === null ? null : write(value))
}

function jsonWriterOf(type: DuckDBType): (value: DuckDBValue) => string {
  const [kind, write] = [cellKindOf(type), cellWriterOf(type)]
  return (value) => cellAsJson(kind, write(value))
}

function textWriterOf(type: DuckDBType): (value: DuckDBValue) => string {
  if (type.alias === 'JSON') return (value) => strictJson(String(value))
  if (type.typeId === Id.FLOAT) return (value) => shortestFloat(value as number)
  if (type.typeId === Id.DATE) return (value) => dateText(value as duckdb.DuckDBDateValue)
  const kind = cellKindOf(type)
  if (kind === 'timestamp') return isoTimestamp
  if (kind === 'binary') return (value) => Buffer.from((value as duckdb.DuckDBBlobValue).bytes).toString('base64')
  return kind === 'json' ? nestedWriterOf(type) : String
}

function nestedWriterOf(type: DuckDBType): (value: DuckDBValue) => string {
  if (type.typeId === Id.LIST || type.typeId === Id.ARRAY) {
    const item = jsonWriterOf(type.valueType)
    return (value) => `[${(value as duckdb.DuckDBListValue).items.map(item).join()}]`
  }
  if (type.typeId === Id.MAP) {
    const [key, item] = [textWriterOf(type.keyType), jsonWriterOf(type.valueType)]
    const entry = (pair: duckdb.DuckDBMapEntry): string => `${JSON.stringify(key(pair.key))}:${item(pair.value)}`
    return (value) => `{${(value as duckdb.DuckDBMapValue).entries.map(entry).join()}}`
  }
  if (type.typeId === Id.STRUCT) {
    const writers = type.entryTypes.map(jsonWriterOf)
    return (value) => {
      if (value instanceof duckdb.DuckDBTupleValue)
        return `[${value.items.map((entry, i) => writers[i]!(entry)).join()}]`
      const { entries } = value as duckdb.DuckDBStructValue
      return `{${type.entryNames.map((name, i) => `${JSON.stringify(name)}:${writers[i]!(entries[name] ?? null)}`).join()}}`
    }
  }
  if (type.typeId === Id.UNION) {
    const writers = new Map(type.memberTags.map((tag, i) => [tag, jsonWriterOf(type.memberTypes[i]!)]))
    return (value) => writers.get((value as duckdb.DuckDBUnionValue).tag)!((value as duckdb.DuckDBUnionValue).value)
  }
  return (value) => {
    const variant = value as duckdb.DuckDBVariantValue
    return jsonWriterOf(variant.type ?? duckdb.VARCHAR)(variant.value)
  }
}

/** The shortest text that reads back as the same 32-bit number: 0.1 rather than 0.10000000149011612. */
function shortestFloat(value: number): string {
  for (let digits = 1; digits <= 9 && Number.isFinite(value); digits++) {
    const shortened = Number(value.toPrecision(digits))
    if (Math.fround(shortened) === value) return String(shortened)
  }
  return String(value)
}

/** The library would print an infinite date as a day in the year 5,881,580. */
function dateText(date: duckdb.DuckDBDateValue): string {
  if (date.isFinite) return String(date)
  return date.days > 0 ? 'infinity' : '-infinity'
}

const NANOS_PER_UNIT = { micros: 1000n, nanos: 1n, millis: 1_000_000n, seconds: 1_000_000_000n } as const
const INFINITE = 2n ** 63n - 1n

function isoTimestamp(value: DuckDBValue): string {
  // Each of the library's timestamp classes has one field, which is named after its unit.
  const [unit, count] = Object.entries(value as object)[0] as [keyof typeof NANOS_PER_UNIT, bigint]
  if (count === INFINITE || count === -INFINITE) return count > 0n ? 'infinity' : '-infinity'
  return timestampText(count * NANOS_PER_UNIT[unit])
}

const LOOSE_JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?(?:nan|inf(?:inity)?)|,(?=\s*[\]}])|\s+/gi

/** DuckDB's JSON may have NaN, infinities, trailing commas and line breaks. A cell is standard JSON on one line. */
function strictJson(text: string): string {
  return text.replaceAll(LOOSE_JSON_TOKEN, (token) => {
    if (token.startsWith('"')) return token
    if (/nan/i.test(token)) return '"NaN"'
    if (/inf/i.test(token)) return token.startsWith('-') ? '"-Infinity"' : '"Infinity"'
    return ''
  })
}
