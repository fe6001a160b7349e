// The times of cron patterns. The library is loaded at the first pattern, so a node without any pays nothing.

// oxlint-disable-next-line no-restricted-imports -- a producer's batch is checked synchronously, which rules out `import()`
import { createRequire } from 'node:module'
import type * as croner from 'croner'
import { messageOfError } from '../base/error-text.ts'
import { InvalidScheduleError } from './schedule-headers.ts'

const PATTERN_LENGTH_MAX = 256
const ZONE_LENGTH_MAX = 64
const CACHED_MAX = 1000
const OPTIONS = {
  mode: '5-or-6-parts',
  // BullMQ and Quartz accept a step after a single value, such as 0/5.
  sloppyRanges: true,
  // As in Vixie cron, a list of hours names times of day, which daylight saving neither skips nor repeats.
  fixedTimeRule: 'no-wildcard',
} as const

export class CronTimes {
  #library: typeof croner | undefined
  /** The last result of each pattern and zone, because many schedules share them. */
  readonly #results = new Map<string, { readonly afterMs: number; readonly nextMs: number }>()
  /** Canonical names by lower-case name. Only valid zones get here, which bounds it. */
  readonly #zones = new Map<string, string>()

  /** The pattern's first time after `afterMs`, or Infinity. Without a zone, it is in UTC. Throws InvalidScheduleError. */
  next(pattern: string, tz: string | undefined, afterMs: number): number {
    const timezone = tz === undefined ? undefined : this.#zoneNamed(tz)
    const key = `${timezone} ${pattern}`
    const known = this.#results.get(key)
    if (known !== undefined && known.afterMs <= afterMs && afterMs < known.nextMs) return known.nextMs
    const nextMs = this.#compute(pattern, timezone, afterMs)
    this.#results.set(key, { afterMs, nextMs })
    if (this.#results.size > CACHED_MAX) this.#results.delete(this.#results.keys().next().value!)
    return nextMs
  }

  #compute(pattern: string, timezone: string | undefined, afterMs: number): number {
    if (pattern.length > PATTERN_LENGTH_MAX) {
      throw new InvalidScheduleError(`a cron pattern may have at most ${PATTERN_LENGTH_MAX} characters`)
    }
    const invalid = (reason: string): Error =>
      new InvalidScheduleError(`${JSON.stringify(pattern)} is not a cron pattern: ${reason}`)
    // The library would take a text with a colon for a date.
    if (!/^(@[a-z]+|[^\s:]+(\s+[^\s:]+){4,5})$/i.test(pattern.trim())) {
      throw invalid(
        'write minute, hour, day, month and weekday, optionally after the second, such as "30 9 * * MON-FRI"',
      )
    }
    const { Cron } = (this.#library ??= createRequire(import.meta.url)('croner') as typeof croner)
    try {
      const cron = new Cron(pattern.trim(), {
        ...OPTIONS,
        ...(timezone === undefined ? { utcOffset: 0 } : { timezone }),
      })
      // oxlint-disable-next-line no-restricted-globals -- it converts a given time, and reads no clock
      return cron.nextRun(new Date(afterMs))?.getTime() ?? Infinity
    } catch (error) {
      throw invalid(messageOfError(error).replace(/^Cron\w*: /, ''))
    }
  }

  #zoneNamed(tz: string): string {
    const known = this.#zones.get(tz.toLowerCase())
    if (known !== undefined) return known
    try {
      const { timeZone } = new Intl.DateTimeFormat('en-US', { timeZone: tz }).resolvedOptions()
      this.#zones.set(tz.toLowerCase(), timeZone)
      return timeZone
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      const shown = JSON.stringify(tz.slice(0, ZONE_LENGTH_MAX))
      throw new InvalidScheduleError(`${shown} is not a time zone; use an IANA name, such as Europe/Berlin`)
    }
  }
}
