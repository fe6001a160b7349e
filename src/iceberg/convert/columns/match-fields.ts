// Finds the column of each field of a source schema. A field takes the first column that suits it, and columns are only appended and
// widened, so a schema's fields keep their columns for ever.

import { widthOf } from '../../../query/columns/buffer.ts'
import { type Column, type ColumnType, UNKNOWN_TYPE } from '../../../query/columns/types.ts'
import type { IcebergField, IcebergType } from '../../table/schema.ts'
import { type ColumnOrigin, parseOrigin } from './column-origin.ts'
import { encodingOf, icebergPrimitiveOf, storedTypeOf, widerPrimitive } from './iceberg-types.ts'

/** The columns of one struct. Each goes to at most one field of the source. */
export class ColumnClaims {
  readonly #columns: readonly IcebergField[]
  readonly #origins: readonly (ColumnOrigin | undefined)[]
  readonly #claimed = new Set<number>()

  constructor(columns: readonly IcebergField[]) {
    this.#columns = columns
    this.#origins = columns.map(({ doc }) => parseOrigin(doc))
  }

  /** Returns the index of the field's column, which may need widening, or -1. */
  claim(field: Column): number {
    const index = this.#origins.findIndex(
      (origin, i) =>
        origin !== undefined &&
        isSameField(origin, field) &&
        !this.#claimed.has(i) &&
        origin.encoding === encodingOf(field.type) &&
        canBecome(this.#columns[i]!.type, field.type),
    )
    this.#claimed.add(index)
    return index
  }

  countNamed(source: string): number {
    return this.#origins.filter((origin) => origin?.source === source).length
  }
}

/** Numbers identify fields only within one message: a topic may have several, whose first fields have nothing in common. */
function isSameField(origin: ColumnOrigin, { source, protoField }: Column): boolean {
  if (protoField === undefined || origin.protoField?.message !== protoField.message) return origin.source === source
  return origin.protoField.number === protoField.number
}

function canBecome(column: IcebergType, source: ColumnType): boolean {
  if (source.kind === 'STRUCT') return typeof column !== 'string' && column.type === 'struct'
  if (!('element' in source)) {
    return typeof column === 'string' && widerPrimitive(column, icebergPrimitiveOf(source)) !== undefined
  }
  if (typeof column === 'string' || column.type === 'struct') return false
  if (column.type === 'list') return source.kind === 'LIST' && canBecome(column.element, source.element)
  return source.kind === 'MAP' && canBecome(column.value, source.element)
}

/** The type of a list or map that has a column. */
export type BoundListType = Extract<ColumnType, { readonly element: ColumnType }> & {
  /** What each element takes in DuckDB's vectors for the columns that the source lacks, although they are null. */
  readonly paddingBytes: number
}

const inlineBytesOf = (type: ColumnType): number =>
  type.kind === 'STRUCT' ? type.fields.reduce((sum, field) => sum + inlineBytesOf(field.type), 0) : widthOf(type)

export interface FieldBinding {
  /** The fields that have columns, each with its column's name and a type that has the column's layout in memory. */
  readonly fields: readonly Column[]
  /** False if a field, at any depth, has no column. */
  readonly isComplete: boolean
}

/** `columns` are those that the converter writes. */
export function bindFields(columns: readonly IcebergField[], source: readonly Column[]): FieldBinding {
  let isComplete = true
  const bindStruct = (inner: readonly IcebergField[], fields: readonly Column[]): Column[] => {
    const claims = new ColumnClaims(inner)
    return fields.flatMap((field) => {
      const column = inner[claims.claim(field)]
      const type = column && bindType(column.type, field.type)
      if (type === undefined) isComplete = false
      return type === undefined ? [] : [{ name: column!.name, source: field.source, type }]
    })
  }
  const bindType = (column: IcebergType, type: ColumnType): ColumnType | undefined => {
    if (typeof column === 'string') {
      if (type.kind === 'STRUCT' || 'element' in type) return undefined
      if (widerPrimitive(column, icebergPrimitiveOf(type)) !== column) return undefined
      return encodingOf(type) === undefined ? storedTypeOf(column) : type
    }
    if (column.type === 'struct') {
      return type.kind === 'STRUCT' ? { kind: 'STRUCT', fields: bindStruct(column.fields, type.fields) } : undefined
    }
    if (!('element' in type)) return undefined
    const stored = column.type === 'list' ? column.element : column.value
    const element = bindType(stored, type.element)
    if (element === undefined) return undefined
    const paddingBytes = inlineBytesOf(storedTypeOf(stored)) - inlineBytesOf(element)
    const list: BoundListType = { kind: type.kind, element, paddingBytes }
    return list
  }
  const fields = bindStruct(columns, source)
  return { fields, isComplete }
}

/** A property for which a JSON Schema states no type may hold anything. SQL would learn its type from a sample. */
export function withUntypedAsJson(fields: readonly Column[]): Column[] {
  const convert = (type: ColumnType): ColumnType => {
    if (type === UNKNOWN_TYPE) return { kind: 'JSON' }
    if (type.kind === 'STRUCT') return { ...type, fields: withUntypedAsJson(type.fields) }
    return 'element' in type ? { ...type, element: convert(type.element) } : type
  }
  return fields.map((field) => ({ ...field, type: convert(field.type) }))
}
