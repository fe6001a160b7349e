// Loads an Iceberg table and commits drafts to it, under one claim. The checkpoint is the only record of progress. So
// when the outcome of a commit is in doubt, the committer reloads the table and goes by that.

import {
  ICEBERG_EARLIER_TABLE,
  icebergOriginOf,
  type IcebergTableState,
} from '#foundation/base/features/iceberg-table.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { isMissingObject } from '../../table/warehouse.ts'
import { takenOverText } from '../../catalog/table-owner.ts'
import { BASE_SCHEMA } from '../../convert/base-schema.ts'
import { isSameCheckpoint, type TableCheckpoint, type TablePosition } from '../../table/checkpoint.ts'
import { topicIdsOf, TRANSACTIONAL_PROPERTY } from '../../table/lineage.ts'
import { unsupportedSettingsText } from '../../table/owner-settings.ts'
import { isSameIcebergSchema } from '../../table/schema.ts'
import { IcebergTableError } from '../../table/table-error.ts'
import { IcebergTable, type TableContext } from '../../table/table.ts'
import { findTableFolders } from '../../takeover/earlier-tables.ts'
import { lateStartProperties } from '../table-gaps.ts'
import type { CommitDraft } from './commit-draft.ts'
import { TableStopped } from './table-problems.ts'

const ATTEMPTS_MAX = 4
/** A claim's generation has 32 bits. */
export const GENERATION_MAX = 0x7fff_ffff

/** The table has been written under a later generation than the claim's. */
export class NewerGeneration extends Error {
  override readonly name = 'NewerGeneration'
  readonly generation: number
  constructor(generation: number) {
    super(`the table has been written by generation ${generation}`)
    this.generation = generation
  }
}

/** A bucket policy may confine a writer to its cluster's folder. */
function stopIfRefused(error: unknown): never {
  if (!(error instanceof ObjectStoreError) || error.code !== 'refused') throw error
  const message =
    "the topic was restored or promoted, and the writer may not search the warehouse's other folders for its earlier table"
  throw new TableStopped(ICEBERG_EARLIER_TABLE, `${message}: ${error.message}`)
}

export class TableCommitter {
  readonly context: TableContext
  readonly claim: IcebergTableState
  /** The latest version that this writer knows. Undefined if it has to be loaded. */
  table: IcebergTable | undefined
  /**
   * When the latest read that reached the end of the log began, on the wall clock. Only a commit stores it in the
   * table.
   */
  caughtUpMs = -Infinity
  readonly #clusterId: string
  #hasExisted: boolean
  /** The locations of other tables of this name, once the warehouse has been searched. */
  #earlierTables: readonly string[] | undefined

  constructor(context: TableContext, claim: IcebergTableState, clusterId: string) {
    this.context = context
    this.claim = claim
    this.#clusterId = clusterId
    this.#hasExisted = claim.committedAtMs >= 0
  }

  /**
   * Resolves to undefined if the table is yet to be created. Throws TableStopped, NewerGeneration, and the errors of
   * the catalog.
   */
  async load(): Promise<IcebergTable | undefined> {
    if (this.table !== undefined) return this.table
    const table = await IcebergTable.load(this.context)
    if (table === undefined && this.#hasExisted) {
      throw new TableStopped('table-missing', 'the catalog no longer has the table')
    }
    if (table === undefined) await this.#checkNoEarlierTable()
    else this.checkOwnership(table)
    // A tuning setting affects only the files' speed or size, so ignoring it does no harm.
    const unsupported = table?.unsupportedSettings.filter(({ isTuning }) => !isTuning) ?? []
    if (unsupported.length > 0) throw new TableStopped('unsupported-setting', unsupportedSettingsText(unsupported))
    this.#hasExisted ||= table !== undefined
    // If the manifest list is gone, fail before any records are converted.
    await table?.manifests()
    return (this.table = table)
  }

  /**
   * A commit builds on a version in memory, and would hide that its files have been deleted. Resolves to false if the
   * table has moved on, which explains their deletion, and throws like `load` if it has not.
   */
  async isIntact(table: IcebergTable): Promise<boolean> {
    try {
      await table.checkFilesExist()
      return true
    } catch (error) {
      if (!isMissingObject(error)) throw error
      this.table = undefined
      await this.load()
      return false
    }
  }

