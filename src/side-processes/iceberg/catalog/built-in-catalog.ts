// The built-in Iceberg catalog, which needs no service besides the cluster. A commit writes a new metadata file to the
// warehouse, and the controller then replaces the current file's name by compare-and-swap. So the object store needs no
// conditional writes. The swap also gives the controller the checkpoint.

import { ICEBERG_METADATA_BYTES_MAX } from '#foundation/base/features/iceberg-table.ts'
import type { Random } from '#foundation/env/env.ts'
import { objectBody } from '#foundation/objects/object-body.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { TableCheckpoint } from '../table/checkpoint.ts'
import { TableLayout } from '../table/layout.ts'
import {
  checkIcebergMetadata,
  type IcebergMetadata,
  type IcebergSnapshot,
  parseIcebergJson,
  printIcebergJson,
  type StoredIcebergSchema,
} from '../table/metadata.ts'
import { IcebergTableError } from '../table/table-error.ts'
import { isMissingObject, type Warehouse } from '../table/warehouse.ts'
import type { CatalogOutcome, TableCatalog, TableDefinition, TableUpdate, TableVersion } from './catalog.ts'
import { OWNER_CHECK_PROPERTY, type TableOwnership } from './table-owner.ts'

/** The name of a table's current metadata file in the warehouse, which the controller holds. */
export interface MetadataPointer {
  /** The result must reflect every swap that was committed before the call. */
  read(): Promise<string | undefined>
  /** A compare-and-swap. It is also a conflict if a newer writer has taken over. */
  swap(change: {
    readonly replaces: string | undefined
    readonly metadataName: string
    readonly checkpoint: TableCheckpoint
  }): Promise<CatalogOutcome['kind']>
}

export interface BuiltInCatalogOptions {
  readonly warehouse: Warehouse
  /** The table's folder in the warehouse. No other table may ever use it. */
  readonly folder: string
  readonly pointer: MetadataPointer
  readonly random: Random
  /**
   * Checks before every load and commit that no other cluster has taken the table over. That covers deletions too,
   * because each follows a load. Undefined for a reader that changes nothing.
   */
  readonly owner?: Pick<TableOwnership, 'check'> | undefined
}

/**
 * Older schemas are dropped. Columns are never removed or renamed, so a later schema also reads the snapshots that used
 * them.
 */
const SCHEMAS_MAX = 16
/** For all schemas before the current one. */
const EARLIER_SCHEMAS_BYTES_MAX = 64 * 1024

export class BuiltInCatalog implements TableCatalog {
  /** Only Chronik changes these tables, so maintenance may rewrite and delete their data files. */
  readonly isExclusive = true
  readonly #options: BuiltInCatalogOptions
  /** Caches each snapshot's JSON, because every commit prints all retained snapshots and only one of them is new. */
  readonly #printed = new WeakMap<IcebergSnapshot, { readonly snapshot: string; readonly logEntry: string }>()

  constructor(options: BuiltInCatalogOptions) {
    this.#options = options
  }

  static async readVersion(warehouse: Warehouse, name: string): Promise<TableVersion> {
    const metadataUrl = warehouse.urlOf(name)
    const parsed = parseIcebergJson(await warehouse.store.get(name), metadataUrl)
    return { metadata: checkIcebergMetadata(parsed, metadataUrl), metadataUrl }
  }

  async load(): Promise<TableVersion | undefined> {
    const { warehouse, pointer, owner } = this.#options
    const name = await pointer.read()
    if (name === undefined) return undefined
    await owner?.check()
    try {
      return await BuiltInCatalog.readVersion(warehouse, name)
    } catch (error) {
      if (!isMissingObject(error)) throw error
      // This process may have been paused for so long that a newer writer has replaced and deleted the file.
      if ((await pointer.read()) !== name)
        throw new IcebergTableError('unavailable', 'The table changed while it was loaded.')
      throw new ObjectStoreError('not-found', `the table's metadata file ${warehouse.urlOf(name)} does not exist`)
    }
  }

  create(definition: TableDefinition): Promise<CatalogOutcome> {
    const { warehouse, folder, random } = this.#options
    const metadata = {
      'format-version': 2 as const,
      'table-uuid': randomUuid(random),
      // Nodes look for the location near the start of the file.
      location: warehouse.urlOf(folder),
      'last-sequence-number': 0,
      'last-updated-ms': definition.timestampMs,
      'last-column-id': definition.lastColumnId,
      'current-schema-id': definition.schema['schema-id'],
      schemas: [definition.schema],
      'default-spec-id': definition.spec['spec-id'],
      'partition-specs': [definition.spec],
      'last-partition-id': definition.spec.fields[0]!['field-id'],
      'default-sort-order-id': 0,
      'sort-orders': [{ 'order-id': 0, fields: [] }],
      // An engine with write access to the warehouse then refuses to purge the table or remove its orphans.
      properties: { 'gc.enabled': 'false', ...definition.properties },
    }
    return this.#publish(metadata, { replaces: undefined, commitCount: 0, checkpoint: definition.checkpoint })
  }

