// The warnings and notes that `chronik iceberg status` prints for a running table. A note is no fault, and does not
// fail `--strict`. All follow from the table's metadata, so every writer reports the same. Only a message may name a
// field, because a remedy is shown without the Read ACL.

import type { IcebergWarning } from '#foundation/base/features/iceberg-table.ts'
import type { IcebergTopic } from '#clients/client/admin/iceberg.ts'
import { isoTimeOf } from '#foundation/objects/iso-time.ts'
import { erasureOf } from '../../maintenance/erasure.ts'
import { snapshotCapOf } from '../../maintenance/expiry.ts'
import type { MaintenanceLimits } from '../../maintenance/limits.ts'
import { isErasureUnfinished, unfinishedKeyCountsOf } from '../../maintenance/unfinished-erasures.ts'
import { TABLE_DAY_MS } from '../../table/layout.ts'
import { LOST_ROWS_PROPERTY, UNPROVEN_PARTITIONS_PROPERTY } from '../../table/lineage.ts'
import { ownerRetentionOf, UNSUPPORTED_SETTINGS_REMEDY, unsupportedSettingsText } from '../../table/owner-settings.ts'
import type { IcebergTable } from '../../table/table.ts'
import { missedTombstonesOf, remarksOf } from '../table-gaps.ts'
import { columnWarningsOf } from './column-warnings.ts'
import { listed } from './listed.ts'

export function warningsOf(table: IcebergTable, topic: IcebergTopic, limits: MaintenanceLimits): IcebergWarning[] {
  return [
    ...columnWarningsOf(table, topic),
    unprovenSchemas(table, topic),
    missedTombstones(table),
    unprovenTakeover(table),
    ignoredSettings(table),
    snapshotCap(table, topic, limits),
    missingDefaults(table),
    omittedFields(table, topic),
    erasure(table),
    lostRows(table),
    expiredRows(table),
  ]
    .filter((warning) => warning !== undefined)
    .sort((a, b) => Number(a.isNote) - Number(b.isNote))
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
      'Otherwise their own schema lacks them, or see "Limits" in docs/reference/sql-columns.md.',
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
      'For a Protobuf message, check --schema and --message, or "Message indexes" in docs/reference/schema-registry.md. ' +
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

/** A note, because the first copy of an old topic has such rows too. */
function expiredRows(table: IcebergTable): IcebergWarning | undefined {
  const days = remarksOf(table.properties).of('expired-rows').map(Number).filter(Number.isInteger)
  if (days.length === 0) return undefined
  const dates = new Set(days.map((day) => (day < 0 ? 'before 1970' : isoTimeOf(day * TABLE_DAY_MS).slice(0, 10))))
  return {
    isNote: true,
    kind: 'expired-rows',
    message:
      `records arrived with timestamps older than chronik.iceberg.retention.ms, ` +
      `so their rows are dropped at once: ${listed([...dates])}`,
    remedy:
      'If they are not that old, make their producer send milliseconds, or set message.timestamp.type=LogAppendTime.',
  }
}

function ignoredSettings(table: IcebergTable): IcebergWarning | undefined {
  const settings = table.unsupportedSettings.filter(({ isTuning }) => isTuning)
  if (settings.length === 0) return undefined
  const message = unsupportedSettingsText(settings)
  return { isNote: false, kind: 'ignored-settings', message, remedy: UNSUPPORTED_SETTINGS_REMEDY }
}

/**
 * Reports that the limit on the number of snapshots cuts their retention short: as a note if it may, and as a warning
 * once it has.
 */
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
    const sizes = unfinishedKeyCountsOf(table).map((count) => `one of ${count} ${count === 1 ? 'key' : 'keys'}`)
    return {
      isNote: false,
      kind: 'erasure-unfinished',
      message:
        'an erasure is running or was interrupted, so the current snapshot may still have rows of its keys' +
        (sizes.length === 0 ? '' : `: ${listed(sizes)}`),
      remedy: 'Unless "chronik iceberg rewrite" is still running, repeat it with exactly the same keys.',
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
