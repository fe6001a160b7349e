// Writes names and values as SQL, and result cells as JSON.

import { isJsonNumberText } from '../schemas/exact-json.ts'
import type { Cell, CellKind } from './query.ts'

export function quoteIdentifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}

export function quoteString(text: string): string {
  return `'${text.replaceAll("'", "''")}'`
}

/** Returns the cell as JSON text. Numbers keep all their digits; NaN and the infinities, which JSON lacks, become strings. */
export function cellAsJson(kind: CellKind, cell: Cell): string {
  if (cell === null) return 'null'
  const isBare = kind === 'json' || kind === 'boolean' || (kind === 'number' && isJsonNumberText(cell))
  return isBare ? cell : JSON.stringify(cell)
}
