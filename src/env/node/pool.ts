// Runs file system calls on libuv's thread pool, in one of the disk port's two lanes.

import type { DiskLane } from '../disk.ts'
import { toDiskError } from './disk-error.ts'
import { DiskQueues, type QueueShares } from '../disk-queues.ts'
import { threadShares } from './threads.ts'

export type Callback<T> = (error: NodeJS.ErrnoException | null, value: T) => void

export class DiskPool {
  readonly #queues: DiskQueues

  constructor(shares: QueueShares = threadShares()) {
    this.#queues = new DiskQueues(shares)
  }

  run<T>(lane: DiskLane, operation: string, path: string, start: (done: Callback<T>) => void): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const limiter = this.#queues.of(lane, operation)
      const begin = (): void => {
        try {
          start((error, value) => {
            limiter?.release()
            if (error === null || error === undefined) resolve(value)
            else reject(toDiskError(error, operation, path))
          })
        } catch (error) {
          // Node throws synchronously for invalid arguments, such as a path with a zero byte.
          limiter?.release()
          reject(toDiskError(error, operation, path))
        }
      }
      if (limiter === undefined) begin()
      else limiter.run(begin)
    })
  }
}
