// Reads one partition's records from tiered storage.
//
//   location → from the committed manifest and a segment's index, or where the last read ended
//   data     → complete batches from the cache, each checked for its CRC and the leader epoch that the log has there
//
// After a rollback, the bucket may hold other records than the log at the same offsets.

import { asOffset, type LogId, type Offset } from '#foundation/base/brand.ts'
import type { EpochTable } from '#foundation/base/epoch-table.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { AbortedRange, RemoteLog } from '#log/replicated-log/remote-log.ts'
import { scanBatches } from '#log/storage/segments/batch-scan.ts'
import { findWrongEpoch, readBatches, type SegmentReadResult } from '#log/storage/segments/read-batches.ts'
import type { MemoryPool } from '#log/storage/cache/memory-pool.ts'
import type { SegmentScanStart } from '#log/storage/indexes/segment-index.ts'
import { type ReadRequest, type SegmentInfo, type LogReadResult, StoreError } from '#log/storage/store.ts'
import type { TieredSegment } from '../manifest.ts'
import type { ObjectCache } from './object-cache.ts'
import { tieredPartitionOf } from '../object-names.ts'
import { type ReadAheadRequest, readAhead } from './read-ahead.ts'
import type { TieredIndexCache } from './read-indexes.ts'
import { type TierReadPosition, TierReadPositions } from './read-places.ts'
import { isCrowded, type ReaderShares } from './reader-shares.ts'
import { differsUnlessDamaged, type LocalRecords } from '../shared-history.ts'
import type { TieredSegmentList } from '../tiered-segment-list.ts'
import { TieredObjectReader } from './tiered-object.ts'
import { verifyTieredRange } from '../verify-range.ts'

export interface TierReaderResources {
  /** The object store, accessed without the cache. */
  readonly store: Pick<ObjectStore, 'get'>
  readonly isFenced: () => boolean
  readonly cache: ObjectCache
  readonly indexes: TieredIndexCache
  readonly lists: { open(manifest: string): Promise<TieredSegmentList> }
  readonly buffers: MemoryPool
  readonly shares: ReaderShares
  readonly log: QuietLog
}

export interface TieredLog {
  readonly id: LogId
  /** Returns the topic's name for log messages. */
  readonly topic: () => string | undefined
  /** Returns the committed tier state as this node knows it. */
  readonly state: () => TierState | undefined
  /** Returns the log's leader epochs from its log start offset on. */
  readonly epochs: () => EpochTable
  readonly local: LocalRecords
  /** Called when an object is missing or damaged while its records are still on this node's disk. */
  readonly onDamaged?: () => void
  /** Called when a read has failed on a missing or damaged object. */
  readonly onUnreadable?: () => void
}

/** The segment that a read has reached, for the log line if it fails. */
interface Reading {
  segment?: TieredSegment
}

/**
 * The number of attempts per read. A retry helps if the manifest was replaced meanwhile, or the bytes were corrupted in
 * transit.
 */
const TRIES = 3
const START: SegmentScanStart = { position: 0 }
/** An offset above every log's end. */
const END_MAX = asOffset(Infinity)

export class TierReader implements RemoteLog {
  readonly #shared: TierReaderResources
  readonly #log: TieredLog
  #places: TierReadPositions
  /** The tier state whose manifest was last opened. */
  #known: TierState | undefined
  /**
   * The local log start offset when `#places` and `#known` were last reset. They are valid only below it, because after
   * a rollback they may describe lost records above it.
   */
  #localStart: number | undefined

  constructor(shared: TierReaderResources, log: TieredLog) {
    this.#shared = shared
    this.#log = log
    this.#places = new TierReadPositions(log.id)
  }

  get state(): TierState | undefined {
    return this.#log.state()
  }

