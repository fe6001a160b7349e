// Decides whether an idle worker's last acknowledgements wait in its long poll for the next record (decision 0242).
// If one comes, it has not queued behind their fsync. If none comes, their outcome was delayed in vain, so the worker
// then confirms at once for a while.

/** A program that awaits each job's outcome before it adds the next one loses one wait in this many jobs. */
const SKIPS_MAX = 64

export class IdleDeferral {
  #skipsLeft = 0
  #skipsAfterMiss = 1

  /** Call it once for each fetch that could wait. */
  shouldWait(): boolean {
    if (this.#skipsLeft === 0) return true
    this.#skipsLeft--
    return false
  }

  onWaited(hasRecords: boolean): void {
    this.#skipsLeft = hasRecords ? 0 : this.#skipsAfterMiss
    this.#skipsAfterMiss = hasRecords ? 1 : Math.min(2 * this.#skipsAfterMiss, SKIPS_MAX)
  }
}
