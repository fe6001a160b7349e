// One Fetch request for the partitions of many tails, which may belong to different topics.

import { isRequestFailure } from '#clients/client/client-error.ts'
import type { Isolation } from '#clients/client/consumer/consumer-options.ts'
import {
  fetchPositionKey,
  type FetchSession,
  type SessionFetchPosition,
  type SessionFetchResult,
} from '#clients/client/consumer/fetch-session.ts'
import type { AbortedTransactionStart } from '#foundation/records/aborted-batch-filter.ts'
import { completeBatchSizeAt, nextOffsetAt } from '#foundation/records/batch-header.ts'

export interface FetchPlace {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly leaderEpoch: number
  readonly offset: number
}

/** Whole batches with all records of a partition from `from` up to `to`. Empty if the two are equal. */
export interface Slice {
  readonly from: number
  readonly to: number
  readonly bytes: Uint8Array
  readonly aborted: readonly AbortedTransactionStart[]
  /** Whether the partition had no further readable records. */
  readonly isLast: boolean
}

export interface FetchRoute {
  readonly session: FetchSession
  readonly isSessionless: boolean
  readonly isolation: Isolation
  readonly waitMs: number
}

const FETCH_BYTES_MAX = 512 * 1024
const PARTITION_BYTES_MAX = 128 * 1024
/** Small enough that one fetch does not block a leader for long. */
const PARTITIONS_PER_FETCH = 500

/** The places of one request, which can name a partition only once, and a topic by only one id. */
export class FetchPlan {
  readonly #topics = new Map<string, { readonly id: string; readonly partitions: Set<number> }>()
  #size = 0

  /** Returns false if the place does not fit. */
  add({ topic, topicId, partition }: Omit<FetchPlace, 'offset'>): boolean {
    const known = this.#topics.get(topic) ?? { id: topicId, partitions: new Set() }
    if (this.#size === PARTITIONS_PER_FETCH || known.id !== topicId || known.partitions.has(partition)) return false
    known.partitions.add(partition)
    this.#topics.set(topic, known)
    this.#size++
    return true
  }

  delete({ topic, partition }: Omit<FetchPlace, 'offset'>): void {
    const { partitions } = this.#topics.get(topic)!
    partitions.delete(partition)
    if (partitions.size === 0) this.#topics.delete(topic)
    this.#size--
  }
}

export const fetchPositionOf = (
  { topicId, partition, leaderEpoch }: Omit<FetchPlace, 'offset'>,
  offset: number,
): SessionFetchPosition => ({ topicId, partition, leaderEpoch, offset, lastEpoch: -1 })

/**
 * `positions` must fit a `FetchPlan`. They and the result are keyed by `fetchPositionKey`. A slice is undefined where the
 * fetch has failed. It is absent if the leader has no records ready, for example while it reads them from tiered storage.
 */
export async function fetchSlices(
  { session, isSessionless, isolation, waitMs }: FetchRoute,
  positions: ReadonlyMap<string, SessionFetchPosition>,
): Promise<ReadonlyMap<string, Slice | undefined>> {
  const limits = { fetchBytesMax: FETCH_BYTES_MAX, partitionBytesMax: PARTITION_BYTES_MAX }
  const options = { ...limits, isolation, isSessionless, fetchWaitMs: waitMs, fetchBytesMin: waitMs > 0 ? 1 : 0 }
  try {
    const { partitions } = await session.fetch(positions, options)
    return new Map(partitions.map((fetched) => [fetchPositionKey(fetched.place), sliceOf(fetched, isolation)]))
  } catch (error) {
    if (isRequestFailure(error)) return new Map(positions.keys().map((key) => [key, undefined]))
    throw error
  }
}

function sliceOf(fetched: SessionFetchResult, isolation: Isolation): Slice | undefined {
  const { place, errorCode, bytes, aborted = [], highWatermark, lastStableOffset = -1 } = fetched
  if (errorCode !== 0) return undefined
  const from = place.offset
  let [at, to] = [0, from]
  for (let length; (length = completeBatchSizeAt(bytes, at)) !== undefined; at += length) {
    to = Math.max(to, nextOffsetAt(bytes, at))
  }
  const isLast = to >= (isolation === 'read_committed' ? lastStableOffset : highWatermark)
  // A copy, because a view would keep the whole response in memory.
  return { from, to, bytes: to === from ? NO_BYTES : new Uint8Array(bytes.subarray(0, at)), aborted, isLast }
}

const NO_BYTES = new Uint8Array(0)
