// Compares one partition's rows with a log that was restored or copied from the one that they came from, and decides what makes the
// table exact for that log. It goes by the records themselves, so it needs to know nothing about the restores and failovers between.

import { assert } from '../../base/assert.ts'
import { binarySearchBoundary } from '../../base/binary-search.ts'
import { isSameRecord } from '../convert/compare-rows.ts'
import type { RowRange, RowDigest } from '../convert/converter.ts'
import type { LogChunk } from '../verify/compare-partition.ts'
import type { RowCursor } from '../verify/row-cursor.ts'

/**
 * `aborted`: the log has the row's record in an aborted transaction.
 * `lost`: the log ends before the row's offset, or has something else there.
 * `repeated`: the log has the row's record, but the writer will read it again.
 */
export type RowFate = 'aborted' | 'lost' | 'repeated'

export interface FatedRows extends RowRange {
  readonly fate: RowFate
  readonly rows: number
}

export interface ReconcileOptions {
  readonly partition: number
  /** Up to the table's offset or the end of the log, whichever is lower. `expected` includes the aborted records. */
  readonly log: AsyncIterable<LogChunk>
  readonly rows: RowCursor
  /** Whether the record may lack a row for a reason that does not apply to a new record at its offset, such as a gap. */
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

const isExcluded = ({ excluded }: LogChunk, offset: number): boolean =>
  offset >= (excluded[binarySearchBoundary(excluded.length, (i) => excluded[i]!.to <= offset)]?.from ?? Infinity)

/**
 * Consumes the rows of one lost partition, which an earlier takeover has kept. Finds those whose records this log has after all, as
 * after a second restore from a later backup.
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
  hasTransactions = false
  /** True if the logs may part at offsets that can't be compared, so that records of the new one may be skipped there. */
  isUnproven = false
  readonly #options: ReconcileOptions
  #end = 0
  /** The first committed record that needs a row. */
  #missing: number | undefined
  /** The first of the records since the latest matching row that may be skipped. Only a later match shows that they are old ones. */
  #skipped: number | undefined
  #hasDiverged = false
  /** Whether offsets since the latest matching row could not be compared. */
  #isBlind = false
  #lastErased = -1
  #lastMatched = -1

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

  /** Whether the last compared records have no rows because of an erasure, so that they can't be told from new ones. */
  get endsWithErasedRows(): boolean {
    return this.#lastErased > this.#lastMatched && !this.#hasDiverged
  }

  /** Consumes all rows of the partition. */
  async run(): Promise<this> {
    const { partition, log, rows } = this.#options
    for await (const chunk of log) await this.#compareChunk(chunk)
    for (let row; (row = await rows.takeBefore(partition, Infinity)) !== undefined;) this.fates.add(row, 'lost')
    return this
  }

  async #compareChunk(chunk: LogChunk): Promise<void> {
    const { to, isExpired, expected, excluded } = chunk
    const { partition, rows } = this.#options
    this.#isBlind ||= isExpired && to > this.#end
    this.hasTransactions ||= excluded.length > 0
    const passRowsWithoutRecord = async (before: number): Promise<void> => {
      for (let row; (row = await rows.takeBefore(partition, before)) !== undefined;) {
        // Compaction removes aborted batches whole, so only a marker can be here.
        if (isExcluded(chunk, row.offset)) this.#diverge()
        this.fates.add(row, this.#hasDiverged ? 'lost' : undefined)
      }
    }
    for await (const some of expected) {
      for (const record of some.filter(({ offset }) => offset < to)) {
        await passRowsWithoutRecord(record.offset)
        this.#compare(record, await rows.takeBefore(partition, record.offset + 1), isExcluded(chunk, record.offset))
      }
    }
    await passRowsWithoutRecord(to)
    this.#end = to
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
    else if (isErased(record)) [this.#lastErased, this.#isBlind] = [record.offset, true]
    else if (mayBeSkipped(record)) this.#skipped ??= record.offset
    else this.#missing ??= this.#skipped ?? record.offset
  }

  #diverge(): void {
    this.isUnproven ||= !this.#hasDiverged && this.#isBlind && this.#missing === undefined
    this.#missing ??= this.#skipped
    this.#hasDiverged = true
  }
}