  commit({ metadata: base, metadataUrl }: TableVersion, update: TableUpdate): Promise<CatalogOutcome> {
    const { snapshot, schema, commitCount, checkpoint } = update
    const expired = new Set(update.expiredSnapshotIds)
    const schemas = schema === undefined ? base.schemas : [...newestSchemasOf(base.schemas), schema]
    const oldestSchemaId = schemas[0]!['schema-id']
    // DuckDB requires every snapshot to name a schema.
    const retained = (base.snapshots ?? [])
      .filter((snapshot) => expired.size === 0 || !expired.has(snapshot['snapshot-id']))
      .map((snapshot) =>
        (snapshot['schema-id'] ?? Infinity) < oldestSchemaId ? { ...snapshot, 'schema-id': oldestSchemaId } : snapshot,
      )
    const metadata: IcebergMetadata = {
      ...base,
      'last-sequence-number': snapshot['sequence-number'],
      'last-updated-ms': snapshot['timestamp-ms'],
      'last-column-id': update.lastColumnId,
      'current-schema-id': schema?.['schema-id'] ?? base['current-schema-id'],
      schemas,
      properties: { ...base.properties, ...update.properties },
      'current-snapshot-id': snapshot['snapshot-id'],
      refs: { main: { 'snapshot-id': snapshot['snapshot-id'], type: 'branch' } },
      snapshots: [...retained, snapshot],
    }
    return this.#publish(metadata, { replaces: this.#options.warehouse.nameOf(metadataUrl), commitCount, checkpoint })
  }

  async #publish(
    unchecked: IcebergMetadata,
    change: { replaces: string | undefined; commitCount: number; checkpoint: TableCheckpoint },
  ): Promise<CatalogOutcome> {
    const { warehouse, folder, pointer, random, owner } = this.#options
    await owner?.check()
    // The table records the latest commit that was preceded by this check of its ownership.
    const checked = owner && { [OWNER_CHECK_PROPERTY]: String(change.commitCount) }
    const metadata = { ...unchecked, properties: { ...unchecked.properties, ...checked } }
    const bytes = Buffer.from(this.#print(metadata))
    if (bytes.length > ICEBERG_METADATA_BYTES_MAX) {
      const remedy = 'Lower chronik.iceberg.snapshot.retention.ms, or start a new table in mode raw.'
      throw new IcebergTableError(
        'refused',
        `The table's metadata would exceed ${ICEBERG_METADATA_BYTES_MAX} bytes. ${remedy}`,
      )
    }
    const layout = new TableLayout({ folder, uuid: metadata['table-uuid'], random })
    const metadataName = layout.newName('metadata', change.commitCount)
    await warehouse.store.put(metadataName, objectBody(bytes))
    const kind = await pointer.swap({ replaces: change.replaces, metadataName, checkpoint: change.checkpoint })
    return kind === 'committed' ? { kind, version: { metadata, metadataUrl: warehouse.urlOf(metadataName) } } : { kind }
  }

  /** The history is linear, so the snapshot log follows from the snapshots. */
  #print(metadata: IcebergMetadata): string {
    const printed = (metadata.snapshots ?? []).map((snapshot) =>
      this.#printed.getOrInsertComputed(snapshot, () => ({
        snapshot: printIcebergJson(snapshot),
        logEntry: `{"snapshot-id":${snapshot['snapshot-id']},"timestamp-ms":${snapshot['timestamp-ms']}}`,
      })),
    )
    const head = printIcebergJson({ ...metadata, snapshots: undefined, 'snapshot-log': undefined }).slice(0, -1)
    const snapshots = printed.map(({ snapshot }) => snapshot).join()
    return `${head},"snapshots":[${snapshots}],"snapshot-log":[${printed.map(({ logEntry }) => logEntry).join()}]}`
  }
}

/** Returns the schemas that stay when another is added. */
function newestSchemasOf(schemas: readonly StoredIcebergSchema[]): readonly StoredIcebergSchema[] {
  let bytes = 0
  const newest = schemas.slice(1 - SCHEMAS_MAX)
  const dropped = newest.findLastIndex(
    (entry) => (bytes += Buffer.byteLength(JSON.stringify(entry))) > EARLIER_SCHEMAS_BYTES_MAX,
  )
  return newest.slice(dropped + 1)
}

function randomUuid(random: Random): string {
  const bytes = Buffer.from(random.bytes(16))
  bytes[6] = (bytes[6]! & 0x0f) | 0x40
  bytes[8] = (bytes[8]! & 0x3f) | 0x80
  return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}
