// The comparison in an Iceberg takeover. The new log may end earlier than the old one, have other records at the same
// offsets, or have aborted a transaction that the old one committed.
//
// This file walks one partition's rows and the new log together, a chunk (one fetch) at a time. It decides the offset
// at which the table's writer continues, and gives each row that can't stay a fate: the reason why. It compares the
// records themselves, so it needs no history of the restores and failovers.

import { assert } from '#foundation/base/assert.ts'
import { binarySearchBoundary } from '#foundation/base/collections/binary-search.ts'
import { isSameRecord } from '../convert/compare-rows.ts'
import type { RowRange, RowDigest } from '../convert/converter.ts'
import type { ExcludedOffsets, LogChunk } from '../verify/compare-partition.ts'
import type { RowCursor } from '../verify/row-cursor.ts'

/**
 * `aborted`: the log has the row's record in an aborted transaction.
 * `lost`: the log ends before the row's offset, or has something else there, which may be an emptied aborted batch.
 * `repeated`: the log has the row's record, but the writer will read it again.
 */
export type RowFate = 'aborted' | 'lost' | 'repeated'

export interface FatedRows extends RowRange {
  readonly fate: RowFate
  readonly rows: number
}

export interface ComparedChunk extends LogChunk {
  /** Where the whole log ends. */
  readonly logEnd: number
}

export interface ReconcileOptions {
  readonly partition: number
  /** The table's next offset. */
  readonly tableEnd: number
  /**
   * The log up to the table's offset or its own end, whichever is lower. `expected` includes the aborted records.
   * `abortedSpans` and `lastCompacted` go on to the last stable offset, because the table may end before the marker of
   * a transaction that it has rows of.
   */
  readonly log: AsyncIterable<ComparedChunk>
  readonly rows: RowCursor
  /** Whether any row may come from a transaction. */
  readonly isTransactional: boolean
  /** Whether another engine may have deleted any row. */
  readonly isChangedByOthers: boolean
  /**
   * Whether the old log's record at this offset may rightly have no row, as when it was deleted before it was read. A
   * new record at the same offset still needs one.
   */
  mayBeSkipped(record: RowDigest): boolean
  /** Whether the table's own retention drops the record's row. */
  isDropped(record: RowDigest): boolean
  isErased(record: RowDigest): boolean
}

export class RowFates {
  /** Ascending. */
  readonly ranges: FatedRows[] = []
  #previous: RowFate | undefined

  /** Takes every row of one partition, in order. A row without a fate stays as it is. */
  add({ partition, offset }: RowDigest, fate: RowFate | undefined): void {
    const last = fate === this.#previous && fate !== undefined ? this.ranges.pop() : undefined
    this.#previous = fate
    if (fate === undefined) return
    assert(offset >= (last?.to ?? 0), 'rows come in the order of their offsets')
    this.ranges.push({ partition, from: last?.from ?? offset, to: offset + 1, fate, rows: (last?.rows ?? 0) + 1 })
  }
}

function spanAt<Span extends ExcludedOffsets>(spans: readonly Span[], offset: number): Span | undefined {
  const found = spans[binarySearchBoundary(spans.length, (i) => spans[i]!.to <= offset)]
  return found === undefined || offset < found.from ? undefined : found
}

function exclusionAt({ excluded }: LogChunk, offset: number): 'marker' | 'aborted' | undefined {
  const found = spanAt(excluded, offset)
  if (found === undefined) return undefined
  return found.isMarker === true ? 'marker' : 'aborted'
}

const isExcluded = (chunk: LogChunk, offset: number): boolean => exclusionAt(chunk, offset) !== undefined

/**
 * Consumes the rows of one lost partition: the negative partition number under which an earlier takeover kept rows
 * whose records were lost. Finds those whose records this log has after all, as after a second restore from a later
 * backup.
 */
