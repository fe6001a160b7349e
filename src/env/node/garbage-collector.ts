// Tunes V8's garbage collector. Its defaults suit a heap of objects, but a node's memory is mostly off-heap buffers that live for a
// few seconds at most.

import { nodeSupports } from './runtime.ts'

export const FLAGS = [
  // By default, each dozen megabytes of buffers start a full collection, which takes over half of a busy node's CPU time.
  '--external-memory-accounted-in-global-limit',
  // V8's own estimate allows only 8 MB of growth at a steady rate, so that pauses dominate the p99 latency, and far too much at full
  // load. This percentage is affordable only because storage reuses its buffers (`storage/cache/memory-pool.ts`).
  '--heap-growing-percent=40',
  // Little survives a scavenge, so several threads spend more time sharing the work than doing it.
  '--no-parallel-scavenge',
  // Bounds the dead network buffers between two scavenges. The young generation's own size is set in `bin/chronik`.
  '--scavenger-max-new-space-capacity-mb=8',
]

/** Applies the flags to the whole process. It loads `node:v8`, which takes a few milliseconds. */
export function tuneGarbageCollector(): void {
  if (!nodeSupports('garbage collector tuning')) return
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  for (const flag of FLAGS) setFlagsFromString(flag)
}
