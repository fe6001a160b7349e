// Judges how a cluster comes to rest after a fault, from a series of observations.

import { BACK_OFF } from '#log/health/incidents.ts'

export interface Observation {
  /** Since the end of the fault. */
  readonly atMs: number
  /** What was wrong or had changed: an election, a replica out of sync, a node that is down or sick. Empty if nothing. */
  readonly unrest: readonly string[]
  /** The nodes that were demoted only until their back-off ends, with their causes. */
  readonly backingOff: readonly string[]
}

export interface Rest {
  /** When the last unrest was seen, apart from the return of leaderships after a back-off. */
  readonly quietMs: number
  /** When a back-off was last seen, and what the status first said about it. */
  readonly backOff?: { readonly untilMs: number; readonly text: string }
  readonly problems: readonly string[]
}

export const QUIET_MS_MAX = 60_000
/** Twice `leader.imbalance.check.interval.seconds`, so that a pending return of leaderships shows. */
const CALM_MS = 20_000

/** Whether the observations end with a calm in which no node backs off. */
export function hasComeToRest(observations: readonly Observation[]): boolean {
  const last = observations.findLast(({ unrest, backingOff }) => unrest.length + backingOff.length > 0)
  return (observations.at(-1)?.atMs ?? 0) - (last?.atMs ?? 0) >= CALM_MS
}

/**
 * The cluster must be quiet after a minute. A back-off that began in that minute may last as long as the manual says. Leaderships then
 * return to its node, for which the cluster gets another minute.
 */
export function judgeRest(observations: readonly Observation[]): Rest {
  const problems: string[] = []
  const start = observations.findIndex(({ backingOff }) => backingOff.length > 0)
  const first = observations[start]
  const untilMs = observations.findLast(({ backingOff }) => backingOff.length > 0)?.atMs ?? Infinity
  const text = first?.backingOff.join(', ') ?? ''
  const isReturn = (atMs: number): boolean => atMs >= untilMs && atMs <= untilMs + QUIET_MS_MAX
  const disturbed = observations.filter(({ atMs, unrest }) => unrest.length > 0 && !isReturn(atMs))
  const late = disturbed.find(({ atMs }) => atMs > QUIET_MS_MAX)
  if (late !== undefined) problems.push(`${seconds(late.atMs)} after the fault: ${late.unrest.join(', ')}`)
  if (!hasComeToRest(observations)) problems.push('the cluster had not come to rest at the last observation')
  const quietMs = disturbed.at(-1)?.atMs ?? 0
  if (first === undefined) return { quietMs, problems }
  if (first.atMs > QUIET_MS_MAX) problems.push(`a back-off began ${seconds(first.atMs)} after the fault: ${text}`)
  // A back-off begins when the node's symptom has ended.
  if (untilMs > QUIET_MS_MAX + BACK_OFF.maxMs) problems.push(`a back-off lasted ${seconds(untilMs)}: ${text}`)
  return { quietMs, backOff: { untilMs, text }, problems }
}

export const seconds = (ms: number): string => `${Math.round(ms / 1000)} s`

export function describeRest({ quietMs, backOff }: Rest): string {
  const quiet = `quiet after ${seconds(quietMs)}`
  if (backOff === undefined) return quiet
  return `${quiet}, except for the documented back-off until ${seconds(backOff.untilMs)} (${backOff.text})`
}
