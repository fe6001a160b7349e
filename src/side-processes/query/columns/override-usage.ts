// Warns of the overrides (`--column NAME=TYPE`) that had no effect on a query, which usually means that a name is
// misspelt.
//
// A column `isAdded` if only an override says that its field exists, and `declaredAs` is the name in its override.

import { nearestName } from '#foundation/base/text/nearest.ts'
import { quoteExcerpt } from '#foundation/schemas/errors.ts'
import type { ColumnBuffer } from './buffer.ts'
import type { Column } from './types.ts'

const WARNINGS_MAX = 10

/** What the scans of one table did with the overrides, by the overrides' names. */
export class OverrideUsage {
  hasScan = false
  readonly read = new Set<string>()
  /** Those that are read, and whose field is in a schema or the sample, or had a value. */
  readonly matched = new Set<string>()

  /** Call it for each column that a scan reads, when the scan starts and each time before its buffer is emptied. */
  note({ declaredAs, isAdded = false }: Column, buffer: ColumnBuffer): void {
    if (declaredAs !== undefined) {
      this.read.add(declaredAs)
      if (!isAdded || buffer.valid.includes(1)) this.matched.add(declaredAs)
    }
    let inner = buffer
    while ('element' in inner.type) inner = inner.children.at(-1)!
    if (inner.type.kind !== 'STRUCT') return
    for (const [i, field] of inner.type.fields.entries()) this.note(field, inner.children[i]!)
  }
}

export function overrideWarnings(
  names: readonly string[],
  tables: readonly { readonly columns: readonly Column[]; readonly overrideUsage: OverrideUsage }[],
): string[] {
  const usages = tables.map(({ overrideUsage }) => overrideUsage)
  // DESCRIBE and an explained query scan nothing.
  if (usages.length === 0 || usages.some(({ hasScan }) => !hasScan)) return []
  const idle = [...new Set(names)].filter((name) => !usages.some(({ matched }) => matched.has(name)))
  return idle.slice(0, WARNINGS_MAX).map((name) => {
    const known = tables.flatMap(({ columns }) =>
      columns.filter(({ isAdded }) => isAdded !== true).map((column) => column.name),
    )
    const nearest = known.includes(name) ? undefined : nearestName(name, known)
    const reason = usages.some(({ read }) => read.has(name))
      ? 'no record that the query read has a value for it'
      : 'the query does not use that column'
    const advice = nearest === undefined ? '' : ` Did you mean ${quoteExcerpt(nearest)}?`
    return `The type given for ${quoteExcerpt(name)} had no effect, because ${reason}.${advice}`
  })
}
