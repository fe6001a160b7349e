// When a scrub pass starts, and how fast it reads. A pass is paced to take a quarter of the interval, and the next one
// starts three quarters after it. So no byte waits longer than the interval, wherever in the two passes it is read.

import type { ScrubPass, ScrubState } from './scrub-state.ts'

export interface ScrubSettings {
  /** Undefined if only requested passes run. */
  readonly intervalMs: number | undefined
  readonly bytesPerSecondMax: number
}

const PASS_SHARE = 1 / 4
/** A slower pass would save the disk nothing worth having. */
const BYTES_PER_SECOND_MIN = 1024 * 1024
/** A directory that was never scrubbed waits this long, so that a rolling upgrade is usually over. */
const FIRST_PASS_DELAY_MS_MAX = 3_600_000
const TICK_MS_MAX = 60_000
const TICKS_PER_INTERVAL_MIN = 100

export function isPassDue({ last, sinceMs }: ScrubState, { intervalMs }: ScrubSettings, nowMs: number): boolean {
  if (intervalMs === undefined) return false
  const elapsedMs = nowMs - (last?.startedMs ?? sinceMs)
  const delayMs =
    last === null ? Math.min(intervalMs * PASS_SHARE, FIRST_PASS_DELAY_MS_MAX) : intervalMs * (1 - PASS_SHARE)
  // If the wall clock was set back, the time since the last pass is unknown.
  return elapsedMs >= delayMs || elapsedMs < -TICK_MS_MAX
}

/** The rate at which the pass ends on time. It rises after downtime, up to the maximum. */
export function passBytesPerSecond(
  { isRequested, startedMs }: ScrubPass,
  { intervalMs, bytesPerSecondMax }: ScrubSettings,
  { nowMs, bytesLeft }: { readonly nowMs: number; readonly bytesLeft: number },
): number {
  if (isRequested || intervalMs === undefined) return bytesPerSecondMax
  const leftMs = intervalMs * PASS_SHARE - Math.abs(nowMs - startedMs)
  if (leftMs <= 0) return bytesPerSecondMax
  return Math.min(bytesPerSecondMax, Math.max(BYTES_PER_SECOND_MIN, (1000 * bytesLeft) / leftMs))
}

/** The delay after startup, and the interval at which the schedule is checked and the progress is saved. */
export const scrubTickMs = ({ intervalMs = Infinity }: ScrubSettings): number =>
  Math.min(TICK_MS_MAX, intervalMs / TICKS_PER_INTERVAL_MIN)
