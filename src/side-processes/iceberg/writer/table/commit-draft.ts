// A draft is the next commit of an Iceberg table while it is being prepared. It has the uploaded files, and what is
// committed with them: the offsets, the schema, the remarks and the gap list. Rows that are scattered over many days
// wait in local files until `finish`.
//
// Invariant: the uploaded and the scattered files hold exactly the committed records between the table's offsets and
// `positions`, apart from the gap list's new gaps.
//
// A range's `missed` counts the offsets directly before it that were deleted unread.

import { assert } from '#foundation/base/assert.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { baseOffsetAt, leaderEpochAt } from '#foundation/records/batch-header.ts'
import { hasTransactionalBatch } from '#foundation/records/markers.ts'
import type { CommittedRun, Converter, ConvertRequest, ScatteredFile, ScratchFile } from '../../convert/converter.ts'
import { Remarks } from '../../convert/remarks.ts'
import type { TablePosition } from '../../table/checkpoint.ts'
import type { DataFile } from '../../table/data-file.ts'
import { TABLE_DAY_MS } from '../../table/layout.ts'
import { TRANSACTIONAL_PROPERTY } from '../../table/lineage.ts'
import type { IcebergSchema } from '../../table/schema.ts'
import type { IcebergTable } from '../../table/table.ts'
import { type FetchedRange, PARTITION_BEGINNING } from '../reading/partition-cursor.ts'
import {
  CAUGHT_UP_PROPERTY,
  tableGapsOf,
  gapProperties,
  missedTombstoneProperties,
  missedTombstonesOf,
  RAW_COMMIT_PROPERTY,
  remarkProperties,
  remarksOf,
  type TableGaps,
  withGap,
} from '../table-gaps.ts'

export interface DraftOptions extends Pick<
  ConvertRequest,
  'topic' | 'mode' | 'registry' | 'filesMax' | 'scatteredAbove'
> {
  readonly converter: Pick<Converter, 'convert' | 'split'>
  readonly store: ObjectStore
  readonly scatteredBytesMax: number
  /** The table has lagged since this time, on the wall clock. */
  readonly caughtUpMs: number
  readonly deleteRetentionMs: number
  /** The table's retention, or -1. */
  readonly retentionMs: number
}

/** A run (consecutive committed batches) that is not converted yet, with the index of its fetched range. */
interface PendingRun {
  readonly run: CommittedRun
  readonly range: number
}

export class CommitDraft {
  /** The version of the table that the draft continues. */
  readonly base: IcebergTable
  readonly files: DataFile[] = []
  readonly positions: Map<number, TablePosition>
  schema: IcebergSchema
  tableGaps: TableGaps
  /** False until an offset has advanced, which it can do without a row. */
  hasChanges = false
  /** When the table was last caught up. The caller advances it if this draft reaches the end of the log. */
  caughtUpMs: number
  readonly #options: DraftOptions
  /** Rows of many days, which wait on the scratch disk for more rows of those days. */
  #scattered: ScatteredFile[] = []
  readonly #scatteredDays = new Set<number | null>()
  readonly #remarks = new Remarks()
  readonly #missedTombstones = new Set<number>()
  #hasTransactions = false

  constructor(base: IcebergTable, options: DraftOptions) {
    this.base = base
    this.positions = new Map(base.checkpoint.partitions)
    this.schema = base.schema
    this.tableGaps = tableGapsOf(base.properties)
    this.caughtUpMs = options.caughtUpMs
    this.#options = options
  }

  /** A full draft may have taken only a part of its last ranges, so it must be committed before more is read. */
  get isFull(): boolean {
    const scatteredBytes = this.#scattered.reduce((sum, file) => sum + file.rowBytes, 0)
    return this.#filesLeft <= 0 || scatteredBytes >= this.#options.scatteredBytesMax
  }

  get isScattered(): boolean {
    return this.#scattered.length > 0
  }

