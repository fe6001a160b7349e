// What V8's defaults cost a node.
//
// Everything that a node receives is memory outside of V8's heap, and by default each dozen megabytes of it begin another collection
// of the whole heap: more than half of the processor time of a node that is busy. Counted together with the heap, the same memory has
// the bound of the heap; a busy node holds some 100 MB more, an idle one nothing.
//
// How much may come until the next collection of the whole heap V8 decides by its own speed and that of the program. At a steady ten
// megabytes a second that is 8 MB: more than once a second everything waits for ten milliseconds, and one answer in a hundred is late.
// Now it is three quarters of what is there. A node under full load, which V8 let grow much further, collects more often for it,
// and is smaller. With one half, a cluster with a thousand busy partitions spends a sixth of its time on marking.
//
// The young generation is collected by several threads at once by default. Little of it survives here, so that they need more
// processor time to share the work than to do it, and they take it from the threads that write to the disk.
//
// What arrives from the network is garbage as soon as the log has copied it, but V8 frees it only when some hundred megabytes have come
// together. It takes that bound from the capacity flag; the young generation's own size is set when the process starts.

import { nodeSupports } from './runtime.ts'

export const FLAGS = [
  '--external-memory-accounted-in-global-limit',
  '--heap-growing-percent=75',
  '--no-parallel-scavenge',
  '--scavenger-max-new-space-capacity-mb=8',
]

/** For the whole process, from now on. Loads a module of Node for it, which takes some milliseconds. */
export function tuneGarbageCollector(): void {
  if (!nodeSupports('garbage collector tuning')) return
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  for (const flag of FLAGS) setFlagsFromString(flag)
}
