// The table of readers as the manual shows it. Rows with equal cells share a line.

import { markdownTable } from '../../../../harness/docs/markdown.ts'
import { type Cell, EVENTS } from './row.ts'
import { ROWS } from './table.ts'

const WORDS = { exact: 'goes on', tells: '**reports**', stops: '**stops**' }

const wordOf = (cell: Cell): string => (typeof cell === 'string' ? WORDS[cell] : '–')

export function readersTable(): string {
  const lines = Map.groupBy(ROWS, ({ cells }) => EVENTS.map((event) => wordOf(cells[event])).join('|'))
  return markdownTable(
    ['reader', ...EVENTS],
    Array.from(lines, ([words, rows]) => [rows.map(({ name }) => name).join('; '), ...words.split('|')]),
  )
}
