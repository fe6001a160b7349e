// Parses user-supplied dates and times for the CLI and the console, both of which know the user's clock and time zone.
// Ambiguous and nonexistent dates are rejected with the reason.

export interface UserClock {
  /** Undefined for input that is read long after it was written, such as a file. Relative times are then rejected. */
  readonly nowMs: number | undefined
  /** The UTC offset of the user's time zone at `atMs`, positive east of Greenwich. */
  offsetMs(atMs: number): number
}

/** Milliseconds since the Unix epoch, or an error message. */
export type TimeParseResult =
  | { readonly ok: true; readonly timeMs: number }
  | { readonly ok: false; readonly message: string }

const SECOND_MS = 1000
const MINUTE_MS = 60 * SECOND_MS
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS

class DateParseError extends Error {}

export function parsePointInTime(text: string, clock: UserClock): TimeParseResult {
  return asResult(() => {
    const timeMs =
      parseUnixTimestamp(text.trim()) ?? parseRelativeTime(text.trim(), clock) ?? parseCalendarDate(text, clock)
    if (timeMs !== undefined) return { ok: true, timeMs }
    return { ok: false, message: `${text} is not a date; ${dateFormatHint(clock)}` }
  })
}

/** Parses a duration such as `90m`, `1h 30m` or `2 days`, into milliseconds. */
export function parseDuration(text: string): TimeParseResult {
  if (!/^\d.*[a-z]$/i.test(text))
    return { ok: false, message: `${text} has no unit, or no number; write it like 30s, 90m or 2d` }
  return asResult(() => ({ ok: true, timeMs: durationMs(text, text.toLowerCase()) }))
}

function asResult(parse: () => TimeParseResult): TimeParseResult {
  try {
    return parse()
  } catch (error) {
    if (!(error instanceof DateParseError)) throw error
    return { ok: false, message: error.message }
  }
}

function dateFormatHint({ nowMs }: UserClock): string {
  const since = nowMs === undefined ? '' : ', yesterday, -1h'
  return `write it like 2026-01-31, 2026-01-31T12:00 or 2026-01-31T12:00:00Z${since}`
}

// Unix timestamps

/** Parses a Unix timestamp: 10 digits are seconds and 13 digits are milliseconds, both covering 2001 to 2286. */
function parseUnixTimestamp(text: string): number | undefined {
  if (text === '0') return 0
  const [, seconds, fraction = ''] = /^(\d{10})(?:\.(\d+))?$/.exec(text) ?? []
  if (seconds !== undefined) return Number(seconds) * SECOND_MS + thousandths(fraction)
  if (/^\d{13}$/.test(text)) return Number(text)
  if (!/^\d+$/.test(text) || text.length === 8) return undefined
  throw new DateParseError(`${text} is not a date, nor seconds (10 digits) or milliseconds (13 digits) since 1970`)
}

function thousandths(fraction: string): number {
  return Number(fraction.slice(0, 3).padEnd(3, '0'))
}

// Relative times

const UNITS: readonly (readonly [pattern: RegExp, ms: number])[] = [
  [/^(ms|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, SECOND_MS],
  [/^(m|mins?|minutes?)$/, MINUTE_MS],
  [/^(h|hrs?|hours?)$/, HOUR_MS],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|weeks?)$/, 7 * DAY_MS],
]

function parseRelativeTime(text: string, clock: UserClock): number | undefined {
  const { nowMs } = clock
  if (nowMs === undefined) return undefined
  const lower = text.toLowerCase()
  if (lower === 'now') return nowMs
  const [, word = '', time] = /^(today|yesterday|tomorrow)(?:[ T,]+(?:at )?(.+))?$/i.exec(text) ?? []
  const days = { yesterday: -1, today: 0, tomorrow: 1 }[word.toLowerCase()]
  if (days !== undefined) {
    const today = Math.floor((nowMs + clock.offsetMs(nowMs)) / DAY_MS)
    return atTime(text, (today + days) * DAY_MS, time, clock)
  }
  const [, before, after] = /^-\s*(\d.*)$|^(\d.*?|an? .*?)\s+ago$/.exec(lower) ?? []
  const length = before ?? after?.replace(/^an? /, '1 ')
  return length === undefined ? undefined : nowMs - durationMs(text, length)
}

