// A partition's producer state snapshots, stored beside its log: finds the valid ones and writes new ones.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { Logger } from '#foundation/env/env.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { StoreError, type LogReadResult } from '#log/storage/store.ts'
import { eachBatch } from '../batches.ts'
import { isReadFailure } from '../errors.ts'
import { decodeProducerSnapshot, encodeProducerSnapshot, type ProducerSnapshotContents } from './producer-snapshot.ts'
import type { BudgetedProducerState } from './budgeted-state.ts'
import type { ProducerState } from './producer-state.ts'
import { emptyTransactionIndex } from '../transactions/transaction-index.ts'
import type { ProducerEntry } from './producer-entry.ts'

export type ProducerSnapshotLookup =
  | { readonly kind: 'found'; readonly at: Position; readonly image: ProducerSnapshotContents }
  /** The only snapshot is ahead of the log, as on a replica that got it from the leader and is still catching up. */
  | { readonly kind: 'awaited'; readonly at: Position }
  | { readonly kind: 'damaged' }
  /** The disk failed to read a snapshot, which may be intact, and no other one is usable. */
  | { readonly kind: 'unreadable' }
  /**
   * No snapshot exists or is needed: no local records were deleted, or an older version deleted them while there were
   * no producers.
   */
  | { readonly kind: 'none' }

const READ_BYTES = 4 * 1024 * 1024

export class ProducerSnapshots {
  readonly #log: ReplicatedLog
  readonly #logger: Logger
  /** The position of the last snapshot that this process made durable. */
  #durable: Position | undefined

  constructor(log: ReplicatedLog, logger: Logger) {
    this.#log = log
    this.#logger = logger
  }

  /** Finds the newest intact snapshot whose position is in the log. */
  async newest(): Promise<ProducerSnapshotLookup> {
    const listing = await this.#log.snapshots.survey()
    // `held` are the positions of the snapshots within the log, and `ahead` those above its end.
    const { held, ahead, read } = listing
    for (const at of held.toReversed()) {
      const snapshot = await read(at)
      const image = snapshot === undefined ? undefined : decodeProducerSnapshot(snapshot.bytes)
      if (image !== undefined) return { kind: 'found', at, image }
      if (listing.isUnreadable !== true)
        this.#logger.warn('a corrupt producer snapshot was skipped', { offset: at.offset })
    }
    if (held.length > 0) return { kind: listing.isUnreadable === true ? 'unreadable' : 'damaged' }
    const [first] = ahead
    return first === undefined || this.#log.localStart === 0 ? { kind: 'none' } : { kind: 'awaited', at: first }
  }

