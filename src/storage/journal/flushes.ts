// Who asks when everything that was accepted is durable. Those who ask in one turn share one round over the logs: a thousand logs that
// open together would each go over all.

import type { Log } from '../log/log.ts'

export class Flushes {
  readonly #logs: () => Iterable<Log>
  /** A round that has not begun. */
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
