// Decides in each heartbeat interval whether a peer gets a heartbeat, and counts the intervals that it leaves
// unanswered. A watched peer is always expected to send. A quiet one (`../partners.ts`) is expected only to reply: this
// node probes it with one urgent heartbeat, which a session cannot lose, and then counts as for a watched peer.

import type { Clock } from '#foundation/env/env.ts'
import type { LivenessOptions, QuietPolicy } from './liveness-options.ts'
import type { LocalHeartbeatState, PeerHeartbeatState } from './peer.ts'

/**
 * With more peers than this, an idle peer gets a heartbeat only every second interval, because the cost of heartbeats
 * grows with the size of the cluster. Silence is still counted in intervals, so failures are detected as quickly.
 */
const FULL_RATE_PEERS_MAX = 4
/**
 * A peer that has been silent for more intervals than this gets a heartbeat in every interval again, even if it is
 * idle.
 */
const IDLE_UNANSWERED_MAX = 3
/** A quiet peer is probed at the latest this long after its last reply. */
export const QUIET_PROBE_MS = 10_000
/** Up to this much earlier, depending on its id, so that the probes of all peers do not fall into one turn. */
const QUIET_PROBE_SPREAD = { steps: 20, stepMs: 100 }
/** A peer is late after this share of its timeout. Two idle peers whose heartbeats cross can use up half of it. */
export const LATE_SHARE = 0.6
/** A peer that has replied this recently needs no probe. */
const FRESH_MS = 200
/** A peer that is connected but not up is called in each interval, or only in one of this many if it is no partner. */
const DOWN_INTERVALS = 5

export interface PacingInterval {
  readonly own: LocalHeartbeatState
  readonly nowMs: number
  readonly skipsIdle: boolean
}

export const skipsIdlePeers = (peers: number, ticks: number): boolean => peers > FULL_RATE_PEERS_MAX && ticks % 2 === 0

/** Returns the kind of heartbeat to send, if any. */
export function paceInterval(
  peer: PeerHeartbeatState,
  { own, nowMs, skipsIdle }: PacingInterval,
  policy: QuietPolicy | undefined,
): 'plain' | 'urgent' | undefined {
  const { nodeId } = peer
  if (policy === undefined || !peer.isQuiet) {
    peer.unanswered += 1
    if (!peer.up && peer.unanswered % DOWN_INTERVALS !== 0 && policy?.mayBeQuiet(nodeId) === true) return undefined
    if (skipsIdle && peer.unanswered <= IDLE_UNANSWERED_MAX && peer.isIdle(own)) return undefined
    return peer.up ? 'plain' : 'urgent'
  }
  // Most calls take far less than an interval, and need no probe.
  const isAwaited = policy.isAwaited(nodeId)
  const isKeptWaiting = isAwaited && peer.wasAwaited
  peer.wasAwaited = isAwaited
  if (peer.awaitsReply) peer.unanswered += 1
  // The heartbeat tells a new partner to send regular ones again.
  if (!policy.mayBeQuiet(nodeId)) return 'urgent'
  if (peer.awaitsReply) return undefined
  const { steps, stepMs } = QUIET_PROBE_SPREAD
  const dueMs = isKeptWaiting ? FRESH_MS : QUIET_PROBE_MS - (nodeId % steps) * stepMs
  return nowMs - peer.answeredMs >= dueMs || !peer.isIdle(own) ? 'urgent' : undefined
}

export interface PeerTimeouts {
  readonly intervalMs: number
  readonly timeoutMs: number
  readonly graceMsOf: LivenessOptions['graceMsOf']
  readonly overdueMsOf: LivenessOptions['overdueMsOf']
}

/**
 * Marks a peer that has exceeded its timeout as overdue, and tells whether it has been so for too long. Counts unanswered
 * heartbeat intervals instead of elapsed time, so that a pause of this process is not blamed on the peer.
 */
export function hasTimedOut(peer: PeerHeartbeatState, timeouts: PeerTimeouts, clock: Clock): boolean {
  const { intervalMs, timeoutMs, graceMsOf, overdueMsOf } = timeouts
  const silentMs = peer.unanswered * intervalMs
  if (silentMs < timeoutMs) return false
  const nowMs = clock.monotonicMs()
  if (silentMs < timeoutMs * peer.timeoutFactor(nowMs) + (graceMsOf?.(peer.nodeId) ?? 0)) return false
  peer.overdueSinceMs ??= nowMs
  return nowMs - peer.overdueSinceMs >= (overdueMsOf?.(peer.nodeId) ?? 0)
}

export const needsProbe = (peer: PeerHeartbeatState, nowMs: number): boolean =>
  peer.isQuiet && !peer.awaitsReply && nowMs - peer.answeredMs >= FRESH_MS