export async function findRecoveredRows(
  options: Pick<ReconcileOptions, 'partition' | 'log' | 'rows'>,
): Promise<FatedRows[]> {
  const { partition, log, rows } = options
  const fates = new RowFates()
  const pass = async (before: number): Promise<void> => {
    for (let row; (row = await rows.takeBefore(partition, before)) !== undefined;) fates.add(row, undefined)
  }
  for await (const chunk of log) {
    for await (const some of chunk.expected) {
      for (const record of some.filter(({ offset }) => offset < chunk.to)) {
        await pass(record.offset)
        const row = await rows.takeBefore(partition, record.offset + 1)
        const fate = isExcluded(chunk, record.offset) ? 'aborted' : 'repeated'
        if (row !== undefined) fates.add(row, isSameRecord(row, record) ? fate : undefined)
      }
    }
    await pass(chunk.to)
    if ((await rows.peek())?.partition !== partition) break
  }
  await pass(Infinity)
  return fates.ranges
}

export class PartitionReconciliation {
  readonly partition: number
  readonly fates = new RowFates()
  /** The rows whose record the log has, committed or aborted. */
  matchedRows = 0
  /** Those of them that stay. */
  keptRows = 0
  /** The rows at whose offset the log has another record. */
  differentRows = 0
  /** True if the log has markers, or the table has offsets without rows beyond the log's end, as markers leave them. */
  mayHaveTransactions = false
  /**
   * True if the logs may differ at offsets that can't be compared: new records may be skipped there, and aborted rows
   * may stay.
   */
  isUnproven = false
  readonly #options: ReconcileOptions
  #end = 0
  /** The first committed record that needs a row. */
  #missing: number | undefined
  /**
   * The first offset since the latest matching row for which `mayBeSkipped` held. The writer continues there, unless a
   * later match shows that the record was in the old log too.
   */
  #skipped: number | undefined
  #hasDiverged = false
  /** Whether offsets since the latest matching row could not be compared, and the writer will not read them. */
  #isBlind = false
  /** The latest offset that may have a row, and whose record retention or compaction has removed. */
  #lastRemoved = -1
  #lastSkipped = -1
  #lastErased = -1
  #lastMatched = -1
  /**
   * Whether an offset that has left the log may have held the abort marker of an earlier row. A later row of a
   * committed transaction rules that out: it was written after the marker, so a restore or failover that aborted the
   * marker's transaction would have aborted the later one too (law R13 in docs/laws.md).
   */
  #mayLackAbortMarker = false

  constructor(options: ReconcileOptions) {
    this.partition = options.partition
    this.#options = options
  }

  /** Where the writer continues. */
  get nextOffset(): number {
    return this.#missing ?? this.#skipped ?? this.#end
  }

  /** Whether the writer will read offsets again whose rows were erased. */
  get mayReviveErasedRows(): boolean {
    return this.#lastErased >= this.nextOffset
  }

  /** Whether the writer will read offsets again whose rows another engine may have deleted. */
  get mayReviveDeletedRows(): boolean {
    return this.#options.isChangedByOthers && this.#lastSkipped >= this.nextOffset
  }

  /** Whether the last compared records have no rows because of an erasure, so that they can't be told from new ones. */
  get endsWithErasedRows(): boolean {
    return this.#lastErased > this.#lastMatched && !this.#hasDiverged
  }

