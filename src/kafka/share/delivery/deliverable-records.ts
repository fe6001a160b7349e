// Finds and acquires the records that a share partition can deliver now. A record must be available in the delivery
// window, and one of two log readers must have its batch in memory. One reader serves new records, and the other serves
// retries. In a topic that is ordered by key, the first reads ahead for `KeyScanner`, and the second serves the heads
// that it has left behind. Likewise, the second serves the jobs with a priority that the first has passed.

import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import type { OrderBlock } from '#foundation/base/features/order-terms.ts'
import type { Env } from '#foundation/env/env.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { SharePartitionId, ShareSourceReplica } from '../ports.ts'
import type { Acquisition } from './acquisition.ts'
import { type CachedBatch, type DeliveredBatches, skipOffsetsWithoutRecords } from './cached-read.ts'
import { combineRetryOptions, type RetryOptions } from './delivery-rules.ts'
import type { DeliveryWindow } from './delivery-window.ts'
import { type JobSpan, jobSpansOf } from './job-spans.ts'
import { KeyScanner } from './key-scanner.ts'
import type { ShareReadCache } from './read-cache.ts'
import { ShareReader } from './share-reader.ts'
import { UpcomingRecords } from './upcoming-records.ts'

export interface DeliverableRecordsContext {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly cache: ShareReadCache
  readonly warnings: Pick<QuietLog, 'warn'>
  /** How many records may wait for a retry without counting against the limit on locks. */
  readonly waitingMax: () => number
}

export interface DeliverableRecordsOptions extends DeliverableRecordsContext {
  readonly id: SharePartitionId
  readonly source: ShareSourceReplica
  readonly window: DeliveryWindow
  readonly readCommitted: boolean
  /** Called when a read has ended. */
  readonly onReady: () => void
  /** Called when an acquisition has stopped only to let others run. `beginTurn` must follow. */
  readonly onYielded: () => void
  /** Called when the delivery window may have changes to write, or a new deadline. */
  readonly onChanged: () => void
}

/** How many batches without deliverable records one fetch skips before it yields to the event loop. */
const SKIPS_PER_TURN = 5000
/** Setting this many jobs with a priority aside counts as one such batch. */
const JOBS_PER_SKIP = 4
const PRIORITY_CHECK_INTERVAL_MS = 60_000
const KEYS_BEHIND_RETRIES = 10_000
const POSTPONE_MS = 2_000
/** The heads of keys are scattered over the log, so each reader keeps more reads. */
const ORDERED_READS_MAX = { ahead: 4, behind: 32 }
const DELETED_WARNING =
  'a share group skips offsets that were deleted before it finished them; check the retention of the topic'
const FULL_OF_RETRIES_WARNING =
  'a share group gets no new records, because too many wait for a retry; fix their failures, or add partitions or memory'
const FULL_OF_PRIORITIES_WARNING =
  'the priorities of newer jobs do not count yet, because too many jobs with different priorities wait; add workers or partitions'
const NO_QUEUE_PRIORITY_WARNING = 'the priority of a record does not count; set chronik.queue.enable=true on its topic'
const ORDERED_PRIORITY_WARNING = 'the priority of a job does not count, because the queue has since been ordered by key'

export class DeliverableRecords {
  readonly #options: DeliverableRecordsOptions
  readonly #reader: ShareReader
  /** A retry may be days old and in tiered storage. Its read must not hold up that of new records. */
  readonly #retryReader: ShareReader
  /** Both are undefined unless the topic is ordered by key. */
  readonly #scanner: KeyScanner | undefined
  readonly #upcoming: UpcomingRecords | undefined
  #priorityCheckMs = -Infinity