  /**
   * Returns the offset up to which the object store is verified to hold the records, without a gap, starting at `from`.
   */
  async verifiedUpTo(from: Offset, to: Offset): Promise<Offset> {
    const { state } = this
    if (state === undefined || this.#shared.isFenced()) return from
    const { upTo, failure, isDamaged } = await verifyTieredRange(this.#shared, this.#log.local, state, { from, to })
    // Discard the result if this node was fenced meanwhile, or if another leader committed a manifest, which may list
    // different objects.
    if (this.state?.epoch !== state.epoch || this.#shared.isFenced()) return from
    if (failure !== undefined && this.state === state) {
      const message = 'local segments are kept: their copy in the object store cannot be verified'
      this.#shared.log.warn(message, { ...this.#names, offset: upTo, error: failure })
    }
    if (isDamaged === true) this.#log.onDamaged?.()
    return upTo
  }

  read(request: ReadRequest): Promise<LogReadResult> {
    return this.#withRetries((state, reading) => this.#read(state, request, reading))
  }

  async abortedIn(from: Offset, to: Offset): Promise<readonly AbortedRange[]> {
    if (from >= to) return []
    const aborted =
      this.state === undefined
        ? undefined
        : await this.#withRetries((state, reading) => this.#abortedIn(state, { from, to }, reading))
    if (aborted !== undefined) return aborted
    // Use `not-local` rather than `offset-out-of-range`, which would make consumers reset their position.
    const message = `${this.#log.id} does not have offsets ${from} to ${to - 1} in the object store`
    throw new StoreError('not-local', message)
  }

  seekTimestamp(timestampMs: number, below: Offset): Promise<Offset | undefined> {
    if (this.state === undefined) return Promise.resolve(undefined)
    return this.#withRetries(async (state, reading) => {
      const list = await this.#listFor(state, asOffset(state.end.offset - 1))
      const first = await list.reaching(timestampMs)
      if (first === undefined) return undefined
      for await (const segment of list.from(first.from)) {
        if (segment.from >= below) return undefined
        if (segment.maxTimestampMs < timestampMs) continue
        reading.segment = segment
        const found = await this.#seekIn(segment, timestampMs, state.start)
        if (found !== undefined) return found < below ? found : undefined
      }
      return undefined
    })
  }

  async oldest(wanted: (segment: SegmentInfo) => boolean): Promise<readonly SegmentInfo[]> {
    if (this.state === undefined) return []
    return this.#withRetries(async (state) => {
      const found: SegmentInfo[] = []
      const list = await this.#listFor(state, asOffset(state.end.offset - 1))
      for await (const segment of list.from(state.start)) {
        const { from: baseOffset, to: endOffset, bytes, maxTimestampMs, firstTimestampMs } = segment
        const info = { baseOffset, endOffset, bytes, maxTimestampMs, firstTimestampMs }
        // Retention must not use the timestamps of records that a rollback has lost. It would delete the new records at
        // the same offsets.
        if (await differsUnlessDamaged(this.#shared.store, this.#log.local, segment)) {
          throw new ObjectStoreError('unavailable', `${segment.records} has other records than this disk`)
        }
        if (!wanted(info)) break
        found.push(info)
      }
      return found
    })
  }

