// Adapts the columns that `chronik sql` derives from a schema for use in an Iceberg table. A query can choose a type
// from a sample of records. A table's type is permanent, so it must hold every value that the schema allows.

import { type Column, type ColumnType, UNKNOWN_TYPE, withInnermostType } from '#side-processes/query/columns/types.ts'

export interface TableField extends Column {
  /**
   * Whether all earlier versions of the schema give this time field the same unit. Older tables store such a field as a
   * plain integer, and that column can be continued only if it does not mix units.
   */
  readonly hasKeptItsUnit?: () => boolean
}

export interface TableFieldOptions {
  /** A property for which a JSON Schema states no type may hold anything. SQL would learn its type from a sample. */
  readonly isJson: boolean
  /** Returns the fields of each earlier version. Undefined if no older table can have the fields. */
  readonly earlier: (() => readonly (readonly Column[])[]) | undefined
}

const NO_FIELDS: readonly Column[] = []

export function tableFieldsOf(columns: readonly Column[], { isJson, earlier }: TableFieldOptions): TableField[] {
  return columns.map((column): TableField => {
    const { formerTableType: _, ...traits } = column.traits ?? {}
    const before = () => (earlier?.() ?? []).flatMap((fields) => fields.filter((field) => isSameName(field, column)))
    const type = withInnermostType(column.type, (inner): ColumnType => {
      if (inner.kind !== 'STRUCT')
        return traits.tableType ?? (isJson && inner === UNKNOWN_TYPE ? { kind: 'JSON' } : inner)
      const fields = tableFieldsOf(inner.fields, { isJson, earlier: earlier && (() => before().map(fieldsOf)) })
      return { kind: 'STRUCT', fields }
    })
    if (earlier === undefined) return { ...column, type, traits }
    if (traits.unit === undefined) return { ...column, type }
    return { ...column, type, hasKeptItsUnit: () => before().every((field) => field.traits?.unit === traits.unit) }
  })
}

const isSameName = (earlier: Column, { source, traits }: Column): boolean =>
  earlier.source === source || traits?.aliases?.includes(earlier.source) === true

export function fieldsOf({ type }: Column): readonly Column[] {
  let inner = type
  while ('element' in inner) inner = inner.element
  return inner.kind === 'STRUCT' ? inner.fields : NO_FIELDS
}

/**
 * Leaves out the fields that only a later version gives a record, with a default. Returns `fields` itself if there are
 * none.
 */
export function withoutDefaulted(fields: readonly Column[]): readonly Column[] {
  const own = fields.flatMap((field) => {
    if (field.traits?.isDefaulted === true) return []
    const inner = withoutDefaulted(fieldsOf(field))
    if (inner === fieldsOf(field)) return [field]
    return [{ ...field, type: withInnermostType(field.type, () => ({ kind: 'STRUCT', fields: inner })) }]
  })
  return own.length === fields.length && own.every((field, i) => field === fields[i]) ? fields : own
}
