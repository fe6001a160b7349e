// Decides from the measurements of all nodes whether one node is unhealthy, and whether it may be demoted (law R8 in
// docs/laws.md). Everything here is pure. A node is compared with its peers, because demoting it helps only if another
// node is better off.

import type { NodeId } from '#foundation/base/brand.ts'
import type { HealthCause } from './verdict.ts'

/**
 * A node's measurements in milliseconds, except for `flapping`, which counts incidents. One that it has not measured is
 * absent.
 */
export type HealthSignals = Readonly<Partial<Record<HealthCause, number>>>

export interface SignalLimit {
  /** Below this, a node is healthy whatever its peers measure. */
  readonly floor: number
  /** From this on, the cause is reported even if the peers have it too. */
  readonly severe: number
  /** An outlier measures at least this many times as much as its typical peer. */
  readonly factor: number
}

export type SignalLimits = Readonly<Record<HealthCause, SignalLimit>>

export const BACKLOG_FLOOR_MS = 200
export const SEVERE_DISK_MS = 2_000
/** A node is stale once it has lacked a committed metadata change for this long. */
export const STALE_MS = 10_000

export const signalLimits = (linkLatencyMs: number): SignalLimits => ({
  'disk-writes': { floor: 250, severe: SEVERE_DISK_MS, factor: 5 },
  'disk-reads': { floor: 500, severe: SEVERE_DISK_MS, factor: 5 },
  'metadata-lag': { floor: STALE_MS / 2, severe: STALE_MS, factor: 5 },
  pauses: { floor: 20, severe: 500, factor: 5 },
  'link-latency': { floor: linkLatencyMs, severe: Infinity, factor: 5 },
  'link-backlog': { floor: BACKLOG_FLOOR_MS, severe: Infinity, factor: 5 },
  flapping: { floor: 2, severe: Infinity, factor: 2 },
})

export interface Symptom {
  readonly cause: HealthCause
  readonly value: number
  /** The typical value of the peers, or undefined if none has measured one. */
  readonly typical: number | undefined
  readonly isSevere: boolean
  readonly isOutlier: boolean
}

/** The value that at least half of the values reach. Undefined if there are none. */
export const upperMedian = (values: readonly number[]): number | undefined =>
  values.toSorted((a, b) => a - b)[values.length >> 1]

/** The value that more than half of the values reach. Undefined if there are none. */
export const lowerMedian = (values: readonly number[]): number | undefined =>
  values.toSorted((a, b) => a - b)[(values.length - 1) >> 1]

/** The largest minority of this many nodes. */
export const minorityOf = (nodes: number): number => (nodes - 1) >> 1

/** The signals in which the node stands out from its peers, or that are severe. */
export function symptomsOf(own: HealthSignals, peers: readonly HealthSignals[], limits: SignalLimits): Symptom[] {
  const symptoms: Symptom[] = []
  for (const [cause, { floor, severe, factor }] of Object.entries(limits) as [HealthCause, SignalLimit][]) {
    const value = own[cause]
    if (value === undefined || value < floor) continue
    const typical = upperMedian(peers.flatMap((peer) => peer[cause] ?? []))
    const isSevere = value >= severe
    // Idle peers prove nothing about a slow disk: under the same load, theirs might be as slow.
    const isOutlier = typical === undefined ? isSevere : value >= factor * typical
    if (isSevere || isOutlier) symptoms.push({ cause, value, typical, isSevere, isOutlier })
  }
  // Everything is slow in a process that gets no CPU, so name only the root cause.
  if (!symptoms.some(({ cause }) => cause === 'pauses')) return symptoms
  return symptoms.filter(({ cause, isSevere }) => isSevere || cause === 'pauses' || cause === 'flapping')
}

/**
 * Whether the newest samples of most peers are as bad as the node's signal. When a fault strikes all nodes at once, one
 * that had a few slow samples before shows it seconds ahead of the others.
 */
export function isSpreading(
  cause: HealthCause,
  own: HealthSignals,
  peers: readonly { readonly current?: HealthSignals | undefined }[],
): boolean {
  return (lowerMedian(peers.map(({ current }) => current?.[cause] ?? 0)) ?? 0) >= (own[cause] ?? Infinity)
}

/**
 * How urgently a node asks to be demoted. The numbers are sent to other nodes. A `RECOVERED` node has no symptom any
 * more, and only waits before it leads again.
 */
export const Urgency = { NONE: 0, RECOVERED: 1, FLAPPING: 2, SLOW: 3, FAILED: 4 } as const

export function urgencyOf({ cause, isSevere, isOutlier }: Symptom): number {
  if (!isOutlier) return Urgency.NONE
  if (cause === 'flapping') return Urgency.FLAPPING
  return isSevere ? Urgency.FAILED : Urgency.SLOW
}

export interface DemotionRequest {
  readonly nodeId: NodeId
  readonly urgency: number
  readonly isDemoted: boolean
}

/**
 * Whether the node is among the minority that may be demoted. The most urgent requests win, and then the lowest node
 * ids. If the minority is full, the node waits until the one that it displaces is no longer demoted.
 */
export function mayBeDemoted(own: DemotionRequest, peers: readonly DemotionRequest[], nodes: number): boolean {
  if (own.urgency === Urgency.NONE) return false
  const places = minorityOf(nodes)
  const ahead = peers.filter(({ urgency, nodeId }) =>
    urgency === own.urgency ? nodeId < own.nodeId : urgency > own.urgency,
  )
  if (ahead.length >= places) return false
  return own.isDemoted || peers.filter(({ isDemoted }) => isDemoted).length < places
}