function durationMs(text: string, length: string): number {
  let ms = 0
  const rest = length.replaceAll(/(\d+(?:\.\d+)?)\s*([a-z]+)\s*/g, (_, amount: string, name: string) => {
    const unit = UNITS.find(([pattern]) => pattern.test(name))
    if (unit === undefined) throw new DateParseError(`${text}: ${name} is not one of ms, s, m, h, d, w`)
    ms += Number(amount) * unit[1]
    return ''
  })
  if (rest !== '') throw new DateParseError(`${text} has no unit; write it like -90m, -1h or -2d`)
  return Math.round(ms)
}

// Dates

const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ')
const MONTH = `(${MONTHS.join('|')})[a-z]*\\.?`
/** Dates that begin with the year: `2026-12-20`, `2026-12`, `20261220`. */
const YEAR_FIRST = /^(\d{4})(?:([-/.])(\d{1,2})(?:\2(\d{1,2}))?|(\d\d)(\d\d))(?:[ T,]+(.+))?$/i
const YEAR_LAST = /^(\d{1,2})([-/.])(\d{1,2})\2(\d{4}|\d\d)(?:[ T,]+(.+))?$/i
/** Dates as in emails and logs: `Sun, 20 Dec 2026 08:00:00 +0100`, `20-Dec-2026`. */
const DAY_MONTH = new RegExp(`^(?:[a-z]+,? +)?(\\d{1,2})[ -]${MONTH}[ -](\\d{4})(?:[ T,:]+(.+))?$`, 'i')
/** Dates such as `December 20, 2026 8:00 PM`. */
const MONTH_DAY = new RegExp(`^(?:[a-z]+,? +)?${MONTH} +(\\d{1,2}),? +(\\d{4})(?:[ ,]+(.+))?$`, 'i')
/** As `date` prints it: `Sun Dec 20 08:00:00 UTC 2026`. */
const YEAR_AT_THE_END = new RegExp(`^([a-z]+ )?(${MONTH} +\\d{1,2}) +(\\d.*) (\\d{4})$`, 'i')

function parseCalendarDate(untrimmed: string, clock: UserClock): number | undefined {
  const text = untrimmed.trim().replace(YEAR_AT_THE_END, '$2 $5 $4')
  const first = YEAR_FIRST.exec(text)
  if (first !== null) {
    const [, year, , month, day = '1', compactMonth, compactDay, time] = first
    const date = [Number(year), Number(month ?? compactMonth), Number(compactDay ?? day)] as const
    return atTime(text, startOfDay(text, ...date), time, clock)
  }
  const last = YEAR_LAST.exec(text)
  if (last !== null) {
    const [, leading, , other, year = '', time] = last
    return atTime(text, resolveDayMonthOrder(text, Number(leading), Number(other), year), time, clock)
  }
  const dayFirst = DAY_MONTH.exec(text)
  const [, day, month, year, time] = dayFirst ?? swapped(MONTH_DAY.exec(text)) ?? []
  if (month === undefined) return undefined
  const number = MONTHS.indexOf(month.slice(0, 3).toLowerCase()) + 1
  return atTime(text, startOfDay(text, Number(year), number, Number(day)), time, clock)
}

function swapped(match: RegExpExecArray | null): (string | undefined)[] | undefined {
  return match === null ? undefined : [match[0], match[2], match[1], match[3], match[4]]
}

/** Parses a date that ends with the year as day-first or month-first, whichever is valid. Throws if it is ambiguous. */
function resolveDayMonthOrder(text: string, leading: number, other: number, year: string): number {
  if (year.length === 2) {
    throw new DateParseError(`${text}: write the year with four digits, and first, like 2026-01-31`)
  }
  if (leading === other || leading > 12) return startOfDay(text, Number(year), other, leading)
  if (other > 12) return startOfDay(text, Number(year), leading, other)
  const [dayFirst, monthFirst] = [dateText(year, other, leading), dateText(year, leading, other)]
  throw new DateParseError(`${text} is ambiguous; write ${dayFirst} or ${monthFirst}`)
}

