// Schedules disk reads for lagging replicas. Only a few run at a time, so that catch-up never starves commits, and the replica
// furthest behind goes first. Periodically the longest waiter goes first instead, because replicas far behind keep coming back and
// would starve one with little lag.

const CONCURRENT_MAX = 2
const LONGEST_WAITING_EVERY = 4

interface PendingRead {
  readonly behindBytes: number
  readonly start: () => Promise<unknown>
}

export class CatchUpReadScheduler {
  #running = 0
  /** The number of choices made between several waiting reads. */
  #chosen = 0
  readonly #waiting: PendingRead[] = []

  /** Runs `read` when a slot is free. `behindBytes` is the replica's lag, in any consistent unit. */
  run<T>(behindBytes: number, read: () => Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      this.#waiting.push({ behindBytes, start: () => read().then(resolve, reject) })
      this.#next()
    })
  }

  #next(): void {
    while (this.#running < CONCURRENT_MAX && this.#waiting.length > 0) {
      const [next] = this.#waiting.splice(this.#choose(), 1)
      this.#running++
      void next!.start().finally(() => {
        this.#running--
        this.#next()
      })
    }
  }

  /** Returns the index of the read to run next. */
  #choose(): number {
    if (this.#waiting.length > 1 && ++this.#chosen % LONGEST_WAITING_EVERY === 0) return 0
    let most = 0
    for (let i = 1; i < this.#waiting.length; i++) {
      if (this.#waiting[i]!.behindBytes > this.#waiting[most]!.behindBytes) most = i
    }
    return most
  }
}
