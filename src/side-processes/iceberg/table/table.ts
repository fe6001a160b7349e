// One immutable version of a topic's Iceberg table: a commit returns the next version. Every commit adds a snapshot on
// top of this version's, so of two commits on the same version at most one succeeds. It also stores the checkpoint and
// the writer's generation.

import { assert } from '#foundation/base/assert.ts'
import type { Env } from '#foundation/env/env.ts'
import type { CatalogOutcome, TableCatalog, TableVersion } from '../catalog/catalog.ts'
import {
  COMMIT_COUNT_PROPERTY,
  commitStateProperties,
  isCheckpointSuccessor,
  parseCommitState,
  type TableCheckpoint,
  type TableCommitState,
} from './checkpoint.ts'
import { ColumnMapping } from './column-mapping.ts'
import type { DataFile, DataFileRef } from './data-file.ts'
import { isLiveEntry, liveFileCountOf, MANIFEST_DATA_CONTENT, type ManifestFile } from './manifests/manifest-schemas.ts'
import { ManifestStore } from './manifests/manifest-store.ts'
import {
  currentSnapshotIdOf,
  dayPartitionSpecOf,
  type IcebergSnapshot,
  snapshotAncestryOf,
  type StoredIcebergSchema,
} from './metadata.ts'
import { type UnsupportedSetting, unsupportedSettingsOf, withAllowedMetrics } from './owner-settings.ts'
import { icebergFieldsById, type IcebergSchema, isSameIcebergSchema } from './schema.ts'
import { buildSnapshot, type SnapshotChange } from './snapshot-builder.ts'
import { checkNotRolledBack, currentSchemaOf, findDaySpec } from './table-checks.ts'
import type { Warehouse } from './warehouse.ts'

export const DROPPED_BEFORE_DAY_PROPERTY = 'chronik.dropped-before-day'
/**
 * How far a takeover advances the commit number. The old cluster may still write a few metadata files into the folder,
 * and none of them must have the highest number.
 */
const TAKEOVER_COMMITS_SKIPPED = 1_000_000

export interface TableContext {
  readonly catalog: TableCatalog
  readonly warehouse: Warehouse
  readonly env: Pick<Env, 'clock' | 'random'>
}

export interface TableContents {
  readonly schema: IcebergSchema
  readonly checkpoint: TableCheckpoint
  /** They are merged into the table's properties. */
  readonly properties?: Readonly<Record<string, string>>
}

export interface TableChange extends TableContents, SnapshotChange {
  readonly expiredSnapshotIds: readonly bigint[]
  /**
   * A data file's name has the number of the commit that it was written for. Files with a lower number than this can no
   * longer be added, so unreferenced ones may be deleted.
   */
  readonly oldestPendingCommit: number
  /** Only in a takeover may the checkpoint name another topic, or move back. */
  readonly isTakeover?: boolean
}

/**
 * After `conflict` or `unknown`, reload the table. `stale` means that maintenance has declared the files orphans:
 * nothing was committed, and their records must be converted again.
 */
export type TableCommitOutcome =
  | { readonly kind: 'committed'; readonly table: IcebergTable }
  | { readonly kind: 'conflict' }
  | { readonly kind: 'unknown'; readonly reason?: string }
  | { readonly kind: 'stale' }

export interface TableSnapshotInfo {
  readonly id: bigint
  /** Undefined for another writer's snapshot. */
  readonly commitCount: number | undefined
  readonly timestampMs: number
  readonly operation: string | undefined
}

/** Its methods fail with IcebergTableError or ObjectStoreError. */
export class IcebergTable {
  readonly context: TableContext
  readonly version: TableVersion
  readonly state: TableCommitState
  readonly schema: IcebergSchema
  /** Undefined in the built-in catalog, where nobody else changes a column. */
  readonly columnMapping: ColumnMapping | undefined
  /** The current snapshot and its retained ancestors, oldest first. */
  readonly ancestry: readonly IcebergSnapshot[]
  readonly manifestStore: ManifestStore
  readonly #storedSchema: StoredIcebergSchema
  #manifests: readonly ManifestFile[] | undefined

  /**
   * Returns undefined if the table does not exist. The caller must compare the checkpoint's ids and generation with its
   * own.
   */
  static async load(context: TableContext): Promise<IcebergTable | undefined> {
    const version = await context.catalog.load()
    return version === undefined ? undefined : new IcebergTable(context, version)
  }

  static of(context: TableContext, version: TableVersion): IcebergTable {
    return new IcebergTable(context, version)
  }

  /**
   * Creates a table without snapshots. The catalog may renumber the fields, so write with the returned table's schema.
   */
  static async create(context: TableContext, contents: TableContents): Promise<TableCommitOutcome> {
    const { schema, checkpoint } = contents
    const state = { checkpoint, commitCount: 0, sequenceNumber: 0, oldestPendingCommit: 0 }
    const outcome = await context.catalog.create({
      schema: { type: 'struct', 'schema-id': 0, fields: schema.fields },
      lastColumnId: schema.lastColumnId,
      spec: dayPartitionSpecOf(schema.fields),
      properties: { ...contents.properties, ...commitStateProperties(state) },
      checkpoint,
      timestampMs: context.env.clock.nowMs(),
    })
    if (outcome.kind !== 'committed') return outcome
    return { kind: 'committed', table: new IcebergTable(context, outcome.version) }
  }

