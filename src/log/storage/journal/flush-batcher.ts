// Waits until all accepted changes are durable. It looks only at the logs that have changed since an earlier flush
// found all of their changes durable, and callers in the same event loop turn share one pass over those.

import type { Log } from '../log/log.ts'

export class FlushBatcher {
  /** Includes every log that is `unsettled`. */
  readonly #changed = new Set<Log>()
  /** The next pass, which has not started yet. */
  #next: Promise<void> | undefined

  /** Must be called whenever the log has something new for the journal. */
  changed(log: Log): void {
    this.#changed.add(log)
  }

  /** Called once the log's drop is durable. */
  forget(log: Log): void {
    if (!log.unsettled) this.#changed.delete(log)
  }

  flush(): Promise<void> {
    this.#next ??= Promise.resolve().then(() => {
      this.#next = undefined
      return this.#all(() => true)
    })
    return this.#next
  }

  /**
   * Like `flush`, but leaves out the logs with a queued truncation, which may wait for the repair of an unreadable
   * range. The node's health checks use it to test the disk.
   */
  probe(): Promise<void> {
    return this.#all((log) => ![...log.queue].some(({ kind }) => kind === 'truncate'))
  }

  async #all(isAwaited: (log: Log) => boolean): Promise<void> {
    const waiting: Promise<void>[] = []
    for (const log of this.#changed) {
      if (!log.unsettled) this.#changed.delete(log)
      else if (isAwaited(log)) waiting.push(log.settled())
    }
    await Promise.all(waiting)
  }
}
