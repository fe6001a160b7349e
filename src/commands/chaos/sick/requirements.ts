// Decides whether a cluster coped with one sickness: a gray failure of one node, such as a hung disk. The node must be
// demoted with the right cause, and clients must still be served promptly. A flapping node freezes repeatedly. The
// backlog is the oldest records of each partition.

import { DUTY_CYCLES, SICKNESS_CAUSES } from '#foundation/env/sickness.ts'
import type { SicknessResult } from '../report-data.ts'
import { formatCountWithNoun, formatPreciseDuration, joinWithAnd } from '../report/words.ts'

/** How long a new client, or a read of the backlog, may take. */
export const CLIENT_MS_MAX = 10_000

export interface LatencyWindow {
  /** The produce latency. A record without an acknowledgement counts with its age. */
  readonly p99Ms: number
  /** The machine's own delay in the same window (`machine-noise.ts`). */
  readonly machineP99Ms: number
}

/**
 * Twice the healthy p99. If the machine itself was slower than in the healthy window, the difference is added to the
 * healthy p99.
 */
export function p99LimitMs(healthy: LatencyWindow, sick: LatencyWindow): number {
  return 2 * (healthy.p99Ms + Math.max(0, sick.machineP99Ms - healthy.machineP99Ms))
}

/** Returns one sentence for each requirement that the result does not meet. */
export function unmetRequirements(result: SicknessResult): string[] {
  const { sickness, node, causes, readyStatus, leaders, p99Ms, limitMs, healthyP99Ms } = result
  const expected = SICKNESS_CAUSES[sickness]
  const named = causes.length === 0 ? 'no cause' : joinWithAnd(causes)
  const limit = formatPreciseDuration(CLIENT_MS_MAX)
  const requirements: readonly (readonly [isMet: boolean, otherwise: string])[] = [
    [result.isDemoted, 'the status did not show the node as demoted'],
    [causes.includes(expected), `the status named ${named}, not ${expected}`],
    // Between its freezes, a flapping node has no symptom. It leads nothing, but serves clients.
    [
      readyStatus === 503 || (sickness === 'flapping' && readyStatus === 200),
      `the node's /readyz ${readyStatus === null ? 'did not respond' : `was ${readyStatus}`}`,
    ],
    [leaders === 0, `the node still led ${formatCountWithNoun(leaders, 'partition')}`],
    [result.newClientMs !== null, `a new client was not served within ${limit}`],
    [result.backlogMs !== null, `the backlog could not be read within ${limit}`],
    [
      p99Ms <= limitMs,
      `p99 was ${formatPreciseDuration(p99Ms)}, above the limit of ${formatPreciseDuration(limitMs)} ` +
        `(${formatPreciseDuration(healthyP99Ms)} when healthy)`,
    ],
  ]
  return requirements.flatMap(([isMet, otherwise]) => (isMet ? [] : `With ${sickness} on node ${node}, ${otherwise}.`))
}

/**
 * Returns a caveat for the verdict if a busy machine raised a latency limit so far that even a sick leader could have
 * met it. The threshold is one pause of `slow-cpu`, the mildest sickness.
 */
export function describeNoise(results: readonly SicknessResult[]): string[] {
  const blurred = results.filter(({ limitMs }) => limitMs >= DUTY_CYCLES['slow-cpu'].pausedMs)
  if (blurred.length === 0) return []
  const names = joinWithAnd([...new Set(blurred.map(({ sickness }) => sickness))])
  return [`The machine was too busy for a strict latency check of ${names}: repeat the run on an idle one.`]
}
