// Finds the newest record of an id in one partition of a queue, on its leader (law R22 in docs/laws.md).
//
//   log start ≥ │ the key index │ ← #from │ #recent │ ← log end
//
// The key index follows the committed log with a delay, so the leader remembers what it has appended since.

import type { IdName, QueuedIdHolder } from '#foundation/base/features/unique-job-terms.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Deadline } from '#foundation/env/retry.ts'
import { batchBytesAt, batchPositionsIn } from '#foundation/records/batch-header.ts'
import type { BatchRecordIds } from '#foundation/records/record-ids.ts'
import { indexDigestOf } from '#kafka/key-index/entry.ts'
import type { KeyIndex } from '#kafka/key-index/key-index.ts'
import { isReadFailure } from '#kafka/partition/errors.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { IdClaims } from './id-claims.ts'
import { IdExpiry } from './id-expiry.ts'
import { holdersIn, indexKeyOfId, indexKeysOfJob, readHolders } from './id-index.ts'

/** What a remembered id takes beyond its text. */
const HOLDER_BYTES = 200

/** The memory of the recent ids of all partitions of a node. */
export interface RecentIdMemory {
  readonly bytesMax: number
  bytes: number
}

const bytesOf = ({ id, groupId }: QueuedIdHolder): number => HOLDER_BYTES + id.length + groupId.length

/** The caller reports that the result is not known, and its client retries. */
function unlessUnreadable(error: unknown): undefined {
  if (isReadFailure(error) || error instanceof DiskError || error instanceof ObjectStoreError) return undefined
  throw error
}

/** It serves one leader epoch. */
export class PartitionIds {
  readonly index: KeyIndex
  readonly expiry: IdExpiry
  readonly #claims: IdClaims
  readonly #memory: RecentIdMemory
  readonly #stopObserving: () => void
  /** The newest record of every id from offset `#from` on, in the order of their offsets. */
  readonly #recent = new Map<IdName, QueuedIdHolder>()
  #from: number
  #expected: { readonly batch: Uint8Array; readonly records: readonly BatchRecordIds[] } | undefined
  #isClosed = false

  constructor(index: KeyIndex, claims: IdClaims, memory: RecentIdMemory) {
    const { log } = index.replica
    this.index = index
    this.expiry = new IdExpiry(index)
    this.#claims = claims
    this.#memory = memory
    this.#from = log.logEnd.offset
    this.#stopObserving = log.observe({ onAppended: (batches) => this.#onAppended(batches) })
  }

  close(): void {
    this.#isClosed = true
    this.#stopObserving()
    this.expiry.close()
    this.#forgetBelow(Infinity)
  }

  /** Call it just before the batch is appended, so that it need not be decoded again. */
  expect(batch: Uint8Array, records: readonly BatchRecordIds[]): void {
    this.#expected = { batch, records }
  }

  /** True only if no record has the id. It does no I/O. */
  lacks(id: IdName): boolean {
    return this.hasWholeLog() && !this.#recent.has(id) && this.index.lacks(indexDigestOf(indexKeyOfId(id)))
  }

