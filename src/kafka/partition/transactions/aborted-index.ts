// Keeps a replica's list of aborted transactions up to date with its log (decision 0037). The list depends only on the
// local batches. It is separate from the producer state, because a replica rebuilt from the leader loads that state
// from a snapshot and skips earlier batches.
//
// Invariant: while the list is loaded, it contains every aborted transaction with a batch between the local log start
// and the log end.

import { assert } from '#foundation/base/assert.ts'
import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { NO_EPOCH } from '#foundation/base/epoch-table.ts'
import { stackOfError } from '#foundation/base/error-text.ts'
import type { Position } from '#foundation/base/position.ts'
import { SparseMap } from '#foundation/base/collections/sparse-map.ts'
import type { Clock, Logger } from '#foundation/env/env.ts'
import type { Limiter } from '#foundation/env/limiter.ts'
import * as header from '#foundation/records/batch-header.ts'
import { isTransactionalOrControlAt, markerAt } from '#foundation/records/markers.ts'
import type { AbortedRange } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { UNREADABLE_LOST_MS, UNREADABLE_REPAIR_MS } from '#log/storage/recovery/unreadable.ts'
import { StoreError, UnreadableError } from '#log/storage/store.ts'
import { runWithLimiter } from '../background.ts'
import type { ProducerTracker } from '../producers/producer-tracker.ts'
import { readBatchesUnlessDeleted } from '../producers/snapshot-store.ts'
import {
  type TxnIndexCheckpoint,
  decodeTxnIndexCheckpoint,
  encodeTxnIndexCheckpoint,
} from '#log/storage/indexes/txnindex-checkpoint.ts'
import { type AbortedIndexMemory, AbortedTxnList, type AbortedTxnListSnapshot } from './aborted-list.ts'

/** A checkpoint is saved after at most this many appended bytes, which limits how much a restart has to scan. */
const CHECKPOINT_BYTES = 32 * 1024 * 1024
const CHECKPOINT_BATCHES = 20_000
/** For an idle or closing partition, fewer new bytes than this are not worth a checkpoint. */
const IDLE_CHECKPOINT_BYTES = 256 * 1024
const LOAD_RETRY_MS = 1_000

export interface AbortedTxnIndexOptions {
  readonly log: ReplicatedLog
  readonly producers: Pick<ProducerTracker, 'isLoaded' | 'state'>
  readonly memory: AbortedIndexMemory
  readonly clock: Clock
  readonly logger: Logger
  /** Bounds how many partitions of a node scan their logs at once. */
  readonly rebuilds: Limiter
  /** Scales the checkpoint thresholds, so that partitions don't all save at once (`staggerFactor`). Default: 1. */
  readonly thresholdFactor?: number
  readonly onLoaded: () => void
}

export class AbortedTxnIndex {
  readonly #options: AbortedTxnIndexOptions
  readonly #log: ReplicatedLog
  #status: 'unloaded' | 'loading' | 'loaded' | 'closed' = 'unloaded'
  /** Replaced by every load, which cancels any work on the previous list. */
  #list: AbortedTxnList
  /** By producer id, the first local offset of its open transaction, ascending. */
  #open = new SparseMap<number, Offset>()
  /** The list covers the log up to here, exclusive. */
  #next = asOffset(0)
  /** The generation of the index files when the list was loaded. It changes when they are discarded, as by a repair. */
  #generation = 0
  #loading: Promise<void> = Promise.resolve()
  /** Monotonic time at which the last load failed. */
  #failedAtMs: number | undefined
  /** The monotonic times of the first and the latest read error, in the latest series of them. */
  #readErrors: { readonly firstMs: number; lastMs: number } | undefined
  /** True once the log has had a transaction. Until then no index files are written. */
  #isUsed = false
  /**
   * True while a load ignores the files, because one stays unreadable. It overwrites them only once it has read the
   * whole log.
   */
  #skipsFiles = false
  #isSaveDue = false
  /** A checkpoint taken at the log end, to be written once that position is committed. */
  #pending: (TxnIndexCheckpoint & AbortedTxnListSnapshot) | undefined
  #isSaving = false
  #bytesSinceSave = 0
  #batchesSinceSave = 0
  #bytesWhenChecked = 0

