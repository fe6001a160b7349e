// Reads ahead in the log of a topic that is ordered by key, and tells the delivery window's `KeyOrder` the keys. It
// reads only while consumers lack a new record, so a backlog stays in the log.

import type { OrderBlock, OrderBlockReason } from '#foundation/base/features/order-terms.ts'
import { BLOCKED_RECORDS_MAX } from '#foundation/base/features/order-terms.ts'
import type { JobProgress } from '#foundation/base/features/unique-job-terms.ts'
import { codecIdAt } from '#foundation/records/batch-header.ts'
import type { BatchIndex } from '#foundation/records/batch-index.ts'
import type { ShareSourceReplica } from '../ports.ts'
import { type CachedBatch, skipOffsetsWithoutRecords } from './cached-read.ts'
import type { DeliveryWindow } from './delivery-window.ts'
import { type KeyOrder, UNKNOWN_KEY } from './key-order.ts'
import { progressAt } from './listed-jobs.ts'
import type { ShareReadCache } from './read-cache.ts'
import type { ShareReader } from './share-reader.ts'

export interface KeyScannerOptions {
  readonly source: Pick<ShareSourceReplica, 'logStartOffset'>
  readonly window: DeliveryWindow
  readonly order: KeyOrder
  readonly reader: ShareReader
  readonly cache: Pick<ShareReadCache, 'indexOf'>
  /** How many records may be blocked or in a back-off within the node's memory. */
  readonly waitingMax: () => number
  /** Called when reading ahead has stopped only to let others run. `beginTurn` must follow. */
  readonly onYielded: () => void
}

/**
 * Why reading ahead has stopped: it is `unneeded`, it is `pending` on a read or a write, too many records wait
 * (`full`), or a record with an `unknown-key` must finish first.
 */
type Stop = 'unneeded' | 'pending' | 'full' | 'unknown-key'

/** The work of one turn of the event loop, in records. A batch counts for more, by its number and its size. */
const WORK = { perTurn: 10_000, perBatch: 4, bytesPerRecord: 512 }

const REASONS: Readonly<Record<JobProgress, OrderBlockReason>> = {
  waiting: 'undelivered',
  active: 'locked',
  delayed: 'retrying',
  failed: 'dead-letter',
  publishing: 'unconfirmed',
  finished: 'unconfirmed',
  gone: 'unconfirmed',
}

export class KeyScanner {
  readonly #options: KeyScannerOptions
  #stop: Stop = 'unneeded'
  /** All calls until the next `beginTurn` share it, because every waiting fetch makes several in one turn. */
  #workLeft = WORK.perTurn
  /** True if the latest step ended within a batch, which is then read to its end so that one fetch can take it all. */
  #isInBatch = false

  constructor(options: KeyScannerOptions) {
    this.#options = options
  }

  /** True if the latest `readAhead` goes on once a read or a write has ended. */
  get isPending(): boolean {
    return this.#stop === 'pending'
  }

  /** True if no further key is learnt before a consumer has finished a record. */
  get isStopped(): boolean {
    return this.#stop === 'full' || this.#stop === 'unknown-key'
  }

  /** Call it from a new turn of the event loop. */
  beginTurn(): void {
    this.#workLeft = WORK.perTurn
  }

  /** False if the batch would have to be decoded, and this turn's work is done. */
  mayIndex(batch: CachedBatch): boolean {
    return this.#workLeft > 0 || batch.read.indexes.has(batch)
  }

  /** Undefined if the batch can't be decoded. Decoding it counts as work, by its size without compression. */
  indexOf(batch: CachedBatch): BatchIndex | undefined {
    const isKnown = batch.read.indexes.has(batch)
    const index = this.#options.cache.indexOf(batch)
    // A decompression may have failed only at its limit.
    const bytes = index?.batch.length ?? (codecIdAt(batch.chunk, batch.at) === 0 ? batch.bytes : Infinity)
    if (!isKnown) this.#workLeft -= bytes / WORK.bytesPerRecord
    return index
  }

