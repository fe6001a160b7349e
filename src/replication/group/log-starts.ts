// Where this replica's log starts durably, and who waits until a majority has moved its log start (law R10).

import type { LogId, Offset } from '../../base/brand.ts'
import type { StoredLog } from '../../storage/store.ts'
import type { GroupNode } from './group-node.ts'

export interface LogStartsOptions {
  readonly node: Pick<GroupNode, 'store' | 'failed'>
  readonly group: LogId
  readonly stored: Pick<StoredLog, 'logStart'>
  /** Where the log starts on a majority, when it starts there on this replica. */
  readonly onMajority: (own: Offset) => Offset
  /** `durable` has moved. */
  readonly onDurable: () => void
}

interface Waiting {
  readonly offset: Offset
  readonly settle: (reached: boolean) => void
}

export class LogStarts {
  readonly #options: LogStartsOptions
  #durable: Offset
  #waiting: Waiting[] = []

  constructor(options: LogStartsOptions) {
    this.#options = options
    this.#durable = options.stored.logStart
  }

  /** What the log start is after a restart. */
  get durable(): Offset {
    return this.#durable
  }

  /** That of the stored log has moved. */
  moved(): void {
    const { node, group, stored, onDurable } = this.#options
    const { logStart } = stored
    const durable = node.store.flush().then(() => {
      this.#durable = logStart
      onDurable()
      this.settle()
    })
    durable.catch((error: unknown) => node.failed(`the log start of ${group}`, error))
  }

  /** Resolves to whether it was reached while this replica led. */
  wait(offset: Offset): Promise<boolean> {
    const reached = new Promise<boolean>((settle) => this.#waiting.push({ offset, settle }))
    this.settle()
    return reached
  }

  /** Some replica's log start may have moved. */
  settle(): void {
    if (this.#waiting.length === 0) return
    const { stored, onMajority } = this.#options
    // The followers may be ahead of this replica, which still serves what is to go.
    const start = Math.min(onMajority(this.#durable), stored.logStart)
    this.#waiting = this.#waiting.filter(({ offset, settle }) => {
      if (offset > start) return true
      settle(true)
      return false
    })
  }

  /** This replica leads no more. */
  fail(): void {
    for (const { settle } of this.#waiting.splice(0)) settle(false)
  }
}
