// The queues that limit concurrent disk operations, shared by the real disk and the simulated one.

import type { DiskLane } from './disk.ts'
import { Limiter } from './limiter.ts'

/** How many operations of one queue run concurrently. Callers limit the commit lane to the same number. */
export const QUEUE_WIDTH = 2
/**
 * The concurrency of operations other than commits and reads, if there are enough threads. It is higher because a slot is freed only
 * in the next event loop iteration, and a busy node runs only a few hundred of those per second.
 */
export const WIDE_QUEUE_WIDTH = 8

export interface QueueShares {
  /** True if reads have their own queue. They mostly hit the page cache, and should not wait for other logs' writes and fsyncs. */
  readonly readsApart: boolean
  /** The concurrency of all operations except commits and, with `readsApart`, reads. */
  readonly othersMax: number
}

export class DiskQueues {
  readonly #others: Limiter
  readonly #reads: Limiter

  constructor({ readsApart, othersMax }: QueueShares) {
    this.#others = new Limiter(othersMax)
    this.#reads = readsApart ? new Limiter(QUEUE_WIDTH) : this.#others
  }

  /** The queue for an operation, or undefined if it starts immediately. */
  of(lane: DiskLane, operation: string): Limiter | undefined {
    if (lane === 'commit') return undefined
    return operation === 'read' ? this.#reads : this.#others
  }
}
