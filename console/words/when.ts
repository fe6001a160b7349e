// Times that a person types, by the clock of the browser.

import { parsePointInTime, type PointInTime } from '../../src/base/point-in-time.ts'
import { moment } from './format.ts'

export function readTime(text: string): PointInTime {
  return parsePointInTime(text, { nowMs: Date.now(), offsetMs: (atMs) => -new Date(atMs).getTimezoneOffset() * 60_000 })
}

/** How `text` is understood, or why it is not. */
export function understood(text: string): string {
  const found = readTime(text)
  return found.ok ? `from ${moment(found.timeMs).replace(/\.000$/, '')}` : found.message
}