  constructor(options: AbortedTxnIndexOptions) {
    this.#options = options
    this.#log = options.log
    this.#list = new AbortedTxnList(options.log.txnIndex, options.memory)
  }

  get isLoaded(): boolean {
    return this.#status === 'loaded' && this.#generation === this.#log.txnIndex.generation
  }

  get hasFailed(): boolean {
    return this.#failedAtMs !== undefined
  }

  /** The lowest first offset among the transactions that have a local batch and no local marker. */
  get firstOpenOffset(): Offset | undefined {
    return this.#open.values().next().value
  }

  /** Starts a load if one is needed and possible. Resolves when none is under way. */
  load(): Promise<void> {
    if (this.#status === 'loaded' && !this.isLoaded) this.#reset()
    const { producers, clock, rebuilds, logger } = this.#options
    const mayRetry = clock.monotonicMs() - (this.#failedAtMs ?? -Infinity) >= LOAD_RETRY_MS
    if (this.#status !== 'unloaded' || !mayRetry) return this.#loading
    if (this.#log.logEnd.offset <= this.#log.localStart) return this.#loadEmpty([])
    if (!producers.isLoaded) return this.#loading
    // The transaction index has the partition's open transactions and the offset of its last marker.
    const { transactionIndex } = producers.state
    if (transactionIndex.lastMarkerOffset < 0) return this.#loadEmpty([...transactionIndex.allOpen()])
    this.#status = 'loading'
    const list = this.#list
    this.#loading = runWithLimiter(rebuilds, () => this.#rebuild(list)).catch((error: unknown) => {
      if (list !== this.#list) return
      this.#reset()
      this.#skipsFiles = false
      this.#failedAtMs = clock.monotonicMs()
      logger.error('the aborted index could not be rebuilt from the log', { error: stackOfError(error) })
    })
    return this.#loading
  }

  /**
   * The aborted transactions that overlap [`from`, `to`). Fails with StoreError if the index does not cover that range.
   */
  search(from: Offset, to: Offset): readonly AbortedRange[] | Promise<readonly AbortedRange[]> {
    const list = this.#list
    this.#checkCovers(list, from, to)
    const found = list.search(from, to)
    if (!(found instanceof Promise)) return found
    return found.catch((error: unknown) => {
      // If the log start has passed the file, it was deleted rather than damaged, so throw the range error instead of
      // rebuilding.
      this.#checkCovers(list, from, to)
      const isUnreadable = error instanceof UnreadableError
      if (isUnreadable && !this.#noteReadError()) throw error
      this.#options.logger.warn('the aborted index is rebuilt', { error: stackOfError(error) })
      this.#skipsFiles = isUnreadable
      if (isUnreadable) this.#reset()
      else void this.#log.txnIndex.discard()
      void this.load()
      throw error
    })
  }

  onAppended(batches: Uint8Array): void {
    // Ignore batches until the index is loaded. A load reads up to the log end, so it picks them up.
    if (this.#status === 'loaded') this.#observe(batches)
  }

  onTruncated(to: Position): void {
    const isIntact = this.#status === 'loaded' && this.#next <= to.offset && to.epoch !== NO_EPOCH
    if (isIntact || this.#status === 'closed') return
    this.#reset()
    void this.load()
  }

  onCommitted(): void {
    if (this.#pending !== undefined || this.#isSaveDue) this.#save()
  }

  /** Call after compaction. The only abort markers left below `end` are at the ascending offsets `kept`. */
  onCompacted(end: Offset, kept: readonly Offset[]): void {
    if (!this.isLoaded || !this.#isUsed) return
    let next = 0
    this.#list.drop(({ base, lastMarker }) => {
      while ((kept[next] ?? Infinity) < base) next++
      return lastMarker < end && (kept[next] ?? Infinity) > lastMarker
    })
    // Save a checkpoint even if no file was dropped, because compaction may have removed a marker that the old
    // checkpoint relies on.
    this.#isSaveDue = true
    this.#save()
  }

  /**
   * Call periodically. Deletes index files below the local log start, and checkpoints an idle partition's index.
   * Returns true if it began either.
   */
  maintain(): boolean {
    void this.load()
    if (!this.isLoaded || !this.#isUsed) return false
    const { localStart } = this.#log
    const bytes = this.#bytesSinceSave
    const isIdle = bytes === this.#bytesWhenChecked && bytes >= IDLE_CHECKPOINT_BYTES
    this.#bytesWhenChecked = bytes
    const hasDropped = this.#list.drop(({ lastMarker }) => lastMarker < localStart)
    if (this.#list.shrink() || hasDropped || isIdle) this.#isSaveDue = true
    this.#save()
    return hasDropped || isIdle
  }

  /** Queues a last checkpoint if one is worth it. The log must still be open. */
  close(): void {
    if (this.isLoaded && this.#isUsed) {
      this.#isSaveDue ||= this.#bytesSinceSave >= IDLE_CHECKPOINT_BYTES
      this.#save()
    }
    this.#reset()
    this.#status = 'closed'
  }

  #checkCovers(list: AbortedTxnList, from: Offset, to: Offset): void {
    const isCurrent = this.isLoaded && list === this.#list
    if (isCurrent && from >= this.#log.localStart && to <= this.#next) return
    const range = `offsets ${from} to ${to} of ${this.#log.id}`
    throw new StoreError('not-local', `the aborted index does not cover ${range}`)
  }

  #reset(): void {
    this.#status = 'unloaded'
    this.#list.close()
    this.#list = new AbortedTxnList(this.#log.txnIndex, this.#options.memory)
    this.#open = new SparseMap()
    this.#failedAtMs = undefined
    this.#pending = undefined
    this.#isUsed = false
    this.#isSaveDue = false
    this.#bytesSinceSave = 0
    this.#batchesSinceSave = 0
  }

  /** Loads without a scan, for a log that has no markers. */
  #loadEmpty(open: readonly Pick<AbortedRange, 'producerId' | 'firstOffset'>[]): Promise<void> {
    for (const { producerId, firstOffset } of open) this.#open.set(producerId, firstOffset)
    this.#next = this.#log.logEnd.offset
    this.#generation = this.#log.txnIndex.generation
    this.#finishLoad()
    return Promise.resolve()
  }

  #finishLoad(): void {
    this.#status = 'loaded'
    this.#skipsFiles = false
    this.#failedAtMs = undefined
    this.#options.onLoaded()
  }

  async #rebuild(list: AbortedTxnList): Promise<void> {
    const log = this.#log
    if (list !== this.#list) return
    this.#generation = log.txnIndex.generation
    const { tombstonesRemovedBelow } = log
    const checkpoint = await this.#restoreIfReadable(list)
    if (list !== this.#list) return
    this.#isUsed = true
    this.#isSaveDue = checkpoint === undefined
    this.#open = new SparseMap(checkpoint?.open)
    this.#next = checkpoint?.at.offset ?? asOffset(0)
    if (checkpoint === undefined) this.#skipIfNoLocalMarker()
    while (this.#next < log.logEnd.offset) {
      // If the scan skips deleted records, forget the open transactions, because their markers may have been among
      // those records.
      if (this.#next < log.localStart) this.#open.clear()
      const from = asOffset(Math.max(this.#next, log.localStart))
      const read = await readBatchesUnlessDeleted(log, from, log.logEnd.offset)
      if (list !== this.#list) return
      if (read === undefined) continue
      assert(read.next > from || from === log.logEnd.offset, () => `nothing to read at ${from}`)
      for (const bytes of read.chunks) this.#observe(bytes)
      this.#next = read.next
      this.#save()
    }
    const isCurrent = this.#generation === log.txnIndex.generation
    if (isCurrent && tombstonesRemovedBelow === log.tombstonesRemovedBelow) return this.#finishLoad()
    // A repair or a compaction changed the log during the scan.
    this.#reset()
    void this.load()
  }

  #skipIfNoLocalMarker(): void {
    const { isLoaded, state } = this.#options.producers
    if (!isLoaded || state.transactionIndex.lastMarkerOffset >= this.#log.localStart) return
    for (const open of state.transactionIndex.allOpen()) this.#open.set(open.producerId, open.firstOffset)
    this.#next = this.#log.logEnd.offset
  }

  async #restoreIfReadable(list: AbortedTxnList): Promise<TxnIndexCheckpoint | undefined> {
    if (this.#skipsFiles) return undefined
    try {
      return await this.#restore(list)
    } catch (error) {
      if (!(error instanceof UnreadableError) || list !== this.#list || !this.#noteReadError()) throw error
      this.#skipsFiles = true
      return undefined
    }
  }

  /**
   * Returns true once reads of the files have failed for so long that a bad sector is likelier than an outage (law R5
   * in docs/laws.md).
   */
  #noteReadError(): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    if (this.#readErrors === undefined || nowMs - this.#readErrors.lastMs > UNREADABLE_LOST_MS) {
      this.#readErrors = { firstMs: nowMs, lastMs: nowMs }
    }
    this.#readErrors.lastMs = nowMs
    return nowMs - this.#readErrors.firstMs >= UNREADABLE_REPAIR_MS
  }

  async #restore(list: AbortedTxnList): Promise<TxnIndexCheckpoint | undefined> {
    const log = this.#log
    const bytes = await log.txnIndex.readCheckpoint()
    const checkpoint = bytes === undefined ? undefined : decodeTxnIndexCheckpoint(bytes)
    if (checkpoint === undefined) return undefined
    const { at, open, files } = checkpoint
    if (!log.epochs.holds(at, log.logEnd.offset) || at.offset < log.localStart) return undefined
    // Reject the checkpoint if compaction may have removed an open transaction's marker. The scan would merge it with
    // the producer's next one.
    if (open.size > 0 && at.offset < log.tombstonesRemovedBelow) return undefined
    return (await list.restore(files)) ? checkpoint : undefined
  }

  #observe(batches: Uint8Array): void {
    let last = 0
    for (let at = 0; at < batches.length; at += header.batchBytesAt(batches, at)) {
      if (isTransactionalOrControlAt(batches, at)) this.#observeTransactional(batches, at)
      this.#batchesSinceSave++
      last = at
    }
    this.#next = header.nextOffsetAt(batches, last)
    this.#bytesSinceSave += batches.length
    if (!this.#isUsed) return
    const progress = Math.max(this.#bytesSinceSave / CHECKPOINT_BYTES, this.#batchesSinceSave / CHECKPOINT_BATCHES)
    this.#isSaveDue ||= progress >= (this.#options.thresholdFactor ?? 1)
  }

  #observeTransactional(batches: Uint8Array, at: number): void {
    // Schedule a checkpoint at the first transaction, because without one a restart would scan the whole log.
    this.#isSaveDue ||= !this.#isUsed
    this.#isUsed = true
    const producerId = header.producerIdAt(batches, at)
    const offset = header.baseOffsetAt(batches, at)
    const firstOffset = this.#open.get(producerId)
    if (!header.isControlAt(batches, at)) {
      if (firstOffset === undefined) this.#open.set(producerId, offset)
      return
    }
    const marker = markerAt(batches, at)
    if (marker === undefined || firstOffset === undefined) return
    this.#open.delete(producerId)
    if (marker.committed) return
    const lastStableOffset = this.firstOpenOffset ?? asOffset(offset + 1)
    this.#list.add({ producerId, firstOffset, lastOffset: offset, lastStableOffset })
    if (this.#list.shrink()) this.#isSaveDue = true
  }

  /**
   * Saves a checkpoint if one is due. The write waits until its position is committed, so that no truncation can
   * invalidate the files.
   */
  #save(): void {
    const log = this.#log
    if (this.#isSaving || this.#skipsFiles) return
    if (this.#pending === undefined && this.#isSaveDue && this.#next > log.logStart) {
      const at = { epoch: log.epochs.epochAt(asOffset(this.#next - 1)), offset: this.#next }
      this.#pending = { at, open: new Map(this.#open), ...this.#list.image() }
      this.#isSaveDue = false
      this.#bytesSinceSave = 0
      this.#batchesSinceSave = 0
    }
    const image = this.#pending
    if (image === undefined || image.at.offset > log.highWatermark) return
    this.#pending = undefined
    this.#isSaving = true
    void this.#write(this.#list, image)
  }

  async #write(list: AbortedTxnList, image: TxnIndexCheckpoint & AbortedTxnListSnapshot): Promise<void> {
    try {
      const isSaved = await this.#log.txnIndex.save({
        generation: this.#generation,
        changed: image.changed,
        kept: image.files.map(({ base }) => base),
        checkpoint: encodeTxnIndexCheckpoint(image),
      })
      if (isSaved) list.markSaved(image)
    } catch (error) {
      this.#options.logger.error('the aborted index could not be saved', { error: stackOfError(error) })
    }
    this.#isSaving = false
  }
}
