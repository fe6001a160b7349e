// Plans an Iceberg takeover. It compares one version of the table with the new log, and changes nothing. A row that
// can't stay gets a fate: its transaction was aborted, its record is lost, or it would be repeated when the writer
// resumes. Lost rows may be kept in lost partitions, which have negative numbers.

import { Failure } from '#foundation/base/failure.ts'
import { isLateStart } from '#foundation/base/features/iceberg-table.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { poll } from '#foundation/env/retry.ts'
import { hasValueColumns } from '../convert/base-schema.ts'
import { expectedRows } from '../convert/compare-rows.ts'
import type { RowDigest } from '../convert/converter.ts'
import { loadErasedOffsets } from '../rewrite/erased-offsets.ts'
import { isLostPartition, LOST_PARTITION_STEP, LOST_ROWS_PROPERTY, TRANSACTIONAL_PROPERTY } from '../table/lineage.ts'
import type { IcebergSchema } from '../table/schema.ts'
import type { IcebergTable } from '../table/table.ts'
import { Findings } from '../verify/findings.ts'
import { readLogChunks } from '../verify/log-chunks.ts'
import { RowCursor } from '../verify/row-cursor.ts'
import { readStoredRows, type VerifyOptions } from '../verify/verify-table.ts'
import { reportedGapsOf } from '../writer/table-gaps.ts'
import { type BoundedFile, boundedFilesOf } from './bounded-files.ts'
import {
  type ComparedChunk,
  type FatedRows,
  findRecoveredRows,
  PartitionReconciliation,
  type RowFate,
} from './reconcile.ts'

export interface TakeoverTopic {
  readonly topicId: string
  readonly partitionCount: number
}

interface Comparison {
  /** Includes the partitions that only the table has. */
  readonly partitions: readonly PartitionReconciliation[]
  readonly ranges: readonly FatedRows[]
  /** The rows that earlier takeovers have kept in lost partitions, and that stay there. */
  readonly earlierLostRows: number
  /** A lost row that this takeover keeps gets the partition `-(movedBy + partition)`. */
  readonly movedBy: number
}

type PartitionFlag =
  | 'mayHaveTransactions'
  | 'isUnproven'
  | 'endsWithErasedRows'
  | 'mayReviveErasedRows'
  | 'mayReviveDeletedRows'

const POLL_MS = 500

export class TakeoverPlan {
  readonly table: IcebergTable
  readonly comparison: Comparison

  private constructor(table: IcebergTable, comparison: Comparison) {
    this.table = table
    this.comparison = comparison
  }

  /** Reads the log, and the files that overlap it. Throws Failure, and the errors of the warehouse and the client. */
  static async of(table: IcebergTable, topic: TakeoverTopic, options: VerifyOptions): Promise<TakeoverPlan> {
    const { schema, context, checkpoint } = table
    const files = await filesToCompare(table, topic, options)
    const excuses = await excusesOf(table)
    const findings = new Findings()
    const rows = new RowCursor(readStoredRows(options, { schema, files, store: context.warehouse.store }), findings)
    const logOf = (partition: number, start: number, end: number) =>
      readLog({ ...topic, partition, start, end }, schema, options)
    const partitions: PartitionReconciliation[] = []
    const recovered: FatedRows[][] = []
    // The n-th takeover that keeps lost rows gives them the partition `-(n * LOST_PARTITION_STEP + partition)`.
    let [lostRows, movedBy] = [0, LOST_PARTITION_STEP]
    try {
      for (
        let row;
        (row = await rows.peek()) !== undefined && isLostPartition(row.partition);
        lostRows = findings.rows
      ) {
        const { partition, offset } = row
        const own = -partition % LOST_PARTITION_STEP
        movedBy = Math.max(movedBy, -partition - own + LOST_PARTITION_STEP)
        recovered.push(await findRecoveredRows({ partition, rows, log: logOf(own, offset, Infinity) }))
      }
      // Only another engine inserts rows with other negative partitions, or without one.
      for (let row; (row = await rows.peek()) !== undefined && row.partition < 0;)
        await rows.takeBefore(row.partition, Infinity)
      for (let partition = 0; partition < topic.partitionCount || (await rows.peek()) !== undefined; partition++) {
        if (partition >= topic.partitionCount) partition = (await rows.peek())!.partition
        const tableEnd = checkpoint.partitions.get(partition)?.nextOffset ?? 0
        const log = logOf(partition, 0, tableEnd)
        partitions.push(await new PartitionReconciliation({ partition, tableEnd, log, rows, ...excuses }).run())
      }
    } finally {
      await rows.close()
    }
    if (findings.duplicated > 0) throw new Failure(`the table can't be continued, because ${findings.problems[0]}`)
    // Remove a formerly lost row only if its record is aborted, or the writer will read it again.
    const gone = recovered
      .flat()
      .filter(
        ({ partition, from, fate }) =>
          fate === 'aborted' || from >= partitions[-partition % LOST_PARTITION_STEP]!.nextOffset,
      )
    const ranges = [...gone, ...partitions.flatMap(({ fates }) => fates.ranges)]
    return new TakeoverPlan(table, { partitions, ranges, movedBy, earlierLostRows: lostRows - rowsIn(gone) })
  }

  /** The same plan for a version that has the same rows and offsets. */
  on(table: IcebergTable): TakeoverPlan {
    return new TakeoverPlan(table, this.comparison)
  }

  rangesOf(...fates: readonly RowFate[]): FatedRows[] {
    return this.comparison.ranges.filter(({ fate }) => fates.includes(fate))
  }

