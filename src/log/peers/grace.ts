// Extends the failure timeouts for a node with many replicas. Declaring such a node down causes thousands of elections,
// which cost far more than waiting a little longer. A node whose connection closes is still down at once.

import type { RecentStalls } from './liveness/own-stalls.ts'

export const GRACE_STEP = { replicas: 1_000 }
/** The extra time for each full `GRACE_STEP` of replicas, because GC pauses grow with the number of replicas. */
const GRACE_MS = 50
const OWN_STALL_GRACE_MS = { perStep: 1_000, max: 5_000 }

const stepsOf = (replicas: number): number => Math.floor(replicas / GRACE_STEP.replicas)

/** Applies to a stalled disk, and to a silent peer. */
export const graceMsFor = (replicas: number): number => GRACE_MS * stepsOf(replicas)

/**
 * A further extension for a silent peer: the length of this node's own recent event loop stall, up to a limit.
 * Otherwise nodes that are all short of CPU declare each other down, and the elections keep them overloaded (decision
 * 0180). In a large cluster (`partners.ts`), the new sessions would do the same, however few replicas it has. There a
 * single stall does not count, because one paused machine would delay the next failover of all partitions.
 */
export function stallGraceMsFor(replicas: number, stalls: RecentStalls, isLarge = false): number {
  const { perStep, max } = OWN_STALL_GRACE_MS
  const forReplicasMs = Math.min(stalls.longestMs, perStep * stepsOf(replicas))
  return Math.min(Math.max(forReplicasMs, isLarge ? stalls.repeatedMs : 0), max)
}
