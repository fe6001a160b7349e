// Makes the delivery of a schedule idempotent (law R14 in docs/laws.md). Before the target's leader appends a batch of
// copies, it searches its log, including tiered storage, for the same copies from an earlier attempt. It recognizes
// them by their *identity*, which their headers give. The log is the only evidence, so this works across leader changes
// on both sides.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { Timers } from '#foundation/env/env.ts'
import { STEP_BYTES, Turns } from '#foundation/env/turns.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import {
  baseOffsetAt,
  batchPositionsIn,
  isControlAt,
  maxTimestampAt,
  producerIdAt,
} from '#foundation/records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { BadBatchError, openRecordCursor, recordsOf } from '#foundation/records/read.ts'
import type { LogReadResult } from '#log/storage/store.ts'
import type { CopyOutcome, CopySearchRange, CopySearchResult, FoundCopy, SearchTarget } from './ports.ts'
import { copyIdentityOf } from './schedule-record.ts'
import type { DueRange, SearchedRanges } from './searched-ranges.ts'
import { type TieredReads, TieredWait } from './tiered-reads.ts'

/** How far back a search goes. A copy behind more records may be appended again, with a warning. */
export const SEARCHED_OFFSETS_MAX = 1_000_000
/**
 * That limit advances in steps, so that a retry starts at the same offset, and can use a slow read from tiered storage
 * that the last attempt began.
 */
const LIMIT_STEP = 100_000
/** One call reads this much, so that it ends well within its timeout. */
const BYTES_MAX = { call: 8 * 1024 * 1024, read: 256 * 1024 }
/** Up to this many records are read faster than the time index is searched. */
const UNINDEXED_OFFSETS_MAX = 200
/** No copy has more, because of the limit on a batch of schedules. */
const HEADERS_MAX = 101_000

/**
 * What the searches of a node share. That is the due times found in each offset range that was read, and the results of
 * slow reads from tiered storage.
 */
export interface SearchMemory {
  readonly ranges: SearchedRanges
  readonly tiered: TieredReads
}

const FAILURE = 'the search for earlier copies failed'

const searchFailureOf = (error: unknown): CopyOutcome => ({
  errorCode: ErrorCode.KAFKA_STORAGE_ERROR,
  errorMessage: `${FAILURE}: ${messageOfError(error)}`,
  baseOffset: -1,
})

/**
 * Whether the search has failed, so that nothing was appended. A failed append has the same code, but may be in the
 * log.
 */
export const isSearchFailure = ({ errorCode, errorMessage }: CopyOutcome): boolean =>
  errorCode === ErrorCode.KAFKA_STORAGE_ERROR && errorMessage?.startsWith(FAILURE) === true

const noDueTimes = (): DueRange => ({ earliestMs: Infinity, latestMs: -Infinity })

function include(range: DueRange, identity: string | undefined): void {
  const dueMs = Number(identity?.split(' ', 2)[1])
  if (dueMs < range.earliestMs) range.earliestMs = dueMs
  if (dueMs > range.latestMs) range.latestMs = dueMs
}

export class CopySearch {
  readonly #target: SearchTarget
  /** The indexes of the copies that have not been found, by identity. */
  readonly #wanted = new Map<string | undefined, number>()
  readonly #found: FoundCopy[] = []
  readonly #dueTimes = noDueTimes()
  readonly #memory: SearchMemory

