// The interface through which an Iceberg table is loaded and committed. Chronik's built-in catalog and external REST
// catalogs implement it. Every change carries the checkpoint.

import type { TableCheckpoint } from '../table/checkpoint.ts'
import type { IcebergMetadata, IcebergPartitionSpec, IcebergSnapshot, StoredIcebergSchema } from '../table/metadata.ts'

/**
 * One table's entry in a catalog. Its methods fail with IcebergTableError or ObjectStoreError. Reload after any
 * failure.
 */
export interface TableCatalog {
  /** True if only Chronik changes the table. Otherwise, maintenance neither rewrites nor deletes data files. */
  readonly isExclusive: boolean
  /** Returns the current version, or undefined if the table does not exist. */
  load(): Promise<TableVersion | undefined>
  /** The catalog may renumber the fields. It is a conflict if the table exists. */
  create(definition: TableDefinition): Promise<CatalogOutcome>
  /**
   * Applies the update atomically. It is a conflict if the table's current snapshot or schema is no longer that of
   * `base`.
   */
  commit(base: TableVersion, update: TableUpdate): Promise<CatalogOutcome>
}

export interface TableVersion {
  readonly metadata: IcebergMetadata
  readonly metadataUrl: string
}

interface CheckpointedChange {
  /** They are merged into the table's properties, and include the checkpoint. */
  readonly properties: Readonly<Record<string, string>>
  readonly checkpoint: TableCheckpoint
}

export interface TableDefinition extends CheckpointedChange {
  readonly schema: StoredIcebergSchema
  readonly lastColumnId: number
  readonly spec: IcebergPartitionSpec
  readonly timestampMs: number
}

export interface TableUpdate extends CheckpointedChange {
  readonly commitCount: number
  /** It becomes the current snapshot. */
  readonly snapshot: IcebergSnapshot
  /** The new current schema, if it changes. */
  readonly schema: StoredIcebergSchema | undefined
  readonly lastColumnId: number
  readonly expiredSnapshotIds: readonly bigint[]
}

/** After `unknown`, the change may have been committed, or may still be committed later. */
export type CatalogOutcome =
  | { readonly kind: 'committed'; readonly version: TableVersion }
  | { readonly kind: 'conflict' }
  | { readonly kind: 'unknown'; readonly reason?: string }
