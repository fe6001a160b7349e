// Resolves a query's column names as DuckDB does, each to its lineage. A topic's columns are inferred from a sample of
// records, so a later record may have a field that changes what a name means. Such names are noted, and the query
// starts again if a scan meets one.

import { foldName } from '../engine/syntax-tree.ts'
import type { TopicField, TopicUse } from './field.ts'
import { findNamed, type Lineage, memberLineage, mergedLineage, type NamedLineage, useWhole } from './lineage.ts'

/** A topic, a subquery or another source of rows. */
export interface Relation {
  readonly columns: readonly NamedLineage[]
  /** The topics in which a newly found field would add a column to this relation. */
  readonly topics: readonly TopicUse[]
  /** True if it has columns that are not listed, so that positions in `columns` mean nothing. */
  readonly isPartial: boolean
}

export interface Source extends Relation {
  readonly name: string
}

/** Notes that the result depends on all columns of the relation. */
export function useAllColumns({ columns, topics }: Relation): void {
  for (const topic of topics) topic.isWhole = true
  for (const { lineage } of columns) useWhole(lineage)
}

export interface Resolved {
  readonly lineage: Lineage
  /** The names that follow the column's. */
  readonly members: readonly string[]
}

export class Scope {
  readonly sources: Source[] = []
  /** The aliases of the select list, or a lambda's parameters. */
  readonly aliases: NamedLineage[] = []
  readonly ctes = new Map<string, Relation>()
  /** The paths into JSON by which the query groups. */
  readonly groupedFields: Set<TopicField>
  readonly #parent: Scope | undefined

  constructor(parent?: Scope, groupedFields = new Set<TopicField>()) {
    this.#parent = parent
    this.groupedFields = groupedFields
  }

  cte(name: string): Relation | undefined {
    return this.ctes.get(foldName(name)) ?? this.#parent?.cte(name)
  }

  source(name: string): Source | undefined {
    return this.sources.find((source) => foldName(source.name) === foldName(name))
  }

  resolve(names: readonly string[]): Resolved | undefined {
    const [first = '', second, ...rest] = names
    const table = this.source(first)
    const qualified = second === undefined ? undefined : columnOf(table === undefined ? [] : [table], second)
    if (qualified !== undefined) return { lineage: qualified.lineage, members: rest }
    const own = columnOf(this.sources, first)
    const column = own ?? findNamed(this.aliases, first)
    // A field would take precedence over the alias.
    if (column !== own) for (const topic of this.sources.flatMap((source) => source.topics)) topic.expectColumn(first)
    if (column !== undefined) return { lineage: column.lineage, members: names.slice(1) }
    if (table !== undefined && second === undefined) {
      useAllColumns(table)
      return { lineage: { kind: 'struct', members: table.columns }, members: [] }
    }
    const isQualifier = second !== undefined && this.#hasTable(first)
    const topics = (isQualifier ? (table === undefined ? [] : [table]) : this.sources).flatMap(
      (source) => source.topics,
    )
    for (const topic of topics) topic.missingNames.add(foldName(isQualifier ? second : first))
    // An outer query's column is the wrong meaning if any record has such a field, so the topics note that one was
    // used.
    const outer = this.#parent?.resolve(names)
    if (outer !== undefined) for (const topic of topics) topic.hasOuterName = true
    return outer
  }

  /** The lineage of a dotted name, without regard to the types of paths. */
  lineageOf(names: readonly string[]): Lineage {
    const resolved = this.resolve(names)
    return resolved?.members.reduce(memberLineage, resolved.lineage)
  }

  #hasTable(name: string): boolean {
    return this.source(name) !== undefined || (this.#parent !== undefined && this.#parent.#hasTable(name))
  }
}

/** Several sources have the column after a join with USING. */
function columnOf(sources: readonly Source[], name: string): { readonly lineage: Lineage } | undefined {
  const found = sources.flatMap(({ columns, topics }) => {
    const column = findNamed(columns, name)
    // After UNION BY NAME, one topic may have the column while the sample of another lacks it.
    if (column !== undefined) for (const topic of topics) topic.expectColumn(name)
    return column ?? []
  })
  return found.length === 0 ? undefined : { lineage: mergedLineage(found.map(({ lineage }) => lineage)) }
}
