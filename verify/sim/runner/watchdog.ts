// Gives up after a time in which this process ran. Time in which the whole machine stood still, or the process was stopped, is not
// the fault of what is waited for.

const TICKS = 60

/** Calls `then` after about `ms`; returns what calls it off. */
export function startWatchdog(ms: number, then: () => void): () => void {
  let left = TICKS
  // However long the process stood still, only one tick is made up for.
  const timer = setInterval(() => {
    left -= 1
    if (left > 0) return
    clearInterval(timer)
    then()
  }, ms / TICKS)
  return () => clearInterval(timer)
}
