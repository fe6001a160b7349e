// What a `read_committed` reader needs from a partition: the last stable offset, and the aborted transactions below it,
// local or tiered.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { hasTransactionalBatch } from '#foundation/records/markers.ts'
import type { AbortedRange, RemoteLog } from '#log/replicated-log/remote-log.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { type LogReadResult, StoreError } from '#log/storage/store.ts'
import type { ProducerTracker } from '../producers/producer-tracker.ts'
import type { AbortedTxnIndex } from './aborted-index.ts'
import { abortedTransactionsInChunks } from './aborted-set.ts'

const NONE: readonly AbortedRange[] = []

export interface ReadCommittedViewOptions {
  readonly log: ReplicatedLog
  /** The part of the log that is in tiered storage. */
  readonly older: RemoteLog | undefined
  readonly producers: ProducerTracker
  readonly index: AbortedTxnIndex
}

export class ReadCommittedView {
  readonly #options: ReadCommittedViewOptions

  constructor(options: ReadCommittedViewOptions) {
    this.#options = options
  }

  /** Undefined while the producer state or the aborted index is loading. Never below the log start offset. */
  get lastStableOffset(): Offset | undefined {
    const { log, producers, index } = this.#options
    if (this.#hasNoTransactions) return log.highWatermark
    if (!producers.isLoaded || !index.isLoaded) return undefined
    // The `transactionIndex` tracks the partition's open transactions.
    const stable = producers.state.transactionIndex.lastStableOffset(log.highWatermark)
    return asOffset(Math.max(stable, log.logStart))
  }

  /**
   * Where `read_committed` consumers stop, normally the last stable offset. If damage keeps a partition's only replica
   * from loading its state, and no transaction precedes the damage, this is the high watermark instead. That is safe
   * because `abortedOf` then rejects every transactional batch.
   */
  get readableEnd(): Offset | undefined {
    const end = this.lastStableOffset
    const { log, producers, index } = this.#options
    if (end !== undefined) {
      // On a follower, also stop at the first transaction without a local marker, because its producer snapshot may be
      // ahead of its log.
      const open = log.role.kind === 'leader' ? undefined : index.firstOpenOffset
      return open !== undefined && open < end ? open : end
    }
    const isPlain = producers.failedWithoutTransactions && log.isSoleVoter
    return isPlain ? log.highWatermark : undefined
  }

  /** True if the last attempt to load could not read the log. */
  get hasFailed(): boolean {
    return this.#options.producers.hasFailed || this.#options.index.hasFailed
  }

  /** Retries a load that failed. Resolves when none is under way; the last stable offset may still be unknown. */
  async load(): Promise<void> {
    await this.#options.producers.settled()
    await this.#options.index.load()
  }

  /**
   * The aborted transactions that overlap the offsets from `from` up to, but excluding, `to`, in the order of their
   * markers. Complete if `to` is at most the last stable offset. It may include transactions whose batches compaction
   * has removed. Fails with StoreError while the state is loading or if `from` is below the log start offset, and with
   * ObjectStoreError.
   */
  abortedIn(from: Offset, to: Offset): readonly AbortedRange[] | Promise<readonly AbortedRange[]> {
    const { log, older, index } = this.#options
    if (from >= to || this.#hasNoTransactionsFrom(from)) return NONE
    if (from < log.logStart) {
      throw new StoreError('offset-out-of-range', `${from} is below the start of ${log.id}`)
    }
    const border = asOffset(log.localStart)
    if (from >= border || older === undefined) return index.search(from, to)
    if (to <= border) return older.abortedIn(from, to)
    return this.#acrossBorder(older, { from, border, to })
  }

  /**
   * The aborted transactions that have a batch in what was read at `from`, by first offset. Fails as `abortedIn` does.
   */
  abortedOf(from: Offset, { chunks, next }: LogReadResult): readonly AbortedRange[] | Promise<readonly AbortedRange[]> {
    if (this.#hasNoTransactionsFrom(from) || !chunks.some(hasTransactionalBatch)) return NONE
    if ((this.lastStableOffset ?? -1) < next) {
      void this.load()
      const { id } = this.#options.log
      throw new StoreError('not-local', `${id} does not know its transactions below offset ${next}`)
    }
    const aborted = this.abortedIn(from, next)
    if (aborted instanceof Promise) return aborted.then((all) => abortedTransactionsInChunks(all, chunks))
    return abortedTransactionsInChunks(aborted, chunks)
  }

  /**
   * True if no transaction can exist at or after `from`. Never true for tiered offsets, which a replica without
   * snapshots has not replayed.
   */
  #hasNoTransactionsFrom(from: Offset): boolean {
    const { log, older } = this.#options
    return this.#hasNoTransactions && (older === undefined || from >= log.localStart)
  }

  get #hasNoTransactions(): boolean {
    const { producers } = this.#options
    return producers.isLoaded && producers.state.transactionIndex.isUnused
  }

  /**
   * Merges the tiered and local lists. For a transaction that is in both, the tiered entry wins, because only it surely
   * has the first offset.
   */
  async #acrossBorder(
    older: RemoteLog,
    { from, border, to }: Record<'from' | 'border' | 'to', Offset>,
  ): Promise<readonly AbortedRange[]> {
    const local = await this.abortedIn(border, to)
    const tiered = await older.abortedIn(from, border)
    const byMarker = new Map([...local, ...tiered].map((range) => [range.lastOffset, range]))
    return [...byMarker.values()].toSorted((a, b) => a.lastOffset - b.lastOffset)
  }
}
