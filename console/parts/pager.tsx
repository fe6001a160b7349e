// The buttons that turn the pages of a long table.

import { count } from '../words/format.ts'

/** With more pages than this, there are also buttons for the first and the last. */
const FEW_PAGES = 3

export function Pager(props: {
  readonly page: number
  readonly pageRows: number
  readonly rows: number
  readonly turn: (to: number) => void
}) {
  const { page, pageRows, rows, turn } = props
  const pages = Math.ceil(rows / pageRows)
  if (pages <= 1) return null
  const button = (name: string, to: number) => (
    <button type="button" disabled={to === page || to < 0 || to >= pages} onClick={() => turn(to)}>
      {name}
    </button>
  )
  return (
    <nav class="pager" aria-label="Pages">
      {pages > FEW_PAGES && button('First', 0)}
      {button('Previous', page - 1)}
      <span>
        {count(page * pageRows + 1)} to {count(Math.min(rows, (page + 1) * pageRows))} of {count(rows)}
      </span>
      {button('Next', page + 1)}
      {pages > FEW_PAGES && button('Last', pages - 1)}
    </nav>
  )
}