  /**
   * Fills an empty state from the snapshot at `offset`. Times are capped at `nowMs`, because the writer's clock may
   * have been ahead.
   */
  restore(target: BudgetedProducerState, image: ProducerSnapshotContents, offset: Offset, nowMs: number): void {
    const { state } = target
    // Restore the transaction index first, so that a memory shortage evicts no producer with an open transaction.
    const transactionIndex = image.transactionIndex ?? emptyTransactionIndex(offset)
    const open = transactionIndex.open.map((transaction) => ({
      ...transaction,
      startedMs: Math.min(transaction.startedMs, nowMs),
    }))
    state.transactionIndex.restore({ ...transactionIndex, open })
    // Compaction has passed this snapshot, so its open transactions have ended. End them here, because their markers
    // may have been removed.
    if (offset < this.#log.tombstonesRemovedBelow) state.transactionIndex.endAll(offset)
    const capped = (entry: ProducerEntry): ProducerEntry => ({
      ...entry,
      lastSeenMs: Math.min(entry.lastSeenMs, nowMs),
    })
    const { pages = [], evicted = [] } = image.packed ?? {}
    state.packed.restore(pages.map((page) => ({ ...page, bytes: new Uint8Array(page.bytes) })))
    state.packed.rewrite(capped, ({ newestMs }) => newestMs > nowMs)
    state.evicted.restore(
      evicted.map((range) => ({ ...range, evictedMs: Math.min(range.evictedMs, Math.ceil(nowMs)) })),
    )
    target.onChanged()
    for (const entry of image.entries) {
      state.restore(capped(entry))
      target.onChanged()
    }
  }

  /**
   * The offset of the newest durable snapshot at a committed position, or undefined if there is none at or above
   * `offset`.
   */
  async committed(offset: Offset): Promise<Offset | undefined> {
    const found = await this.#log.snapshots.latest(this.#log.highWatermark)
    if (found === undefined || found.at.offset < offset) return undefined
    if (decodeProducerSnapshot(found.bytes) === undefined) return undefined
    const isKnown = this.#durable !== undefined && comparePositions(this.#durable, found.at) === 0
    // Rewrite a snapshot that this process did not write, because its writer may have died before the directory entry
    // was durable.
    return isKnown || (await this.#write(found.at, found.bytes)) ? found.at.offset : undefined
  }

  /** Saves `state`, which covers the log up to `end`. Returns false if the disk is full. */
  save(end: Offset, state: ProducerState): Promise<boolean> {
    const { epochs, logEnd } = this.#log
    // Use the last record's epoch. A new epoch that starts exactly at `end` may be uncommitted even though the records
    // are committed.
    const at = end === 0 ? logEnd : { epoch: epochs.epochAt(asOffset(end - 1)), offset: end }
    return this.#write(at, encodeProducerSnapshot(state))
  }

  /**
   * Writes a snapshot. The store may write a later one instead, but in either case all existing snapshots become
   * durable.
   */
  async #write(at: Position, bytes: Uint8Array): Promise<boolean> {
    const isDurable = await this.#log.snapshots.save(at, bytes)
    if (isDurable) this.#durable = at
    return isDurable
  }

  /**
   * Rebuilds the state at a committed offset in `copy`, from the newest snapshot below it and the later batches.
   * Undefined if unreadable.
   */
  async stateAt(end: Offset, copy: BudgetedProducerState, nowMs: number): Promise<ProducerState | undefined> {
    const known = await this.#log.snapshots.latest(end)
    const image = known === undefined ? undefined : decodeProducerSnapshot(known.bytes)
    if (image === undefined && this.#log.localStart > 0) return undefined
    const { state } = copy
    copy.clear()
    const { tombstonesRemovedBelow } = this.#log
    let next = image === undefined ? asOffset(0) : known!.at.offset
    if (image !== undefined) this.restore(copy, image, next, nowMs)
    try {
      while (next < end) {
        const read = await readBatchesUnlessDeleted(this.#log, next, end)
        if (read === undefined) return undefined
        for (const bytes of read.chunks) eachBatch(bytes, (at) => copy.observe(bytes, at, nowMs))
        next = read.next
      }
    } catch (error) {
      // The log is damaged or closed, or this user may not open its files.
      if (isReadFailure(error)) return undefined
      throw error
    }
    // Start over if compaction removed tombstones or markers meanwhile, because the replay may have missed a marker.
    if (tombstonesRemovedBelow !== this.#log.tombstonesRemovedBelow) return this.stateAt(end, copy, nowMs)
    state.transactionIndex.markCommitted(end)
    return state
  }
}

/**
 * Reads complete batches from `from` up to `below`. Returns undefined if the local log start moved past `from`
 * meanwhile.
 */
export async function readBatchesUnlessDeleted(
  log: ReplicatedLog,
  from: Offset,
  below: Offset,
): Promise<LogReadResult | undefined> {
  try {
    return await log.read({ from, below, maxBytes: READ_BYTES })
  } catch (error) {
    const { code } = error instanceof StoreError ? error : { code: undefined }
    const isGone = code === 'offset-out-of-range' || code === 'not-local'
    if (isGone && log.localStart > from) return undefined
    throw error
  }
}
