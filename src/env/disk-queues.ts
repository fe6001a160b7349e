// Where an operation of the disk waits for its turn, on the real disk and on the simulated one.

import type { DiskLane } from './disk.ts'
import { Limiter } from './limiter.ts'

/** So many operations of one queue run at a time. Callers keep the commit lane to the same number. */
export const QUEUE_WIDTH = 2

export class DiskQueues {
  readonly #others = new Limiter(QUEUE_WIDTH)
  readonly #reads: Limiter

  /** `readsApart`: a read, which the system mostly answers from memory, does not wait for the writes and syncs of all other logs. */
  constructor({ readsApart }: { readonly readsApart: boolean }) {
    this.#reads = readsApart ? new Limiter(QUEUE_WIDTH) : this.#others
  }

  /** Undefined: the operation begins at once. */
  of(lane: DiskLane, operation: string): Limiter | undefined {
    if (lane === 'commit') return undefined
    return operation === 'read' ? this.#reads : this.#others
  }
}
