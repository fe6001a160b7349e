// What a `read_committed` reader must know of a partition: the last stable offset, and the aborted transactions below it, wherever
// their records are.

import { asOffset, type Offset } from '../../base/brand.ts'
import { Level } from '../../base/format-level.ts'
import type { AbortedRange, OlderRecords } from '../../replicated/older-records.ts'
import type { ReplicatedLog } from '../../replicated/replicated-log.ts'
import { StoreError } from '../../storage/store.ts'
import type { ProducerTracker } from '../producer-tracker.ts'
import type { AbortedIndex } from './aborted-index.ts'

const NONE: readonly AbortedRange[] = []

export interface StableRecordsOptions {
  readonly log: ReplicatedLog
  readonly older: OlderRecords | undefined
  readonly producers: ProducerTracker
  readonly index: AbortedIndex
  readonly formatLevel: () => number
}

export class StableRecords {
  readonly #options: StableRecordsOptions

  constructor(options: StableRecordsOptions) {
    this.#options = options
  }

  /** Undefined while the producer state or the aborted index is loading. Never below the log start offset. */
  get lastStableOffset(): Offset | undefined {
    const { log, producers, index } = this.#options
    if (this.#hasNoTransactions) return log.highWatermark
    if (!producers.inStep || !index.isLoaded) return undefined
    const stable = producers.state.ledger.lastStableOffset(log.highWatermark)
    return asOffset(Math.max(stable, log.logStart))
  }

  /** The last attempt to load could not read the log. */
  get hasFailed(): boolean {
    return this.#options.producers.hasFailed || this.#options.index.hasFailed
  }

  /** Retries a load that failed. Resolves when none is under way; the last stable offset may still be unknown. */
  async load(): Promise<void> {
    await this.#options.producers.settled()
    await this.#options.index.load()
  }

  /**
   * The aborted transactions that overlap the offsets from `from` up to, but excluding, `to`, in the order of their markers. Complete if
   * `to` is at most the last stable offset. It may include transactions whose batches compaction has removed. Fails with StoreError while
   * the state is loading or if `from` is below the log start offset, and with ObjectStoreError.
   */
  abortedIn(from: Offset, to: Offset): readonly AbortedRange[] | Promise<readonly AbortedRange[]> {
    const { log, older, index } = this.#options
    if (from >= to || this.#hasNoTransactions) return NONE
    if (from < log.logStart) {
      throw new StoreError('offset-out-of-range', `${from} is below the start of ${log.id}`)
    }
    const border = asOffset(log.localStart)
    if (from >= border || older === undefined) return index.search(from, to)
    if (to <= border) return older.abortedIn(from, to)
    return this.#acrossBorder(older, { from, border, to })
  }

  get #hasNoTransactions(): boolean {
    const { producers, formatLevel } = this.#options
    return producers.inStep ? producers.state.ledger.isUnused : formatLevel() < Level.TRANSACTIONS
  }

  /** A transaction that spans the border is in both lists, and only the bucket is sure to know where it begins. */
  async #acrossBorder(
    older: OlderRecords,
    { from, border, to }: Record<'from' | 'border' | 'to', Offset>,
  ): Promise<readonly AbortedRange[]> {
    const local = await this.#options.index.search(border, to)
    const tiered = await older.abortedIn(from, border)
    const byMarker = new Map([...local, ...tiered].map((range) => [range.lastOffset, range]))
    return [...byMarker.values()].toSorted((a, b) => a.lastOffset - b.lastOffset)
  }
}
