// What should happen in a phase. A phase that went otherwise fails the run, so these hold on a busy machine too; how fast things
// went is for the figures.

import type { PhaseFigures } from './phases.ts'
import { count, lasting } from './report/words.ts'

export interface Expectation {
  /** With its full stop. */
  readonly text: string
  /** What happened instead, with its full stop; undefined: as expected. */
  readonly judge: (figures: PhaseFigures) => string | undefined
}

/** Writes may wait so long for a new leader, on whatever machine. */
const PAUSE_MS_MAX = 15_000

export const everythingAcknowledged: Expectation = { text: 'Every record is acknowledged.', judge: allAcknowledged }

export const goesOn: Expectation = {
  text: `A majority is up: every record is acknowledged, and writes stall for at most ${PAUSE_MS_MAX / 1000} s.`,
  judge: (figures) => {
    if (figures.unavailableMs > PAUSE_MS_MAX) {
      return `Nothing was acknowledged for ${lasting(figures.unavailableMs)}.`
    }
    return allAcknowledged(figures)
  },
}

export const nothingAcknowledged: Expectation = {
  text: 'No majority is up: nothing is acknowledged.',
  judge: ({ acknowledgedMeanwhile: wrongly }) =>
    wrongly === 0
      ? undefined
      : `${count(wrongly, 'record')} ${wrongly === 1 ? 'was' : 'were'} acknowledged without a majority.`,
}

export const mayWait: Expectation = {
  text: 'Writes may stall, but no acknowledged record is lost.',
  judge: () => undefined,
}

function allAcknowledged({ attempted, acknowledged }: PhaseFigures): string | undefined {
  const missing = attempted - acknowledged
  if (missing === 0) return undefined
  return `${count(missing, 'record')} of ${count(attempted, 'record')} ${missing === 1 ? 'was' : 'were'} not acknowledged.`
}
