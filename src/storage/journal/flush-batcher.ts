// Waits until all accepted changes are durable. Callers in the same event loop turn share one pass over the logs, because otherwise a
// thousand logs that open together would each scan all the others.

import type { Log } from '../log/log.ts'

export class FlushBatcher {
  readonly #logs: () => Iterable<Log>
  /** The next pass, which has not started yet. */
  #next: Promise<void> | undefined

  constructor(logs: () => Iterable<Log>) {
    this.#logs = logs
  }

  flush(): Promise<void> {
    this.#next ??= Promise.resolve().then(() => {
      this.#next = undefined
      return this.#all()
    })
    return this.#next
  }

  async #all(): Promise<void> {
    const waiting: Promise<void>[] = []
    for (const log of this.#logs()) {
      if (log.unsettled) waiting.push(log.settled())
    }
    await Promise.all(waiting)
  }
}
