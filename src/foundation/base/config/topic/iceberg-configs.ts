// The configs of Iceberg tables. The topic configs have no broker-level defaults, because turning the mode on needs
// Read on the topic.
// The writer is a separate process that copies a topic's records into its table.

import { enumConfig, longConfig, stringConfig } from '../definition.ts'
import { parseObjectStoreUrl } from '../object-store/object-store-configs.ts'

const DAY_MS = 24 * 60 * 60 * 1000
const WAREHOUSE_LENGTH_MAX = 400

export const ICEBERG_MODE_CONFIG = 'chronik.iceberg.mode'
export type IcebergMode = 'off' | 'raw' | 'schema'

export const icebergTopicConfigs = {
  'chronik.iceberg.mode': enumConfig({
    default: 'off',
    values: ['off', 'raw', 'schema'],
    documentation:
      'Whether the topic is copied into an Apache Iceberg table, with one row for each committed record. With ' +
      "schema, the value's fields are columns too.",
  }),
  'chronik.iceberg.commit.ms': longConfig({
    default: 60_000,
    min: 100,
    max: DAY_MS,
    documentation: "How often the writer commits new records to the topic's Iceberg table.",
  }),
  'chronik.iceberg.snapshot.retention.ms': longConfig({
    default: DAY_MS,
    min: 0,
    documentation: "How long the topic's Iceberg table keeps a snapshot after it was replaced.",
  }),
  'chronik.iceberg.hold.ms': longConfig({
    default: DAY_MS,
    min: 0,
    documentation:
      "How much longer retention and compaction keep records that the topic's Iceberg table does not have yet.",
  }),
  'chronik.iceberg.retention.ms': longConfig({
    default: -1,
    min: -1,
    documentation:
      "The age at which rows are dropped from the topic's Iceberg table, in whole days of their timestamps. With -1, " +
      'rows are kept forever.',
  }),
}

export const icebergBrokerConfigs = {
  'chronik.iceberg.warehouse': stringConfig({
    default: '',
    documentation:
      'Where new Iceberg tables are stored, the same on all nodes: `s3://bucket`, `s3://bucket/prefix`, or the ' +
      'absolute path of a directory that all nodes, writers and query engines share. Nodes only read it, with the ' +
      '`chronik.s3.` configs. It must not overlap `chronik.object.store`.',
    refuse: (text) =>
      text === '' || warehouseUrlOf(text) !== undefined
        ? undefined
        : /^(azure|abfss?|wasbs?):/.test(text)
          ? 'Iceberg tables cannot be stored in Azure: give s3://bucket/prefix, or the path of a shared directory'
          : 'give s3://bucket/prefix, or an absolute path without . and .. segments and without % ? #',
  }),
}

/** Returns the canonical URL of a warehouse, without a trailing slash. Undefined if the text is empty or invalid. */
export function warehouseUrlOf(text: string): string | undefined {
  const url = (text.startsWith('/') ? `file://${text}` : text).replace(/\/$/, '')
  const address = parseObjectStoreUrl(url)
  if (address === undefined || url.length > WAREHOUSE_LENGTH_MAX || url.endsWith('/')) return undefined
  if (address.kind === 'azure') return undefined
  return address.kind === 'directory' && /\/\.{0,2}(\/|$)|\p{Cc}/u.test(address.path) ? undefined : url
}

/** Whether one of two object store URLs contains the other. */
export function doStoresOverlap(first: string, other: string): boolean {
  const [a, b] = [folderOf(first), folderOf(other)]
  return a.startsWith(b) || b.startsWith(a)
}

function folderOf(url: string): string {
  const segments: string[] = []
  for (const segment of url.split('/')) {
    if (segment === '..') segments.splice(Math.max(1, segments.length - 1))
    else if (segment !== '' && segment !== '.') segments.push(segment)
  }
  return `${segments.join('/')}/`
}

/** Returns an error message if the warehouse in `texts`, the node's static configs, overlaps the object store. */
export function warehouseProblem(texts: ReadonlyMap<string, string | null>): string | undefined {
  const warehouse = warehouseUrlOf(texts.get('chronik.iceberg.warehouse')?.trim() ?? '')
  const store = texts.get('chronik.object.store')?.trim() ?? ''
  if (warehouse === undefined || store === '' || !doStoresOverlap(warehouse, store)) return undefined
  return (
    'chronik.iceberg.warehouse overlaps chronik.object.store, so readers of the tables could read tiered records and ' +
    'backups: give each a bucket, prefix or directory of its own'
  )
}

/** Whether one entry of a request to create or alter a topic turns the mode on, or keeps it on. */
export const enablesIceberg = ({ name, value }: { readonly name: string; readonly value: string | null }): boolean =>
  name === ICEBERG_MODE_CONFIG && value !== null && value.trim() !== 'off'

/** Reads the mode from a topic's validated overrides. */
export const icebergModeOf = (configs: ReadonlyMap<string, string | null>): IcebergMode =>
  (configs.get(ICEBERG_MODE_CONFIG)?.trim() ?? 'off') as IcebergMode
