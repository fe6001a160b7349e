// A timeout that counts only the time in which this process ran, so that a suspended process or machine does not trigger it.

const TICKS = 60

/** Calls `then` after about `ms`. Returns a function that cancels the watchdog. */
export function startWatchdog(ms: number, then: () => void): () => void {
  let left = TICKS
  // Count interval ticks instead of elapsed time, because a suspension of any length adds only one tick.
  const timer = setInterval(() => {
    left -= 1
    if (left > 0) return
    clearInterval(timer)
    then()
  }, ms / TICKS)
  return () => clearInterval(timer)
}
