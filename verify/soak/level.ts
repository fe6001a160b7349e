// Judges whether a process's use of a resource has levelled off.

export interface Level {
  readonly middle: number
  readonly late: number
  readonly limit: number
  readonly isLevel: boolean
}

const GROWTH_MAX = 0.1

/**
 * Compares the last third of evenly spaced samples with the middle third. The first third fills the caches. Each third counts with its
 * lower quartile, which a leak raises, and a fault or a pending garbage collection does not. It may grow by a tenth plus `slack`.
 */
export function judgeLevel(samples: readonly number[], slack: number): Level {
  const third = Math.floor(samples.length / 3)
  if (third === 0) throw new Error(`${samples.length} samples are too few to compare`)
  const lowerQuartile = (part: readonly number[]): number => part.toSorted((a, b) => a - b)[Math.floor(third / 4)]!
  const middle = lowerQuartile(samples.slice(-2 * third, -third))
  const late = lowerQuartile(samples.slice(-third))
  const limit = middle * (1 + GROWTH_MAX) + slack
  return { middle, late, limit, isLevel: late <= limit }
}