  private constructor(context: TableContext, version: TableVersion, previous?: IcebergTable) {
    const { metadata } = version
    const { warehouse, env } = context
    this.context = context
    this.version = version
    this.state = parseCommitState(this.properties)
    this.ancestry = snapshotAncestryOf(metadata, currentSnapshotIdOf(metadata))
    checkNotRolledBack(metadata, this.ancestry, this.state)
    this.#storedSchema = currentSchemaOf(metadata)
    const stored = { fields: this.#storedSchema.fields, lastColumnId: metadata['last-column-id'] }
    this.columnMapping = context.catalog.isExclusive ? undefined : new ColumnMapping(metadata, stored)
    this.schema = { ...stored, fields: this.columnMapping?.fields ?? stored.fields }
    const spec = findDaySpec(metadata, this.#storedSchema)
    const folder = warehouse.nameOf(metadata.location.replace(/\/+$/, ''))
    this.manifestStore =
      previous?.version.metadata.location === metadata.location
        ? previous.manifestStore
        : new ManifestStore({ warehouse, folder, uuid: this.uuid, spec, random: env.random })
  }

  get uuid(): string {
    return this.version.metadata['table-uuid']
  }

  /** The URL of the table's folder. */
  get location(): string {
    return this.version.metadata.location
  }

  get properties(): Readonly<Record<string, string>> {
    return this.version.metadata.properties ?? {}
  }

  get checkpoint(): TableCheckpoint {
    return this.state.checkpoint
  }

  get commitCount(): number {
    return this.state.commitCount
  }

  get committedAtMs(): number {
    return this.version.metadata['last-updated-ms']
  }

  get snapshotId(): bigint | undefined {
    return this.ancestry.at(-1)?.['snapshot-id']
  }

  /** The rows in the current snapshot's data files, or undefined if another writer's summary omits the count. */
  get recordCount(): number | undefined {
    const text = this.ancestry.length === 0 ? '0' : this.ancestry.at(-1)!.summary['total-records']
    return text === undefined ? undefined : Number(text)
  }

  /** Retention has dropped days before this one, or undefined if it has dropped none. */
  get droppedBeforeDay(): number | undefined {
    const text = this.properties[DROPPED_BEFORE_DAY_PROPERTY]
    return text === undefined ? undefined : Number(text)
  }

  /** Whether somebody has forbidden expiry and deletion, as when another table shares the files. */
  get isGarbageCollectionDisabled(): boolean {
    return !this.context.catalog.isExclusive && this.properties['gc.enabled']?.toLowerCase() === 'false'
  }

  get unsupportedSettings(): readonly UnsupportedSetting[] {
    return unsupportedSettingsOf(this.version.metadata, this.manifestStore.spec)
  }

  get snapshots(): readonly TableSnapshotInfo[] {
    return this.ancestry.map(({ 'snapshot-id': id, 'timestamp-ms': timestampMs, summary }) => ({
      id,
      commitCount: COMMIT_COUNT_PROPERTY in summary ? Number(summary[COMMIT_COUNT_PROPERTY]) : undefined,
      timestampMs,
      operation: summary['operation'],
    }))
  }

  reload(): Promise<IcebergTable | undefined> {
    return IcebergTable.load(this.context)
  }

  newDataFileName(day: number | null): string {
    return this.manifestStore.layout.newDataName(day, this.commitCount + 1)
  }

  async manifests(): Promise<readonly ManifestFile[]> {
    const current = this.ancestry.at(-1)
    this.#manifests ??= current === undefined ? [] : await this.manifestStore.readList(current)
    return this.#manifests
  }

  /** Reads one byte of the current manifest list, and of the metadata file unless an external catalog keeps that. */
  async checkFilesExist(): Promise<void> {
    const { catalog, warehouse } = this.context
    const urls = [this.ancestry.at(-1)?.['manifest-list'], catalog.isExclusive ? this.version.metadataUrl : undefined]
    const names = urls.filter((url) => url !== undefined).map((url) => warehouse.nameOf(url))
    await Promise.all(names.map((name) => warehouse.store.get(name, { from: 0, to: 1 })))
  }

  /**
   * Lists the live data files of a retained snapshot. With `hasDeleteFiles`, another writer has deleted some of their
   * rows.
   */
  async dataFiles(snapshotId = this.snapshotId): Promise<{ files: DataFileRef[]; hasDeleteFiles: boolean }> {
    const snapshot = this.version.metadata.snapshots?.find((snapshot) => snapshot['snapshot-id'] === snapshotId)
    assert(snapshot !== undefined || snapshotId === undefined, () => `the snapshot ${snapshotId} is not retained`)
    const manifests = await (snapshotId === this.snapshotId ? this.manifests() : this.manifestStore.readList(snapshot!))
    const files: DataFileRef[] = []
    let hasDeleteFiles = false
    for (const manifest of manifests.filter((manifest) => liveFileCountOf(manifest) > 0)) {
      if (manifest.content !== MANIFEST_DATA_CONTENT) hasDeleteFiles = true
      else {
        const entries = await this.manifestStore.readEntries(manifest)
        for (const entry of entries.filter(isLiveEntry)) files.push(this.manifestStore.fileOf(entry))
      }
    }
    return { files, hasDeleteFiles }
  }

  /** Makes one attempt to add uploaded files, possibly none, together with the schema and the checkpoint. */
  append(contents: TableContents & { readonly files: readonly DataFile[] }): Promise<TableCommitOutcome> {
    return this.commit({
      ...contents,
      operation: 'append',
      addedFiles: contents.files,
      removedFiles: new Set(),
      rewrittenManifests: new Set(),
      expiredSnapshotIds: [],
      oldestPendingCommit: this.state.oldestPendingCommit,
    })
  }

  /** Makes one attempt. If it throws, reload the table, as after a conflict. */
  async commit(change: TableChange): Promise<TableCommitOutcome> {
    const { catalog, warehouse, env } = this.context
    const { checkpoint, oldestPendingCommit, expiredSnapshotIds, isTakeover = false } = change
    assert(
      isTakeover || isCheckpointSuccessor(this.checkpoint, checkpoint),
      'the checkpoint moves back, or to another topic',
    )
    assert(oldestPendingCommit >= this.state.oldestPendingCommit, 'orphans could be committed again')
    if (!change.addedFiles.every((file) => this.#commitOf(file) >= oldestPendingCommit)) return { kind: 'stale' }
    const commitCount = this.commitCount + (isTakeover && catalog.isExclusive ? TAKEOVER_COMMITS_SKIPPED : 1)
    const sequenceNumber = this.version.metadata['last-sequence-number'] + 1
    const schema = this.#schemaUpdateOf(change.schema)
    const parent = this.ancestry.at(-1)
    const { manifestStore } = this
    const { snapshot, manifests } = await buildSnapshot(
      { warehouse, manifestStore, parent, manifests: await this.manifests(), isExclusive: catalog.isExclusive },
      {
        id: Buffer.from(env.random.bytes(8)).readBigUInt64BE() >> 1n || 1n,
        parentId: this.snapshotId,
        sequenceNumber,
        commit: commitCount,
        schema: schema ?? this.#storedSchema,
        // Engines reject a snapshot log that goes back in time, and the previous writer's clock may be ahead.
        timestampMs: Math.max(env.clock.nowMs(), this.committedAtMs, parent?.['timestamp-ms'] ?? 0),
      },
      {
        ...change,
        addedFiles: change.addedFiles.map((file) => withAllowedMetrics(file, this.version.metadata, change.schema)),
      },
    )
    const state = { checkpoint, commitCount, sequenceNumber, oldestPendingCommit }
    const outcome = await catalog.commit(this.version, {
      commitCount,
      snapshot,
      schema,
      lastColumnId: change.schema.lastColumnId,
      properties: {
        ...change.properties,
        ...this.columnMapping?.propertiesFor(change.schema),
        ...commitStateProperties(state),
      },
      checkpoint,
      expiredSnapshotIds,
    })
    return this.#successorOf(outcome, manifests)
  }

  #successorOf(outcome: CatalogOutcome, manifests: readonly ManifestFile[]): TableCommitOutcome {
    if (outcome.kind !== 'committed') return outcome
    const table = new IcebergTable(this.context, outcome.version, this)
    table.#manifests = manifests
    return { kind: 'committed', table }
  }

  #commitOf(file: DataFile): number {
    const named = this.manifestStore.layout.parse(file.name)
    assert(named?.kind === 'data', () => `${file.name} is not named as a data file of this table`)
    assert(file.recordCount > 0 && file.bytes > 0, () => `${file.name} is empty`)
    return named.commit
  }

  /** Returns undefined if the schema is unchanged. */
  #schemaUpdateOf(next: IcebergSchema): StoredIcebergSchema | undefined {
    const fields = this.columnMapping?.withOwnersComments(next.fields) ?? next.fields
    if (isSameIcebergSchema({ ...this.schema, fields: this.#storedSchema.fields }, { ...next, fields }))
      return undefined
    const before = icebergFieldsById(this.schema.fields)
    const after = icebergFieldsById(next.fields)
    assert(next.lastColumnId >= this.schema.lastColumnId, 'the last column id decreases')
    for (const id of before.keys()) assert(after.has(id), () => `the field ${id} is removed`)
    for (const id of after.keys()) {
      const isFresh = id > this.schema.lastColumnId && id <= next.lastColumnId
      assert(before.has(id) || isFresh, () => `the field id ${id} is reused or not reserved`)
    }
    const highestId = this.version.metadata.schemas.reduce((max, schema) => Math.max(max, schema['schema-id']), 0)
    return { type: 'struct', 'schema-id': highestId + 1, fields }
  }
}