  /** Consumes all rows of the partition. */
  async run(): Promise<this> {
    const { partition, log, rows, tableEnd, isTransactional } = this.#options
    let logEnd = 0
    for await (const chunk of log) {
      await this.#compareChunk(chunk)
      logEnd = chunk.logEnd
      this.#mayLackAbortMarker ||= this.#lastRemoved >= 0 && (chunk.lastCompacted ?? -1) >= tableEnd
    }
    this.isUnproven ||= this.#mayLackAbortMarker && (isTransactional || this.mayHaveTransactions)
    // If no matching row follows the removed records, they may have differed from the table's rows. We still accept
    // them if log and table end at the same offset, as for an idle topic whose records have expired.
    const hasSameEnd = logEnd === tableEnd && this.#missing === undefined
    if (!this.#hasDiverged && this.#isBlind && this.#lastRemoved > this.#lastMatched && !hasSameEnd)
      this.isUnproven = true
    let beyond = 0
    for (let row; (row = await rows.takeBefore(partition, Infinity)) !== undefined; beyond++)
      this.fates.add(row, 'lost')
    this.mayHaveTransactions ||= beyond > 0 && beyond < tableEnd - this.#end
    return this
  }

  async #compareChunk(chunk: LogChunk): Promise<void> {
    const { to, isExpired, expected, excluded, abortedSpans = [], transactional = [] } = chunk
    const { partition, rows } = this.#options
    if (isExpired && to > this.#end) this.#passRemoved(to - 1)
    this.mayHaveTransactions ||= excluded.length > 0
    let passedSpans = 0
    // A row whose record is gone may belong to a transaction that only this log has aborted.
    const passAbortMarkers = (before: number): void => {
      for (let span; (span = abortedSpans[passedSpans]) !== undefined && span.to < before; passedSpans++)
        this.isUnproven ||= span.from <= this.#lastRemoved
    }
    // A marker may have been at any offset that has neither a row nor a batch.
    let unseen = this.#end
    const passEmptyOffsets = (before: number): void => {
      for (let span; unseen < before && (span = spanAt(excluded, unseen)) !== undefined;) unseen = span.to
      this.#mayLackAbortMarker ||= unseen < before && this.#lastRemoved >= 0
      unseen = before + 1
    }
    const passRowsWithoutRecord = async (before: number): Promise<void> => {
      for (let row; (row = await rows.takeBefore(partition, before)) !== undefined;) {
        const exclusion = exclusionAt(chunk, row.offset)
        if (exclusion === 'marker') this.#diverge()
        passAbortMarkers(row.offset)
        passEmptyOffsets(row.offset)
        // Compaction may keep an aborted batch without its records. They may have been the rows', so the logs need not
        // differ.
        const isLost = this.#hasDiverged || exclusion === 'aborted'
        if (!isLost) this.#passRemoved(row.offset)
        this.fates.add(row, isLost ? 'lost' : undefined)
      }
      passEmptyOffsets(before)
    }
    for await (const some of expected) {
      for (const record of some.filter(({ offset }) => offset < to)) {
        await passRowsWithoutRecord(record.offset)
        this.#compare(record, await rows.takeBefore(partition, record.offset + 1), isExcluded(chunk, record.offset))
        const isOldRecord = this.#lastMatched === record.offset && !this.#hasDiverged
        if (isOldRecord && spanAt(transactional, record.offset) !== undefined) this.#mayLackAbortMarker = false
      }
    }
    await passRowsWithoutRecord(to)
    passAbortMarkers(Infinity)
    this.#end = to
  }

  #passRemoved(offset: number): void {
    this.#lastRemoved = Math.max(this.#lastRemoved, offset)
    this.#isBlind ||= this.#missing === undefined
  }

  #compare(record: RowDigest, row: RowDigest | undefined, isAborted: boolean): void {
    const { mayBeSkipped, isDropped, isErased } = this.#options
    if (row !== undefined && isSameRecord(row, record)) {
      this.matchedRows++
      this.#lastMatched = row.offset
      if (!this.#hasDiverged) [this.#skipped, this.#isBlind] = [undefined, false]
      if (!isAborted && this.#missing === undefined) this.keptRows++
      return this.fates.add(row, isAborted ? 'aborted' : this.#missing === undefined ? undefined : 'repeated')
    }
    if (row !== undefined) {
      this.differentRows++
      this.#diverge()
      this.fates.add(row, 'lost')
    }
    if (isAborted || isDropped(record)) return
    if (this.#hasDiverged) this.#missing ??= record.offset
    else if (isErased(record))
      [this.#lastErased, this.#isBlind] = [record.offset, this.#isBlind || this.#missing === undefined]
    else if (mayBeSkipped(record)) [this.#skipped, this.#lastSkipped] = [this.#skipped ?? record.offset, record.offset]
    else this.#missing ??= this.#skipped ?? record.offset
  }

  #diverge(): void {
    this.isUnproven ||= !this.#hasDiverged && this.#isBlind
    this.#missing ??= this.#skipped
    this.#hasDiverged = true
  }
}
