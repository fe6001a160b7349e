// Parses the Query page's list of column types, which does what `chronik sql --column` does.

import type { SqlRequest } from '../../api/types.ts'

/** An entry ends at a comma that is not inside the parentheses of a type. */
export function parseColumnTypes(text: string): NonNullable<SqlRequest['columns']> | undefined {
  const entries = ['']
  let depth = 0
  for (const character of text) {
    depth += Number(character === '(') - Number(character === ')')
    if (character === ',' && depth === 0) entries.push('')
    else entries[entries.length - 1] += character
  }
  const columns = entries
    .filter((entry) => entry.trim() !== '')
    .map((entry) => {
      const at = entry.lastIndexOf('=')
      return { name: entry.slice(0, Math.max(0, at)).trim(), type: entry.slice(at + 1).trim() }
    })
  return columns.every(({ name, type }) => name !== '' && type !== '') ? columns : undefined
}
