// Builds the commit of an Iceberg takeover. The commit stores the new checkpoint (topic id and offsets), and replaces
// the files with rows that the plan found not to match the new log. It also corrects the gap list.
//
// A row is `aborted` or `lost` if its record is, and `repeated` if the writer will read the record again.

import { assert } from '#foundation/base/assert.ts'
import { Failure } from '#foundation/base/failure.ts'
import { ICEBERG_GAPS_MAX } from '#foundation/base/features/iceberg-table.ts'
import type { Converter, RowRange, RowChange } from '../convert/converter.ts'
import { storedBody } from '../convert/stored-body.ts'
import type { DataFile, DataFileRef } from '../table/data-file.ts'
import { lineageProperties, LOST_ROWS_PROPERTY, UNPROVEN_PARTITIONS_PROPERTY } from '../table/lineage.ts'
import type { IcebergTable, TableChange } from '../table/table.ts'
import { uploadDataFiles } from '../writer/table/commit-draft.ts'
import { tableGapsOf, gapProperties, type TableGaps } from '../writer/table-gaps.ts'
import { type BoundedFile, boundedFilesOf } from './bounded-files.ts'
import type { TakeoverPlan, TakeoverTopic } from './takeover-plan.ts'

/**
 * What becomes of the rows whose records the log has lost. With `keep`, they get negative partition numbers
 * (`lineage.ts`).
 */
export type LostRowsChoice = 'keep' | 'remove'

export interface ChangeOptions extends TakeoverTopic {
  readonly clusterId: string
  readonly converter: Pick<Converter, 'rewrite'>
  readonly lostRows: LostRowsChoice
  readonly signal: AbortSignal
}

type OffsetsChange = Extract<RowChange, { kind: 'offsets' }>

const RANGES_SHOWN = 20

/**
 * A commit that only changes whose table it is. It resets the generation, the writers' fencing epoch, so that any
 * writer of the new cluster may continue.
 */
export function ownerChange(table: IcebergTable, ids: { clusterId: string; topicId: string }): TableChange {
  return {
    isTakeover: true,
    operation: 'replace',
    addedFiles: [],
    removedFiles: new Set(),
    rewrittenManifests: new Set(),
    expiredSnapshotIds: [],
    oldestPendingCommit: table.state.oldestPendingCommit,
    schema: table.schema,
    checkpoint: { ...table.checkpoint, clusterId: ids.clusterId, topicId: ids.topicId, generation: 0 },
    properties: lineageProperties(table.properties),
  }
}

const rowChangeOf = (plan: TakeoverPlan, lostRows: LostRowsChoice): OffsetsChange => ({
  kind: 'offsets',
  removed: plan.rangesOf('aborted', 'repeated', ...(lostRows === 'remove' ? (['lost'] as const) : [])),
  moved: lostRows === 'keep' ? plan.rangesOf('lost') : [],
  movedBy: plan.comparison.movedBy,
})

/**
 * Throws Failure if the plan changes rows that only another engine can change. It writes nothing to the warehouse. A
 * file `isOwn` unless another engine wrote its manifest.
 */
export async function checkChangeable(plan: TakeoverPlan, options: ChangeOptions): Promise<void> {
  const { table } = plan
  const change = rowChangeOf(plan, options.lostRows)
  if (change.removed.length + change.moved.length === 0) return
  // A rewritten file would bring back the rows that delete files hide.
  let isForeign = (await table.dataFiles()).hasDeleteFiles
  for (const file of (await affectedFilesOf(table, change)).filter(({ isOwn }) => !isOwn)) {
    if (isForeign) break
    const { files } = await rewriteFile(table, file, change, options)
    await Promise.all((files ?? []).map((file) => file.remove()))
    isForeign = files !== undefined
  }
  if (!isForeign) return
  const statement = (start: string, ranges: readonly RowRange[]): string[] => {
    const conditions = ranges
      .slice(0, RANGES_SHOWN)
      .map(
        ({ partition, from, to }) =>
          `(_kafka_partition = ${partition} AND _kafka_offset BETWEEN ${from} AND ${to - 1})`,
      )
    return ranges.length === 0 ? [] : [`  ${start} WHERE ${conditions.join(' OR ')}`]
  }
  const lines = [
    'another engine has rewritten files of the table or deleted rows, so only an engine can change them. Stop the old writer, ' +
      'run this there, compact the table until it has no delete files, and repeat the command, which may name further rows:',
    ...statement('DELETE FROM the table', change.removed),
    ...statement(`UPDATE the table SET _kafka_partition = -(${change.movedBy} + _kafka_partition)`, change.moved),
  ]
  throw new Failure(lines.join('\n'))
}

