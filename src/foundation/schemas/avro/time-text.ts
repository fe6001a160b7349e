// Dates and times as ISO 8601 text, exact to the nanosecond, for the years 1 to 9999 of the Gregorian calendar.
// `digits` is the number of decimal places of a value's unit: 3 for milliseconds.

const DAY_SECONDS = 86_400n
/** The starts of the years 1 and 10000. */
const FIRST_NS = -62_135_596_800_000_000_000n
const END_NS = 253_402_300_800_000_000_000n
/** The length of the unit, by its `digits`. */
const UNIT_NS = Array.from({ length: 10 }, (_, digits) => 10n ** BigInt(9 - digits))

/** Stricter than Temporal, which would read a leap second as the second before it. */
const TIMESTAMP =
  /^((?!0000)\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::[0-5]\d(?:\.\d{1,9})?)?)(?:(?<=\.\d{9})0+)?(Z|[+-]\d\d:\d\d)?$/

export function printIsoTimestamp(value: bigint, digits: number, isUtc: boolean): string | undefined {
  const timeNs = value * UNIT_NS[digits]!
  if (timeNs < FIRST_NS || timeNs >= END_NS) return undefined
  const text = new Temporal.Instant(timeNs).toString({ fractionalSecondDigits: digits as 0 | 3 | 6 | 9 })
  return isUtc ? text : text.slice(0, -1)
}

/**
 * Returns undefined if the text is malformed or more precise than the unit. A UTC timestamp requires a zone, and a local
 * timestamp must not have one.
 */
export function parseIsoTimestamp(text: string, digits: number, isUtc: boolean): bigint | undefined {
  const [, local, zone] = TIMESTAMP.exec(text) ?? []
  if (local === undefined || isUtc !== (zone !== undefined)) return undefined
  const unitNs = UNIT_NS[digits]!
  try {
    const timeNs = Temporal.Instant.from(local + (zone ?? 'Z')).epochNanoseconds
    return timeNs % unitNs === 0n ? timeNs / unitNs : undefined
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}

export const printIsoDate = (days: bigint): string | undefined =>
  printIsoTimestamp(days * DAY_SECONDS, 0, true)?.slice(0, 'YYYY-MM-DD'.length)

export function parseIsoDate(text: string): bigint | undefined {
  const seconds = parseIsoTimestamp(`${text}T00:00`, 0, false)
  return seconds === undefined ? undefined : seconds / DAY_SECONDS
}

const FIRST_DAY = '1970-01-01T'

export function printIsoTime(value: bigint, digits: number): string | undefined {
  const text = printIsoTimestamp(value, digits, false)
  return text?.startsWith(FIRST_DAY) === true ? text.slice(FIRST_DAY.length) : undefined
}

export const parseIsoTime = (text: string, digits: number): bigint | undefined =>
  parseIsoTimestamp(FIRST_DAY + text, digits, false)
