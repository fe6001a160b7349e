// What the readers of a running table should know, as `chronik iceberg status` prints it. All of it follows from the table's metadata, so
// every writer reports the same. Only a message may name a field, because a remedy is shown without the Read ACL.

import type { IcebergWarning } from '../../../base/iceberg-table.ts'
import type { IcebergTopic } from '../../../client/admin/iceberg.ts'
import { parseOrigin } from '../../convert/columns/column-origin.ts'
import { innerFieldsOf } from '../../convert/columns/match-fields.ts'
import { erasureOf, isErasureUnfinished } from '../../maintenance/erasure.ts'
import { snapshotCapOf } from '../../maintenance/expiry.ts'
import type { MaintenanceLimits } from '../../maintenance/limits.ts'
import { LOST_ROWS_PROPERTY, UNPROVEN_PARTITIONS_PROPERTY } from '../../table/lineage.ts'
import { ownerRetentionOf, UNSUPPORTED_SETTINGS_REMEDY, unsupportedSettingsText } from '../../table/owner-settings.ts'
import type { IcebergField } from '../../table/schema.ts'
import type { IcebergTable } from '../../table/table.ts'
import { missedTombstonesOf, remarksOf } from '../table-ledger.ts'

const NAMED_MAX = 10

export function warningsOf(table: IcebergTable, topic: IcebergTopic, limits: MaintenanceLimits): IcebergWarning[] {
  const fields = storedFieldsOf(table.schema.fields, '')
  return [
    divertedColumns(fields),
    unprovenSchemas(table, topic),
    missedTombstones(table),
    unprovenTakeover(table),
    ignoredSettings(table),
    snapshotCap(table, topic, limits),
    missingDefaults(table),
    renamedColumns(fields),
    omittedFields(table, topic),
    erasure(table),
    lostRows(table),
  ].filter((warning) => warning !== undefined)
}

function listed(items: readonly string[], separator = ', '): string {
  const more = items.length > NAMED_MAX ? [`and ${items.length - NAMED_MAX} more`] : []
  return [...items.slice(0, NAMED_MAX), ...more].join(separator)
}

/** A field of the records, with the columns that have held it, oldest first. */
interface StoredField {
  /** The path of the struct that has the columns, with a trailing dot. */
  readonly parent: string
  readonly source: string
  readonly columns: readonly IcebergField[]
}

function storedFieldsOf(columns: readonly IcebergField[], parent: string): StoredField[] {
  const own = [...Map.groupBy(columns, ({ doc }) => parseOrigin(doc)?.source)].flatMap(([source, held]) =>
    source === undefined ? [] : [{ parent, source, columns: held }],
  )
  return [...own, ...columns.flatMap(({ name, type }) => storedFieldsOf(innerFieldsOf(type), `${parent}${name}.`))]
}

function divertedColumns(fields: readonly StoredField[]): IcebergWarning | undefined {
  const texts = fields
    .filter(({ columns }) => columns.length > 1)
    .map(({ parent, columns }) =>
      columns
        .map(({ name, type }) => `${parent}${name} (${typeof type === 'string' ? type : type.type})`)
        .join(' and '),
    )
  if (texts.length === 0) return undefined
  return {
    isNote: false,
    kind: 'diverted-columns',
    message: `a field has changed its type or Protobuf number, so its values are in several columns: ${listed(texts.toReversed(), '; ')}`,
    remedy: 'A query of only one of them misses rows. Combine them with coalesce, with a cast if their types differ.',
  }
}

/** A name that has only lost its punctuation needs no note: a query with the field's own name fails. */
function renamedColumns(fields: readonly StoredField[]): IcebergWarning | undefined {
  const texts = fields
    .map(({ parent, source, columns }) => ({ parent, source, name: columns[0]!.name }))
    .filter(({ source, name }) => name.length > source.length && /_\d+$/.test(name))
    .map(({ parent, source, name }) => `${JSON.stringify(source)} is in ${parent}${name}`)
  if (texts.length === 0) return undefined
  return {
    isNote: true,
    kind: 'renamed-columns',
    message: `a field's name is reserved or taken, so its column has a suffix: ${listed(texts)}`,
    remedy: "Query the column with the suffix: the field's own name may select another one.",
  }
}

function omittedFields(table: IcebergTable, { name }: IcebergTopic): IcebergWarning | undefined {
  const paths = remarksOf(table.properties)
    .of('omitted-fields')
    .map((path) => JSON.stringify(path))
  if (paths.length === 0) return undefined
  return {
    isNote: true,
    kind: 'omitted-fields',
    message: `some fields have no column, and are only in _kafka_value, among them ${paths.join(', ')}`,
    remedy:
      `For plain JSON, declare them in the subject's JSON Schema, and run "chronik iceberg rewrite ${name}". ` +
      'Otherwise their own schema lacks them, or see "Limits" in docs/reference/iceberg-columns.md.',
  }
}

function unprovenSchemas(table: IcebergTable, { name }: IcebergTopic): IcebergWarning | undefined {
  const ids = remarksOf(table.properties).of('unproven-schemas')
  if (ids.length === 0) return undefined
  return {
    isNote: false,
    kind: 'unproven-schemas',
    message: `fields may be wrong, because nothing shows that the records were written with the schema that decoded them: ${listed(ids)}`,
    remedy:
      `If the schema is right, register it under ${name}-value, and if several contexts have its id, set the topic config ` +
      `confluent.schema.validation.context.name. Otherwise give the writer the producers' registry with --registry. ` +
      `Then run "chronik iceberg rewrite ${name}" with the writer's options: those rows have their bytes.`,
  }
}