  constructor(target: SearchTarget, batch: Uint8Array, memory: SearchMemory) {
    this.#target = target
    this.#memory = memory
    for (const { offset, headers } of recordsOf(batch, 0, STORED_UNCOMPRESSED_BYTES_MAX)) {
      this.#wanted.set(copyIdentityOf(headers), offset)
    }
    for (const identity of this.#wanted.keys()) include(this.#dueTimes, identity)
  }

  /**
   * Calls `conclude` without yielding after the last look at the log, with undefined if the batch may be appended. The
   * caller must check that it has led throughout. If the log can't be read, the outcome is a search failure.
   */
  async run(
    timers: Timers,
    range: CopySearchRange,
    conclude: (result: CopySearchResult | undefined) => Promise<CopyOutcome>,
  ): Promise<CopyOutcome> {
    const { log } = this.#target
    const below = log.logEnd.offset
    if (range.fromOffset > below) return conclude({ found: [], nextOffset: below })
    const stopObserving = log.observe({ onAppended: (batches) => this.#visit(batches) })
    const wait = new TieredWait(timers)
    let next: number
    try {
      const from = await this.#startOf(range, below, wait)
      next = await this.#scan({ from, below }, new Turns(timers), wait)
    } catch (error) {
      return searchFailureOf(error)
    } finally {
      stopObserving()
      wait.cancel()
    }
    const isAbsent = next >= below && this.#found.length === 0
    return conclude(isAbsent ? undefined : { found: this.#found, nextOffset: Math.min(next, below) })
  }

  async #startOf({ fromOffset, sinceMs }: CopySearchRange, below: Offset, wait: TieredWait): Promise<number> {
    const target = this.#target
    let from = this.#skip(fromOffset)
    if (!this.#isTiered(from) && below - from > UNINDEXED_OFFSETS_MAX) {
      const first = (await target.log.seekTimestamp(sinceMs, below)) ?? below
      // The local index says nothing of the records that have left the disk meanwhile.
      if (!this.#isTiered(from)) from = Math.max(from, first)
    }
    if (this.#isTiered(from)) from = Math.max(from, await this.#memory.tiered.seek(target, wait, sinceMs, below))
    from = this.#skip(from)
    const limit = Math.floor((below - SEARCHED_OFFSETS_MAX) / LIMIT_STEP) * LIMIT_STEP
    if (from < limit) target.onUnsearched({ from, below: limit })
    return Math.max(from, limit)
  }

  /** Returns the offset that it has reached. */
  async #scan(range: { from: number; below: Offset }, turns: Turns, wait: TieredWait): Promise<number> {
    const { below } = range
    let { from } = range
    for (let bytes = 0; bytes < BYTES_MAX.call;) {
      from = this.#skip(from)
      if (from >= below || this.#wanted.size === 0) break
      let read: LogReadResult
      try {
        read = await this.#read(asOffset(from), below, wait)
      } catch (error) {
        // Report the progress first. The next call begins with this read, and fails if that does.
        if (bytes > 0) break
        throw error
      }
      try {
        if (read.next <= from) throw new Error(`there is nothing to read at offset ${from}, below ${below}`)
        const seen = noDueTimes()
        for (const chunk of read.chunks) this.#visit(chunk, seen)
        if (read.next < below) this.#memory.ranges.add(this.#target.name, { ...seen, from, to: read.next })
      } finally {
        read.release?.()
      }
      from = read.next
      bytes += read.bytes
      await turns.take(read.bytes / STEP_BYTES)
    }
    return from
  }

  async #read(from: Offset, below: Offset, wait: TieredWait): Promise<LogReadResult> {
    const request = { from, below, maxBytes: BYTES_MAX.read }
    try {
      if (!this.#isTiered(from)) return await this.#target.log.read(request)
    } catch (error) {
      if (!this.#isTiered(from)) throw error
    }
    return this.#memory.tiered.read(this.#target, wait, request)
  }

  /** The first offset from `from` on that is in the log, and that earlier searches have not ruled out. */
  #skip(from: number): number {
    const { name, log } = this.#target
    return this.#memory.ranges.skip(name, Math.max(from, log.logStart), this.#dueTimes)
  }

  #isTiered(from: number): boolean {
    const { logStart, localStart } = this.#target.log
    return Math.max(from, logStart) < localStart
  }

  #visit(batches: Uint8Array, seen = noDueTimes()): void {
    for (const at of batchPositionsIn(batches)) {
      if (producerIdAt(batches, at) >= 0 || isControlAt(batches, at)) continue
      try {
        const cursor = openRecordCursor(batches, at, STORED_UNCOMPRESSED_BYTES_MAX)
        while (cursor.next()) {
          const identity =
            cursor.headerCount > 0 && cursor.headerCount <= HEADERS_MAX ? copyIdentityOf(cursor.headers()) : undefined
          include(seen, identity)
          const index = identity === undefined ? undefined : this.#wanted.get(identity)
          if (index === undefined) continue
          this.#wanted.delete(identity)
          const offset = baseOffsetAt(batches, at) + cursor.offsetDelta
          this.#found.push({ index, offset, timestampMs: maxTimestampAt(batches, at) })
        }
      } catch (error) {
        // A link or a restore can store a batch that can't be decoded. It is no batch of copies.
        if (!(error instanceof BadBatchError)) throw error
      }
    }
  }
}
