// How the threads of libuv's pool are shared between the disk and look-ups of names. The pool serves its queue in order, so the journal
// finds a free thread only while all others keep to their share.

import { QUEUE_WIDTH, type QueueShares, WIDE_QUEUE_WIDTH } from '../disk-queues.ts'

const POOL_SIZE = 'UV_THREADPOOL_SIZE'
/** Those that are idle cost no memory that one could measure. */
const THREADS = 20
/** A program that embeds a node has so many, unless it says otherwise. */
const THREADS_OF_LIBUV = 4
/** The disk gets more than it must have only where so many are left for look-ups. */
const LOOK_UPS_WANTED = 8

/** To be called before anything uses the pool, which keeps its size from then on. What somebody has set counts more. */
export function prepareThreads(environment: NodeJS.ProcessEnv = process.env): void {
  environment[POOL_SIZE] ??= String(THREADS)
}

export interface ThreadShares extends QueueShares {
  /** It is one where there are too few threads. libuv gives look-ups no more than half of the pool. */
  readonly lookUpsMax: number
}

export function threadShares(environment: NodeJS.ProcessEnv = process.env): ThreadShares {
  const threads = Number(environment[POOL_SIZE] ?? THREADS_OF_LIBUV) || 1
  const readsApart = threads > 3 * QUEUE_WIDTH
  const shared = threads - (readsApart ? 2 : 1) * QUEUE_WIDTH
  const othersMax = Math.max(QUEUE_WIDTH, Math.min(shared - LOOK_UPS_WANTED, WIDE_QUEUE_WIDTH))
  const lookUpsMax = Math.max(1, Math.min(shared - othersMax, Math.ceil(threads / 2)))
  return { readsApart, othersMax, lookUpsMax }
}
