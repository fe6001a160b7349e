// Reads the partitions of a fetch in order, within the byte limits of one response. It reads only the pending entries,
// and leaves each result in its entry.

import { asOffset } from '#foundation/base/brand.ts'
import { failedFetch, type PartitionFetchResult, type FetchRequest } from '#kafka/partition/fetch.ts'
import type { Fetcher } from '#kafka/partition/activity-observer.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { ResponseReservation } from '../connection/response-memory.ts'
import { type FetchEntry, fetchedRecordByteCount, needsImmediateResponse, releaseRecords } from './fetch-entry.ts'
import type { FetchPartitionSet } from './fetch-set.ts'
import { RemoteFetch } from './remote-fetch.ts'
import type { ReplicaSelector } from './replica-selector.ts'
import { ResponseBudget } from './response-budget.ts'

export interface ReadLimits {
  readonly maxBytes: number
  /** No further partition is read once the response has this size. */
  readonly targetBytes: number
  readonly readCommitted: boolean
}

export interface FetchPartitionResolver {
  find(entry: FetchEntry): Partition | ErrorCode
}

/** The partitions as one consumer sees them. */
export interface FetchSource {
  /** Undefined if only leaders serve this consumer. */
  readonly selector?: ReplicaSelector | undefined
  readonly memory: ResponseReservation
  readonly fetcher?: Fetcher
  /**
   * For a fetch without a session: returns the position of the entry to read first, below `count`. It is asked when
   * memory limits the response, because the last partitions would starve if the order stayed the same.
   */
  readonly chooseFirst?: ((count: number) => number) | undefined
  /**
   * Marks all entries for rereading if something changed that partitions do not signal, such as the metadata or the
   * consumer's rack.
   */
  revalidate(): void
  /** Returns an object that looks up and authorizes partitions. It is valid until the caller yields. */
  finder(): FetchPartitionResolver
}

/** Undefined if the step completed synchronously. */
export type PendingFetchRead = Promise<void> | undefined

export class FetchReader {
  readonly #set: FetchPartitionSet
  readonly #limits: ReadLimits
  readonly #source: FetchSource
  readonly #onRemoteArrived: () => void
  #remote: RemoteFetch | undefined
  #budget: ResponseBudget | undefined
  /** The position of the pending entry that is read first. */
  #rotation = 0
  /** The largest batch that a read without a byte limit may return. */
  #firstBatchBytesMax = 0
  #isReading = false
  #isCancelled = false

  constructor(set: FetchPartitionSet, limits: ReadLimits, source: FetchSource, onRemoteArrived: () => void) {
    this.#set = set
    this.#limits = limits
    this.#source = source
    this.#onRemoteArrived = onRemoteArrived
  }

  /** Undefined unless a partition is read from tiered storage. */
  get remote(): RemoteFetch | undefined {
    return this.#remote
  }

  /** True if the last `readPending` had no memory for records. */
  get isStarved(): boolean {
    return this.#budget?.isStarved === true
  }

  readPending(): PendingFetchRead {
    this.#source.revalidate()
    this.#set.sortPending()
    const { memory, chooseFirst } = this.#source
    const count = this.#set.pending.length
    const mayStarve = chooseFirst !== undefined && count > 1 && memory.allowance < this.#limits.maxBytes
    this.#rotation = mayStarve ? chooseFirst(count) : 0
    this.#budget = new ResponseBudget(this.#limits)
    return this.#readFrom(0, this.#budget)
  }

  /** Call after discarding the local records. */
  keepOnlyRemoteMemory(): void {
    this.#reserve(0)
  }

  /** Call when the response is complete. Its connection then accounts for its memory. */
  releaseMemory(): void {
    this.#source.memory.set(0)
  }

  read(
    partition: Partition,
    entry: FetchEntry,
    maxBytes: number,
    minOneBatch: boolean,
  ): PartitionFetchResult | Promise<PartitionFetchResult> {
    const { selector, fetcher } = this.#source
    if (fetcher !== undefined) partition.activity?.onFetch(partition, entry.fetchOffset, fetcher)
    const request: FetchRequest = {
      fetchOffset: asOffset(entry.fetchOffset),
      currentLeaderEpoch: entry.currentLeaderEpoch,
      lastFetchedEpoch: entry.lastFetchedEpoch,
      readCommitted: this.#limits.readCommitted,
      maxBytes,
      minOneBatch,
    }
    return selector === undefined ? partition.fetch(request) : selector.fetch(partition, request)
  }

