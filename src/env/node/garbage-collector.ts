// Tunes V8's garbage collector. Its defaults suit a heap of objects, but a node's memory is mostly off-heap buffers that live for a
// few seconds at most.

import { nodeSupports } from './runtime.ts'

export const FLAGS = [
  // Without this flag, every dozen or so megabytes of buffers trigger a full GC, costing over half of a busy node's CPU time.
  '--external-memory-accounted-in-global-limit',
  // Let the heap grow by a fixed 40% between full GCs. V8's adaptive limit allows only 8 MB under steady load, so GC pauses dominate
  // p99 latency, and allows far too much at full load. 40% is affordable only because storage reuses its buffers
  // (`storage/cache/memory-pool.ts`).
  '--heap-growing-percent=40',
  // Few objects survive a young-generation GC, so coordinating several threads costs more than it saves.
  '--no-parallel-scavenge',
  // Limits how many dead network buffers pile up between young-generation GCs. `bin/chronik` sets that generation's size.
  '--scavenger-max-new-space-capacity-mb=8',
]

/** Applies the flags to the whole process. It loads `node:v8`, which takes a few milliseconds. */
export function tuneGarbageCollector(): void {
  if (!nodeSupports('garbage collector tuning')) return
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  for (const flag of FLAGS) setFlagsFromString(flag)
}
