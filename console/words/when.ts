// Parses times that the user types, in the browser's time zone.

import { parsePointInTime, type PointInTime } from '../../src/base/point-in-time.ts'
import { formatDateTime } from './format.ts'

export function readTime(text: string): PointInTime {
  return parsePointInTime(text, { nowMs: Date.now(), offsetMs: (atMs) => -new Date(atMs).getTimezoneOffset() * 60_000 })
}

/** Describes the time that `text` was parsed as, or why it could not be parsed. */
export function describeParsedTime(text: string): string {
  const found = readTime(text)
  return found.ok ? `from ${formatDateTime(found.timeMs).replace(/\.000$/, '')}` : found.message
}