  get #filesLeft(): number {
    return this.#options.filesMax - this.files.length - this.#scatteredDays.size
  }

  /**
   * Converts and uploads the ranges, until the draft is full. If it throws, the draft still holds the conversions
   * before.
   */
  async add(ranges: readonly FetchedRange[]): Promise<void> {
    assert(!this.isFull, 'a full draft takes nothing more')
    const { converter, topic, mode, registry, scatteredAbove } = this.#options
    let pending = ranges.flatMap(({ partition, from, batches }, range) =>
      batches.map((bytes): PendingRun => ({ run: { partition, from, batches: bytes }, range })),
    )
    this.#hasTransactions ||= pending.some(({ run }) => hasTransactionalBatch(run.batches))
    let covered = 0
    while (pending.length > 0 && !this.isFull) {
      const { schema, files, scattered, undecodableRows, remarks, rest } = await converter.convert({
        topic,
        mode,
        registry,
        schema: this.schema,
        runs: pending.map(({ run }) => run),
        filesMax: this.#filesLeft,
        scatteredAbove,
      })
      if (scattered !== undefined) this.#scattered.push(scattered)
      for (const day of scattered?.recordCounts.keys() ?? []) this.#scatteredDays.add(day)
      await this.#upload(files)
      this.schema = schema
      this.#remarks.addAll(remarks)
      this.tableGaps = { ...this.tableGaps, undecodableRecords: this.tableGaps.undecodableRecords + undecodableRows }
      if (rest === undefined) break
      const { range } = pending[rest.index]!
      pending = [{ run: rest.run, range }, ...pending.slice(rest.index + 1)]
      for (; covered < range; covered++) this.cover(ranges[covered]!, ranges[covered]!.end)
      this.cover(ranges[range]!, positionAt(rest.run))
      if (this.isFull) return
    }
    for (const range of ranges.slice(covered)) this.cover(range, range.end)
  }

  /**
   * Uploads the scattered rows, as one file for each day. Call it before the commit. If it throws, give the draft up.
   */
  async finish(): Promise<void> {
    if (!this.isScattered) return
    const files = await this.#options.converter.split({ schema: this.schema, files: this.#scattered })
    await this.#upload(files)
    await this.removeScattered()
  }

  async #upload(files: readonly ScratchFile[]): Promise<void> {
    const { store, retentionMs } = this.#options
    const { catalog, env } = this.base.context
    this.files.push(...(await uploadDataFiles(this.base, store, files)))
    if (retentionMs < 0 || !catalog.isExclusive) return
    const firstKeptDay = Math.floor((env.clock.nowMs() - retentionMs) / TABLE_DAY_MS)
    for (const { day } of files) if (day !== null && day < firstKeptDay) this.#remarks.add('expired-rows', String(day))
  }

  async removeScattered(): Promise<void> {
    const files = this.#scattered
    this.#scattered = []
    this.#scatteredDays.clear()
    await Promise.all(files.map((file) => file.remove()))
  }

  /**
   * Returns the properties for a commit on the given version, which has the same offsets as `base`. `chronik iceberg
   * rewrite` may have changed its count of undecodable rows meanwhile.
   */
  propertiesOn({ properties, commitCount }: IcebergTable): Record<string, string> {
    assert(!this.isScattered, 'a draft is committed with all its rows')
    const added = this.tableGaps.undecodableRecords - tableGapsOf(this.base.properties).undecodableRecords
    return {
      ...gapProperties({ ...this.tableGaps, undecodableRecords: tableGapsOf(properties).undecodableRecords + added }),
      ...missedTombstoneProperties([...missedTombstonesOf(properties), ...this.#missedTombstones]),
      ...remarkProperties(properties, remarksOf(properties).addAll(this.#remarks)),
      ...(this.#hasTransactions && { [TRANSACTIONAL_PROPERTY]: 'true' }),
      ...(this.#options.mode === 'raw' && this.files.length > 0 && { [RAW_COMMIT_PROPERTY]: String(commitCount + 1) }),
      [CAUGHT_UP_PROPERTY]: String(Math.floor(this.caughtUpMs)),
    }
  }

  /** Advances the range's partition to `end`, which lies in the range. A range is covered in one step or in several. */
  cover({ partition, missed, from, isCompacted }: FetchedRange, end: TablePosition): void {
    const { nextOffset } = this.positions.get(partition) ?? PARTITION_BEGINNING
    if (nextOffset < from) {
      assert(
        nextOffset === from - missed,
        () => `offset ${from} of partition ${partition} does not follow ${nextOffset}`,
      )
      this.tableGaps = withGap(this.tableGaps, { partition, from: nextOffset, to: from })
    }
    assert(end.nextOffset >= Math.max(from, nextOffset), 'an offset never moves back')
    if (end.nextOffset === nextOffset) return
    // Compaction keeps a tombstone for `delete.retention.ms`. A table that lagged longer may have a value but miss its
    // tombstone.
    const lagMs = this.base.context.env.clock.nowMs() - this.#options.caughtUpMs
    if (isCompacted && lagMs >= this.#options.deleteRetentionMs) this.#missedTombstones.add(partition)
    this.positions.set(partition, end)
    this.hasChanges = true
  }
}

/**
 * The position at the start of a run that is not converted yet. It takes the epoch of the run's first batch instead of
 * the previous one. That is safe for detecting divergence, because this batch is committed too, so its epoch reaches
 * the offset.
 */
const positionAt = ({ from, batches }: CommittedRun): TablePosition => ({
  nextOffset: Math.max(from, baseOffsetAt(batches, 0)),
  lastEpoch: leaderEpochAt(batches, 0),
})

const UPLOADS_AT_ONCE = 4

/** Uploads the files under new names, and removes them from the scratch disk whether that succeeds or not. */
export async function uploadDataFiles(
  table: IcebergTable,
  store: ObjectStore,
  files: readonly ScratchFile[],
): Promise<DataFile[]> {
  const uploaded = files.map(({ body, day, recordCount, columns }): DataFile => ({
    name: table.newDataFileName(day),
    day,
    recordCount,
    bytes: body.bytes,
    columns,
  }))
  try {
    for (let first = 0; first < files.length; first += UPLOADS_AT_ONCE) {
      const some = files.slice(first, first + UPLOADS_AT_ONCE)
      const puts = some.map(({ body }, i) => store.put(uploaded[first + i]!.name, body))
      // No upload may still be reading its file when the files are removed.
      await Promise.allSettled(puts)
      await Promise.all(puts)
    }
    return uploaded
  } finally {
    await Promise.all(files.map((file) => file.remove()))
  }
}
