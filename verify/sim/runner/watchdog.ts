// A timeout that counts only the time in which the watched process could run, so that neither a suspended process nor a busy machine
// triggers it.

import { readFileSync } from 'node:fs'

const TICKS = 60

/**
 * Calls `then` after about `ms`, not counting the growth of `runQueueMs`, the watched process's total wait for a CPU. Returns a function
 * that cancels the watchdog.
 */
export function startWatchdog(ms: number, then: () => void, runQueueMs: () => number = () => 0): () => void {
  const tickMs = ms / TICKS
  const runQueueMsAtStart = runQueueMs()
  let ticks = 0
  // Count interval ticks instead of elapsed time, because a suspension of any length adds only one tick.
  const timer = setInterval(() => {
    ticks += 1
    if (ticks - (runQueueMs() - runQueueMsAtStart) / tickMs < TICKS) return
    clearInterval(timer)
    then()
  }, tickMs)
  return () => clearInterval(timer)
}

/** How long a process has waited for a CPU in all. Returns 0 where Linux's scheduler statistics are missing, or the process has ended. */
export function runQueueMsOf(pid: number | undefined): number {
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[1]) / 1e6
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ESRCH') return 0
    throw error
  }
}
