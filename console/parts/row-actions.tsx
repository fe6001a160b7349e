// The buttons at the end of a table's row.

import type { Column } from './sorting.tsx'

/** A table column of action buttons. `nameOf` names the row in each button's screen reader label. */
export function actionsColumn<T>(
  nameOf: (row: T) => string,
  actions: Readonly<Record<string, (row: T) => void>>,
): Column<T> {
  return {
    title: 'Actions',
    show: (row) => (
      <span class="row-actions">
        {Object.entries(actions).map(([label, act]) => (
          <button key={label} type="button" aria-label={`${label}: ${nameOf(row)}`} onClick={() => act(row)}>
            {label}
          </button>
        ))}
      </span>
    ),
  }
}
