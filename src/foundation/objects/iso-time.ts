// Converts between the object stores' timestamp formats and milliseconds since the Unix epoch.

import { parsePointInTime } from '#foundation/base/text/point-in-time.ts'

/** The range of `Temporal.Instant`. */
const TIME_MS_MAX = 8.64e15

/** Formats a timestamp as `2013-05-24T00:00:00.000Z`. Clients choose some timestamps, so none is out of range. */
export function isoTimeOf(timeMs: number): string {
  const inRangeMs = Math.max(-TIME_MS_MAX, Math.min(Math.floor(timeMs), TIME_MS_MAX))
  return Temporal.Instant.fromEpochMilliseconds(inRangeMs).toString({ fractionalSecondDigits: 3 })
}

/** Formats a timestamp as `Fri, 24 May 2013 00:00:00 GMT`. */
// oxlint-disable-next-line no-restricted-globals -- reads no clock, and Temporal lacks this format
export const httpDateOf = (timeMs: number): string => new Date(timeMs).toUTCString()

/**
 * Parses an ISO timestamp or an HTTP date (`Tue, 27 Mar 2007 19:36:42 GMT`). Returns undefined if the text is invalid.
 */
export function parseS3Time(text: string | undefined): number | undefined {
  const parsed = parsePointInTime(text ?? '', { nowMs: undefined, offsetMs: () => 0 })
  return parsed.ok ? parsed.timeMs : undefined
}
