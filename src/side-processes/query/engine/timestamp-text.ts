// Writes the text of a result's timestamp.

const NANOS_PER_SECOND = 1_000_000_000n
const SECONDS_PER_DAY = 86_400
const DAYS_PER_400_YEARS = 146_097
/** From 1 March of the year 0. A year that begins in March ends with its leap day. */
const DAYS_BEFORE_1970 = 719_468

const padded = (value: number, digits = 2): string => String(Math.floor(value)).padStart(digits, '0')

/** Returns ISO 8601 in UTC. The fraction has 3 digits, or 6 or 9 if the value needs them. */
export function timestampText(unixNanos: bigint): string {
  const nanos = ((unixNanos % NANOS_PER_SECOND) + NANOS_PER_SECOND) % NANOS_PER_SECOND
  const unixSeconds = Number((unixNanos - nanos) / NANOS_PER_SECOND)
  const days = Math.floor(unixSeconds / SECONDS_PER_DAY)
  const seconds = unixSeconds - days * SECONDS_PER_DAY
  const time = `${padded(seconds / 3600)}:${padded((seconds / 60) % 60)}:${padded(seconds % 60)}`
  const fraction = padded(Number(nanos), 9)
  return `${dayText(days)}T${time}.${fraction.slice(0, fraction.endsWith('000000') ? 3 : fraction.endsWith('000') ? 6 : 9)}Z`
}

function dayText(unixDays: number): string {
  const { floor } = Math
  const cycle = floor((unixDays + DAYS_BEFORE_1970) / DAYS_PER_400_YEARS)
  const dayOfCycle = unixDays + DAYS_BEFORE_1970 - cycle * DAYS_PER_400_YEARS
  const leapDays = floor(dayOfCycle / 1460) - floor(dayOfCycle / 36_524) + floor(dayOfCycle / (DAYS_PER_400_YEARS - 1))
  const yearOfCycle = floor((dayOfCycle - leapDays) / 365)
  const dayOfYear = dayOfCycle - (365 * yearOfCycle + floor(yearOfCycle / 4) - floor(yearOfCycle / 100))
  // From March on, every five months have 153 days.
  const months = floor((5 * dayOfYear + 2) / 153)
  const day = dayOfYear - floor((153 * months + 2) / 5) + 1
  const year = 400 * cycle + yearOfCycle + (months < 10 ? 0 : 1)
  const yearText = year < 0 ? `-${padded(-year, 6)}` : year > 9999 ? `+${padded(year, 6)}` : padded(year, 4)
  return `${yearText}-${padded(((months + 2) % 12) + 1)}-${padded(day)}`
}
