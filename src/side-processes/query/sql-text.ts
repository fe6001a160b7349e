// Writes names and values as SQL, and result cells as JSON.

import { stringifyLarge } from '#foundation/base/text/stringify-large.ts'
import { isJsonNumberText } from '#foundation/schemas/exact-json.ts'
import type { Cell, CellKind } from './result.ts'

export function quoteIdentifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}

export function quoteString(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}

/**
 * Returns the cell as JSON text. Numbers keep all their digits; NaN and the infinities, which JSON lacks, become
 * strings.
 */
export function cellAsJson(kind: CellKind, cell: Cell): string {
  if (cell === null) return 'null'
  const isBare = kind === 'json' || kind === 'boolean' || (kind === 'number' && isJsonNumberText(cell))
  return isBare ? cell : stringifyLarge(cell)
}

/** Returns the columns' names as keys of a JSON object, in which a repeated name gets a suffix. */
export function distinctNames(columns: readonly { readonly name: string }[]): string[] {
  const taken = new Set(columns.map(({ name }) => name))
  return columns.map(({ name }, i) => {
    if (columns.findIndex((other) => other.name === name) === i) return name
    let suffix = 1
    while (taken.has(`${name}_${suffix}`)) suffix++
    taken.add(`${name}_${suffix}`)
    return `${name}_${suffix}`
  })
}
