// The messages that a node adds to an Iceberg table's status. They cover what the writer does not know or cannot
// report, such as that no writer is running. A table's origin is the id that its topic had before it was restored from
// a backup, or promoted.

import {
  type IcebergOffset,
  icebergOriginOf,
  type IcebergProblem,
  type IcebergReport,
  type IcebergTableState,
} from '#foundation/base/features/iceberg-table.ts'

export type StatusText = Omit<IcebergProblem, 'isStopped'>

const PARTITIONS_NAMED_MAX = 10

/** A table belongs to a catalog from its first commit. */
const isBound = (table: IcebergTableState | undefined): table is IcebergTableState =>
  table !== undefined && table.committedAtMs >= 0

export function noWriterProblem(table: IcebergTableState | undefined): StatusText {
  const isRestored = table !== undefined && table.committedAtMs < 0 && icebergOriginOf(table) !== undefined
  const takeover = isRestored
    ? `; to continue the old cluster's table, run "chronik iceberg takeover ${table.topic}"`
    : ''
  const option = isBound(table) && table.catalog !== null ? ` --catalog ${table.catalog}` : ''
  const remedy = `start one with "chronik iceberg run${option}"${takeover}`
  return { kind: 'no-writer', message: 'no writer is running', remedy }
}

export function unclaimedProblem(topic: string, table: IcebergTableState | undefined): StatusText {
  const message = 'no running writer has taken the table'
  const remedy = `if this lasts, let the writer's user read the topic: "chronik acl add --user WRITER --allow read --topic ${topic}"`
  if (!isBound(table)) return { kind: 'unclaimed', message, remedy }
  const [catalog, option] =
    table.catalog === null
      ? ['the built-in catalog', 'without --catalog']
      : [`the catalog ${table.catalog}`, `with --catalog ${table.catalog}`]
  return {
    kind: 'unclaimed',
    message: `${message}, which is in ${catalog}`,
    remedy: `${remedy}, and run it ${option}; to start a new table in another catalog, run "chronik iceberg drop ${topic}"`,
  }
}

/**
 * Returns the writer's problem, with another remedy if the warehouse config has changed since the table was created.
 * `configured` is the config's current value.
 */
export function reportedProblem(table: IcebergTableState, configured: string | undefined): StatusText | null {
  if (table.report.problem === null) return null
  const { kind, message, remedy } = table.report.problem
  const { warehouse, topic } = table
  if (kind !== 'warehouse' || configured === undefined || configured === warehouse) return { kind, message, remedy }
  const moved = `The table stays in ${warehouse}, where it was created, although the warehouse is now ${configured}.`
  const repair = warehouse.startsWith('file:')
    ? 'If that directory was moved, a new one does not help: put a symbolic link to it at the old path.'
    : 'Keep the old one reachable for the writers.'
  const restart = `To start a new table instead, from the log's start, run "chronik iceberg drop ${topic}".`
  return { kind, message, remedy: `${moved} ${repair} ${restart}` }
}

export const reportedWarnings = ({ warnings }: IcebergReport, { isNote }: { readonly isNote: boolean }): StatusText[] =>
  warnings
    .filter((warning) => warning.isNote === isNote)
    .map(({ kind, message, remedy }) => ({ kind, message, remedy }))

export function lateStartNote(starts: readonly IcebergOffset[], table: IcebergTableState | undefined): StatusText {
  const origin = table && icebergOriginOf(table)
  const isCreated = isBound(table)
  return {
    kind: 'late-start',
    message:
      `the table ${isCreated ? 'begins' : 'will begin'} at ${offsetsText(starts)}, ` +
      'because the earlier records were deleted before a writer created it',
    remedy:
      origin === undefined
        ? 'This is expected if they were deleted before chronik.iceberg.mode was turned on. Otherwise the table has missed them: ' +
          'start a writer as soon as you turn the mode on.'
        : `The topic was restored or promoted, so the old cluster's table may have them. To continue that one, see ` +
          '"After a restore or failover" in docs/operations/iceberg.md.',
  }
}

export function deletedTopicNote(ends: readonly IcebergOffset[]): StatusText {
  const extent = ends.length === 0 ? 'has no records' : `ends before ${offsetsText(ends)}`
  return {
    kind: 'topic-deleted',
    message: `the topic was deleted, and the table ${extent}; any later records of the topic are missing`,
    remedy: 'Before you delete a topic, let its table catch up with "chronik iceberg status TOPIC --wait SECONDS".',
  }
}

function offsetsText(offsets: readonly IcebergOffset[]): string {
  const named = offsets
    .toSorted((a, b) => a.partition - b.partition)
    .slice(0, PARTITIONS_NAMED_MAX)
    .map(({ partition, offset }) => `offset ${offset} of partition ${partition}`)
  return named.join(', ') + (offsets.length > named.length ? ' and offsets of further partitions' : '')
}
