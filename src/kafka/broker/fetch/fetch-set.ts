// The partitions of a fetch session, or of one sessionless fetch. Only the pending entries are read, so a request costs
// what has changed since the last response, however many partitions the session has (decision 0050).
//
// Invariant: an entry that is neither pending nor forgotten is subscribed to its partition, has nothing to read, and
// the consumer was sent its current offsets.

import type { Partition } from '#kafka/partition/partition.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { FetchEntry, type FetchPosition, fetchedRecordByteCount, type TopicRef } from './fetch-entry.ts'

const INSERTION_SORT_MAX = 32

/** The request that is reading a set. */
export interface ActiveFetch {
  /** Called synchronously by the log when a partition changes, so the implementation must not read from the log. */
  onChanged(entry: FetchEntry): void
  /** Called when the session's next request arrives. The fetch must detach before returning. */
  supersede(): void
}

export class FetchPartitionSet {
  /** Includes the forgotten entries. */
  #entries: FetchEntry[] = []
  #forgottenCount = 0
  /** By topic, then by partition. Only `update` fills it. */
  #index: Map<string, Map<number, FetchEntry>> | undefined
  #pending: FetchEntry[] = []
  #isSorted = true
  #nextRank = 0
  #isSubscribed = false
  #isRetained = false
  #active: ActiveFetch | undefined

  /** Includes the forgotten entries that `prune` has not removed yet. */
  get size(): number {
    return this.#entries.length
  }

  get isEmpty(): boolean {
    return this.#entries.length === this.#forgottenCount
  }

  get active(): ActiveFetch | undefined {
    return this.#active
  }

  /** While a fetch is attached, entries are only added, at the end. */
  get pending(): readonly FetchEntry[] {
    return this.#pending
  }

  /** Adds an entry without indexing it, which is enough for a sessionless fetch. */
  add(topic: TopicRef, position: FetchPosition): FetchEntry {
    const entry = new FetchEntry(this, topic, position.partition)
    entry.rank = this.#nextRank++
    entry.seek(position)
    this.#entries.push(entry)
    this.markChanged(entry)
    return entry
  }

  /** Adds the partitions to a session, or changes their positions. */
  update(topic: TopicRef, positions: readonly FetchPosition[]): void {
    if (positions.length === 0) return
    this.#index ??= new Map()
    let entries = this.#index.get(keyOf(topic))
    if (entries === undefined) this.#index.set(keyOf(topic), (entries = new Map()))
    for (const position of positions) {
      const entry = entries.get(position.partition)
      if (entry === undefined) {
        entries.set(position.partition, this.add(topic, position))
        continue
      }
      if (entry.isForgotten) {
        entry.isForgotten = false
        entry.rank = this.#nextRank++
        this.#forgottenCount--
      }
      entry.seek(position)
      this.markChanged(entry)
    }
  }

  forget(topics: readonly (TopicRef & { readonly partitions: readonly number[] })[]): void {
    if (topics.length === 0) return
    for (const topic of topics) {
      const entries = this.#index?.get(keyOf(topic))
      for (const index of topic.partitions) {
        const entry = entries?.get(index)
        if (entry === undefined || entry.isForgotten) continue
        entry.isForgotten = true
        entry.isPending = false
        entry.hasChanged = false
        entry.markUnsent()
        this.#forgottenCount++
      }
    }
    this.#pending = this.#pending.filter(isPending)
  }

  prune(): void {
    if (this.#forgottenCount === 0) return
    for (const entry of this.#entries) {
      if (!entry.isForgotten) continue
      entry.bind(undefined)
      const entries = this.#index?.get(keyOf(entry))
      entries?.delete(entry.index)
      if (entries?.size === 0) this.#index?.delete(keyOf(entry))
    }
    this.#entries = this.#entries.filter(({ isForgotten }) => !isForgotten)
    this.#forgottenCount = 0
  }

  markChanged(entry: FetchEntry): void {
    if (entry.hasChanged || entry.isForgotten) return
    entry.hasChanged = true
    if (!entry.isPending) {
      entry.isPending = true
      const pending = this.#pending
      if (pending.length > 0 && pending[pending.length - 1]!.rank > entry.rank) this.#isSorted = false
      pending.push(entry)
    }
    this.#active?.onChanged(entry)
  }

  /** Makes every entry pending, after a change that the partitions do not report. */
  invalidate(): void {
    for (const entry of this.#entries) this.markChanged(entry)
  }

  sortPending(): void {
    if (!this.#isSorted) sortByRank(this.#pending)
    this.#isSorted = true
  }

  /** To be called before each read, so that a change during the read is noticed. */
  beginRead(entry: FetchEntry, partition: Partition | undefined): void {
    entry.hasChanged = false
    entry.bind(partition)
    if (this.#isSubscribed) entry.subscribe()
  }

  /**
   * Subscribes to changes of all partitions. Call this before the fetch awaits anything, so that no change is missed.
   */
  subscribe(): void {
    if (this.#isSubscribed) return
    this.#isSubscribed = true
    for (const entry of this.#entries) entry.subscribe()
  }

  /** Unsubscribes from the partitions, so the next request reads all of them. */
  suspend(): void {
    if (!this.#isSubscribed) return
    this.#isSubscribed = false
    for (const entry of this.#entries) entry.bind(undefined)
    if (this.#isRetained) this.invalidate()
  }

  /** Marks the set as owned by a session, so that it is kept after the current fetch ends. */
  retain(): void {
    this.#isRetained = true
  }

  /** The session has ended. A request that is still waiting keeps its subscriptions until it detaches. */
  release(): void {
    this.#isRetained = false
    if (this.#active === undefined) this.suspend()
  }

  attach(fetch: ActiveFetch): void {
    this.#active = fetch
  }

  detach(): void {
    this.#active = undefined
    if (this.#isRetained) this.subscribe()
    else this.suspend()
  }

  /**
   * Records that the pending entries' results are being sent. A partition that returned records goes last, so that none
   * starves.
   */
  markSent(readCommitted: boolean): void {
    if (!this.#isRetained) return
    for (const entry of this.#pending) {
      const { answer } = entry
      if (answer === undefined) continue
      entry.markSent(answer)
      entry.isPending = !entry.isCaughtUp(readCommitted)
      entry.answer = undefined
      if (fetchedRecordByteCount(answer) === 0) continue
      entry.rank = this.#nextRank++
      this.#isSorted = false
    }
    this.#pending = this.#pending.filter(isPending)
  }
}

/** Uses insertion sort for short arrays, because `Array.prototype.sort` always allocates about 1 KB. */
function sortByRank(entries: FetchEntry[]): void {
  if (entries.length > INSERTION_SORT_MAX) return void entries.sort((a, b) => a.rank - b.rank)
  for (let i = 1; i < entries.length; i++) {
    const entry = entries[i]!
    let at = i
    for (; at > 0 && entries[at - 1]!.rank > entry.rank; at--) entries[at] = entries[at - 1]!
    entries[at] = entry
  }
}

const isPending = (entry: FetchEntry): boolean => entry.isPending
const keyOf = ({ topic, topicId }: TopicRef): string => (topicId === ZERO_UUID ? topic : topicId)
