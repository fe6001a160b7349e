// The topic configs that limit how many records a share group may hold locked at once, and how many it may receive in a
// period. Brokers and clients share their names, bounds and syntax (docs/guides/job-controls.md).

export const CONCURRENCY_LIMIT_CONFIG = 'chronik.share.concurrency.limit'
export const RATE_LIMIT_CONFIG = 'chronik.share.rate.limit'

export const RATE_JOBS_MAX = 2 ** 31 - 1
export const RATE_DURATION_MS_MAX = 30 * 24 * 60 * 60 * 1000

/** At most `max` deliveries in any `durationMs`. */
export interface RateLimit {
  readonly max: number
  readonly durationMs: number
}

const UNITS_MS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }

export const isLimitConfig = (name: string): boolean => name === CONCURRENCY_LIMIT_CONFIG || name === RATE_LIMIT_CONFIG

export function isValidRateLimit({ max, durationMs }: RateLimit): boolean {
  return max >= 1 && max <= RATE_JOBS_MAX && durationMs >= 1 && durationMs <= RATE_DURATION_MS_MAX
}

/** Returns undefined unless the text is a valid limit, such as `50/1s`. */
export function parseRateLimit(text: string): RateLimit | undefined {
  const [, max, count, unit] = /^(\d{1,10})\/(\d{0,10})(ms|s|m|h|d)$/.exec(text.trim()) ?? []
  if (unit === undefined) return undefined
  const limit = { max: Number(max), durationMs: Number(count || 1) * UNITS_MS[unit as keyof typeof UNITS_MS] }
  return isValidRateLimit(limit) ? limit : undefined
}

export const formatRateLimit = ({ max, durationMs }: RateLimit): string => `${max}/${durationMs}ms`
