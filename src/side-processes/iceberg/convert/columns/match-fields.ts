// Matches the fields of a source schema (the records' Avro, Protobuf or JSON schema) with an Iceberg table's columns. A
// field claims the oldest column whose origin and type suit it. Columns are only added and widened, so a schema's
// fields keep their columns for ever.

import { widthOf } from '#side-processes/query/columns/buffer.ts'
import { type Column, type ColumnType, withInnermostType } from '#side-processes/query/columns/types.ts'
import type { IcebergField, IcebergType } from '../../table/schema.ts'
import { type ColumnOrigin, parseOrigin } from './column-origin.ts'
import { encodingOf, icebergPrimitiveOf, storedTypeOf, widerPrimitive } from './iceberg-types.ts'
import type { TableField } from './table-fields.ts'

/** A field's column, which may need widening. */
export interface Claim {
  readonly index: number
  readonly origin: ColumnOrigin
  /** The type in which the column takes the field's values: the field's own, or the one that it had in older tables. */
  readonly type: ColumnType
}

const namesOfField = ({ source, traits }: Column): string[] => [
  ...(traits?.aliases ?? []),
  source,
  ...(traits?.laterNames ?? []),
]

/** The columns of one struct. Each goes to at most one field of the source. */
export class ColumnClaims {
  readonly #columns: readonly IcebergField[]
  readonly #origins: readonly (ColumnOrigin | undefined)[]
  /** The columns' indexes, oldest first, because a table's owner may have reordered them. */
  readonly #byAge: readonly number[]
  readonly #siblings: ReadonlySet<string>
  readonly #claimed = new Set<number>()

  /** `siblings` are all fields of the source's struct. */
  constructor(columns: readonly IcebergField[], siblings: readonly Column[]) {
    this.#columns = columns
    this.#origins = columns.map(({ doc }) => parseOrigin(doc))
    this.#byAge = [...columns.keys()].sort((a, b) => columns[a]!.id - columns[b]!.id)
    this.#siblings = new Set(siblings.map(({ source }) => source))
  }

  /** A column of the field's own name comes before one of its other names. */
  claim(field: TableField): Claim | undefined {
    const names = namesOfField(field)
    const isRenamed = ({ source, otherNames = [], protoField }: ColumnOrigin): boolean =>
      protoField === undefined &&
      !this.#siblings.has(source) &&
      (names.includes(source) || otherNames.some((name) => names.includes(name)))
    const claim = this.#find(field, (origin) => isSameField(origin, field)) ?? this.#find(field, isRenamed)
    if (claim !== undefined) this.#claimed.add(claim.index)
    return claim
  }

  #find(field: TableField, isOfField: (origin: ColumnOrigin) => boolean): Claim | undefined {
    // `formerTableType` is the type that older Chronik versions chose, such as a plain integer for a time, and `unit`
    // is what that integer counts. A column is unlabelled if its origin states no unit.
    const { formerTableType, unit } = field.traits ?? {}
    const former = formerTableType && withInnermostType(field.type, () => formerTableType)
    let unlabelled: Claim | undefined
    for (const index of this.#byAge) {
      const origin = this.#origins[index]
      if (origin === undefined || !isOfField(origin) || this.#claimed.has(index)) continue
      // An encoding says what a string or long stands for where Iceberg's type does not, such as JSON.
      const takes = (type: ColumnType): boolean =>
        origin.encoding === encodingOf(type) && canBecome(this.#columns[index]!.type, type)
      if (origin.unit === undefined && takes(field.type)) return { index, origin, type: field.type }
      if (former === undefined || !takes(former)) continue
      if (origin.unit === unit) return { index, origin, type: former }
      if (origin.unit === undefined) unlabelled ??= { index, origin, type: former }
    }
    // Continue such a column only if all earlier versions of the schema give the field the same unit.
    return unlabelled !== undefined && field.hasKeptItsUnit?.() === true ? unlabelled : undefined
  }

  /** The indexes of the columns that hold a field of this name, oldest first. */
  named(source: string): number[] {
    return this.#byAge.filter((index) => this.#origins[index]?.source === source)
  }
}

/**
 * Numbers identify fields only within one message: a topic may have several, whose first fields have nothing in common.
 */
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
    const claims = new ColumnClaims(inner, fields)
    return fields.flatMap((field) => {
      const claim = claims.claim(field)
      const column = claim && inner[claim.index]
      const type = column && bindType(column.type, claim.type)
      if (type === undefined) isComplete = false
      return type === undefined ? [] : [{ name: column!.name, source: field.source, type }]
    })
  }
  const bindType = (column: IcebergType, type: ColumnType): ColumnType | undefined => {
    if (typeof column === 'string') {
      if (type.kind === 'STRUCT' || 'element' in type) return undefined
      if (widerPrimitive(column, icebergPrimitiveOf(type)) !== column) return undefined
      // Keep the field's own type object for text, because decoders compare such objects by identity.
      return encodingOf(type) === undefined && type.kind !== 'VARCHAR' ? storedTypeOf(column) : type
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
