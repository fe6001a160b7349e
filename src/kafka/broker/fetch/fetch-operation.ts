// One Fetch request from its first read to its response. It reads the pending entries of its set in order, within the
// byte limits, and waits if that gives less than `minBytes`. The rules are those of Kafka's
// `ReplicaManager.fetchMessages` and `DelayedFetch`.
//
//   read pending → enough? → respond
//                    no → wait, and probe each entry that changes → enough, an error or the deadline → read pending → respond
//
// A read from tiered storage delays no other partition: its records are in this response if they arrive in time, or
// else in a later one. A fetch that gets no memory for its records waits for that instead. If it ends without any,
// `withheld-records.ts` has the response.

import type { Env, Timer } from '#foundation/env/env.ts'
import type { PartitionFetchResult } from '#kafka/partition/fetch.ts'
import type { PendingDeadline, RequestDeadlineTimer } from '../deadlines.ts'
import { type FetchEntry, needsImmediateResponse, fetchedRecordByteCount, releaseRecords } from './fetch-entry.ts'
import {
  FetchReader,
  type FetchSource,
  type FetchPartitionResolver,
  type ReadLimits,
  type PendingFetchRead,
} from './fetch-reader.ts'
import type { ActiveFetch, FetchPartitionSet } from './fetch-set.ts'

/**
 * How long a fetch waits for memory. A client that is not known to read promptly gets the minimum, because by asking
 * again it shows that it does (`response-memory.ts`). Any other waits for its `maxWaitMs`, within these bounds.
 */
const MEMORY_WAIT_MS = { min: 500, max: 10_000 }

export interface FetchLimits extends ReadLimits {
  readonly maxWaitMs: number
  /**
   * Replaces `maxWaitMs` while a read from tiered storage is in flight, as in Kafka. A fetch without records waits for
   * both.
   */
  readonly remoteWaitMs: number
  readonly minBytes: number
}

export interface FetchOperationOptions {
  readonly services: { readonly env: Pick<Env, 'timers'>; readonly longPolls: RequestDeadlineTimer }
  readonly set: FetchPartitionSet
  readonly limits: FetchLimits
  readonly source: FetchSource
}

export class FetchOperation implements ActiveFetch {
  readonly #services: FetchOperationOptions['services']
  readonly #set: FetchPartitionSet
  readonly #limits: FetchLimits
  readonly #source: FetchSource
  readonly #reader: FetchReader
  /** Entries that changed since the last probe. */
  #changed: FetchEntry[] = []
  #readableBytes = 0
  /** Set while the fetch waits. */
  #waiting: PromiseWithResolvers<void> | undefined
  #deadline: PendingDeadline | undefined
  #probeTimer: Timer | undefined
  /** Set while the fetch waits for memory. */
  #cancelMemoryWait: (() => void) | undefined
  #isExpedited = false
  #state: 'running' | 'ended' | 'superseded' = 'running'

  constructor({ services, set, limits, source }: FetchOperationOptions) {
    this.#services = services
    this.#set = set
    this.#limits = limits
    this.#source = source
    this.#reader = new FetchReader(set, limits, source, this.#finish)
  }

  /** The operation may use its `FetchPartitionSet` only while the state is `running`. */
  get state(): 'running' | 'ended' | 'superseded' {
    return this.#state
  }

