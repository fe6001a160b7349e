// Finds the new columns whose field has an Avro default that the table's earlier rows lack. A table of format version 2
// has no defaults, so engines read null there.

import type { Column } from '#side-processes/query/columns/types.ts'
import { type IcebergField, innerFieldsOf } from '../../table/schema.ts'
import { bindFields, ColumnClaims } from './match-fields.ts'
import { fieldsOf, withoutDefaulted } from './table-fields.ts'

/**
 * `fields` are those of one version of a schema, with the defaults that later versions add. Returns nothing unless the
 * table already had a column for each of that version's own fields, because it has no rows of the version otherwise.
 */
export function missingDefaultsOf(
  fields: readonly Column[],
  { before, after }: Readonly<Record<'before' | 'after', readonly IcebergField[]>>,
): string[] {
  if (!bindFields(before, withoutDefaulted(fields)).isComplete) return []
  const pathsIn = (
    siblings: readonly Column[],
    old: readonly IcebergField[],
    now: readonly IcebergField[],
  ): string[] => {
    const claims = new ColumnClaims(now, siblings)
    return siblings.flatMap((field) => {
      const column = now[claims.claim(field)?.index ?? -1]
      if (column === undefined) return []
      const former = old.find(({ id }) => id === column.id)
      if (former === undefined) return field.traits?.isDefaulted === true ? [column.name] : []
      const inner = pathsIn(fieldsOf(field), innerFieldsOf(former.type), innerFieldsOf(column.type))
      return inner.map((path) => `${column.name}.${path}`)
    })
  }
  return pathsIn(fields, before, after)
}