function dateText(year: string, month: number, day: number): string {
  return [year, month, day].map((part) => String(part).padStart(2, '0')).join('-')
}

/** Returns midnight of the date in epoch milliseconds, as if local time were UTC. */
function startOfDay(text: string, year: number, month: number, day: number): number {
  if (month < 1 || month > 12) throw new DateParseError(`${text}: there is no month ${month}`)
  const startMs = startOfMonthMs(year, month)
  const length = (startOfMonthMs(year, month + 1) - startMs) / DAY_MS
  if (day < 1 || day > length) {
    throw new DateParseError(`${text}: ${dateText(String(year), month, 1).slice(0, -3)} has ${length} days`)
  }
  return startMs + (day - 1) * DAY_MS
}

// oxlint-disable-next-line no-restricted-globals -- reads no clock, and not all of the console's browsers have Temporal
const startOfMonthMs = (year: number, month: number): number => new Date(0).setUTCFullYear(year, month - 1)

// Times of day

const TIME =
  /^(\d{1,2})(?::?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)?)?(?: ?([ap])\.?m\.?)?(?: *(z|utc|gmt)?([+-]\d\d?(?::?\d\d)?)?)$/i

/**
 * Adds the optional time of day to `day`. The result is in the user's time zone unless `time` has its own UTC offset.
 */
function atTime(text: string, day: number, time: string | undefined, clock: UserClock): number {
  if (time === undefined) return fromLocal(day, clock)
  const match = TIME.exec(time.trim())
  if (match === null) {
    throw new DateParseError(`${text}: ${time} is not a time; write it like 12:00, 12:00:00Z or 12:00+01:00`)
  }
  const [, hours, minutes = '0', seconds = '0', fraction = '', half, utc, offset] = match
  const hour = half === undefined ? Number(hours) : (Number(hours) % 12) + (/p/i.test(half) ? 12 : 0)
  const sinceMidnight =
    hour * HOUR_MS + Number(minutes) * MINUTE_MS + Number(seconds) * SECOND_MS + thousandths(fraction)
  const isTime = Number(minutes) < 60 && Number(seconds) < 60 && sinceMidnight <= DAY_MS
  if (!isTime || (half !== undefined && (Number(hours) > 12 || Number(hours) === 0))) {
    throw new DateParseError(`${text}: there is no such time of day`)
  }
  if (utc === undefined && offset === undefined) return fromLocal(day + sinceMidnight, clock)
  return day + sinceMidnight - offsetOf(offset ?? '+0')
}

/** Formats a UTC offset as `+01:00`. SQL reads it only if no space separates it from the time. */
export function utcOffsetText(offsetMs: number): string {
  const minutes = Math.abs(Math.round(offsetMs / MINUTE_MS))
  const parts = [Math.floor(minutes / 60), minutes % 60].map((part) => String(part).padStart(2, '0'))
  return `${offsetMs < 0 ? '-' : '+'}${parts.join(':')}`
}

/** Parses a UTC offset such as `+01:00`, `-0330` or `+1` into milliseconds. */
function offsetOf(text: string): number {
  const digits = text.slice(1).replace(':', '')
  const hours = digits.length > 2 ? digits.slice(0, -2) : digits
  const minutes = digits.length > 2 ? digits.slice(-2) : '0'
  return (text.startsWith('-') ? -1 : 1) * (Number(hours) * HOUR_MS + Number(minutes) * MINUTE_MS)
}

/**
 * Converts local time to UTC like `Date`: a time skipped by daylight saving moves forward, and a repeated time means
 * its first occurrence.
 */
function fromLocal(localMs: number, clock: UserClock): number {
  const before = clock.offsetMs(localMs - DAY_MS)
  const after = clock.offsetMs(localMs + DAY_MS)
  const isOfAfter = clock.offsetMs(localMs - before) !== before
  return localMs - (isOfAfter && clock.offsetMs(localMs - after) === after ? after : before)
}