  /** Leaves the results in the set's pending entries. The caller must then call `commit` or `abort`. */
  run(): PendingFetchRead {
    this.#set.attach(this)
    const reading = this.#reader.readPending()
    if (reading === undefined && this.#reader.remote === undefined) return this.#waitUnlessEnough()
    return this.#afterSlowRead(reading)
  }

  /** Call when the results are about to be sent. */
  commit(): void {
    this.#state = 'ended'
    this.#reader.releaseMemory()
    this.#set.markSent(this.#limits.readCommitted)
    this.#set.detach()
  }

  /** Ends the fetch without a response. The entries stay pending for the session's next request. */
  abort(): void {
    if (this.#state !== 'running') return
    this.#state = 'ended'
    this.#reader.cancel()
    this.#set.detach()
    this.#stopWaiting()?.resolve()
  }

  /** Makes the fetch respond with what is readable now, as if its wait had expired. */
  expedite(): void {
    this.#isExpedited = true
    this.#finish()
  }

  supersede(): void {
    this.abort()
    this.#state = 'superseded'
  }

  onChanged(entry: FetchEntry): void {
    if (this.#waiting === undefined || this.#cancelMemoryWait !== undefined) return
    this.#changed.push(entry)
    // Defer the check for new data, so that one check covers all partitions that commit in this event loop turn.
    this.#probeTimer ??= this.#services.env.timers.soon(() => this.#probe())
  }

  async #afterSlowRead(reading: PendingFetchRead): Promise<void> {
    this.#set.subscribe()
    await reading
    const remote = this.#reader.remote
    // Yield once, so that cached tiered storage reads can complete. Otherwise a consumer that always has enough local
    // data would never get them.
    if (remote !== undefined) {
      await new Promise<void>((resolve) => void this.#services.env.timers.soon(resolve))
    }
    if (this.#state !== 'running') return
    for (const entry of this.#set.pending) entry.answer = remote?.answerOf(entry) ?? entry.answer
    await this.#waitUnlessEnough()
  }

  #waitUnlessEnough(): PendingFetchRead {
    const limits = this.#limits
    let bytesLeft = limits.maxBytes
    let sum = 0
    let isStarved = false
    let isWithholding = false
    for (const entry of this.#set.pending) {
      const { answer } = entry
      if (answer === undefined) continue
      if (needsImmediateResponse(answer)) return undefined
      isStarved ||= this.#reader.isStarved && entry.hasMoreAfter(answer, limits.readCommitted)
      isWithholding ||= entry.withholdsRecords(answer, limits.readCommitted)
      entry.readableBytes = this.#countReadable(entry, answer, Math.min(entry.maxBytes, bytesLeft))
      sum += entry.readableBytes
      bytesLeft -= fetchedRecordByteCount(answer)
    }
    if (isStarved && !this.#isExpedited) {
      const { memory } = this.#source
      this.#cancelMemoryWait = memory.whenAvailable(this.#finish)
      const allowedMs = memory.isForPromptReader ? Math.min(limits.maxWaitMs, MEMORY_WAIT_MS.max) : 0
      return this.#wait(Math.max(MEMORY_WAIT_MS.min, allowedMs))
    }
    const awaitsRemote = this.#reader.remote?.isWaiting === true
    const waitMs = awaitsRemote ? Math.max(limits.remoteWaitMs, sum > 0 ? 0 : limits.maxWaitMs) : limits.maxWaitMs
    // Even with a `minBytes` of 0, Kafka would return a record that is withheld here, so wait for it.
    const isEnough = sum >= limits.minBytes && (sum > 0 || !isWithholding)
    if (this.#set.isEmpty || waitMs <= 0 || isEnough || this.#isExpedited) return undefined
    this.#readableBytes = sum
    return this.#wait(waitMs)
  }

  #wait(waitMs: number): Promise<void> {
    this.#waiting = Promise.withResolvers()
    this.#deadline = this.#services.longPolls.after(waitMs, this.#finish)
    this.#set.subscribe()
    for (const entry of this.#set.pending) {
      if (!entry.isCaughtUp(this.#limits.readCommitted)) this.#reader.discard(entry)
      // The entry changed while another partition was read from disk.
      if (entry.hasChanged) this.onChanged(entry)
    }
    this.#reader.keepOnlyRemoteMemory()
    return this.#waiting.promise
  }

  #stopWaiting(): PromiseWithResolvers<void> | undefined {
    const waiting = this.#waiting
    this.#waiting = undefined
    if (this.#deadline !== undefined) this.#services.longPolls.cancel(this.#deadline)
    this.#probeTimer?.cancel()
    this.#cancelMemoryWait?.()
    return waiting
  }

  #probe(): void {
    this.#probeTimer = undefined
    const changed = this.#changed
    this.#changed = []
    try {
      const finder = this.#source.finder()
      if (changed.some((entry) => this.#endsWait(entry, finder))) this.#finish()
    } catch (error) {
      this.#stopWaiting()?.reject(error)
    }
  }

  #endsWait(entry: FetchEntry, finder: FetchPartitionResolver): boolean {
    if (this.#reader.remote?.answerOf(entry) !== undefined) return false
    const { minBytes, readCommitted } = this.#limits
    // With the default `minBytes` any new record ends the wait, so skip the read that would measure the available
    // bytes.
    const known = entry.partition
    const end = readCommitted ? known?.stable.readableEnd : known?.log.highWatermark
    if (minBytes <= 1 && end !== undefined && end > entry.fetchOffset) return true
    const partition = finder.find(entry)
    if (typeof partition === 'number') return true
    this.#set.beginRead(entry, partition)
    entry.answer = undefined
    const answer = this.#reader.read(partition, entry, entry.maxBytes, true)
    // A read that goes to disk implies new data, so end the wait. Discard its result: `#finish` reads again and reports
    // any failure.
    if (answer instanceof Promise) {
      answer.then(releaseRecords, () => undefined)
      return true
    }
    if (needsImmediateResponse(answer) || answer.readRemote !== undefined) return true
    const bytes = this.#countReadable(entry, answer, entry.maxBytes)
    releaseRecords(answer)
    this.#readableBytes += bytes - entry.readableBytes
    entry.readableBytes = bytes
    return this.#readableBytes >= minBytes
  }

  readonly #finish = (): void => {
    const waiting = this.#stopWaiting()
    try {
      waiting?.resolve(this.#reader.readPending())
    } catch (error) {
      waiting?.reject(error)
    }
  }

  /**
   * The bytes that count towards `minBytes`. A read returns whole batches, and stops at its limit, at a segment's end
   * or where the in-memory tail begins. If more records follow, the read counts as full, because waiting would add
   * nothing. (Kafka fills up with a partial batch.)
   */
  #countReadable(entry: FetchEntry, answer: PartitionFetchResult, maxBytes: number): number {
    if (answer.readRemote !== undefined) return 0
    const bytes = fetchedRecordByteCount(answer)
    return entry.hasMoreAfter(answer, this.#limits.readCommitted) ? Math.max(bytes, maxBytes) : bytes
  }
}