  /** Learns keys until a new record can be acquired from `from` on, and at least up to `wantedEnd`. */
  readAhead(endOffset: number, from = 0, wantedEnd = 0): void {
    const { window, order, onYielded } = this.#options
    order.blockStrays()
    const unsearched = window.nextNew(from) < Infinity ? undefined : order.knownEnd
    let stop: Stop | undefined
    this.#isInBatch = false
    while (stop === undefined) {
      const isLacking = unsearched !== undefined && window.hasRoom && window.nextNew(unsearched) === Infinity
      const isWanted = this.#isInBatch || isLacking || order.knownEnd < wantedEnd
      if (!isWanted || order.knownEnd >= endOffset) stop = 'unneeded'
      else if (this.#workLeft > 0) stop = this.#step(endOffset)
      else {
        stop = 'pending'
        onYielded()
      }
    }
    // A hot key's next head does not end a stop.
    if (stop !== 'unneeded' || order.knownEnd >= endOffset || this.#room() > 0) this.#stop = stop
    else this.#stop = 'full'
  }

  keysOf(batch: CachedBatch): (offset: number) => string | null {
    const index = this.indexOf(batch)
    return index === undefined ? () => UNKNOWN_KEY : (offset) => index.keyAt(offset)
  }

  /** The record that holds up the most others. Undefined if none does. */
  block(endOffset: number): OrderBlock | undefined {
    const { window, order, reader } = this.#options
    const longest = order.longestQueue()
    const { knownEnd, blockedCount: total } = order
    const unread = endOffset - knownEnd
    if (this.#stop === 'unknown-key' && unread > 0) {
      const offset = longest?.head ?? knownEnd
      return { offset, reason: 'unknown-key', behind: unread + (longest?.length ?? -1), total, stopsPartition: true }
    }
    if (this.isPending && reader.hasFailed && unread > 0)
      return { offset: knownEnd, reason: 'unreadable', behind: unread - 1, total, stopsPartition: true }
    const stopsPartition = this.#stop === 'full' && unread > 0
    if (longest === undefined || (longest.length === 0 && !stopsPartition)) return undefined
    const reason = REASONS[progressAt(window, longest.head)]
    return { offset: longest.head, reason, behind: longest.length, total, stopsPartition }
  }

  /** How many records may be blocked or in a back-off before reading ahead stops. */
  blockedMax(): number {
    return Math.max(1, Math.min(BLOCKED_RECORDS_MAX, this.#options.waitingMax()))
  }

  /** How many more records may be blocked or in a back-off. */
  #room(): number {
    const { window, order } = this.#options
    return this.blockedMax() - order.blockedCount - window.waiting.availableCountBelow(order.knownEnd)
  }

  /** Advances through one batch at most. Returns undefined if the next step may follow. */
  #step(endOffset: number): Stop | undefined {
    const { source, window, order, reader } = this.#options
    this.#isInBatch = false
    if (order.isPaused) return 'pending'
    order.passFinished(window.waiting)
    const offset = order.knownEnd
    if (offset >= endOffset) return 'unneeded'
    // It was deleted while a consumer holds it, or before its dead letter was written.
    if (offset < source.logStartOffset) return 'unknown-key'
    const room = this.#room()
    if (room <= 0) return 'full'
    const batch = reader.batchAt(offset)
    if (batch === undefined) return 'pending'
    this.#workLeft -= WORK.perBatch
    if (offset >= batch.undeliverableFrom) {
      // Every replica has the same markers and aborted records, so skipping them need not be durable first.
      order.passTo(batch.lastOffset + 1)
      window.skip({ firstOffset: offset, lastOffset: batch.lastOffset })
      return undefined
    }
    const span = batch.spans.find(({ lastOffset }) => lastOffset >= offset)
    if (span === undefined || span.firstOffset > offset) return this.#skipHoles(batch)
    if (!order.admits(this.indexOf(batch) !== undefined)) return 'unknown-key'
    const lastOffset = Math.min(span.lastOffset, offset + WORK.perTurn - 1)
    order.learn(lastOffset, this.keysOf(batch), window.waiting, room)
    this.#workLeft -= order.knownEnd - offset
    this.#isInBatch = order.knownEnd <= batch.lastOffset
    return undefined
  }

  /**
   * Skips the offsets that an earlier compaction has emptied. Another replica may still have their records, so the
   * order pauses until that is durable. One write serves the rest of the read.
   */
  #skipHoles({ read, firstOffset }: CachedBatch): Stop {
    const { window, order } = this.#options
    for (let offset = firstOffset; read.covers(offset); offset = read.batchAt(offset).lastOffset + 1)
      skipOffsetsWithoutRecords(window, read.batchAt(offset))
    return order.isPaused ? 'pending' : 'unknown-key'
  }
}
