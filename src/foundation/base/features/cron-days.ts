// Normalizes a cron pattern in which one of day-of-month and day-of-week is restricted, and the other matches every day
// without being `*`, as in `0 9 1-31 * FRI`. The broker runs that daily, because either field may match. BullMQ runs it
// on Fridays. To get BullMQ's meaning, the library replaces the field with `*`, so that the brokers need only one way
// to read a pattern (decision 0167).
// The library is `chronik/queue`, and a scheduler is its definition of a repeating job.

const DAY = { index: -3, matchesAll: /^(1-31|(\*|1|1-31)\/1)$/ }
const WEEKDAY = { index: -1, matchesAll: /^(0-7|(\*|0|0-7)\/1)$/ }

export interface SentPattern {
  readonly pattern: string
  /** Why the library refuses the pattern. */
  readonly problem?: string
}

export function sentPatternOf(pattern: string, rewritesAll: boolean): SentPattern {
  const fields = pattern.trim().split(/\s+/)
  if (fields.length < 5 || [DAY, WEEKDAY].some(({ index }) => /^[*?]$/.test(fields.at(index)!))) return { pattern }
  const [open, other] = [DAY, WEEKDAY].filter(({ index, matchesAll }) => matchesAll.test(fields.at(index)!))
  if (open === undefined || other !== undefined) return { pattern }
  const rewritten = fields.with(open.index, '*').join(' ')
  const written = fields.at(open.index)!
  // Cron itself takes a field that begins with a star for unrestricted.
  if (rewritesAll || written.startsWith('*')) return { pattern: rewritten }
  const deciding = open === DAY ? 'weekday' : 'day'
  const advice = `write * instead to let the ${deciding} decide, or * for both to run daily`
  return { pattern, problem: `${written} would make "${pattern}" run daily, whatever its ${deciding}; ${advice}` }
}
