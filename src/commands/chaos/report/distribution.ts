// Summary statistics and histogram bins for measured durations.

export interface Distribution {
  readonly count: number
  readonly min: number
  readonly median: number
  readonly p90: number
  readonly max: number
}

export function distributionOf(values: readonly number[]): Distribution | undefined {
  const sorted = values.toSorted((a, b) => a - b)
  const at = (share: number): number => sorted[Math.ceil(sorted.length * share) - 1] ?? 0
  const [min] = sorted
  if (min === undefined) return undefined
  return { count: sorted.length, min, median: at(0.5), p90: at(0.9), max: at(1) }
}

/** Counts the values in each of `count` equal bins from 0 to `to`. Larger values go into the last bin. */
export function histogramCounts(values: readonly number[], count: number, to: number): number[] {
  const bins = Array.from({ length: count }, () => 0)
  for (const value of values) {
    const i = to > 0 ? Math.min(count - 1, Math.floor((value / to) * count)) : 0
    bins[i] = (bins[i] ?? 0) + 1
  }
  return bins
}

const levels = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█']

/** Draws one character per value. Zero is a space, so that gaps are visible. */
export function sparkline(values: readonly number[]): string {
  const top = Math.max(...values)
  return values.map((value) => (value <= 0 ? ' ' : (levels[Math.ceil((value / top) * 8) - 1] ?? ' '))).join('')
}

/** Rounds `value` up to the next of 1, 2, 5, 10, 20, 50, … */
export function niceCeiling(value: number): number {
  if (value <= 0) return 1
  const power = 10 ** Math.floor(Math.log10(value))
  return [1, 2, 5].map((step) => step * power).find((step) => step >= value) ?? 10 * power
}
