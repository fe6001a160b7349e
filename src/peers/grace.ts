// How much longer than the configured timeouts a large node is waited for. Replacing it takes thousands of elections, which costs far more
// than waiting. A node whose connection closes is still down at once.

export const GRACE_STEP = { replicas: 1_000 }
/** For each full step, because GC pauses grow with the replicas. */
const GRACE_MS = 50
const OWN_STALL_GRACE_MS = { perStep: 1_000, max: 5_000 }

const stepsOf = (replicas: number): number => Math.floor(replicas / GRACE_STEP.replicas)

/** Applies to a stalled disk, and to a silent peer. */
export const graceMsFor = (replicas: number): number => GRACE_MS * stepsOf(replicas)

/**
 * A silent peer also gets as long as this node has recently stalled. Otherwise nodes that are all short of CPU declare each other down,
 * and the elections keep them overloaded (decision 0180).
 */
export function stallGraceMsFor(replicas: number, ownStallMs: number): number {
  const { perStep, max } = OWN_STALL_GRACE_MS
  return Math.min(ownStallMs, perStep * stepsOf(replicas), max)
}
