// Tables that sort on a heading click and paginate long lists.

import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { type TableSortOrder, sorted } from '../words/order.ts'
import { Pager } from './pager.tsx'

export interface Column<T> {
  readonly title: string
  /** The sort key. Absent for a column of links or buttons. */
  readonly value?: (row: T) => string | number | null
  /** Whether a column without a sort key shows its title. */
  readonly isTitled?: boolean
  readonly show?: (row: T) => ComponentChildren
  readonly number?: boolean
  /** Whether to hide the column on narrow screens. */
  readonly minor?: boolean
}

const PAGE_ROWS = 50

export function SortedTable<T>(props: {
  readonly label: string
  readonly columns: readonly Column<T>[]
  readonly rows: readonly T[]
  readonly keyOf: (row: T) => string
  /** The table returns to its first page when this value changes, for example with the search text. */
  readonly first?: string
  /** Whether the initial sort, by the first column, is descending. */
  readonly down?: boolean
  /** Whether the rows keep their order until the user chooses a column. */
  readonly isRanked?: boolean
}) {
  const { columns, rows } = props
  const [order, setOrder] = useState<TableSortOrder>({
    column: props.isRanked === true ? -1 : 0,
    down: props.down === true,
  })
  const [at, setAt] = useState({ page: 0, first: props.first })
  const pages = Math.max(1, Math.ceil(rows.length / PAGE_ROWS))
  const page = at.first === props.first ? Math.min(at.page, pages - 1) : 0
  const value = columns[order.column]?.value ?? (() => null)
  const shown = sorted(rows, value, order.down).slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS)
  const turn = (to: number): void => setAt({ page: to, first: props.first })
  return (
    <>
      <div class="scroll">
        <table class={props.isRanked === true ? 'sorted ranked' : 'sorted'} aria-label={props.label}>
          <thead>
            <tr>
              {columns.map((column, i) => (
                <Heading key={column.title} column={column} index={i} order={order} sort={setOrder} />
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((row) => (
              <tr key={props.keyOf(row)}>
                {columns.map((column) => (
                  <td key={column.title} class={classOf(column)} data-title={column.value && column.title}>
                    {column.show ? column.show(row) : column.value?.(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <Pager page={page} pageRows={PAGE_ROWS} rows={rows.length} turn={turn} />
    </>
  )
}

function classOf<T>({ number = false, minor = false }: Column<T>): string {
  return `${number ? 'number' : ''} ${minor ? 'minor' : ''}`.trim()
}

function Heading<T>(props: {
  readonly column: Column<T>
  readonly index: number
  readonly order: TableSortOrder
  readonly sort: (order: TableSortOrder) => void
}) {
  const { column, index, order, sort } = props
  if (column.value === undefined)
    return (
      <th>
        <span class={column.isTitled === true ? undefined : 'hidden'}>{column.title}</span>
      </th>
    )
  const chosen = order.column === index
  const direction = order.down ? 'descending' : 'ascending'
  // Numeric columns sort descending first, because users usually look for the largest values.
  const down = chosen ? !order.down : column.number === true
  return (
    <th class={classOf(column)} aria-sort={chosen ? direction : 'none'}>
      <button type="button" onClick={() => sort({ column: index, down })}>
        {column.title}
      </button>
    </th>
  )
}
