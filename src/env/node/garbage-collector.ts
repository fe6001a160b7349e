// V8's defaults suit a heap of objects. A node's memory is mostly buffers outside that heap, which live for a moment or a few seconds.

import { nodeSupports } from './runtime.ts'

export const FLAGS = [
  // By default, each dozen megabytes of buffers start a full collection, which takes over half of a busy node's CPU time.
  '--external-memory-accounted-in-global-limit',
  // V8's own estimate allows only 8 MB of growth at a steady rate, so that pauses decide the p99 latency, and far too much at full load.
  // This share is affordable only while storage reuses its buffers (`storage/cache/memory-pool.ts`).
  '--heap-growing-percent=40',
  // Little survives a scavenge, so several threads spend more time sharing the work than doing it.
  '--no-parallel-scavenge',
  // Bounds the dead network buffers between two scavenges. The young generation's own size is set in `bin/chronik`.
  '--scavenger-max-new-space-capacity-mb=8',
]

/** For the whole process, from now on. Loads a module of Node for it, which takes some milliseconds. */
export function tuneGarbageCollector(): void {
  if (!nodeSupports('garbage collector tuning')) return
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  for (const flag of FLAGS) setFlagsFromString(flag)
}