  constructor(options: DeliverableRecordsOptions) {
    this.#options = options
    const { order } = options.window
    const reader = new ShareReader({
      ...options,
      timers: options.env.timers,
      readsMax: order && ORDERED_READS_MAX.ahead,
    })
    this.#reader = reader
    this.#scanner = order && new KeyScanner({ ...options, order, reader })
    this.#upcoming = order && new UpcomingRecords(order, options.cache)
    this.#retryReader = new ShareReader({
      ...options,
      timers: options.env.timers,
      isForRetries: true,
      readsMax: order && ORDERED_READS_MAX.behind,
      onSlow: options.onYielded,
      onFailed: (offset) => {
        if (options.window.priorities.has(offset)) return
        this.#warn('a retry is postponed, because its record could not be read', { offset })
        options.window.postpone(offset, options.env.clock.monotonicMs() + POSTPONE_MS)
        options.onChanged()
      },
    })
  }

  get readCommitted(): boolean {
    return this.#reader.readCommitted
  }

  /** The error of the latest read for the next record, or NONE. */
  get errorCode(): ErrorCode {
    const next = this.#next(this.#options.source.endOffset(this.readCommitted))
    if (next < Infinity) return this.#readerFor(next).errorCode
    return this.#scanner?.isPending === true ? this.#reader.errorCode : ErrorCode.NONE
  }

  /** The record that the most others wait for. Undefined if none waits, or the topic has no order. */
  get block(): OrderBlock | undefined {
    return this.#scanner?.block(this.#options.source.endOffset(this.readCommitted))
  }

  /** Like `block`, but reads ahead first. Busy consumers do not fetch, so a new leader may know no key yet. */
  findBlock(): OrderBlock | undefined {
    if (this.#scanner === undefined) return undefined
    this.beginTurn()
    this.first()
    return this.block
  }

  /**
   * Reads keys some way beyond the last retry, so that operators see what waits behind it, also without consumers. Returns
   * `pending` if a later turn of the event loop can go on, and `all` if no record is left.
   */
  learnKeysBehindRetries(): 'all' | 'some' | 'pending' {
    const { source, window, onChanged } = this.#options
    if (this.#scanner === undefined) return 'all'
    const endOffset = source.endOffset(this.readCommitted)
    this.findBlock()
    this.#scanner.readAhead(endOffset, 0, window.waiting.endOffset + KEYS_BEHIND_RETRIES)
    onChanged()
    if (window.order!.knownEnd >= endOffset) return 'all'
    return this.#scanner.isPending ? 'pending' : 'some'
  }

  /** Call it from a new turn of the event loop. */
  beginTurn(): void {
    this.#scanner?.beginTurn()
  }

  close(): void {
    this.#reader.close()
    this.#retryReader.close()
    this.#upcoming?.discardBelow(Infinity)
  }

  /** The first offset of the log that may be acquired. In an ordered topic, its key may still have to be read. */
  first(): number | undefined {
    const { env, source, window, waitingMax, onChanged } = this.#options
    const { logStartOffset } = source
    const endOffset = source.endOffset(this.readCommitted)
    if (logStartOffset > window.startOffset) {
      const offsets = window.skip({ firstOffset: 0, lastOffset: logStartOffset - 1 })
      if (offsets > 0) this.#warn(DELETED_WARNING, { offsets, logStartOffset })
      source.onDeletedSkipped?.(offsets)
      onChanged()
    }
    if (window.rules.isPaused) return undefined
    if (window.priorities.runCount > 0) {
      window.priorities.runsMax = waitingMax()
      if (window.priorities.isFull) this.#warn(FULL_OF_PRIORITIES_WARNING, { waiting: window.priorities.jobCount })
    }
    if (window.waiting.length > 0) {
      // New records get their turn between retries only if their keys are known.
      this.#scanner?.readAhead(endOffset)
      window.waitingMax = waitingMax()
      window.admitRetries(env.clock.monotonicMs(), endOffset)
      if (window.isFullOfRetries) this.#warn(FULL_OF_RETRIES_WARNING, { waiting: window.waiting.availableCount })
      onChanged()
    }
    const offset = this.#scanner === undefined ? this.#next(endOffset) : this.#firstInOrder(this.#scanner, endOffset)
    return offset < endOffset ? offset : undefined
  }

  /**
   * Whether the next record to acquire is on its last delivery attempt. Returns false until the record's batch is in
   * memory, so that a failing read never pauses a member.
   */
  isLastAttemptNext(worker: RetryOptions): boolean {
    const offset = this.#firstKnown()
    const batch = offset === undefined ? undefined : this.#batchAt(offset)
    if (offset === undefined || batch === undefined) return false
    return this.#options.window.isLastAttemptAt(offset, () =>
      combineRetryOptions(this.#spansOf(batch).find(({ lastOffset }) => lastOffset >= offset)?.retry, worker),
    )
  }

  /** An upper bound on the records that may be acquired. */
  backlog(): number {
    const offset = this.first()
    if (offset === undefined) return 0
    const { source, window } = this.#options
    const endOffset = source.endOffset(this.readCommitted)
    if (window.order === undefined) return Math.max(0, endOffset - window.nextAvailable()) + window.priorities.jobCount
    return window.order.countAvailable() + (this.#scanner!.isStopped ? 0 : endOffset - window.order.knownEnd)
  }

  bytes(): number {
    const offset = this.#firstKnown()
    if (offset === undefined) return 0
    if (this.#upcoming?.excerptWith(offset) !== undefined || this.#options.window.priorities.runCount > 0)
      return Infinity
    const reader = this.#readerFor(offset)
    // The bytes of the new records behind a slow retry are unknown. Don't make the fetch wait for `minBytes`.
    return reader === this.#retryReader && reader.isSlow ? Infinity : reader.bytesFrom(offset)
  }

  /**
   * Acquires records from the batches in memory, and adds those batches to `delivered`. Stops at the first batch that
   * `admit` rejects.
   */
  acquire(acquisition: Acquisition, delivered: DeliveredBatches, admit: (bytes: number) => boolean): void {
    if (this.#firstKnown() === undefined) return
    const { env, source, window, onYielded, onChanged } = this.#options
    const endOffset = source.endOffset(this.readCommitted)
    const nowMs = env.clock.monotonicMs()
    let deliveredEnd = 0
    for (let [offset, skips] = [window.nextAvailable(), 0]; offset < endOffset && !acquisition.isFull;) {
      const reader = this.#readerFor(offset)
      const excerpt: CachedBatch | undefined = this.#upcoming?.excerptWith(offset)
      const batch: CachedBatch | undefined = excerpt ?? reader.batchAt(offset)
      if (batch === undefined && reader === this.#retryReader && reader.isSlow) {
        offset = window.nextNew(window.order === undefined ? offset : offset + 1)
        continue
      }
      if (batch === undefined) break
      if (this.#scanner?.mayIndex(batch) === false) {
        onYielded()
        break
      }
      // The scanner has decoded it before, so the cache is too small for the batches of all heads.
      const isDecodedAgain = this.#scanner !== undefined && excerpt === undefined && !batch.read.indexes.has(batch)
      if (excerpt === undefined) skipOffsetsWithoutRecords(window, batch)
      let isRefused = false
      const spans = this.#spansFrom(batch, offset)
      const setAsideBefore = window.priorities.jobCount
      const isTaken = window.acquire(acquisition, spans, nowMs, () => !(isRefused = !admit(batch.bytes)))
      if (isRefused) break
      if (isTaken) this.#deliver(batch, acquisition, delivered)
      if (isTaken) deliveredEnd = batch.lastOffset + 1
      else if ((skips += 1 + (window.priorities.jobCount - setAsideBefore) / JOBS_PER_SKIP) >= SKIPS_PER_TURN) {
        onYielded()
        break
      }
      const index = isTaken && isDecodedAgain ? this.#scanner.indexOf(batch) : undefined
      if (index !== undefined) this.#upcoming!.keep(batch, index)
      if (!acquisition.isFull && this.#scanner?.isPending === false)
        this.#scanner.readAhead(endOffset, batch.lastOffset + 1)
      offset = window.nextAvailable(batch.lastOffset + 1)
    }
    window.priorities.settle()
    // A response must ascend, so it ends where the next best job is an earlier one.
    while (!acquisition.isFull && deliveredEnd <= this.#best(endOffset) && this.#best(endOffset) < Infinity)
      deliveredEnd = this.#acquireBest(acquisition, delivered, admit, nowMs)
    this.#prepareNext(acquisition, endOffset, nowMs)
    onChanged()
  }

  /** Acquires the best jobs from one batch. Returns the offset after it, or Infinity if none was acquired. */
  #acquireBest(
    acquisition: Acquisition,
    delivered: DeliveredBatches,
    admit: (bytes: number) => boolean,
    nowMs: number,
  ): number {
    const { window, onYielded } = this.#options
    const { priorities } = window
    const batch = this.#batchAt(priorities.bestOffset)
    if (batch === undefined) return Infinity
    const best = priorities.bringBackBest(this.#spansOf(batch), acquisition.room)
    if (best.length === 0) {
      // A compaction that began before the topic was a queue has removed the record.
      priorities.dissolve()
      onYielded()
    }
    const spans = best.map((span) => ({ ...span, priority: undefined }))
    const isTaken = window.acquire(acquisition, spans, nowMs, () => admit(batch.bytes))
    for (const span of best) priorities.setAside(span, span.priority!)
    priorities.settle()
    if (isTaken) delivered.add(batch, acquisition.spans)
    return isTaken ? batch.lastOffset + 1 : Infinity
  }

  /** Law R9.24: a job with a priority is next only once every earlier batch is read, and no job without one waits. */
  #best(endOffset: number): number {
    const { window } = this.#options
    const isNext = window.priorities.runCount > 0 && window.hasRoom && window.nextNew(0) >= endOffset
    return isNext ? window.priorities.bestOffset : Infinity
  }

  /** The next offset to acquire or to read. It may be beyond `endOffset`. */
  #next(endOffset: number): number {
    const offset = this.#options.window.nextAvailable()
    return offset < endOffset ? offset : Math.min(offset, this.#best(endOffset))
  }

  /** The spans that may be acquired. Nothing is available below `offset`. */
  #spansFrom(batch: CachedBatch, offset: number): readonly JobSpan[] {
    const all = this.#spansOf(batch)
    const spans =
      all.length === 1 ? all : all.slice(binarySearchBoundary(all.length, (i) => all[i]!.lastOffset < offset))
    const { order } = this.#options.window
    if (order === undefined) return spans
    if (spans[0]?.priority !== undefined) this.#warn(ORDERED_PRIORITY_WARNING, { offset })
    return below(spans, order.knownEnd)
  }

  #prepareNext(acquisition: Acquisition, endOffset: number, nowMs: number): void {
    const { window, onYielded } = this.#options
    const next = this.#next(endOffset)
    // The next retries are probably in the read that had the last ones, and so are the next heads.
    const wanted = window.order === undefined ? Math.min(next, window.priorities.firstOffset) : window.startOffset
    if (wanted < Infinity && window.waiting.retryAtMsMin > nowMs) {
      this.#reader.discardBelow(wanted)
      this.#retryReader.discardBelow(wanted)
      this.#upcoming?.discardBelow(wanted)
    }
    // Read ahead for the next consumer.
    if (next < endOffset) this.#batchAt(next)
    // If all admitted retries were skipped, nothing else would offer the next ones to the waiting fetch.
    if (acquisition.count === 0 && next >= endOffset && this.#firstKnown() !== undefined) onYielded()
  }

  #firstInOrder(scanner: KeyScanner, endOffset: number): number {
    const { env, window, onYielded, onChanged } = this.#options
    scanner.readAhead(endOffset)
    onChanged()
    const offset = window.nextAvailable()
    if (offset < endOffset) return offset
    // The admitted retries were blocked or have unknown keys. A head may be due behind them.
    if (window.hasRoom && window.waiting.retryAtMsMin <= env.clock.monotonicMs()) onYielded()
    return scanner.isPending ? window.order!.knownEnd : Infinity
  }

  #firstKnown(): number | undefined {
    const offset = this.first()
    return offset === this.#options.window.order?.knownEnd ? undefined : offset
  }

  /** Adds the records of the batch that were just acquired. */
  #deliver(batch: CachedBatch, { spans }: Acquisition, delivered: DeliveredBatches): void {
    const { window } = this.#options
    if (!window.rules.isQueue) this.#checkForPriorities(batch)
    if (window.order === undefined) return delivered.add(batch, spans)
    const offsets: number[] = []
    for (const span of spans.slice(spans.findLastIndex(({ lastOffset }) => lastOffset < batch.firstOffset) + 1)) {
      for (let offset = Math.max(span.firstOffset, batch.firstOffset); offset <= span.lastOffset; offset++)
        offsets.push(offset)
    }
    const keyAt = this.#scanner!.keysOf(batch)
    for (const offset of offsets) window.order.assertHead(offset, keyAt(offset))
    delivered.addPart(batch, this.#scanner!.indexOf(batch)?.excerpt(offsets, batch.bytes))
  }

  /** An ordinary topic may be an archive of a queue, so it accepts priorities. Only a sample is decoded to find them. */
  #checkForPriorities(batch: CachedBatch): void {
    const nowMs = this.#options.env.clock.monotonicMs()
    if (nowMs < this.#priorityCheckMs) return
    this.#priorityCheckMs = nowMs + PRIORITY_CHECK_INTERVAL_MS
    const span = jobSpansOf(batch.chunk, batch.at, batch.spans).find(({ priority }) => priority !== undefined)
    if (span !== undefined) this.#warn(NO_QUEUE_PRIORITY_WARNING, { offset: span.firstOffset })
  }

  #batchAt(offset: number): CachedBatch | undefined {
    return this.#upcoming?.excerptWith(offset) ?? this.#readerFor(offset).batchAt(offset)
  }

  /** The offset must be available. */
  #readerFor(offset: number): ShareReader {
    const isNew = (): boolean => this.#scanner === undefined && this.#options.window.nextNew(offset) === offset
    return this.#reader.has(offset) || isNew() ? this.#reader : this.#retryReader
  }

  /** In a queue (`chronik.queue.enable`), each record, or job, may have its own retry options in its headers. */
  #spansOf(batch: CachedBatch): readonly JobSpan[] {
    if (!this.#options.window.rules.isQueue) return batch.spans
    if (batch.jobSpans !== undefined) return batch.jobSpans
    const index = batch.spans.length > 0 ? this.#scanner?.indexOf(batch) : undefined
    return (batch.jobSpans = jobSpansOf(index?.batch ?? batch.chunk, index === undefined ? batch.at : 0, batch.spans))
  }

  #warn(message: string, fields: Readonly<Record<string, number>>): void {
    const { id, source, warnings } = this.#options
    warnings.warn(message, { group: id.groupId, topic: source.topic, partition: id.partition, ...fields })
  }
}

function below(spans: readonly JobSpan[], endOffset: number): readonly JobSpan[] {
  if ((spans.at(-1)?.lastOffset ?? 0) < endOffset) return spans
  return spans
    .filter(({ firstOffset }) => firstOffset < endOffset)
    .map((span) => ({ ...span, lastOffset: Math.min(span.lastOffset, endOffset - 1) }))
}