  /** A new table would hide the history of a restored or promoted topic, so an operator must choose between the two. */
  async #checkNoEarlierTable(): Promise<void> {
    const { claim, context } = this
    // The origin is the id of the topic that this one was restored or copied from.
    if (icebergOriginOf(claim) === undefined) return
    this.#earlierTables ??= (await findTableFolders(context.warehouse.store, claim.topic).catch(stopIfRefused))
      .filter((folder) => folder !== claim.folder)
      .map((folder) => context.warehouse.urlOf(folder))
    if (this.#earlierTables.length === 0) return
    const message = 'the topic was restored or promoted, and the warehouse has an earlier table of its name'
    throw new TableStopped(ICEBERG_EARLIER_TABLE, `${message}: ${this.#earlierTables.join(', ')}`)
  }

  /**
   * Offsets of another cluster or topic mean other records, so continuing from them would skip records or repeat them.
   */
  checkOwnership({ checkpoint, properties, location }: IcebergTable): void {
    const { clusterId, topicId, generation } = checkpoint
    if (topicId !== this.claim.topicId && topicIdsOf(properties).includes(this.claim.topicId)) {
      throw new IcebergTableError('taken-over', takenOverText(clusterId))
    }
    if (clusterId !== this.#clusterId) {
      throw new TableStopped(
        'other-cluster',
        `the table holds the records of another cluster, ${clusterId}, in ${location}`,
      )
    }
    if (topicId !== this.claim.topicId) {
      throw new TableStopped(
        'other-topic',
        `the table holds the records of an earlier topic of this name, with id ${topicId}`,
      )
    }
    if (generation >= GENERATION_MAX) {
      throw new IcebergTableError(
        'invalid',
        `the table's generation has been changed to ${generation}, which no claim can exceed`,
      )
    }
    if (generation > this.claim.generation) throw new NewerGeneration(generation)
  }

  /** Creates the table, empty, at the given log start offsets. If another attempt was first, its table is taken. */
  async create(partitions: ReadonlyMap<number, TablePosition>): Promise<void> {
    const checkpoint = this.#checkpointAt(partitions)
    const properties = { ...lateStartProperties(partitions), [TRANSACTIONAL_PROPERTY]: 'false' }
    const outcome = await IcebergTable.create(this.context, { schema: BASE_SCHEMA, checkpoint, properties })
    if (outcome.kind === 'committed') this.table = outcome.table
    if ((await this.load()) === undefined) throw new IcebergTableError('unavailable', 'the table could not be created')
    this.#hasExisted = true
  }

  /** Resolves to false if the table has moved on without the draft, whose files are then orphans. */
  async commit(draft: CommitDraft): Promise<boolean> {
    const checkpoint = this.#checkpointAt(draft.positions)
    const change = { files: draft.files, schema: draft.schema, checkpoint }
    let table = draft.base
    if (!(await this.isIntact(table))) return false
    if (!this.context.catalog.isExclusive) {
      // Reload first. The catalog reports no conflict if the owner has changed a setting, and a commit on the old
      // version would undo a change of the branch's retention.
      this.table = undefined
      table = (await this.load())!
      if (!this.canRepeat(draft, table)) return false
    }
    let reason = ''
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
      this.table = undefined
      const outcome = await table.append({ ...change, properties: draft.propertiesOn(table) })
      if (outcome.kind === 'committed') {
        this.table = outcome.table
        return true
      }
      reason = outcome.kind === 'unknown' ? (outcome.reason ?? 'no response arrived') : 'another commit was first'
      table = (await this.load())!
      if (isSameCheckpoint(table.checkpoint, checkpoint)) return true
      // `stale` means that the files were written for so old a commit that they may have been deleted as orphans.
      if (outcome.kind === 'stale' || !this.canRepeat(draft, table)) return false
    }
    throw new IcebergTableError('unavailable', `${ATTEMPTS_MAX} attempts to commit have failed: ${reason}`)
  }

  /**
   * Whether the draft's files still continue the table. The attempt before may yet take effect, but not together with
   * the next: each names its parent, and is refused on any other.
   */
  canRepeat({ base }: CommitDraft, table: IcebergTable): boolean {
    return (
      table.uuid === base.uuid &&
      isSameCheckpoint(table.checkpoint, base.checkpoint) &&
      isSameIcebergSchema(table.schema, base.schema)
    )
  }

  #checkpointAt(partitions: ReadonlyMap<number, TablePosition>): TableCheckpoint {
    const { topicId, generation } = this.claim
    return { clusterId: this.#clusterId, topicId, generation, partitions }
  }
}