  /** Drops the entry's result. Remote records are kept for the next `readPending`. */
  discard(entry: FetchEntry): void {
    if (entry.answer !== this.#remote?.answerOf(entry)) releaseRecords(entry.answer)
    entry.answer = undefined
  }

  /** Stops in-flight reads from touching the set, which the session's next request may be using. */
  cancel(): void {
    this.#isCancelled = true
    for (const entry of this.#set.pending) this.discard(entry)
    if (!this.#isReading) this.releaseMemory()
  }

  /** Reads synchronously until it has to wait for a disk read. */
  #readFrom(first: number, budget: ResponseBudget): PendingFetchRead {
    const { pending } = this.#set
    const finder = this.#source.finder()
    const inFlight: Promise<void>[] = []
    let next = first
    budget.restrictTo(this.#source.memory.allowance)
    try {
      for (; next < pending.length; next++) {
        const entry = pending[(next + this.#rotation) % pending.length]!
        if (entry.isCaughtUp(this.#limits.readCommitted)) continue
        const limit = budget.limitFor(entry.maxBytes, this.#remote?.reservedBytes ?? 0)
        if (limit === undefined) break
        const reading = this.#readEntry(entry, finder.find(entry), limit, budget)
        if (reading !== undefined) inFlight.push(reading)
      }
    } catch (error) {
      // Await this error together with the in-flight reads. Throwing here would leave their rejections unhandled.
      inFlight.push(Promise.reject(error))
    }
    this.#isReading = inFlight.length > 0
    this.#reserve(budget.takenBytes, this.#isReading && budget.isEmpty)
    return this.#isReading ? this.#resumeAfter(inFlight, next, budget) : undefined
  }

  #reserve(localBytes: number, awaitsFirstBatch = false): void {
    const remote = this.#remote
    const unknownBytes = awaitsFirstBatch || remote?.isWaiting === true ? this.#firstBatchBytesMax : 0
    this.#source.memory.set(localBytes + (remote?.reservedBytes ?? 0), unknownBytes)
  }

  async #resumeAfter(reads: Promise<void>[], next: number, budget: ResponseBudget): Promise<void> {
    try {
      await Promise.all(reads)
    } finally {
      this.#isReading = false
      if (this.#isCancelled) this.releaseMemory()
    }
    if (!this.#isCancelled) await this.#readFrom(next, budget)
  }

  #readEntry(
    entry: FetchEntry,
    partition: Partition | ErrorCode,
    limit: number,
    budget: ResponseBudget,
  ): PendingFetchRead {
    const isFound = typeof partition !== 'number'
    this.#set.beginRead(entry, isFound ? partition : undefined)
    entry.readableBytes = 0
    entry.answer = isFound ? this.#remote?.answerOf(entry) : failedFetch(partition)
    if (!isFound || entry.answer !== undefined) return undefined
    budget.beginRead(limit)
    if (budget.takesAnyBatch) this.#firstBatchBytesMax = partition.config['max.message.bytes']
    const answer = this.read(partition, entry, limit, budget.takesAnyBatch)
    if (answer instanceof Promise) return answer.then(this.#accept.bind(this, entry, limit, budget))
    this.#accept(entry, limit, budget, answer)
    return undefined
  }

  #accept(entry: FetchEntry, limit: number, budget: ResponseBudget, answer: PartitionFetchResult): void {
    if (this.#isCancelled) return releaseRecords(answer)
    entry.answer = answer
    budget.endRead(limit, fetchedRecordByteCount(answer))
    if (answer.readRemote !== undefined) {
      this.#remote ??= new RemoteFetch(budget.maxBytes, this.#onRemoteArrived)
      this.#remote.begin(entry, answer)
    } else if (limit < entry.maxBytes && answer.records === undefined && !budget.isEmpty) {
      // An error, a divergence or a redirect has no records either, but not for lack of space.
      if (!needsImmediateResponse(answer) && entry.hasMoreAfter(answer, this.#limits.readCommitted)) budget.markFull()
    }
  }
}
