// Tunes V8's garbage collector. Its defaults suit a heap of objects, but a node's memory is mostly off-heap buffers
// that live for a few seconds at most.

import { realTime } from '../real-time.ts'
import { heapUsedBytes, residentBytes } from './memory-usage.ts'
import { isTunedNode } from './runtime.ts'

const GROWTH_PERCENT = { min: 20, usual: 40, max: 300 }
/**
 * The largest fraction of the memory budget that garbage may take. It is half of the budget's reserve for garbage, so
 * that it still fits if every component reaches its limit before the next full GC.
 */
const GARBAGE_SHARE_MAX = 1 / 8
/**
 * A node is busy for this many checks after it has used this share of a core. An idle one gains nothing from more
 * garbage.
 */
const BUSY = { cpuShare: 0.1, checks: 60 }
/**
 * With half as much garbage between them, full GCs take a quarter of the CPU time of an overloaded node with 5,000
 * replicas.
 */
const GARBAGE_BYTES_MIN = 32 * 1024 * 1024
const BUDGET_CHECK_MS = 1_000
/** More than a node without data needs to start, and less than the heap at which V8 runs its second full GC. */
const LARGE_HEAP_BYTES = 40 * 1024 * 1024
const HEAP_CHECK_MS = 50

export const FLAGS = [
  // Without this flag, every dozen or so megabytes of buffers trigger a full GC, costing over half of a busy node's CPU
  // time.
  '--external-memory-accounted-in-global-limit',
  // Let the heap grow by 40% between full GCs. V8's adaptive limit allows only 8 MB under steady load, so GC pauses
  // dominate p99 latency, and allows far too much at full load. 40% is affordable only because storage reuses its
  // buffers (`storage/cache/memory-pool.ts`).
  `--heap-growing-percent=${GROWTH_PERCENT.usual}`,
  // Few objects survive a young-generation GC, so coordinating several threads costs more than it saves.
  '--no-parallel-scavenge',
  // With many requests in flight, most of their objects survive one young-generation GC, so V8 would allocate them in
  // the old generation. Dead objects there keep everything that they reference alive, which costs a third of the CPU
  // time with 1,000 producers.
  '--no-allocation-site-pretenuring',
]

/** Applies the flags to the whole process. It loads `node:v8`, which takes a few milliseconds. */
export function tuneGarbageCollector(): void {
  if (!isTunedNode()) return
  const { setFlagsFromString } = process.getBuiltinModule('node:v8')
  for (const flag of FLAGS) setFlagsFromString(flag)
}

/**
 * Tunes as soon as the heap is large. After a full GC during the recovery of many partitions, V8's defaults would let
 * the heap grow to over three times its live data. Returns a function that stops watching.
 */
export function tuneWhenHeapIsLarge(): () => void {
  const stop = (): void => realTime.clearInterval(timer)
  const check = (): void => {
    if (heapUsedBytes() <= LARGE_HEAP_BYTES) return
    stop()
    tuneGarbageCollector()
  }
  const timer = realTime.setInterval(check, HEAP_CHECK_MS).unref()
  return stop
}

export interface HeapState {
  readonly budgetBytes: number
  readonly residentBytes: number
  readonly heapBytes: number
  /** Buffers, which grow by the same percentage as the heap. */
  readonly externalBytes: number
  readonly isBusy: boolean
}

/**
 * Garbage may take half of what is left of the budget. V8 keeps the pages that it has used, so a peak stays resident.
 */
export function heapGrowthPercent(state: HeapState): number {
  const { min, usual, max } = GROWTH_PERCENT
  const spareBytes = (state.budgetBytes - state.residentBytes) / 2
  const frugal = Math.min((100 * Math.max(spareBytes, GARBAGE_BYTES_MIN)) / state.heapBytes, usual)
  const garbageBytes = state.isBusy ? Math.min(spareBytes, state.budgetBytes * GARBAGE_SHARE_MAX) : 0
  const generous = Math.min((100 * garbageBytes) / (state.heapBytes + state.externalBytes), max)
  return Math.round(Math.max(min, frugal, generous))
}

/**
 * Lets a busy node spend free budget on fewer full GCs, and collects more often near the budget. Returns a function
 * that stops that.
 */
export function fitHeapToBudget(budgetBytes: number): () => void {
  if (!isTunedNode()) return () => undefined
  const { getHeapStatistics, setFlagsFromString } = process.getBuiltinModule('node:v8')
  let current = GROWTH_PERCENT.usual
  let cpuBefore = process.cpuUsage()
  let busyChecks = 0
  const timer = realTime
    .setInterval(() => {
      const { user, system } = process.cpuUsage(cpuBefore)
      cpuBefore = process.cpuUsage()
      busyChecks = (user + system) / 1000 > BUSY.cpuShare * BUDGET_CHECK_MS ? BUSY.checks : busyChecks - 1
      const { used_heap_size: heapBytes, external_memory: externalBytes } = getHeapStatistics()
      const isBusy = busyChecks > 0
      const percent = heapGrowthPercent({
        budgetBytes,
        residentBytes: residentBytes(),
        heapBytes,
        externalBytes,
        isBusy,
      })
      if (percent !== current) setFlagsFromString(`--heap-growing-percent=${percent}`)
      current = percent
    }, BUDGET_CHECK_MS)
    .unref()
  return () => realTime.clearInterval(timer)
}

/** Calls `callback` when this process has accepted `count` more connections. Returns a function that stops counting. */
export function afterAccepting(count: number, callback: () => void): () => void {
  const channel = process.getBuiltinModule('node:diagnostics_channel').channel('net.server.socket')
  let left = count
  const onAccepted = (): void => void (--left === 0 && callback())
  channel.subscribe(onAccepted)
  return () => channel.unsubscribe(onAccepted)
}
