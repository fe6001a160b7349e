// The status of Iceberg tables, from this node's metadata and the partitions' leaders. A gap is a range of offsets that
// were deleted before a writer read them. If that happened before the table was created, the range is called a late
// start instead.
//
// An entry pairs a topic's metadata (`image`) with the state of its table, and either may be absent. Its `mode` is
// `off` if the topic is not being copied.

import {
  EMPTY_ICEBERG_REPORT,
  ICEBERG_GAPS_MAX,
  type IcebergGap,
  icebergLocationOf,
  icebergOffsetsOf,
  type IcebergTableState,
  isLateStart,
  withoutProblemMessage,
} from '#foundation/base/features/iceberg-table.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { Turns } from '#foundation/env/turns.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import { ApiError } from '../../errors.ts'
import { type IcebergCondition, type IcebergEntry, mayAccessTable } from '../../iceberg/iceberg-tables.ts'
import { deletedTopicNote, lateStartNote, reportedWarnings, type StatusText } from '../../iceberg/status-texts.ts'
import { compareByCodeUnit } from '../../names.ts'
import { throwIfCommandFailed } from '../../scaling/results.ts'
import { authorizationError } from '../access.ts'
import type { Handlers } from '../context.ts'
import { type ByPartition, fetchPartitionOffsetBounds, type PartitionOffsetBounds } from '../leaders.ts'
import type { IsAuthorized, OperationResponse } from '../operation.ts'
import type { icebergOperations } from '../operations/iceberg.ts'

type Row = OperationResponse<(typeof icebergOperations)['icebergStatus']>['tables'][number]

const GAP_REMEDY =
  'these records were deleted before a writer read them, and the table continues without them; to prevent more gaps, ' +
  'keep a writer running, and raise chronik.iceberg.hold.ms or the retention of the topic'

export const icebergHandlers: Handlers<typeof icebergOperations> = {
  icebergStatus: async ({ query }, context, may) => {
    const { iceberg, timers } = context
    const listEntries = (): IcebergEntry[] =>
      iceberg
        .entries()
        .filter(({ topic }) => query.topic === undefined || topic === query.topic)
        .filter((entry) => mayAccessTable(may, AclOperation.describe, entry))
        .toSorted((a, b) => compareByCodeUnit(a.topic, b.topic) || compareByCodeUnit(a.name, b.name))
    const copied = listEntries().flatMap(({ topic, mode, image }) =>
      mode === 'off' ? [] : (image?.partitions.map(({ index }) => ({ topic, partition: index })) ?? []),
    )
    const bounds = await fetchPartitionOffsetBounds(context, copied, 'read_committed')
    // Yields to the event loop after every so many partitions.
    const turns = new Turns(timers)
    const tables: Row[] = []
    // List them again, because retention may have followed a commit meanwhile, which would look like a gap.
    for (const entry of listEntries()) {
      const shown = asShownTo(may, entry)
      const row = rowOf(shown, iceberg.conditionOf(shown), bounds)
      tables.push(query.topic === undefined ? { ...row, partitions: [] } : row)
      await turns.take(1 + row.partitions.length)
    }
    const seesCluster = tables.length > 0 || may(AclOperation.describe, AclResource.cluster, CLUSTER_RESOURCE_NAME)
    return seesCluster
      ? { warehouse: iceberg.warehouse ?? null, writers: iceberg.writers, tables }
      : { warehouse: null, writers: [], tables }
  },

  dropIcebergTable: async ({ params: { tableId } }, { iceberg, controller }, may) => {
    // Another node may just have shown this table, or deleted its topic.
    throwIfCommandFailed(await controller.catchUp())
    const entry = iceberg.entries().find(({ table }) => table?.tableId === tableId)
    if (entry?.table === undefined || !mayAccessTable(may, AclOperation.describe, entry)) {
      throw new ApiError('NOT_FOUND', `there is no Iceberg table with the id ${tableId}`)
    }
    const { topic, topicId, mode, table } = entry
    if (!mayAccessTable(may, AclOperation.delete, entry)) {
      throw authorizationError(AclOperation.delete, AclResource.topic, topic)
    }
    throwIfCommandFailed(await controller.dropIcebergTable({ topicId, tableId }))
    return { topic, location: locationOf(table), isRestarting: mode !== 'off' }
  },
}

