// The report of `chronik iceberg rewrite`, which decodes a table's rows again or erases the rows of some keys. Erased
// rows stay in older snapshots until the writer expires those, or `--purge` deletes them at once. So the report says
// where the rows can still be found.

import { assert } from '#foundation/base/assert.ts'
import type { IcebergTopic } from '#clients/client/admin/iceberg.ts'
import { type Erasure, erasureOf } from '#side-processes/iceberg/maintenance/erasure.ts'
import { EXPIRY_SLACK } from '#side-processes/iceberg/maintenance/expiry.ts'
import type { PurgeCounts } from '#side-processes/iceberg/rewrite/purge.ts'
import type { RewriteCounts } from '#side-processes/iceberg/rewrite/table-rewrite.ts'
import type { IcebergTable } from '#side-processes/iceberg/table/table.ts'
import { isoTimeOf } from '#foundation/objects/iso-time.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'

export interface ErasureReport {
  /** Where erased rows remain: `in-snapshots`, only `in-files`, or nowhere (`purged`, or `none` without an erasure). */
  readonly stage: Erasure['stage']
  /** The retained snapshots from before the latest erasure. */
  readonly olderSnapshots: number
  /** Who removes them and their files. */
  readonly removedBy: 'writer' | 'next-writer' | 'nobody' | 'engine'
  /** When a writer expires the last of them. Null unless `removedBy` is a writer, or if they are kept for ever. */
  readonly expiresAtMs: number | null
}

export interface RewriteReport extends Omit<RewriteCounts, 'erasedKeys'> {
  readonly table: string
  /** The tables of earlier or later topics of the same name. */
  readonly otherTables: readonly string[]
  readonly isDecoded: boolean
  readonly undecodableRecords: number
  readonly keysWithoutRows: readonly string[]
  /** False if the topic is deleted. */
  readonly hasTopic: boolean
  /** A partition with a record of an erased key that the table had not read. */
  readonly pendingPartition: number | null
  readonly erasure: ErasureReport
  readonly purge: PurgeCounts | null
}

const KEYS_NAMED_MAX = 10
/** The end of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_999

export function whereErasedRowsRemain(
  table: IcebergTable,
  { topic, hasWriter }: { readonly topic: IcebergTopic | undefined; readonly hasWriter: boolean },
): ErasureReport {
  const { commit, stage } = erasureOf(table)
  const { snapshots } = table
  const olderSnapshots = Math.max(
    0,
    snapshots.findIndex(({ commitCount = 0 }) => commitCount >= commit),
  )
  const report = { stage, olderSnapshots, expiresAtMs: null }
  // A catalog is exclusive if only Chronik changes its tables. Otherwise the user's query engine must clean up.
  if (!table.context.catalog.isExclusive) return { ...report, removedBy: 'engine' }
  if (topic === undefined) return { ...report, removedBy: 'nobody' }
  const atMs = Math.ceil((snapshots[olderSnapshots]?.timestampMs ?? 0) + topic.snapshotRetentionMs * (1 + EXPIRY_SLACK))
  const expiresAtMs = stage === 'in-snapshots' && atMs <= TIME_MS_MAX ? atMs : null
  return { ...report, removedBy: hasWriter ? 'writer' : 'next-writer', expiresAtMs }
}

const filesText = ({ rewrittenFiles, readFiles }: RewriteReport): string =>
  `${rewrittenFiles} of ${plural(readFiles, 'file')}`

export function decodingText(report: RewriteReport): string {
  const { table, isDecoded, repairedRows, undecodableRecords } = report
  const errors = `rows with _kafka_error: ${undecodableRecords + repairedRows} before, ${undecodableRecords} now`
  const raw = 'no value was decoded, because the topic does not have chronik.iceberg.mode=schema'
  return `rewrote ${filesText(report)} of ${table}\n${isDecoded ? errors : raw}\n`
}

export function erasureText(report: RewriteReport): string {
  const { table, otherTables, erasedRows, keysWithoutRows: unmatched, hasTopic } = report
  const named = unmatched.slice(0, KEYS_NAMED_MAX).map((key) => JSON.stringify(key))
  const lines = [
    `erased ${plural(erasedRows, 'row')} from the current snapshot of ${table}, in ${filesText(report)}`,
    unmatched.length > 0 &&
      `${plural(unmatched.length, 'key')} had no row there: ${named.join(', ')}${unmatched.length > named.length ? ', …' : ''}. ` +
        'Keys are compared byte for byte: give one with a schema id as --key-encoding hex.',
    pastText(report),
    otherTables.length > 0 &&
      `Other topics of this name have tables too, which may have these keys. Repeat the command for ${otherTables.join(', ')}.`,
    hasTopic &&
      'The topic is unchanged. Its records of these keys become rows again if you drop the table, and so do new ones.',
  ]
  return `${lines.filter((line) => line !== false).join('\n')}\n`
}

function pastText({ erasure, erasedRows, purge }: RewriteReport): string {
  const { stage, olderSnapshots, removedBy, expiresAtMs } = erasure
  if (purge !== null) {
    return (
      `expired ${plural(purge.expiredSnapshots, 'snapshot')} and deleted ${plural(purge.deletedFiles, 'file')}: no snapshot or file ` +
      'of the table has the erased rows. Copies of the warehouse, such as the old versions in a versioned bucket, may still have them, ' +
      'and so may the unfinished upload of a killed process.'
    )
  }
  if (stage === 'none' || stage === 'purged') {
    return erasedRows === 0
      ? 'Older snapshots were not searched.'
      : 'The erased rows have left all snapshots and files.'
  }
  const where =
    stage === 'in-files'
      ? 'files that no snapshot refers to'
      : `${plural(olderSnapshots, 'older snapshot')} and their files`
  const expiry =
    stage === 'in-files'
      ? 'deletes them within about an hour'
      : `expires them ${expiresAtMs === null ? 'after the snapshot retention' : `by about ${isoTimeOf(expiresAtMs)}`}, ` +
        'and deletes the files about an hour later'
  const confirmation = '"chronik iceberg status" says when that is done. To do it now, repeat the command with --purge.'
  assert(removedBy !== 'nobody', 'an erasure from a table that is not maintained purges')
  const removal = {
    writer: `The writer ${expiry}. ${confirmation}`,
    'next-writer': `They stay while no writer maintains the table. A writer ${expiry}. ${confirmation}`,
    engine:
      'Chronik deletes no data files in an external catalog: expire the snapshots and remove orphan files with an engine.',
  }
  return `Erased rows are still in ${where}. ${removal[removedBy]}`
}
