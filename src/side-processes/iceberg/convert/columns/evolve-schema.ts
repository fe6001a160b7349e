// Adds and widens columns until an Iceberg table has one for each field of a source schema (the records' Avro, Protobuf
// or JSON schema). No column is removed. A field first tries to claim an existing column, by the column's origin.

import { assert } from '#foundation/base/assert.ts'
import type { Column, ColumnType } from '#side-processes/query/columns/types.ts'
import type { IcebergField, IcebergSchema, IcebergType } from '../../table/schema.ts'
import { lacksVersion, newColumnName } from './column-names.ts'
import { originText } from './column-origin.ts'
import { encodingOf, icebergPrimitiveOf, widerPrimitive } from './iceberg-types.ts'
import { type Claim, ColumnClaims } from './match-fields.ts'

/** Counts the `_kafka_` columns, and the fields of structs at any depth. */
export const TABLE_COLUMNS_MAX = 1000
/** Limits the names of fields and Protobuf messages, because every version of the table's schema repeats them. */
export const SOURCE_NAME_CHARACTERS_MAX = 255
const OTHER_NAMES_MAX = 16

const isShortName = (name: string): boolean => name.length <= SOURCE_NAME_CHARACTERS_MAX

/** Returns `schema` itself if it needs no change. A field beyond a limit gets no column. */
export function evolveSchema(schema: IcebergSchema, source: readonly Column[]): IcebergSchema {
  const evolution = new Evolution(schema)
  const fields = evolution.struct(schema.fields, source, true)
  return evolution.hasChanged ? { fields, lastColumnId: evolution.lastColumnId } : schema
}

class Evolution {
  hasChanged = false
  lastColumnId: number
  #columnCount: number

  constructor({ fields, lastColumnId }: IcebergSchema) {
    this.lastColumnId = lastColumnId
    this.#columnCount = countColumns({ type: 'struct', fields })
  }

  struct(before: readonly IcebergField[], siblings: readonly Column[], isTopLevel: boolean): IcebergField[] {
    const claims = new ColumnClaims(before, siblings)
    const columns = [...before]
    for (const field of siblings) {
      const claim = claims.claim(field)
      if (claim !== undefined) columns[claim.index] = this.#follow(columns[claim.index]!, claim, field)
      else if (this.#hasRoomFor(field)) {
        // A field that has since been renamed starts under its latest name.
        const source = field.traits?.laterNames?.filter(isShortName).at(-1) ?? field.source
        const named = source === field.source ? field : { ...field, source }
        const nameOf = (version: number | undefined): string =>
          newColumnName(named, { taken: columns.map(({ name }) => name), siblings, version, isTopLevel })
        const earlier = claims.named(source)
        // No column keeps the field's name, so that a query of it fails instead of missing the new column's rows.
        for (const [i, index] of earlier.entries())
          if (lacksVersion(columns[index]!)) columns[index] = { ...columns[index]!, name: nameOf(i + 1) }
        const name = nameOf(earlier.length === 0 ? undefined : earlier.length + 1)
        columns.push(this.#add(name, named, source === field.source ? [] : [field.source]))
      }
    }
    return columns
  }

  /** Widens the column, and notes a new name of its field, or the unit that it turns out to hold. */
  #follow(column: IcebergField, { origin, type }: Claim, field: Column): IcebergField {
    const { source, otherNames = [] } = origin
    const isNewName = field.protoField === undefined && ![source, ...otherNames].includes(field.source)
    const hasRoom = otherNames.length < OTHER_NAMES_MAX && isShortName(field.source)
    const unit = type === field.type ? undefined : field.traits?.unit
    const names = isNewName && hasRoom ? [...otherNames, field.source] : otherNames
    const widened = { ...column, type: this.#widen(column.type, type) }
    if (names === otherNames && unit === origin.unit) return widened
    this.hasChanged = true
    return { ...widened, doc: originText({ ...origin, otherNames: names, ...(unit && { unit }) }, column.doc) }
  }

  #hasRoomFor(field: Column): boolean {
    return this.#columnCount + fewestColumnsOf(field) <= TABLE_COLUMNS_MAX
  }

  #add(name: string, { source, protoField, type }: Column, otherNames: readonly string[]): IcebergField {
    this.hasChanged = true
    this.#columnCount++
    const doc = originText({ source, protoField, encoding: encodingOf(type), otherNames })
    return { id: ++this.lastColumnId, name, required: false, type: this.#create(type), doc }
  }

  #create(source: ColumnType): IcebergType {
    if (source.kind === 'STRUCT') {
      const fields = this.struct([], source.fields, false)
      assert(fields.length > 0, 'a new struct has a field, as Parquet requires')
      return { type: 'struct', fields }
    }
    if (!('element' in source)) return icebergPrimitiveOf(source)
    const id = ++this.lastColumnId
    if (source.kind === 'LIST') {
      return { type: 'list', 'element-id': id, 'element-required': false, element: this.#create(source.element) }
    }
    const valueId = ++this.lastColumnId
    const value = this.#create(source.element)
    return { type: 'map', 'key-id': id, key: 'string', 'value-id': valueId, 'value-required': false, value }
  }

  #widen(column: IcebergType, source: ColumnType): IcebergType {
    if (typeof column === 'string') {
      assert(source.kind !== 'STRUCT' && !('element' in source), 'a scalar column holds a scalar')
      const wider = widerPrimitive(column, icebergPrimitiveOf(source))!
      this.hasChanged ||= wider !== column
      return wider
    }
    if (column.type === 'struct') {
      assert(source.kind === 'STRUCT', 'a struct column holds a struct')
      return { ...column, fields: this.struct(column.fields, source.fields, false) }
    }
    assert('element' in source, 'a list or map column holds a list or map')
    if (column.type === 'list') return { ...column, element: this.#widen(column.element, source.element) }
    return { ...column, value: this.#widen(column.value, source.element) }
  }
}

/** A struct needs at least one field. Returns Infinity if the field can never have a column. */
function fewestColumnsOf({ source, protoField, type }: Column): number {
  if (Math.max(source.length, protoField?.message.length ?? 0) > SOURCE_NAME_CHARACTERS_MAX) return Infinity
  let inner = type
  while ('element' in inner) inner = inner.element
  return inner.kind === 'STRUCT' ? 1 + Math.min(...inner.fields.map(fewestColumnsOf)) : 1
}

function countColumns(type: IcebergType): number {
  if (typeof type === 'string') return 0
  if (type.type === 'struct') return type.fields.reduce((sum, field) => sum + 1 + countColumns(field.type), 0)
  return countColumns(type.type === 'list' ? type.element : type.value)
}
