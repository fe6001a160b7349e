// The warnings of `chronik iceberg status` about columns that lack some of their field's values, or don't have its
// name. They come from each column's origin, and from the table's remarks.

import type { IcebergWarning } from '#foundation/base/features/iceberg-table.ts'
import type { IcebergTopic } from '#clients/client/admin/iceberg.ts'
import { lacksVersion, shadowingColumnOf } from '../../convert/columns/column-names.ts'
import { KEY_FIELDS_SOURCE, parseOrigin } from '../../convert/columns/column-origin.ts'
import { IGNORED_SETTINGS_PROPERTY, ignoredSettingsOf } from '../../table/owner-settings.ts'
import { type IcebergField, innerFieldsOf } from '../../table/schema.ts'
import type { IcebergTable } from '../../table/table.ts'
import { rawCommitOf, remarksOf } from '../table-gaps.ts'
import { listed } from './listed.ts'

export function columnWarningsOf(table: IcebergTable, topic: IcebergTopic): (IcebergWarning | undefined)[] {
  const fields = storedFieldsOf(table.schema.fields, '')
  const remarks = remarksOf(table.properties)
  // Warn of undecoded keys only if the table has `_kafka_key_fields`. Otherwise a query of it fails, and misleads
  // nobody.
  const hasKeyFields = fields.some(({ source }) => source === KEY_FIELDS_SOURCE)
  return [
    divertedColumns(fields),
    shadowedColumns(fields),
    recreatedColumns(table),
    unavailableValues(remarks.of('unavailable-values')),
    fields.length > 0 ? rawRows(table, topic) : undefined,
    hasKeyFields ? undecodedKeys(remarks.of('undecoded-keys'), topic) : undefined,
    renamedColumns(fields),
  ]
}

/** A field of the records, with the columns that have held it, oldest first. */
interface StoredField {
  /** The path of the struct that has the columns, with a trailing dot. */
  readonly parent: string
  readonly source: string
  readonly columns: readonly IcebergField[]
  readonly shadowedBy: IcebergField | undefined
}

function storedFieldsOf(columns: readonly IcebergField[], parent: string): StoredField[] {
  const byAge = columns.toSorted((a, b) => a.id - b.id)
  const own = [...Map.groupBy(byAge, ({ doc }) => parseOrigin(doc)?.source)].flatMap(([source, held]) =>
    source === undefined ? [] : [{ parent, source, columns: held, shadowedBy: shadowingColumnOf(held[0]!, columns) }],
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
    // In a table of an older writer, the first column still has the field's name.
    isNote: !fields.some(({ columns }) => columns.length > 1 && columns.some(lacksVersion)),
    kind: 'diverted-columns',
    message:
      `a field's values are in several columns, as after a change of its type or Protobuf number: ` +
      listed(texts.toReversed(), '; '),
    remedy: 'A query of only one of them misses rows. Combine them with coalesce, with a cast if their types differ.',
  }
}

/** A name that has only lost its punctuation needs no note: a query with the field's own name fails. */
function renamedColumns(fields: readonly StoredField[]): IcebergWarning | undefined {
  const texts = fields
    .filter(({ shadowedBy }) => shadowedBy === undefined)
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

function shadowedColumns(fields: readonly StoredField[]): IcebergWarning | undefined {
  const texts = fields.flatMap(({ parent, columns, shadowedBy }) =>
    shadowedBy === undefined ? [] : [`${parent}${columns[0]!.name} instead of ${parent}${shadowedBy.name}`],
  )
  if (texts.length === 0) return undefined
  return {
    isNote: false,
    kind: 'shadowed-columns',
    message: `somebody has given a field's name to another column, so its values go to ${listed(texts)}`,
    remedy: "Rename or drop the other column. You may then give the field's name to the one with the suffix.",
  }
}

function recreatedColumns({ columnMapping, properties }: IcebergTable): IcebergWarning | undefined {
  const accepted = ignoredSettingsOf(properties)
  const paths = columnMapping?.recreatedPaths.filter((path) => !accepted.includes(`column:${path}`)) ?? []
  if (paths.length === 0) return undefined
  return {
    isNote: false,
    kind: 'recreated-columns',
    message:
      `somebody has dropped the column of a field that records still have, ` +
      `so it has a new one, which is null in the earlier rows: ${listed(paths)}`,
    remedy:
      'To keep a field out of the table, remove it from the records. To accept the new column, add column:NAME to the table ' +
      `property ${IGNORED_SETTINGS_PROPERTY}, a list with commas.`,
  }
}

function unavailableValues(paths: readonly string[]): IcebergWarning | undefined {
  if (paths.length === 0) return undefined
  return {
    isNote: false,
    kind: 'unavailable-values',
    message:
      `some rows have Debezium's placeholder __debezium_unavailable_value ` +
      `instead of a large value that an update did not change: ${listed(paths)}`,
    remedy:
      "Take the value from the key's latest earlier row that has one. For future rows, set REPLICA IDENTITY FULL on the table in " +
      "PostgreSQL, or use Debezium's ReselectColumnsPostProcessor.",
  }
}

function rawRows({ properties }: IcebergTable, { name }: IcebergTopic): IcebergWarning | undefined {
  if (rawCommitOf(properties) === 0) return undefined
  return {
    isNote: false,
    kind: 'raw-rows',
    message: 'the rows that were written in mode raw have null in all fields',
    remedy: `With chronik.iceberg.mode=schema, run "chronik iceberg rewrite ${name}".`,
  }
}

function undecodedKeys(partitions: readonly string[], { name }: IcebergTopic): IcebergWarning | undefined {
  if (partitions.length === 0) return undefined
  return {
    isNote: false,
    kind: 'undecoded-keys',
    message:
      '_kafka_key_fields may be null for keys that have a schema, because the writer stops looking schemas up after many unknown ids, ' +
      `for example in partition ${listed(partitions)}`,
    remedy: `Filter by _kafka_key. If the registry lacks the keys' schemas, import them, and run "chronik iceberg rewrite ${name}".`,
  }
}