  /** Whether the index and the recent ids leave no gap. */
  hasWholeLog(): boolean {
    return this.index.hasReached(this.#from) && !this.index.isClosed
  }

  /** For each id, the record that was its newest at some time during the call, once it is committed. */
  async find(ids: readonly IdName[], deadline: Deadline): Promise<QueuedIdHolder[] | undefined> {
    const { index } = this
    const { log } = index.replica
    await this.#reach(() => this.#from, deadline)
    if (!this.hasWholeLog()) return undefined
    const recent = ids.flatMap((id) => this.#recent.get(id) ?? [])
    const indexed = ids.filter((id) => !this.#recent.has(id) && !this.lacks(id))
    const older = indexed.length === 0 ? [] : await this.#findIndexed(indexed).catch(unlessUnreadable)
    if (older === undefined || !(await this.whenCommitted(recent))) return undefined
    return [...recent, ...older].filter(({ offset }) => offset >= log.logStart)
  }

  async whenCommitted(holders: readonly QueuedIdHolder[]): Promise<boolean> {
    const { log } = this.index.replica
    if (holders.every(({ offset }) => offset < log.highWatermark)) return true
    return (await log.whenCommitted(log.logEnd)).kind === 'committed'
  }

  /** An offset that is at or after the last committed record with this job id, or -1 if there is none. */
  async offsetOfJob(jobId: string, deadline: Deadline): Promise<number | undefined> {
    const { index } = this
    const end = index.replica.log.highWatermark
    await this.#reach(() => end, deadline)
    if (!index.hasReached(end)) return undefined
    const finding = Promise.all(indexKeysOfJob(jobId).map((key) => index.find(indexDigestOf(key))))
    const offsets = await finding.catch(unlessUnreadable)
    if (offsets === undefined || offsets.includes('retry')) return undefined
    return Math.max(...offsets.map((offset) => (typeof offset === 'number' ? offset : -1)))
  }

  #reach(offset: () => number, deadline: Deadline): Promise<void> {
    return this.index.reach(offset, () => this.#isClosed, deadline)
  }

  /** The index only says where to read. Undefined if it has changed under the lookup, or disagrees with the log. */
  async #findIndexed(ids: readonly IdName[]): Promise<QueuedIdHolder[] | undefined> {
    const { index } = this
    const { replica, generation } = index
    const found = await Promise.all(
      ids.map(async (id) => ({ id, offset: await index.find(indexDigestOf(indexKeyOfId(id))) })),
    )
    if (found.some(({ offset }) => offset === 'retry')) return undefined
    const entries = found.filter((entry): entry is { id: IdName; offset: number } => entry.offset !== undefined)
    const holders: QueuedIdHolder[] = []
    let read = { next: 0, holders: new Map<string, QueuedIdHolder>() }
    for (const { id, offset } of entries.toSorted((a, b) => a.offset - b.offset)) {
      if (offset < replica.log.logStart) continue
      if (offset >= read.next) {
        const limiter = index.services.limiters[offset < replica.log.localStart ? 'remoteReads' : 'localReads']
        const { holders: all, next } = await limiter.within(() => readHolders(replica, { from: offset, maxBytes: 1 }))
        read = { next, holders: new Map(all.map((holder) => [`${holder.offset} ${holder.id}`, holder])) }
      }
      // Without that record, as after compaction, the id is free.
      const holder = read.holders.get(`${offset} ${id}`)
      if (holder !== undefined) holders.push(holder)
    }
    return index.generation === generation ? holders : undefined
  }

  #onAppended(batches: Uint8Array): void {
    const { index } = this
    const records = this.#expected?.batch === batches ? this.#expected.records : undefined
    this.#expected = undefined
    if (index.hasReached(this.#from + 1)) this.#forgetBelow(index.indexedTo)
    for (const at of batchPositionsIn(batches)) {
      const batch = batches.subarray(at, at + batchBytesAt(batches, at))
      for (const holder of holdersIn(batch, index.replica.index, records)) this.remember(holder)
    }
    if (this.#memory.bytes <= this.#memory.bytesMax || this.#recent.size === 0) return
    // Lookups then wait for the index.
    this.#forgetBelow(this.#recent.values().reduce((end, { offset }) => Math.max(end, offset + 1), 0))
  }

  remember(holder: QueuedIdHolder): void {
    this.#forget(this.#recent.get(holder.id))
    this.#recent.set(holder.id, holder)
    this.#memory.bytes += bytesOf(holder)
    this.#claims.lose(holder.id)
  }

  #forgetBelow(offset: number): void {
    this.#from = offset
    for (const holder of this.#recent.values()) {
      if (holder.offset >= offset) return
      this.#forget(holder)
    }
  }

  #forget(holder: QueuedIdHolder | undefined): void {
    if (holder === undefined) return
    this.#recent.delete(holder.id)
    this.#memory.bytes -= bytesOf(holder)
  }
}
