// Iceberg's table metadata (table spec, "Table Metadata Fields"), as far as Chronik reads it. Snapshot ids have 63
// bits, so they are bigints, and are parsed from and printed as their exact digits.

import { messageOfError } from '#foundation/base/error-text.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { json } from '#foundation/protocol/json.ts'
import { type IcebergField, type IcebergType, PARTITION_SOURCE_COLUMN } from './schema.ts'
import { IcebergTableError } from './table-error.ts'

const snapshotId = json.where<bigint>('a snapshot id', (value) => typeof value === 'bigint')

const nestedType: json.Type<IcebergType> = (value) => {
  if (typeof value === 'string') return undefined
  const kind = (value as { readonly type?: unknown } | null | undefined)?.type
  return (kind === 'list' ? list : kind === 'map' ? map : struct)(value)
}
const fields: json.Type<readonly IcebergField[]> = json.array(
  json.object({ id: json.integer, name: json.string, required: json.boolean, type: nestedType }),
)
const struct = json.object({ type: json.oneOf('struct'), fields })
const list = json.object({ 'element-id': json.integer, element: nestedType })
const map = json.object({ 'key-id': json.integer, key: nestedType, 'value-id': json.integer, value: nestedType })

const storedSchema = json.object({ type: json.oneOf('struct'), 'schema-id': json.integer, fields })

const partitionSpec = json.object({
  'spec-id': json.integer,
  fields: json.array(
    json.object({ 'source-id': json.integer, 'field-id': json.integer, name: json.string, transform: json.string }),
  ),
})

const snapshot = json.object({
  'snapshot-id': snapshotId,
  'parent-snapshot-id': json.optional(json.nullable(snapshotId)),
  'sequence-number': json.integer,
  'timestamp-ms': json.integer,
  'manifest-list': json.string,
  summary: json.record(json.string),
  'schema-id': json.optional(json.nullable(json.integer)),
})

const retention = json.optional(json.nullable(json.number))
const ref = json.object({
  'snapshot-id': snapshotId,
  type: json.string,
  'min-snapshots-to-keep': retention,
  'max-snapshot-age-ms': retention,
})

const tableMetadata = json.object({
  'format-version': json.oneOf(2),
  'table-uuid': json.string,
  location: json.string,
  'last-sequence-number': json.integer,
  'last-updated-ms': json.integer,
  'last-column-id': json.integer,
  'current-schema-id': json.integer,
  schemas: json.array(storedSchema),
  'partition-specs': json.array(partitionSpec),
  'default-spec-id': json.optional(json.integer),
  'default-sort-order-id': json.optional(json.integer),
  properties: json.optional(json.record(json.string)),
  'current-snapshot-id': json.optional(json.nullable(snapshotId)),
  refs: json.optional(json.record(ref)),
  snapshots: json.optional(json.array(snapshot)),
})

export type IcebergMetadata = json.Infer<typeof tableMetadata>
export type IcebergSnapshot = json.Infer<typeof snapshot>
export type IcebergPartitionSpec = json.Infer<typeof partitionSpec>
export type StoredIcebergSchema = json.Infer<typeof storedSchema>

/** Throws IcebergTableError. `source` names the text in the error. */
export function parseIcebergJson(bytes: Uint8Array, source: string): unknown {
  const revive = (key: string, value: unknown, context?: { readonly source?: string }): unknown => {
    if (typeof value === 'number' && key.endsWith('snapshot-id')) return BigInt(context!.source!)
    // Java's "for ever" is 2^63 - 1. As a double it would be sent back too large for a long.
    if (typeof value === 'number' && key.endsWith('-age-ms')) return Math.min(value, Number.MAX_SAFE_INTEGER)
    const isType = key === 'type' || key === 'element' || key === 'key' || key === 'value'
    return isType && typeof value === 'string' && value.startsWith('decimal(') ? value.replaceAll(' ', '') : value
  }
  try {
    return JSON.parse(new TextDecoder().decode(bytes), revive)
  } catch (error) {
    throw new IcebergTableError('invalid', `${source} is not valid JSON: ${messageOfError(error)}`)
  }
}

export function printIcebergJson(value: unknown): string {
  // TypeScript's library for ES2024 lacks `JSON.rawJSON`.
  const exact = JSON as JSON & { rawJSON(text: string): unknown }
  return JSON.stringify(value, (_, member: unknown) =>
    typeof member === 'bigint' ? exact.rawJSON(String(member)) : member,
  )
}

/** Throws IcebergTableError. Fields that Chronik does not read stay in the result. */
export function checkIcebergMetadata(value: unknown, source: string): IcebergMetadata {
  try {
    return json.check(tableMetadata, value, 'metadata')
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    throw new IcebergTableError('invalid', `${source} is not a table of Iceberg's format version 2: ${error.message}.`)
  }
}

/** Java writes -1 for a table without snapshots. */
export function currentSnapshotIdOf(metadata: IcebergMetadata): bigint | undefined {
  const id = metadata['current-snapshot-id'] ?? -1n
  return id === -1n ? undefined : id
}

/** Returns a snapshot and its retained ancestors, oldest first. */
export function snapshotAncestryOf(metadata: IcebergMetadata, head: bigint | undefined): IcebergSnapshot[] {
  const byId = new Map<bigint | null | undefined, IcebergSnapshot>()
  for (const snapshot of metadata.snapshots ?? []) byId.set(snapshot['snapshot-id'], snapshot)
  const ancestry: IcebergSnapshot[] = []
  for (let snapshot = byId.get(head); snapshot !== undefined; snapshot = byId.get(snapshot['parent-snapshot-id'])) {
    ancestry.push(snapshot)
    // Damaged metadata could have a cycle.
    byId.delete(snapshot['snapshot-id'])
  }
  return ancestry.reverse()
}

export function dayPartitionSpecOf(columns: readonly IcebergField[]): IcebergPartitionSpec {
  const source = columns.find(({ name }) => name === PARTITION_SOURCE_COLUMN)
  if (source === undefined) {
    throw new IcebergTableError('invalid', `The table has no column ${PARTITION_SOURCE_COLUMN}. Start a new table.`)
  }
  const name = `${PARTITION_SOURCE_COLUMN}_day`
  return { 'spec-id': 0, fields: [{ 'source-id': source.id, 'field-id': 1000, name, transform: 'day' }] }
}
