// Types SUMMARIZE, PIVOT and UNPIVOT, which make new columns from those of their source.

import { foldName, type SqlNode, sqlNodesIn } from '../engine/syntax-tree.ts'
import { type ExpressionTyper, selectFrom, type StatementContext } from './expressions.ts'
import { findNamed, jsonLineage, mergedLineage, type NamedLineage, textLineage } from './lineage.ts'
import type { Relation } from './scope.ts'
import { hasAny, Seen } from './seen-values.ts'
import { hasTemplates } from './templates.ts'

/** Returns the query that SUMMARIZE gets. Its numbers in strings are numbers, so that `min` and `avg` are right. */
export function summarized(
  { conversions }: StatementContext,
  typer: ExpressionTyper,
  query: SqlNode,
  relation: Relation,
): SqlNode {
  const replace_list: { key: string; value: SqlNode }[] = []
  const isScalar = (seen: number): boolean => hasAny(seen, Seen.number) && !hasAny(seen, Seen.array | Seen.object)
  const unchanged = relation.columns.filter((column) => {
    const { name, lineage } = column
    const json = jsonLineage(lineage)
    if (json === undefined ? textLineage(lineage) === undefined : !conversions.choose(json, isScalar)) return true
    if (name === '' || relation.isPartial || findNamed(relation.columns, name) !== column) {
      conversions.refuseTextOrder(lineage, 'SUMMARIZE')
      return true
    }
    const node = { class: 'COLUMN_REF', type: 'COLUMN_REF', column_names: [name] }
    const value = conversions.toOrderedValue({ node, lineage }).node
    if (value !== node) replace_list.push({ key: name, value })
    return value === node
  })
  typer.useUntyped({ ...relation, columns: unchanged }, 'SUMMARIZE')
  return replace_list.length === 0 ? query : selectFrom(query, [{ class: 'STAR', type: 'STAR', replace_list }])
}

/**
 * Types the aggregates of a PIVOT, and lists the result's columns that keep a lineage. `typer` has `source` in its
 * scope.
 */
export function pivoted(
  { conversions }: StatementContext,
  typer: ExpressionTyper,
  { aggregates = [], unpivot_names = [], pivots = [] }: SqlNode,
  source: Relation,
): { readonly aggregates: readonly SqlNode[]; readonly columns: readonly NamedLineage[] } {
  const nodes = sqlNodesIn(pivots)
  const named = new Set(nodes.map(({ column_names }) => foldName(column_names?.at(-1))))
  const stars = nodes.filter((node) => node.class === 'STAR')
  const isUnpivoted = ({ name }: NamedLineage): boolean =>
    named.has(foldName(name)) ||
    stars.some(({ exclude_list = [] }) => !exclude_list.map(foldName).includes(foldName(name)))
  const lineage = mergedLineage(source.columns.filter(isUnpivoted).map((column) => textLineage(column.lineage)))
  const isCast = nodes.some((node) => node.class === 'CAST')
  const values = unpivot_names.map((name) => ({ name, lineage: isCast ? undefined : lineage }))
  return {
    // The columns that an aggregate fills get no lineage, so they must have their final type.
    aggregates: aggregates.map((aggregate) => {
      const { node } = conversions.toOrderedValue(typer.typed(aggregate))
      const { alias = '' } = aggregate
      const isNamedAfter = alias === '' && aggregates.length > 1 && hasTemplates(node)
      return { ...node, alias, ...(isNamedAfter && { namedAfter: JSON.stringify(aggregate) }) }
    }),
    columns: [...values, ...source.columns.filter(({ name }) => findNamed(values, name) === undefined)],
  }
}