  async maxTimestampMs(): Promise<number> {
    if (this.state === undefined) return -1
    return this.#withRetries(async (state) => {
      const { manifest } = await this.#listFor(state, asOffset(state.end.offset - 1))
      const all = [...manifest.pages, ...manifest.segments]
      return all.reduce((most, { maxTimestampMs }) => Math.max(most, maxTimestampMs), -1)
    })
  }

  async #withRetries<T>(body: (state: TierState, reading: Reading) => Promise<T>): Promise<T> {
    for (let tries = 1; ; tries++) {
      const { state } = this
      if (state === undefined) throw this.#notThere('is not in the object store')
      if (this.#localStart !== this.#log.local.localStart) this.#forget()
      const reading: Reading = {}
      try {
        return await body(state, reading)
      } catch (error) {
        if (tries === TRIES || !mayBeOld(error)) {
          this.#logFailure(error, state, reading)
          if (mayBeOld(error)) this.#log.onUnreadable?.()
          throw error
        }
        this.#forget()
      }
    }
  }

  #forget(): void {
    this.#places = new TierReadPositions(this.#log.id)
    this.#known = undefined
    this.#localStart = this.#log.local.localStart
  }

  get #names(): { log: LogId; topic: string | undefined; partition: number } {
    const { id, topic } = this.#log
    return { log: id, topic: topic(), partition: tieredPartitionOf(id).partition }
  }

  #logFailure(error: unknown, { manifest }: TierState, { segment }: Reading): void {
    if (error instanceof StoreError && error.code === 'offset-out-of-range') return
    const where =
      segment === undefined
        ? { manifest }
        : { object: segment.records, firstOffset: segment.from, lastOffset: segment.to - 1 }
    this.#shared.log.warn('a read from tiered storage failed; consumers will retry', {
      ...this.#names,
      ...where,
      error: messageOfError(error),
    })
  }

  async #read(state: TierState, request: ReadRequest, reading: Reading): Promise<LogReadResult> {
    const { from } = request
    if (from < state.start || from >= state.end.offset) {
      throw this.#notThere(
        `has offsets from ${state.start} to ${state.end.offset} in the object store, and not ${from}`,
      )
    }
    const places = this.#places
    const place = places.at(from, state) ?? (await this.#find(state, from, reading))
    const segment = place.segment ?? (await this.#segmentAt(state, from))
    reading.segment = segment
    const { shares } = this.#shared
    shares.count(place.reader, place.before === undefined ? 'first' : 'sequential')
    const object = this.#open(segment, place.reader)
    // Stop at the segment's end offset, because after data loss the object may contain further batches that are no
    // longer in the log.
    const below = asOffset(Math.min(request.below, segment.to, state.end.offset))
    try {
      const result = await readBatches(
        object,
        { directory: segment.records, base: segment.from, bytes: segment.bytes, intervalBytes: 0 },
        { from, below, maxBytes: Math.min(request.maxBytes, place.bytesMax ?? Infinity) },
        { start: place.start, buffers: this.#shared.buffers },
      )
      this.#checkEpochs(result)
      const { read, hint } = result
      const { position } = hint
      object.markConsumedTo(position)
      const { hasWaited } = object
      const share = shares.current()
      // The cache is crowded if many readers share it. What a reader fetches beyond its share is then evicted unused.
      const isWasteful = isCrowded(share) && object.readTo - position > Math.max(share.bytes, read.bytes / 2)
      const parts = places.recordRead({
        from,
        place,
        segment,
        hint,
        state,
        hasWaited,
        bytesMax: isWasteful ? read.bytes : undefined,
      })
      if (read.next >= Math.min(request.below, state.end.offset)) shares.leave(place.reader)
      // Prefetching less than a read would add a request without saving the wait.
      if (parts > 0 && share.bytes >= read.bytes)
        this.#readAhead(state, { segment, position, parts, share, caller: place.reader })
      return read
    } catch (error) {
      if (isCorrupt(error)) {
        object.distrust()
        this.#shared.indexes.distrust(segment)
      }
      throw error
    }
  }

  /**
   * Returns the aborted transactions in the range. Returns undefined if the manifest does not cover the whole range,
   * because an incomplete list would expose aborted records.
   */
  async #abortedIn(
    state: TierState,
    { from, to }: { readonly from: Offset; readonly to: Offset },
    reading: Reading,
  ): Promise<readonly AbortedRange[] | undefined> {
    // Deduplicate by marker offset, because a transaction is listed with every segment that it overlaps.
    const found = new Map<Offset, AbortedRange>()
    let next = from
    for await (const segment of (await this.#listFor(state, asOffset(to - 1))).from(from)) {
      if (segment.from > next) break
      reading.segment = segment
      const end = asOffset(Math.min(to, segment.to))
      if (segment.aborted !== undefined) {
        const index = await this.#shared.indexes.of(segment, this.#log.id)
        for (const transaction of index.abortedIn(next, end)) {
          if (!found.has(transaction.lastOffset)) found.set(transaction.lastOffset, transaction)
        }
      }
      if (end === to) return [...found.values()].toSorted((a, b) => a.lastOffset - b.lastOffset)
      next = end
    }
    return undefined
  }

  async #find(state: TierState, from: Offset, reading: Reading): Promise<TierReadPosition> {
    const segment = await this.#segmentAt(state, from)
    reading.segment = segment
    const start = from === segment.from ? { position: 0, baseOffset: from } : await this.#lookUp(segment, from)
    return this.#places.begin(segment, start)
  }

  async #lookUp(segment: TieredSegment, from: Offset): Promise<SegmentScanStart> {
    if (this.#isSmall(segment)) return START
    return (await this.#shared.indexes.of(segment, this.#log.id)).lookup(from)
  }

  /** Whether the segment fits in one cache part. Such a segment is fetched whole anyway, so its index is not needed. */
  #isSmall({ bytes }: TieredSegment): boolean {
    return bytes < 1.5 * this.#shared.shares.current().grainBytes
  }

  async #seekIn(segment: TieredSegment, timestampMs: number, start: Offset): Promise<Offset | undefined> {
    const object = this.#open(segment, this.#log.id)
    const from = this.#isSmall(segment)
      ? START
      : (await this.#shared.indexes.of(segment, this.#log.id)).lookupTimestamp(timestampMs)
    let found: Offset | undefined
    try {
      await scanBatches(object, { from, end: segment.bytes, base: segment.from }, (batch) => {
        if (batch.baseOffset >= segment.to) return false
        if (batch.lastOffset < start || batch.maxTimestampMs < timestampMs) return true
        found = asOffset(Math.max(batch.baseOffset, start))
        return false
      })
    } catch (error) {
      if (isCorrupt(error)) {
        object.distrust()
        this.#shared.indexes.distrust(segment)
      }
      throw error
    }
    return found
  }

  #open(segment: TieredSegment, caller: string): TieredObjectReader {
    const { cache, shares } = this.#shared
    return new TieredObjectReader(segment, { cache, share: shares.current(), caller })
  }

  async #segmentAt(state: TierState, offset: Offset): Promise<TieredSegment> {
    const segment = await (await this.#listFor(state, offset)).holding(offset)
    if (segment !== undefined) return segment
    // The metadata covers this offset but the manifest does not. Report corruption, so that the reader does not take it
    // for the end of the log.
    throw new ObjectStoreError('corrupt', `${state.manifest} lists no segment with offset ${offset}`)
  }

  /**
   * Returns a segment list that covers the offset. Reuses the last manifest opened in the same leader epoch if
   * possible, because within an epoch segments are only appended or expired. That manifest is not reused if it lists
   * records that the log has since lost.
   */
  #listFor(state: TierState, offset: Offset): Promise<TieredSegmentList> {
    let known = this.#known
    const isEnough =
      known?.epoch === state.epoch && offset < known.end.offset && this.#log.epochs().holds(known.end, END_MAX)
    if (known === undefined || !isEnough) known = this.#known = state
    return this.#shared.lists.open(known.manifest)
  }

  #readAhead(state: TierState, from: Omit<ReadAheadRequest, 'next'>): void {
    const { cache } = this.#shared
    const next = (segment: TieredSegment): Promise<TieredSegment | undefined> =>
      segment.to < state.end.offset ? this.#segmentAt(state, segment.to) : Promise.resolve(undefined)
    // Ignore a failure, because the read that needs the data reports it.
    readAhead(cache, { ...from, next }).catch(() => {})
  }

  /**
   * Checks each batch's leader epoch against the log's epoch history. This detects uploaded records that the log has
   * since lost and replaced, and corruption of that field, which the CRC does not cover.
   */
  #checkEpochs(result: SegmentReadResult): void {
    const offset = findWrongEpoch(result, this.#log.epochs())
    if (offset === undefined) return
    throw new StoreError(
      'corrupt',
      `the batch at offset ${offset} of ${this.#log.id} has a different leader epoch in the object store than the log expects`,
    )
  }

  #notThere(what: string): StoreError {
    return new StoreError('offset-out-of-range', `${this.#log.id} ${what}`)
  }
}

const isCorrupt = (error: unknown): boolean =>
  (error instanceof StoreError || error instanceof ObjectStoreError) && error.code === 'corrupt'

/** Whether an outdated manifest or cache entry may have caused the error, so that a retry can succeed. */
const mayBeOld = (error: unknown): boolean =>
  isCorrupt(error) || (error instanceof ObjectStoreError && error.code === 'not-found')