const locationOf = (table: IcebergTableState): string => table.report.externalLocation ?? icebergLocationOf(table)

function asShownTo(may: IsAuthorized, entry: IcebergEntry): IcebergEntry {
  const { table } = entry
  if (table === undefined || mayAccessTable(may, AclOperation.read, entry)) return entry
  return { ...entry, table: { ...table, report: withoutProblemMessage(table.report) } }
}

/** The offsets that are already deleted, and that a writer will record as gaps once the table continues. */
function unrecordedGaps(
  { topic, image, table }: IcebergEntry,
  bounds: ByPartition<PartitionOffsetBounds>,
): IcebergGap[] {
  // Records that are deleted before the first commit are not a gap: the table merely starts at a later offset.
  if (image === undefined || table === undefined || table.committedAtMs < 0) return []
  return image.partitions.flatMap(({ index: partition }) => {
    const from = table.offsets.get(partition) ?? 0
    const to = bounds.get(clientPartitionKey({ topic, partition }))?.logStart ?? from
    return to > from ? [{ partition, from, to }] : []
  })
}

function notesOf({ topic, image, table }: IcebergEntry, bounds: ByPartition<PartitionOffsetBounds>): StatusText[] {
  const isCreated = table !== undefined && table.committedAtMs >= 0
  const starts = isCreated
    ? table.report.gaps.filter(isLateStart).map(({ partition, to }) => ({ partition, offset: to }))
    : (image?.partitions ?? [])
        .map(({ index: partition }) => ({
          partition,
          offset: bounds.get(clientPartitionKey({ topic, partition }))?.logStart ?? 0,
        }))
        .filter(({ offset }) => offset > 0)
  return [
    ...(starts.length > 0 ? [lateStartNote(starts, table)] : []),
    ...(image === undefined && table !== undefined ? [deletedTopicNote(icebergOffsetsOf(table))] : []),
  ]
}

function rowOf(entry: IcebergEntry, condition: IcebergCondition, bounds: ByPartition<PartitionOffsetBounds>): Row {
  const { image, table, ...names } = entry
  const partitions = (image?.partitions ?? []).map(({ index: partition }) => {
    const offset = table?.offsets.get(partition) ?? null
    const log = bounds.get(clientPartitionKey({ topic: names.topic, partition }))
    return {
      partition,
      offset,
      lag: log === undefined ? null : Math.max(0, log.end - Math.max(log.logStart, offset ?? 0)),
    }
  })
  const isLagKnown = names.mode !== 'off' && partitions.every(({ lag }) => lag !== null)
  const report = table?.report ?? EMPTY_ICEBERG_REPORT
  // A running writer may have read the deleted records for its next commit, and otherwise records the gap with that
  // commit.
  const unrecorded = condition.state === 'running' ? [] : unrecordedGaps(entry, bounds)
  const gapCount = report.gapCount + unrecorded.length
  const missedOffsets = unrecorded.reduce((sum, { from, to }) => sum + (to - from), report.missedOffsets)
  return {
    ...names,
    ...condition,
    tableId: table?.tableId ?? null,
    catalog: table?.catalog ?? null,
    location: table === undefined ? null : locationOf(table),
    metadataLocation: typeof table?.metadata === 'string' ? `${icebergLocationOf(table)}/${table.metadata}` : null,
    // Grows whenever a writer takes the table.
    generation: table?.generation ?? 0,
    committedAtMs: table === undefined || table.committedAtMs < 0 ? null : table.committedAtMs,
    lag: isLagKnown ? partitions.reduce((sum, { lag }) => sum + (lag ?? 0), 0) : null,
    undecodableRecords: report.undecodableRecords,
    gapCount,
    missedOffsets: Math.min(missedOffsets, Number.MAX_SAFE_INTEGER),
    gaps: [...report.gaps.filter((gap) => !isLateStart(gap)), ...unrecorded].slice(-ICEBERG_GAPS_MAX),
    gapRemedy: gapCount === 0 ? null : GAP_REMEDY,
    warnings: reportedWarnings(report, { isNote: false }),
    notes: [...notesOf(entry, bounds), ...reportedWarnings(report, { isNote: true })],
    partitions,
  }
}
