// Recognizes a query's result as a time series, and turns it into the lines of a chart.

import type { SqlTable } from '../../api/types.ts'

/** The console has this many colours for lines. */
const LINES_MAX = 7

export interface ResultLine {
  readonly name: string
  /** The exact value at each time: null for NULL, and undefined if the line has no row there. */
  readonly cells: readonly (string | null | undefined)[]
}

export interface ResultSeries {
  /** Ascending, in seconds since the epoch. */
  readonly times: readonly number[]
  readonly lines: readonly ResultLine[]
}

/**
 * A time series has one column of timestamps or dates, and at least one of numbers. The values of all other columns name the lines.
 * Returns undefined for any other result, and for one whose chart would have to leave out a row.
 */
export function timeSeriesOf({ columns, rows }: SqlTable): ResultSeries | undefined {
  const withRole = (role: Role): number[] => columns.flatMap((column, i) => (roleOf(column) === role ? [i] : []))
  const [time, ...otherTimes] = withRole('time')
  const [values, labels] = [withRole('value'), withRole('label')]
  if (time === undefined || otherTimes.length > 0 || values.length === 0) return undefined
  const groups = new Map<string, Map<number, SqlTable['rows'][number]>>()
  for (const row of rows) {
    const seconds = secondsOf(row[time] ?? '')
    const label = labels.map((i) => row[i] ?? 'NULL').join(', ')
    const group = groups.get(label) ?? new Map<number, typeof row>()
    groups.set(label, group)
    if (Number.isNaN(seconds) || group.has(seconds) || groups.size * values.length > LINES_MAX) return undefined
    group.set(seconds, row)
  }
  const times = [...new Set([...groups.values()].flatMap((group) => [...group.keys()]))].sort((a, b) => a - b)
  // If each row is a line of its own, as with `SELECT *`, there is nothing to connect.
  if (groups.size === rows.length) return undefined
  const lines = [...groups].flatMap(([label, group]) =>
    values.map((i) => ({
      name: [label, label === '' || values.length > 1 ? columns[i]?.name : ''].filter(Boolean).join(': '),
      cells: times.map((seconds) => group.get(seconds)?.[i]),
    })),
  )
  return { times, lines }
}

type Role = 'time' | 'value' | 'label'

function roleOf({ name, type, kind }: SqlTable['columns'][number]): Role {
  if (kind === 'timestamp' || type === 'DATE') return 'time'
  return kind === 'number' && !/^(_kafka_)?(partition|offset)$/.test(name) ? 'value' : 'label'
}

/** Returns NaN for anything but an ISO 8601 date or time in the years 0 to 9999. */
function secondsOf(cell: string): number {
  return /^\d{4}-\d\d-\d\d(T.*Z)?$/.test(cell) ? Date.parse(cell) / 1000 : Number.NaN
}
