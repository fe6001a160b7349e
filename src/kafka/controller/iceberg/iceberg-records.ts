// The metadata records of Iceberg tables and of their writers. A table's generation fences its earlier writers. The
// warehouse lease, which has generations of its own, fences clones of the cluster. A table outlives its topic, so no
// record refers to a topic's state.

import { assert } from '#foundation/base/assert.ts'
import {
  EMPTY_ICEBERG_REPORT,
  ICEBERG_TABLES_MAX,
  ICEBERG_WRITERS_MAX,
  type IcebergOffset,
  icebergOffsetsOf,
  type IcebergTableRecord,
} from '#foundation/base/features/iceberg-table.ts'
import { ICEBERG_TABLE_FIELDS, icebergReportType } from '#foundation/protocol/messages/iceberg.ts'
import { array, field, int32, int64, string, uuid } from '#foundation/protocol/schema.ts'
import { defineRecord, recordFormat } from '../records/definition.ts'
import { splitPartitionsIntoRecords } from '../records/topics.ts'

const byKey = <T>(map: ReadonlyMap<string, T>): T[] => [...map.keys()].toSorted().map((key) => map.get(key)!)

/** Creates or changes a table. Partitions that the record leaves out keep their offsets. */
export const icebergTable = defineRecord({
  id: 42,
  form: recordFormat('IcebergTableRecord', ICEBERG_TABLE_FIELDS),
  apply: (state, record) => {
    const before = state.icebergTables.get(record.topicId)
    if (before !== undefined) assertSuccessor(before, record)
    const offsets = new Map(before?.offsets)
    for (const { partition, offset } of record.offsets) offsets.set(partition, offset)
    const table = { ...recordFieldsOf(record), offsets, report: before?.report ?? EMPTY_ICEBERG_REPORT }
    const icebergTables = state.icebergTables.with(record.topicId, table)
    assert(icebergTables.size <= ICEBERG_TABLES_MAX, 'too many Iceberg tables')
    return { ...state, icebergTables }
  },
  snapshot: {
    ofCluster: ({ icebergTables }) =>
      byKey(icebergTables).flatMap((table) => splitIntoTableRecords(table, icebergOffsetsOf(table))),
  },
  changes: 'nothing',
})

export const icebergReport = defineRecord({
  id: 43,
  form: recordFormat('IcebergReportRecord', [field('topicId', uuid), field('report', icebergReportType)]),
  apply: (state, { topicId, report }) => {
    const table = state.icebergTables.get(topicId)
    assert(table !== undefined, 'a report without an Iceberg table')
    return { ...state, icebergTables: state.icebergTables.with(topicId, { ...table, report }) }
  },
  snapshot: {
    ofCluster: ({ icebergTables }) => byKey(icebergTables).map(({ topicId, report }) => ({ topicId, report })),
  },
  changes: 'nothing',
})

export const icebergTableDropped = defineRecord({
  id: 44,
  form: recordFormat('IcebergTableDroppedRecord', [field('topicId', uuid)]),
  apply: (state, { topicId }) => {
    assert(state.icebergTables.has(topicId), 'an unknown Iceberg table is dropped')
    return { ...state, icebergTables: state.icebergTables.without(topicId) }
  },
  snapshot: 'nothing',
  changes: 'nothing',
})

/**
 * Remembers the name of a dropped table. The catalog accepts inexact names, and must not resolve this one to another
 * table with a similar name.
 */
export const icebergNameRetired = defineRecord({
  id: 47,
  form: recordFormat('IcebergNameRetiredRecord', [field('topic', string)]),
  apply: (state, { topic }) => {
    const others = state.icebergRetiredNames.filter((name) => name !== topic)
    return { ...state, icebergRetiredNames: [...others.slice(1 - ICEBERG_TABLES_MAX), topic] }
  },
  snapshot: { ofCluster: ({ icebergRetiredNames }) => icebergRetiredNames.map((topic) => ({ topic })) },
  changes: 'nothing',
})

/** Renews a writer's lease, or removes it if `leaseMs` is 0. */
export const icebergWriter = defineRecord({
  id: 45,
  form: recordFormat('IcebergWriterRecord', [
    field('writerId', string),
    field('renewedAtMs', int64),
    field('leaseMs', int32),
  ]),
  apply: (state, { writerId, renewedAtMs, leaseMs }) => {
    const others = state.icebergWriters.without(writerId)
    const icebergWriters = leaseMs === 0 ? others : others.with(writerId, { writerId, renewedAtMs, leaseMs })
    assert(icebergWriters.size <= ICEBERG_WRITERS_MAX, 'too many Iceberg writers')
    return { ...state, icebergWriters }
  },
  snapshot: { ofCluster: ({ icebergWriters }) => byKey(icebergWriters) },
  changes: 'nothing',
})

export const warehouseLease = defineRecord({
  id: 46,
  form: recordFormat('WarehouseLeaseRecord', [field('generation', int64), field('ids', array(string))]),
  apply: (state, { generation, ids }) => {
    assert(generation > (state.warehouseLease?.generation ?? 0), 'the warehouse lease goes back')
    assert(ids.length > 0, 'a warehouse lease without an id')
    return { ...state, warehouseLease: { generation, ids } }
  },
  snapshot: { ofCluster: ({ warehouseLease: lease }) => (lease === undefined ? [] : [lease]) },
  changes: 'nothing',
})

/** Always returns at least one record. */
export function splitIntoTableRecords(table: IcebergTableRecord, offsets: readonly IcebergOffset[]) {
  const pieces = offsets.length === 0 ? [[]] : splitPartitionsIntoRecords(offsets).map(({ piece }) => piece)
  return pieces.map((piece) => ({ ...recordFieldsOf(table), offsets: piece }))
}

function recordFieldsOf(table: IcebergTableRecord): IcebergTableRecord {
  const { tableId, topicId, topic, catalog, warehouse, folder } = table
  const { generation, writerId, metadata, createdAtMs, committedAtMs } = table
  return {
    tableId,
    topicId,
    topic,
    catalog,
    warehouse,
    folder,
    generation,
    writerId,
    metadata,
    createdAtMs,
    committedAtMs,
  }
}

function assertSuccessor(before: IcebergTableRecord, after: IcebergTableRecord): void {
  assert(after.tableId === before.tableId, 'a topic gets a second Iceberg table')
  assert(after.warehouse === before.warehouse && after.folder === before.folder, 'an Iceberg table moves')
  assert(after.generation >= before.generation, "an Iceberg table's generation goes back")
  assert(after.metadata !== null || before.metadata === null, 'an Iceberg table loses its metadata')
}