/** A note, because it follows from an ordinary change of a schema, and never ends. */
function missingDefaults(table: IcebergTable): IcebergWarning | undefined {
  const paths = remarksOf(table.properties).of('missing-defaults')
  if (paths.length === 0) return undefined
  return {
    isNote: true,
    kind: 'missing-defaults',
    message: `rows that were written before a field was added may have null instead of its Avro default: ${listed(paths)}`,
    remedy:
      'A filter for the default misses those rows. Supply it with coalesce, or by _kafka_schema_id if the field may be null.',
  }
}

function missedTombstones(table: IcebergTable): IcebergWarning | undefined {
  const partitions = missedTombstonesOf(table.properties).map(String)
  if (partitions.length === 0) return undefined
  return {
    isNote: false,
    kind: 'missed-tombstones',
    message:
      `the table may lack tombstones of partition ${listed(partitions)}, so deleted keys may look live: ` +
      'compaction removed unread records while the table lagged by more than delete.retention.ms',
    remedy:
      'Erase the keys that the topic no longer has with "chronik iceberg rewrite --erase-keys". To prevent it, keep a writer ' +
      'running, and raise chronik.iceberg.hold.ms or delete.retention.ms.',
  }
}

function unprovenTakeover({ properties }: IcebergTable): IcebergWarning | undefined {
  const partitions = properties[UNPROVEN_PARTITIONS_PROPERTY]?.split(',')
  if (partitions === undefined) return undefined
  return {
    isNote: false,
    kind: 'unproven-takeover',
    message:
      `the table may lack records of partition ${listed(partitions)} that were written between a restore or failover and its ` +
      'takeover, or have rows of lost or aborted records: the takeover could not compare offsets that were deleted, compacted or erased',
    remedy: 'Nothing corrects those rows. Next time, take the table over at once, before producers start.',
  }
}

function lostRows({ properties }: IcebergTable): IcebergWarning | undefined {
  const count = properties[LOST_ROWS_PROPERTY]
  if (count === undefined || count === '0') return undefined
  return {
    isNote: true,
    kind: 'lost-rows',
    message: `a takeover has kept rows whose records the topic had lost, ${count} in all; their _kafka_partition is negative`,
    remedy:
      'If a producer has sent such a record again, it has a second row. To see only the topic, filter by _kafka_partition >= 0.',
  }
}

function ignoredSettings(table: IcebergTable): IcebergWarning | undefined {
  const settings = table.unsupportedSettings.filter(({ isTuning }) => isTuning)
  if (settings.length === 0) return undefined
  const message = unsupportedSettingsText(settings)
  return { isNote: false, kind: 'ignored-settings', message, remedy: UNSUPPORTED_SETTINGS_REMEDY }
}

/** A note while the configs only allow it, and a warning once it has happened. */
function snapshotCap(table: IcebergTable, topic: IcebergTopic, limits: MaintenanceLimits): IcebergWarning | undefined {
  const { snapshotRetentionMs: retentionMs, commitMs } = topic
  const { snapshotsMax, keptCount } = snapshotCapOf(table, limits)
  if (table.isGarbageCollectionDisabled || ownerRetentionOf(table.version.metadata).ageMs >= retentionMs)
    return undefined
  const [oldest] = table.ancestry
  const isCut =
    table.ancestry.length >= keptCount &&
    typeof oldest!['parent-snapshot-id'] === 'bigint' &&
    table.context.env.clock.nowMs() - oldest!['timestamp-ms'] < retentionMs
  if (!isCut && snapshotsMax * commitMs >= retentionMs) return undefined
  // Maintenance adds snapshots too.
  const neededMs = Math.ceil((1.1 * retentionMs) / keptCount / 1000) * 1000
  const minutes = Math.ceil((keptCount * commitMs) / 60_000)
  return {
    isNote: !isCut,
    kind: 'snapshot-cap',
    message:
      `the table keeps at most ${snapshotsMax} snapshots, so they ${isCut ? 'expire' : 'may expire'} before ` +
      `chronik.iceberg.snapshot.retention.ms: with a commit every ${commitMs} ms, after about ${minutes} min`,
    remedy: `For time travel over the whole retention, raise chronik.iceberg.commit.ms to ${neededMs}. Rows are not affected.`,
  }
}

function erasure(table: IcebergTable): IcebergWarning | undefined {
  if (isErasureUnfinished(table)) {
    return {
      isNote: false,
      kind: 'erasure-unfinished',
      message: 'an erasure is running or was interrupted, so the current snapshot may still have rows of its keys',
      remedy: 'Unless "chronik iceberg rewrite" is still running, repeat it with the same keys.',
    }
  }
  const { stage } = erasureOf(table)
  if (stage === 'none') return undefined
  const note = (kind: string, message: string, remedy: string): IcebergWarning => ({
    isNote: true,
    kind,
    message,
    remedy,
  })
  if (stage === 'purged') {
    const remedy = 'Copies of the warehouse, such as the old versions in a versioned bucket, may still have them.'
    return note('erasure-complete', 'the erased rows have left all snapshots and files of the table', remedy)
  }
  const where = stage === 'in-snapshots' ? 'older snapshots and their files' : 'files that no snapshot refers to'
  return note(
    'erasure-pending',
    `erased rows are still in ${where}`,
    table.context.catalog.isExclusive
      ? 'The writer deletes those files about an hour after the snapshots have expired. To do it now, repeat the rewrite with --purge.'
      : "Chronik deletes no data files in an external catalog, and can't tell when they are gone: " +
          'expire the snapshots and remove orphan files with an engine.',
  )
}
