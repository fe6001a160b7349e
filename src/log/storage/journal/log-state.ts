// The journaled state of one log: a pure function of the journal's records up to some LSN (law R3 in docs/laws.md). The
// running store and recovery apply the same records through the same code, and a checkpoint is this state serialized.
//
// Invariants:
// - `segments` are ascending, and the last one's `endOffset` is where the log's data in files ends. A segment's file
//   holds at least `bytes` bytes, which were durable before the extent record was journaled. Anything beyond them is
//   garbage.
// - `tail` holds the pieces that are only in the journal. They are contiguous from the end of the files to `endOffset`.
// - An extent covers pieces of the tail only in full.
// - A truncation is applied to files only after its record is durable, and no extent is written before that either.

import { assert } from '#foundation/base/assert.ts'
import {
  asLocalLogStartOffset,
  asOffset,
  type LocalLogStartOffset,
  type LogId,
  type Offset,
} from '#foundation/base/brand.ts'
import { pushTightly } from '#foundation/base/collections/push-tightly.ts'
import { EpochTable, epochStartOf } from '#foundation/base/epoch-table.ts'
import type { Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import { summarizeBatches } from '#foundation/records/batch-header.ts'
import type {
  JournalDataRecord,
  CreateLogRecord,
  SegmentExtentRecord,
  SnapshotInstallRecord,
  JournalRecord,
  ReplaceSegmentsRecord,
  TruncateRecord,
} from './journal-record.ts'
import { tailAppendBytes, type TailAppend } from '../cache/tail-append.ts'
import type { StoredHardState, LogConfig } from '../store.ts'

export interface SegmentState {
  readonly baseOffset: Offset
  endOffset: Offset
  /** The valid length of the file. */
  bytes: number
  /** An upper bound, because a truncation does not lower it. -1 if there are no timestamps. */
  maxTimestampMs: number
  readonly firstTimestampMs: number
  /** The file's revision: 0 when first written, and a new, unique number each time the whole file is replaced. */
  revision: number
  /**
   * The file's modification time at startup, set only if its timestamps are missing or in the future. Not journaled.
   */
  writtenMs?: number | undefined
  /** True if the index files are complete and fsynced. Otherwise startup deletes the time index. */
  indexed: boolean
  /**
   * True if the segment was closed by `segment.ms`. It takes no more records, even while it is the last one. Not
   * journaled.
   */
  rolled?: boolean
}

export class JournaledLogState {
  readonly incarnation: number
  readonly id: LogId
  /** The name of the log's folder. Only recovery changes it, and only if the folder cannot exist. */
  directory: string
  config: LogConfig
  /** Opaque data that holds the Raft group's initial voters. It never changes, so logs may share equal ones. */
  descriptor: Uint8Array
  hardState: StoredHardState = { term: 0, votedFor: undefined, suspect: false }
  logStart = asOffset(0)
  /**
   * Data below this offset is only in tiered storage. It may fall inside the first segment, whose earlier bytes are
   * then ignored.
   */
  released = asOffset(0)
  endOffset = asOffset(0)
  epochs = new EpochTable()
  segments: SegmentState[] = []
  tail: TailAppend[] = []
  tailBytes = 0
  /** Every tombstone and transaction marker below this offset may have been removed by compaction (law R10). */
  tombstonesRemovedBelow = asOffset(0)

  constructor(record: Omit<CreateLogRecord, 'type'>) {
    this.incarnation = record.incarnation
    this.id = record.id
    this.directory = record.directory
    this.config = record.config
    this.descriptor = record.descriptor
  }

  /** The record that creates the log. */
  get createRecord(): CreateLogRecord {
    const { incarnation, id, directory, config, descriptor } = this
    return { type: 'create', incarnation, id, directory, config, descriptor }
  }

  get end(): Position {
    return { epoch: this.epochs.last, offset: this.endOffset }
  }

  /** The Raft voter set of the last epoch start; undefined while the initial voters apply. */
  get voters(): VoterSet | undefined {
    return this.epochs.entries.at(-1)?.voters
  }

  /** The first readable offset on this disk. */
  get localStart(): LocalLogStartOffset {
    return asLocalLogStartOffset(Math.max(this.#firstOffset, this.logStart, this.released))
  }

  /** True if `released` lies inside the log's first segment or append, so that it determines the local start offset. */
  get beginsInside(): boolean {
    return this.released > Math.max(this.#firstOffset, this.logStart)
  }

  get #firstOffset(): Offset {
    return this.segments[0]?.baseOffset ?? this.tail[0]?.base ?? this.endOffset
  }

  /** The end offset of the data in segment files. */
  get fileEnd(): Offset {
    return this.segments.at(-1)?.endOffset ?? this.tail[0]?.base ?? this.endOffset
  }

  /** Closes the last segment. No write to it may be in progress. */
  roll(): void {
    const last = this.segments.at(-1)
    if (last !== undefined) last.rolled = true
  }

  /**
   * Applies a record. For `append` and `copy` records, `piece` is the appended data with its location in the journal.
   */
  apply(record: Exclude<JournalRecord, { type: 'create' | 'drop' | 'tombstone' }>, piece?: TailAppend): void {
    switch (record.type) {
      case 'hard-state':
        this.hardState = record.hardState
        return
      case 'epoch-start':
        assert(record.start === this.endOffset, () => `epoch starts at ${record.start}, not at the end`)
        this.epochs.add(epochStartOf(record))
        return
      case 'append':
        assert(piece !== undefined, 'an append has its piece')
        this.append(piece)
        return
      case 'copy':
        assert(piece !== undefined, 'a copy has its piece')
        this.#copy(piece)
        return
      case 'extent':
        this.#extent(record)
        return
      case 'truncate':
        this.#truncate(record)
        return
      case 'install':
        this.#install(record)
        return
      case 'replace':
        this.#replace(record)
        return
      case 'log-start':
        this.#advanceLogStart(record.offset)
        return
      case 'release':
        this.#release(record.offset)
    }
  }

  /**
   * Returns how many bytes remain of the segment or append that a truncation to `offset` splits. Undefined if that
   * requires reading the segment file.
   */
  keptBytes(offset: Offset): number | undefined {
    if (offset >= this.endOffset) return 0
    if (offset < this.fileEnd) {
      const inside = this.segments.some((s) => s.baseOffset < offset && s.endOffset > offset)
      return inside ? undefined : 0
    }
    const piece = this.tail.find((p) => p.base < offset && p.end > offset)
    if (piece === undefined) return 0
    let kept = 0
    for (const batch of summarizeBatches(tailAppendBytes(piece))) {
      if (batch.baseOffset >= offset) break
      assert(batch.lastOffset < offset, () => `truncation at ${offset} inside the batch at ${batch.baseOffset}`)
      kept += batch.bytes
    }
    return kept
  }

  /** Applies an append record. */
  append(piece: TailAppend): void {
    assert(this.#mayBeginAt(piece), () => `append at ${piece.base}, the end is ${this.endOffset}`)
    assert(piece.end > piece.base, 'an append has records')
    this.tail = pushTightly(this.tail, piece)
    this.tailBytes += piece.bytes
    this.endOffset = piece.end
  }

  /**
   * An append must start at the log end. The exception is a log that is empty after a snapshot install, whose first
   * batch may straddle the log start offset.
   */
  #mayBeginAt({ base, end }: Pick<JournalDataRecord, 'base' | 'end'>): boolean {
    if (base === this.endOffset) return true
    const isEmpty = this.segments.length === 0 && this.tail.length === 0
    return isEmpty && this.endOffset === this.logStart && base < this.logStart && end > this.logStart
  }

  #copy(copy: TailAppend): void {
    const i = this.tail.findIndex(({ base }) => base === copy.base)
    assert(this.tail[i]?.end === copy.end, () => `copy of ${copy.base}, which is no tail`)
    this.tail[i] = copy
  }

  #extent(record: SegmentExtentRecord): void {
    assert(
      record.base === this.fileEnd || (this.tail.length === 0 && this.#mayBeginAt(record)),
      () => `extent at ${record.base}, files end at ${this.fileEnd}`,
    )
    let covered = 0
    while (covered < this.tail.length && this.tail[covered]!.end <= record.end) {
      this.tailBytes -= this.tail[covered]!.bytes
      covered++
    }
    this.tail.splice(0, covered)
    const next = this.tail[0]?.base ?? Math.max(this.endOffset, record.end)
    assert(next === record.end, () => `extent to ${record.end} splits a piece`)
    if (record.end > this.endOffset) this.endOffset = record.end
    const last = this.segments.at(-1)
    if (record.position === 0) {
      assert(record.segment === record.base, 'a segment starts with its base offset')
      this.segments = pushTightly(this.segments, {
        baseOffset: record.base,
        endOffset: record.end,
        bytes: record.bytes,
        maxTimestampMs: record.maxTimestampMs,
        firstTimestampMs: record.firstTimestampMs,
        revision: 0,
        indexed: false,
      })
      return
    }
    assert(
      last?.baseOffset === record.segment && last.bytes === record.position,
      () => `extent at ${record.position} of ${record.segment}, not at the end of the files`,
    )
    last.endOffset = record.end
    last.writtenMs = undefined
    last.indexed = false
    last.bytes += record.bytes
    last.maxTimestampMs = Math.max(last.maxTimestampMs, record.maxTimestampMs)
  }

  #truncate(record: TruncateRecord): void {
    const { offset } = record
    assert(offset <= this.endOffset, () => `truncation to ${offset} above the end`)
    this.epochs.truncate({ epoch: record.epoch, offset })
    if (offset === this.endOffset) return
    const truncatesFiles = offset < this.fileEnd
    while ((this.tail.at(-1)?.end ?? 0) > offset) this.#truncateTail(offset, record.keptBytes)
    if (truncatesFiles) {
      while ((this.segments.at(-1)?.baseOffset ?? -1) >= offset) this.segments.pop()
      const last = this.segments.at(-1)
      if (last !== undefined && last.endOffset > offset) {
        assert(record.keptBytes > 0 && record.keptBytes <= last.bytes, 'a truncation keeps whole batches')
        last.endOffset = offset
        last.indexed = false
        last.bytes = record.keptBytes
      }
    }
    this.endOffset = offset
  }

  #truncateTail(offset: Offset, keptBytes: number): void {
    const piece = this.tail.pop()
    assert(piece !== undefined, 'a tail to truncate')
    this.tailBytes -= piece.bytes
    if (piece.base >= offset) return
    assert(keptBytes > 0 && keptBytes < piece.bytes, 'a truncated piece keeps whole batches')
    // Shorten the append in place, because the journal frame being built may still need to set its location on this
    // object.
    piece.end = offset
    piece.bytes = keptBytes
    this.tail.push(piece)
    this.tailBytes += keptBytes
  }

  #install(record: SnapshotInstallRecord): void {
    this.segments = []
    this.tail = []
    this.tailBytes = 0
    this.logStart = record.logStart
    this.released = asOffset(0)
    this.endOffset = record.begin ?? record.logStart
    this.epochs = new EpochTable(record.epochs)
    this.tombstonesRemovedBelow = record.tombstonesRemovedBelow
  }

  #replace(record: ReplaceSegmentsRecord): void {
    const from = this.segments.findIndex((segment) => segment.baseOffset === record.base)
    const to = this.segments.findIndex((segment) => segment.endOffset === record.end)
    const first = this.segments[from]
    assert(first !== undefined && to >= from, () => `no segments ${record.base} … ${record.end}`)
    assert(record.bytes > 0, 'a segment has bytes')
    this.segments.splice(from, to - from + 1, {
      baseOffset: record.base,
      endOffset: record.end,
      bytes: record.bytes,
      maxTimestampMs: record.maxTimestampMs,
      firstTimestampMs: first.firstTimestampMs,
      revision: record.revision,
      indexed: false,
      ...(this.segments[to]?.rolled === true ? { rolled: true } : {}),
    })
    if (record.tombstonesRemovedBelow > this.tombstonesRemovedBelow) {
      this.tombstonesRemovedBelow = record.tombstonesRemovedBelow
    }
  }

  #advanceLogStart(offset: Offset): void {
    assert(offset <= this.endOffset, () => `log start ${offset} above the end`)
    if (offset <= this.logStart) return
    this.logStart = offset
    this.epochs.advanceLogStart(offset)
    this.#dropBelow(offset)
  }

  #release(offset: Offset): void {
    assert(offset <= this.endOffset, () => `release up to ${offset}, above the end`)
    if (offset <= this.localStart) return
    this.released = offset
    this.#dropBelow(offset)
  }

  #dropBelow(offset: Offset): void {
    while ((this.segments[0]?.endOffset ?? Infinity) <= offset) this.segments.shift()
    if (this.segments.length > 0) return
    while ((this.tail[0]?.end ?? Infinity) <= offset) {
      this.tailBytes -= this.tail.shift()!.bytes
    }
  }
}

/** Copies an epoch table, so that the copy can include epochs that are not journaled yet. */
export function copyEpochs(table: EpochTable): EpochTable {
  return new EpochTable(table.entries)
}
