// Divides libuv's thread pool between disk I/O and DNS lookups. The pool's queue is FIFO, so all other work is capped
// to keep threads free for writes to the journal.

import { QUEUE_WIDTH, type QueueShares, WIDE_QUEUE_WIDTH } from '../../disk-queues.ts'

const POOL_SIZE = 'UV_THREADPOOL_SIZE'
/** The default pool size. Idle threads use no measurable memory. */
const THREADS = 20
/** libuv's default pool size, which applies to a program that embeds a node unless it sets its own. */
const THREADS_OF_LIBUV = 4
/** The number of threads to set aside for DNS lookups before disk I/O gets more than its minimum. */
const LOOK_UPS_WANTED = 8

/** Sets the pool size unless it is already set. Must be called before the pool's first use, which fixes its size. */
export function prepareThreads(environment: NodeJS.ProcessEnv = process.env): void {
  environment[POOL_SIZE] ??= String(THREADS)
}

export interface ThreadShares extends QueueShares {
  /** The limit on concurrent DNS lookups, at least 1. libuv gives lookups at most half of the pool. */
  readonly lookUpsMax: number
}

/**
 * `readsApart`: disk reads get a queue of their own. `othersMax`: the threads for other background disk work. The
 * journal and the reads each get `QUEUE_WIDTH` threads.
 */
export function threadShares(environment: NodeJS.ProcessEnv = process.env): ThreadShares {
  const threads = Number(environment[POOL_SIZE] ?? THREADS_OF_LIBUV) || 1
  const readsApart = threads > 3 * QUEUE_WIDTH
  const shared = threads - (readsApart ? 2 : 1) * QUEUE_WIDTH
  const othersMax = Math.max(QUEUE_WIDTH, Math.min(shared - LOOK_UPS_WANTED, WIDE_QUEUE_WIDTH))
  const lookUpsMax = Math.max(1, Math.min(shared - othersMax, Math.ceil(threads / 2)))
  return { readsApart, othersMax, lookUpsMax }
}
