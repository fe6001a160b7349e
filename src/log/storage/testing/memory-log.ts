// Test support: the batches of one log in memory, with the same read behaviour as real storage.

import { assert } from '#foundation/base/assert.ts'
import {
  asLeaderEpoch,
  asLocalLogStartOffset,
  asOffset,
  type LeaderEpoch,
  type LocalLogStartOffset,
  type Offset,
} from '#foundation/base/brand.ts'
import { EpochTable, NO_EPOCH } from '#foundation/base/epoch-table.ts'
import type { Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { BatchSummary } from '#foundation/records/batch-header.ts'
import { type LogInstallState, type ReadRequest, type SegmentInfo, type LogReadResult, StoreError } from '../store.ts'
import { MemoryTxnIndex } from './memory-txnindex.ts'
import type { CleanerFiles, LogSnapshotStore } from '../derived-state.ts'

interface Batch {
  readonly bytes: Uint8Array
  readonly summary: BatchSummary
}

export class MemoryLog {
  readonly epochs = new EpochTable()
  readonly txnIndex = new MemoryTxnIndex()
  /** This log is never compacted. */
  readonly cleanerFiles: CleanerFiles = {
    loadCheckpoint: () => Promise.resolve(undefined),
    saveCheckpoint: () => Promise.resolve(),
    openScratch: () => Promise.reject(new StoreError('storage-full', 'a log in memory has no disk')),
  }
  logStart = asOffset(0)
  end: Position = { epoch: asLeaderEpoch(-1), offset: asOffset(0) }
  #batches: Batch[] = []
  #released = asOffset(0)
  /** The base offsets of all segments except the first. A segment exists only once it has a batch. */
  #rolled: Offset[] = []
  #snapshots: { at: Position; bytes: Uint8Array }[] = []

  get localStart(): LocalLogStartOffset {
    return asLocalLogStartOffset(Math.max(this.#released, this.logStart))
  }

  /** Starts a new segment at this offset, which must be a batch boundary. */
  roll(at: Offset): void {
    this.#rolled = [...this.#rolled.filter((start) => start !== at), at].toSorted((a, b) => a - b)
  }

  get #begun(): Offset[] {
    return this.#rolled.filter((start) => start < this.end.offset)
  }

  /**
   * Releases the segments below `to`, and returns false if there are none. A log that was never rolled can be cut at
   * any offset.
   */
  release(to: Offset): boolean {
    const begin = this.#rolled.length === 0 ? to : this.#begun.findLast((start) => start <= to)
    if (begin === undefined || begin <= this.localStart) return false
    this.#released = begin
    this.#batches = this.#batches.filter(({ summary }) => summary.baseOffset >= begin)
    return true
  }

  get bytes(): number {
    return this.#batches.reduce((sum, batch) => sum + batch.bytes.length, 0)
  }

  startEpoch(epoch: LeaderEpoch, voters?: VoterSet): void {
    this.epochs.add({ epoch, start: this.end.offset, ...(voters && { voters }) })
    this.end = { epoch, offset: this.end.offset }
  }

  append(bytes: Uint8Array, summaries: readonly BatchSummary[]): void {
    let at = 0
    for (const summary of summaries) {
      assert(summary.baseOffset === this.end.offset, `batch at ${summary.baseOffset}`)
      this.#batches.push({ bytes: new Uint8Array(bytes.subarray(at, at + summary.bytes)), summary })
      at += summary.bytes
      this.end = { epoch: this.end.epoch, offset: asOffset(summary.lastOffset + 1) }
    }
    assert(at === bytes.length, `${bytes.length} bytes for ${at} of batches`)
  }

  /** Replaces the batches that cover the same offsets, and returns the offset after them. */
  replace(bytes: Uint8Array, summaries: readonly BatchSummary[]): Offset {
    const from = summaries[0]?.baseOffset ?? this.end.offset
    const next = asOffset((summaries.at(-1)?.lastOffset ?? from - 1) + 1)
    const fresh: Batch[] = []
    let at = 0
    for (const summary of summaries) {
      fresh.push({ bytes: bytes.subarray(at, at + summary.bytes), summary })
      at += summary.bytes
    }
    const below = this.#batches.filter(({ summary }) => summary.lastOffset < from)
    const above = this.#batches.filter(({ summary }) => summary.baseOffset >= next)
    this.#batches = [...below, ...fresh, ...above]
    return next
  }

  truncate(to: Position): void {
    this.#batches = this.#batches.filter(({ summary }) => summary.baseOffset < to.offset)
    this.#rolled = this.#rolled.filter((start) => start < to.offset)
    this.epochs.truncate(to)
    this.end = { epoch: this.epochs.last, offset: to.offset }
  }

  install(to: LogInstallState): void {
    void this.txnIndex.discard()
    this.truncate({ epoch: NO_EPOCH, offset: this.logStart })
    for (const entry of to.epochs) this.epochs.add(entry)
    const { logStart, begin = logStart } = to
    this.logStart = logStart
    this.#released = begin
    this.end = { epoch: this.epochs.last, offset: begin }
  }

  copy(): MemoryLog {
    const copy = new MemoryLog()
    for (const entry of this.epochs.entries) copy.epochs.add(entry)
    copy.logStart = this.logStart
    copy.#released = this.#released
    copy.#rolled = this.#rolled
    copy.end = this.end
    copy.#batches = [...this.#batches]
    copy.#snapshots = [...this.#snapshots]
    return copy
  }

  advanceLogStart(offset: Offset): void {
    if (offset <= this.logStart) return
    assert(offset <= this.end.offset, `log start ${offset}`)
    this.logStart = offset
    this.#batches = this.#batches.filter(({ summary }) => summary.lastOffset >= offset)
    this.epochs.advanceLogStart(offset)
  }

  read({ from, below, maxBytes }: ReadRequest): LogReadResult {
    if (from < this.logStart || from > this.end.offset) {
      throw new StoreError('offset-out-of-range', `${from} of ${this.logStart}…${this.end.offset}`)
    }
    if (from < this.localStart) throw new StoreError('not-local', `${from}, not ${this.localStart}`)
    const chunks: Uint8Array[] = []
    let bytes = 0
    let next = from
    for (const batch of this.#batches) {
      if (batch.summary.lastOffset < from) continue
      if (batch.summary.baseOffset >= below) break
      if (bytes > 0 && bytes + batch.bytes.length > maxBytes) break
      chunks.push(batch.bytes)
      bytes += batch.bytes.length
      next = asOffset(batch.summary.lastOffset + 1)
    }
    return { chunks, bytes, next }
  }

  seekTimestamp(timestampMs: number, below: Offset): Offset | undefined {
    return this.#batches.find(({ summary }) => summary.baseOffset < below && summary.maxTimestampMs >= timestampMs)
      ?.summary.baseOffset
  }

  segments(): SegmentInfo[] {
    const begin = asOffset(this.localStart)
    const starts = [begin, ...this.#begun.filter((start) => start > begin)]
    return starts.map((baseOffset, i) => this.#segment(baseOffset, starts[i + 1] ?? this.end.offset))
  }

  #segment(baseOffset: Offset, endOffset: Offset): SegmentInfo {
    const within = this.#batches.filter(
      ({ summary }) => summary.lastOffset >= baseOffset && summary.baseOffset < endOffset,
    )
    return {
      baseOffset,
      endOffset,
      bytes: within.reduce((sum, batch) => sum + batch.bytes.length, 0),
      maxTimestampMs: Math.max(-1, ...within.map((batch) => batch.summary.maxTimestampMs)),
    }
  }

  #holds(at: Position): boolean {
    return this.epochs.holds(at, this.end.offset) && at.offset >= this.localStart
  }

  readonly snapshots: LogSnapshotStore = {
    save: (at, bytes) => {
      this.#snapshots.push({ at, bytes: bytes.slice() })
      return Promise.resolve(true)
    },
    latest: (upTo) => {
      const usable = this.#snapshots.filter(({ at }) => at.offset <= upTo && this.#holds(at))
      return Promise.resolve(usable.at(-1))
    },
    adopt: (at, bytes) => this.snapshots.save(at, bytes),
    settled: () => {},
    survey: () => {
      const all = this.#snapshots.map(({ at }) => at)
      return Promise.resolve({
        held: all.filter((at) => this.#holds(at)),
        ahead: all.filter((at) => at.offset > this.end.offset && at.epoch >= this.end.epoch),
        read: (at) => Promise.resolve(this.#snapshots.find((snapshot) => snapshot.at === at)),
      })
    },
  }
}
