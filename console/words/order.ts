// The order of rows in a table.

export interface TableSortOrder {
  readonly column: number
  readonly down: boolean
}

/** Sorts numbers numerically and text in natural order. Null values come last in either direction. */
export function sorted<T>(rows: readonly T[], value: (row: T) => string | number | null, down: boolean): T[] {
  const sign = down ? -1 : 1
  const names = new Intl.Collator('en', { numeric: true })
  return rows
    .map((row) => ({ row, value: value(row) }))
    .sort((a, b) => {
      if (a.value === null || b.value === null) return Number(a.value === null) - Number(b.value === null)
      if (typeof a.value === 'number' && typeof b.value === 'number') return sign * (a.value - b.value)
      return sign * names.compare(String(a.value), String(b.value))
    })
    .map(({ row }) => row)
}
