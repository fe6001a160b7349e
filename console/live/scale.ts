// Chooses the top of a chart's y-axis. One huge spike, such as an import, would flatten the curves for as long as it is on the chart,
// so spikes older than a minute may be clipped.

import type { ChartSeries } from './history.ts'

const LATEST_SECONDS = 60
/** Values up to this multiple of the typical value are never clipped. */
const USUAL_TIMES = 4

export interface Scale {
  readonly top: number
  /** The largest value if it exceeds `top`, otherwise undefined. */
  readonly peak: number | undefined
}

export function yAxisScale({ times, lines }: ChartSeries): Scale {
  const since = (times.at(-1) ?? 0) - LATEST_SECONDS
  const all: number[] = []
  let latest = 0
  for (const line of lines) {
    for (const [i, value] of line.entries()) {
      // Idle periods do not count towards the typical value.
      if (value === null || value <= 0) continue
      all.push(value)
      if ((times[i] ?? 0) >= since) latest = Math.max(latest, value)
    }
  }
  if (all.length === 0) return { top: 1, peak: undefined }
  all.sort((a, b) => a - b)
  const usual = all[Math.floor(all.length / 2)] ?? 0
  const most = all.at(-1) ?? 0
  const top = Math.max(latest, USUAL_TIMES * usual)
  return top < most ? { top, peak: most } : { top: most, peak: undefined }
}