  rowsOf(...fates: readonly RowFate[]): number {
    return rowsIn(this.rangesOf(...fates))
  }

  countOf(name: 'matchedRows' | 'keptRows' | 'differentRows'): number {
    return this.comparison.partitions.reduce((sum, partition) => sum + partition[name], 0)
  }

  partitionsWith(...flags: readonly PartitionFlag[]): number[] {
    return this.comparison.partitions
      .filter((partition) => flags.some((flag) => partition[flag]))
      .map(({ partition }) => partition)
  }
}

const rowsIn = (ranges: readonly FatedRows[]): number => ranges.reduce((sum, { rows }) => sum + rows, 0)

/**
 * Leaves out the files whose rows all lie below their partitions' log start offsets, because those rows stay as they
 * are.
 */
async function filesToCompare(
  table: IcebergTable,
  { partitionCount }: TakeoverTopic,
  { cluster, topic }: VerifyOptions,
): Promise<BoundedFile[]> {
  const wanted = Array.from({ length: partitionCount }, (_, partition) => ({
    topic,
    partition,
    at: 'beginning' as const,
  }))
  const starts = (await findOffsets(cluster, wanted)).filter(
    ({ partition }) => (table.checkpoint.partitions.get(partition)?.nextOffset ?? 0) > 0,
  )
  return (await boundedFilesOf(table)).filter(
    ({ partitionMin, partitionMax, offsetMax }) =>
      partitionMin < 0 ||
      partitionMax >= partitionCount ||
      starts.some(
        ({ partition, offset }) => partitionMin <= partition && partition <= partitionMax && offset <= offsetMax,
      ),
  )
}

/** The reasons for which a record that the table covers may have no row. */
async function excusesOf(table: IcebergTable) {
  const { gaps, gapCount } = reportedGapsOf(table.properties)
  const isChangedByOthers = (await table.manifests()).some(
    (manifest) => table.manifestStore.ownNameOf(manifest.manifest_path) === undefined,
  )
  // A gap is a range of offsets that were deleted unread. The table lists only the latest gaps, so older ones may be
  // anywhere.
  const mayLackAnyRow = isChangedByOthers || gapCount > gaps.filter((gap) => !isLateStart(gap)).length
  return {
    isChangedByOthers,
    isTransactional: isTransactional(table),
    mayBeSkipped: ({ partition, offset }: RowDigest) =>
      mayLackAnyRow || gaps.some((gap) => gap.partition === partition && gap.from <= offset && offset < gap.to),
    // The table's own retention drops rows by whole days.
    isDropped: ({ day }: RowDigest) => day !== null && day < (table.droppedBeforeDay ?? -Infinity),
    isErased: await loadErasedOffsets(table),
  }
}

/**
 * Whether the table may have rows of transactions. Older tables lack the property. A transaction marker takes an offset
 * but gets no row, so they have had no transaction if every offset that they read has a row.
 */
function isTransactional({ properties, checkpoint, recordCount = 0 }: IcebergTable): boolean {
  if (TRANSACTIONAL_PROPERTY in properties) return properties[TRANSACTIONAL_PROPERTY] !== 'false'
  const { gaps, missedOffsets } = reportedGapsOf(properties)
  const covered = [...checkpoint.partitions.values()].reduce((sum, { nextOffset }) => sum + nextOffset, 0)
  const unread = gaps.filter(isLateStart).reduce((sum, { to }) => sum + to, missedOffsets)
  return recordCount - Number(properties[LOST_ROWS_PROPERTY] ?? 0) !== covered - unread
}

/** Yields `ReconcileOptions.log` for a table that ends at `end`, once every transaction below that is decided. */
async function* readLog(
  wanted: TakeoverTopic & { readonly partition: number; readonly start: number; readonly end: number },
  schema: IcebergSchema,
  { cluster, topic, converter, registry, signal }: VerifyOptions,
): AsyncGenerator<ComparedChunk> {
  const { partition } = wanted
  if (partition >= wanted.partitionCount || wanted.end === 0) return
  const { requestTimeoutMs: timeoutMs } = cluster
  const endOf = async (isolation: 'read_committed' | 'read_uncommitted'): Promise<number> =>
    (await findOffsets(cluster, [{ topic, partition, at: 'end' }], timeoutMs, isolation))[0]!.offset
  const logEnd = await endOf('read_uncommitted')
  const end = Math.min(wanted.end, logEnd)
  const until = (offset: number): boolean => offset >= end
  const stable = await poll(cluster.env, { delay: POLL_MS, timeoutMs, signal, until }, () => endOf('read_committed'))
  if (stable < end) {
    throw new Failure(
      `a transaction is open at offset ${stable} of partition ${partition}, so later records can't be compared with the ` +
        `table; wait for it, or find it with "chronik transaction list --topic ${topic}"`,
    )
  }
  const request = { topic, schema, registry, mode: hasValueColumns(schema) ? 'schema' : 'raw' } as const
  const chunks = readLogChunks(cluster, { ...wanted, topic, end: stable, withAborted: true }, (run) =>
    expectedRows(converter, { ...request, runs: [run] }, signal),
  )
  let from = wanted.start
  for await (const chunk of chunks) {
    const [expected, excluded] = [from < end ? chunk.expected : [], chunk.excluded.filter((span) => span.from < end)]
    yield { ...chunk, to: Math.min(chunk.to, end), expected, excluded, logEnd }
    from = chunk.to
  }
}
