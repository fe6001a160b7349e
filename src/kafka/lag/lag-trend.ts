// Decides whether a partition's lag keeps growing. It is given the lag only just after the group has advanced, so the
// rise between two commits does not count. Under a steady producer, the lag of a slow group rises in every step. Under
// a batch producer it falls most of the time, and only its peaks rise. One burst does neither for long.

import type { TrendState } from './tracker-state.ts'

const STEP_MS = 14_000
const RISES_MIN = 3
/** The lag has grown if the group has left this fraction of the new records unread. */
const UNREAD_FRACTION_MIN = 0.03
/** Two higher peaks show a trend. One does if the peaks are this far apart, because the next may be a day away. */
const PEAKS = { min: 2, farApartMs: 3_000_000, heldMsMin: 120_000 }

export function newTrend(nowMs: number, lag: number, end: number): TrendState {
  return {
    atMs: nowMs,
    lag,
    end,
    rises: 0,
    peakAtMs: nowMs,
    peakLag: lag,
    peakEnd: end,
    valleyLag: lag,
    higherPeaks: 0,
    untilMs: 0,
    floorLag: 0,
  }
}

export const isGrowing = ({ rises, higherPeaks }: TrendState): boolean => rises >= RISES_MIN || higherPeaks >= PEAKS.min

export const hasFallen = ({ valleyLag, peakLag }: TrendState): boolean => valleyLag < peakLag

/** Deleted records shorten the lag, but are no progress. So the earlier lags lose them too. */
export function discountDeleted(trend: TrendState, logStart: number): void {
  const deleted = Math.min(trend.lag, logStart - (trend.end - trend.lag))
  if (deleted <= 0) return
  for (const lag of ['lag', 'peakLag', 'valleyLag', 'floorLag'] as const) trend[lag] = Math.max(0, trend[lag] - deleted)
}

export function addToTrend(trend: TrendState, nowMs: number, lag: number, end: number): void {
  if (nowMs - trend.atMs < STEP_MS) return
  const produced = end - trend.end
  if (produced > 0 && lag - trend.lag > produced * UNREAD_FRACTION_MIN) trend.rises++
  // A long rise survives one step without growth, which the timing of a commit can cause.
  else trend.rises = trend.rises > RISES_MIN && produced > 0 ? RISES_MIN : 0
  notePeak(trend, nowMs, lag, end)
  trend.atMs = nowMs
  trend.lag = lag
  trend.end = end
}

function notePeak(trend: TrendState, nowMs: number, lag: number, end: number): void {
  const { peakLag, valleyLag } = trend
  const isHigher = lag - peakLag > Math.max(2, (end - trend.peakEnd) * UNREAD_FRACTION_MIN)
  // A group that has all but emptied its backlog starts afresh. So does one whose last large rise ended lower.
  const hasEmptied = valleyLag < 0.05 * peakLag
  const lowerLag = trend.higherPeaks >= PEAKS.min ? 0.9 * peakLag : peakLag
  const wasLower = lag < trend.lag && trend.lag < lowerLag && trend.lag - valleyLag > 0.05 * peakLag
  const isOver = trend.higherPeaks > 0 && (nowMs > trend.untilMs || lag < 0.9 * trend.floorLag)
  // The peak stays, because the next one must be compared with a real peak, and not with a point of the fall.
  if (isOver) trend.higherPeaks = 0
  if (hasEmptied || wasLower) trend.higherPeaks = 0
  else if (hasFallen(trend) && isHigher) {
    const apartMs = nowMs - trend.peakAtMs
    // A ripple on top of a batch must not shorten what the batches have established.
    if (trend.higherPeaks === 0 || nowMs + 2 * apartMs >= trend.untilMs) {
      trend.untilMs = nowMs + Math.max(PEAKS.heldMsMin, 2 * apartMs)
      trend.floorLag = valleyLag
    }
    // One burst after a long calm is far from the last peak too, but finds the records of that peak read.
    const isUnfinished = end - lag < trend.peakEnd
    trend.higherPeaks += apartMs >= PEAKS.farApartMs && isUnfinished ? PEAKS.min : 1
  } else if (hasFallen(trend) || lag < peakLag) {
    trend.valleyLag = Math.min(valleyLag, lag)
    return
  }
  trend.peakAtMs = nowMs
  trend.peakLag = trend.valleyLag = lag
  trend.peakEnd = end
}