/** Rewrites and uploads the affected files. Nothing refers to them until the commit. */
export async function buildTakeoverChange(plan: TakeoverPlan, options: ChangeOptions): Promise<TableChange> {
  const { table } = plan
  const change = rowChangeOf(plan, options.lostRows)
  const [added, removed]: [DataFile[], BoundedFile[]] = [[], []]
  let addedErrors = 0
  for (const file of (await affectedFilesOf(table, change)).filter(({ isOwn }) => isOwn)) {
    const rewritten = await rewriteFile(table, file, change, options)
    if (rewritten.files === undefined) continue
    added.push(...(await uploadDataFiles(table, table.context.warehouse.store, rewritten.files)))
    removed.push(file)
    addedErrors += rewritten.addedErrors
  }
  const rowsIn = (files: readonly DataFileRef[]): number => files.reduce((sum, file) => sum + file.recordCount, 0)
  const moved = options.lostRows === 'keep' ? plan.rowsOf('lost') : 0
  const planned = plan.rowsOf('aborted', 'repeated', 'lost') - moved
  assert(rowsIn(removed) - rowsIn(added) === planned, 'a takeover removes other rows than it has compared')
  const partitions = new Map(
    plan.comparison.partitions
      .slice(0, options.partitionCount)
      // Leader epochs belong to the old log.
      .map(({ partition, nextOffset }) => [partition, { nextOffset, lastEpoch: -1 }]),
  )
  const base = ownerChange(table, options)
  const { properties } = table
  const earlier = properties[UNPROVEN_PARTITIONS_PROPERTY]?.split(',') ?? []
  const unproven = [...new Set([...earlier, ...plan.partitionsWith('isUnproven').map(String)])]
  const tableGaps = gapsBelow(tableGapsOf(properties), (partition) => partitions.get(partition)?.nextOffset ?? 0)
  return {
    ...base,
    operation: removed.length === 0 ? 'replace' : added.length === 0 ? 'delete' : 'overwrite',
    addedFiles: added,
    removedFiles: new Set(removed.map(({ name }) => name)),
    rewrittenManifests: new Set(removed.map(({ manifestUrl }) => manifestUrl)),
    checkpoint: { ...base.checkpoint, partitions },
    properties: {
      ...base.properties,
      ...gapProperties({ ...tableGaps, undecodableRecords: Math.max(0, tableGaps.undecodableRecords + addedErrors) }),
      [LOST_ROWS_PROPERTY]: String(plan.comparison.earlierLostRows + moved),
      ...(unproven.length > 0 && { [UNPROVEN_PARTITIONS_PROPERTY]: unproven.slice(0, ICEBERG_GAPS_MAX).join() }),
    },
  }
}

/** Forgets the parts of gaps that the writer will read. */
function gapsBelow(tableGaps: TableGaps, nextOffsetOf: (partition: number) => number): TableGaps {
  const lengthOf = (gaps: TableGaps['gaps']): number => gaps.reduce((sum, { from, to }) => sum + (to - from), 0)
  const gaps = tableGaps.gaps
    .map((gap) => ({ ...gap, to: Math.min(gap.to, nextOffsetOf(gap.partition)) }))
    .filter(({ from, to }) => to > from)
  return {
    ...tableGaps,
    gaps,
    gapCount: tableGaps.gapCount - (tableGaps.gaps.length - gaps.length),
    missedOffsets: tableGaps.missedOffsets - (lengthOf(tableGaps.gaps) - lengthOf(gaps)),
  }
}

/** The live files whose bounds do not rule out a row of the change. */
async function affectedFilesOf(table: IcebergTable, { removed, moved }: OffsetsChange): Promise<BoundedFile[]> {
  const lowest = [...removed, ...moved].reduce((min, { from }) => Math.min(min, from), Infinity)
  return lowest === Infinity ? [] : (await boundedFilesOf(table)).filter(({ offsetMax }) => offsetMax >= lowest)
}

function rewriteFile(
  { schema, context }: IcebergTable,
  { name, bytes, day, recordCount }: DataFileRef,
  change: OffsetsChange,
  { converter, signal }: ChangeOptions,
) {
  signal.throwIfAborted()
  return converter.rewrite({ schema, file: storedBody(context.warehouse.store, name, bytes), day, recordCount, change })
}
