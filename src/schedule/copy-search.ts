// Appends a batch of copies to its target only if no earlier attempt has (law R14). The target's log is the only evidence, so this
// holds across leader changes on both sides.

import { asOffset } from '../base/brand.ts'
import type { Timers } from '../env/env.ts'
import { STEP_BYTES, Turns } from '../env/turns.ts'
import { baseOffsetAt, batchPositionsIn, isControlAt, maxTimestampAt, producerIdAt } from '../records/batch-header.ts'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '../records/codecs.ts'
import { BadBatchError, openRecordCursor, recordsOf } from '../records/read.ts'
import type { ReplicatedLog } from '../replicated-log/replicated-log.ts'
import type { CopySearchRange, CopySearchResult, FoundCopy } from './ports.ts'
import { copyIdentityOf } from './schedule-record.ts'
import type { DueRange, SearchedRanges } from './searched-ranges.ts'

/** How far back a search goes. A copy behind more records is appended again. */
const SEARCHED_OFFSETS_MAX = 1_000_000
/** One call reads this much, so that it ends well within its timeout. */
const BYTES_MAX = { call: 8 * 1024 * 1024, read: 256 * 1024 }
/** So few records are read faster than the time index. */
const UNINDEXED_OFFSETS_MAX = 200
/** No copy has more, because of the limit on a batch of schedules. */
const HEADERS_MAX = 101_000

type SearchedLog = Pick<ReplicatedLog, 'read' | 'seekTimestamp' | 'observe' | 'logEnd' | 'logStart' | 'localStart'>

const noDueTimes = (): DueRange => ({ earliestMs: Infinity, latestMs: -Infinity })

function include(range: DueRange, identity: string | undefined): void {
  const dueMs = Number(identity?.split(' ', 2)[1])
  if (dueMs < range.earliestMs) range.earliestMs = dueMs
  if (dueMs > range.latestMs) range.latestMs = dueMs
}

export class CopySearch {
  readonly #log: SearchedLog
  /** The indexes of the copies that have not been found, by identity. */
  readonly #wanted = new Map<string | undefined, number>()
  readonly #found: FoundCopy[] = []
  readonly #dueTimes = noDueTimes()
  readonly #ranges: SearchedRanges
  readonly #name: string

  /** `name` stands for this log in its current leader epoch. */
  constructor(log: SearchedLog, batch: Uint8Array, ranges: SearchedRanges, name: string) {
    this.#ranges = ranges
    this.#name = name
    this.#log = log
    for (const { offset, headers } of recordsOf(batch, 0, STORED_UNCOMPRESSED_BYTES_MAX)) {
      this.#wanted.set(copyIdentityOf(headers), offset)
    }
    for (const identity of this.#wanted.keys()) include(this.#dueTimes, identity)
  }

  /**
   * Calls `conclude` in the same step as the last look at the log, with undefined if the batch may be appended. The caller must check
   * that it has led all the time. Throws if the log can't be read.
   */
  async run<T>(
    timers: Timers,
    range: CopySearchRange,
    conclude: (result: CopySearchResult | undefined) => T,
  ): Promise<T> {
    const log = this.#log
    const below = log.logEnd.offset
    const stopObserving = log.observe({ onAppended: (batches) => this.#visit(batches) })
    let result: CopySearchResult | undefined
    try {
      let from = Math.max(range.fromOffset, below - SEARCHED_OFFSETS_MAX)
      if (below - from > UNINDEXED_OFFSETS_MAX)
        from = Math.max(from, (await log.seekTimestamp(range.sinceMs, below)) ?? below)
      const turns = new Turns(timers)
      for (let bytes = 0; bytes < BYTES_MAX.call;) {
        from = this.#ranges.skip(this.#name, Math.max(from, log.logStart, log.localStart), this.#dueTimes)
        if (from >= below || this.#wanted.size === 0) break
        const read = await log.read({ from: asOffset(from), below, maxBytes: BYTES_MAX.read })
        try {
          if (read.next <= from) throw new Error(`there is nothing to read at offset ${from}, below ${below}`)
          const seen = noDueTimes()
          for (const chunk of read.chunks) this.#visit(chunk, seen)
          if (read.next < below) this.#ranges.add(this.#name, { ...seen, from, to: read.next })
        } finally {
          read.release?.()
        }
        from = read.next
        bytes += read.bytes
        await turns.take(read.bytes / STEP_BYTES)
      }
      const isAbsent = from >= below && this.#found.length === 0
      result = isAbsent ? undefined : { found: this.#found, nextOffset: Math.min(from, below) }
    } finally {
      stopObserving()
    }
    return conclude(result)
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
