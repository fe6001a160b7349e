// Where an operation of the disk waits for its turn, on the real disk and on the simulated one.

import type { DiskLane } from './disk.ts'
import { Limiter } from './limiter.ts'

/** So many operations of one queue run at a time. Callers keep the commit lane to the same number. */
export const QUEUE_WIDTH = 2
/**
 * The queue of all that is neither a commit nor a read is so wide where there are threads for it. A place in it is free again only
 * in the next turn of the event loop, and a busy node has a few hundred turns a second.
 */
export const WIDE_QUEUE_WIDTH = 8

export interface QueueShares {
  /** A read, which the system mostly answers from memory, does not wait for the writes and syncs of all other logs. */
  readonly readsApart: boolean
  /** So many operations run at a time that are neither commits nor reads which are apart. */
  readonly othersMax: number
}

export class DiskQueues {
  readonly #others: Limiter
  readonly #reads: Limiter

  constructor({ readsApart, othersMax }: QueueShares) {
    this.#others = new Limiter(othersMax)
    this.#reads = readsApart ? new Limiter(QUEUE_WIDTH) : this.#others
  }

  /** Undefined: the operation begins at once. */
  of(lane: DiskLane, operation: string): Limiter | undefined {
    if (lane === 'commit') return undefined
    return operation === 'read' ? this.#reads : this.#others
  }
}
