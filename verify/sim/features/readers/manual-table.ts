// The table of readers as the manual shows it. Rows with equal cells share a line, and events with equal cells a column.

import { markdownTable } from '../../../../harness/docs/markdown.ts'
import { type Cell, EVENTS } from './row.ts'
import { ROWS } from './table.ts'

const WORDS = { exact: 'goes on', tells: '**reports**', stops: '**stops**' }

const wordOf = (cell: Cell): string => (typeof cell === 'string' ? WORDS[cell] : '–')

export function readersTable(): string {
  const columns = [...Map.groupBy(EVENTS, (event) => ROWS.map(({ cells }) => wordOf(cells[event])).join()).values()]
  const lines = Map.groupBy(ROWS, ({ cells }) => columns.map(([event]) => wordOf(cells[event!])).join('|'))
  return markdownTable(
    ['reader', ...columns.map((events) => events.join(', '))],
    Array.from(lines, ([words, rows]) => [rows.map(({ name }) => name).join('; '), ...words.split('|')]),
  )
}
