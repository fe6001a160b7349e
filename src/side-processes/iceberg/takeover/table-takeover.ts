// A topic that was restored from a backup, or promoted from a cluster link, has a new id, and its log may differ from
// its original's. So it can't simply append to the original's Iceberg table. A takeover hands that table over (law R11
// in docs/laws.md, decision 0110). It fences the table's writers, compares the rows with the log, and commits the
// corrections together with the new checkpoint. It keeps no state, so after any failure it is finished by repeating it.
//
// The table's `record` is its entry in this cluster's metadata.
//
// `isModeOn` means that the topic's Iceberg mode config enables a table. A `DIVERGED` problem means that the log no
// longer matches the table.

import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { Failure } from '#foundation/base/failure.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { adoptIcebergTable, dropIcebergTable } from '#clients/client/admin/iceberg.ts'
import { RetryLoop, wideJitter } from '#foundation/env/retry.ts'
import { ObjectFolder } from '#foundation/objects/object-folder.ts'
import { listLeaseMarkers, newestGeneration, publishLeaseMarker } from '#kafka/tiering/fence/lease-markers.ts'
import { BuiltInCatalog, type MetadataPointer } from '../catalog/built-in-catalog.ts'
import { RestCatalog } from '../catalog/rest/rest-catalog.ts'
import { OWNER_CHECK_PROPERTY, TableOwnership } from '../catalog/table-owner.ts'
import { hasValueColumns } from '../convert/base-schema.ts'
import { TAKEOVER_SUFFIX } from '../table/lineage.ts'
import { UNSUPPORTED_SETTINGS_REMEDY, unsupportedSettingsText } from '../table/owner-settings.ts'
import { IcebergTable, type TableContext } from '../table/table.ts'
import { Warehouse } from '../table/warehouse.ts'
import type { VerifyOptions } from '../verify/verify-table.ts'
import { offsetsOf, requireCatalogOf } from '../writer/table-contexts.ts'
import { DIVERGED } from '../writer/table/table-problems.ts'
import { loadLatestVersion } from './earlier-tables.ts'
import { buildTakeoverChange, checkChangeable, type LostRowsChoice, ownerChange } from './takeover-change.ts'
import { TakeoverPlan } from './takeover-plan.ts'
import { chooseFolder, describeTarget, isRelated, type TakeoverTarget } from './takeover-target.ts'

export interface TakeoverOptions extends VerifyOptions {
  /** The table's location, or the id of the cluster that created it. */
  readonly from?: string | undefined
  /** Default: `keep`, unless there are lost rows and the topic may have transactions. */
  readonly lostRows?: LostRowsChoice | undefined
}

const CONFLICTS_MS_MAX = 120_000

/** Its methods throw Failure, and the errors of the catalog, the warehouse and the client. */
export class TableTakeover {
  readonly target: TakeoverTarget
  readonly #options: TakeoverOptions
  readonly #warehouse: Warehouse
  /** Undefined for a table in an external catalog. */
  readonly #folder: string | undefined
  /** The id of the table's new record in the cluster. */
  readonly #tableId: string
  #plan: TakeoverPlan | undefined

  private constructor(options: TakeoverOptions, target: TakeoverTarget, warehouse: Warehouse, folder?: string) {
    this.target = target
    this.#options = options
    this.#warehouse = warehouse
    this.#folder = folder
    this.#tableId = Buffer.from(options.cluster.env.random.bytes(16)).toString('base64url')
  }

  static async open(options: TakeoverOptions): Promise<TableTakeover> {
    const { cluster, topic, externalCatalog, from } = options
    const target = await describeTarget(cluster, topic)
    const { record } = target
    if (record !== undefined && record.committedAtMs >= 0) requireCatalogOf(record, externalCatalog)
    const warehouse = new Warehouse(target.warehouse, await options.openWarehouse(target.warehouse))
    const folder = externalCatalog === undefined ? await chooseFolder(warehouse, target, from) : undefined
    return new TableTakeover(options, target, warehouse, folder)
  }

  /**
   * Changes nothing. Returns undefined if the topic has the table already. Throws Failure if `run` would refuse the
   * table.
   */
  async plan(): Promise<TakeoverPlan | undefined> {
    const table = await this.#load()
    if (await this.#isOwned(table)) return undefined
    const plan = await this.#planOn(table)
    const isMatched = plan.countOf('matchedRows') > 0
    const { from } = this.#options
    const { clusterId } = table.checkpoint
    if (this.#folder === undefined && from !== undefined && from !== clusterId && from !== table.location) {
      throw new Failure(`--from: the catalog's table is at ${table.location}, and belongs to the cluster ${clusterId}`)
    }
    if (isRelated(table.version, this.target) || (isMatched && plan.countOf('differentRows') === 0)) return plan
    if (from !== undefined && (isMatched || plan.countOf('differentRows') === 0)) return plan
    const evidence = `${plan.countOf('matchedRows')} of its rows equal their records, and ${plan.countOf('differentRows')} differ`
    throw new Failure(
      `nothing proves that ${table.location} was written from the topic that ${this.target.topic} came from: ${evidence}` +
        (from === undefined ? `. If it was, add --from ${table.location}` : ''),
    )
  }

  /**
   * Call it after `plan`. Returns the plan that was carried out, which is a new one if the table has changed meanwhile.
   */
  async run(): Promise<TakeoverPlan | undefined> {
    const { cluster, signal } = this.#options
    const { topic, isModeOn, record } = this.target
    if (this.#plan !== undefined) {
      await this.fence()
      const delay = { firstMs: 50, maxMs: 2_000, jitter: wideJitter(cluster.env.random) }
      const loop = new RetryLoop(cluster.env, {
        delay,
        timeoutMs: CONFLICTS_MS_MAX,
        timeoutFrom: 'first-failure',
        signal,
      })
      while (!(await this.#commit())) {
        if (!(await loop.again())) throw new Failure('the table keeps changing; stop whatever else commits to it')
      }
      // The record has the old log's offsets and problem. A writer creates another.
      if (this.#folder === undefined && record !== undefined) await dropIcebergTable(cluster, record)
    }
    if (!isModeOn) {
      const mode = hasValueColumns((this.#plan?.table ?? (await this.#load())).schema) ? 'schema' : 'raw'
      await alterConfig(cluster, { type: 'topic', name: topic }, { [ICEBERG_MODE_CONFIG]: mode })
    }
    return this.#plan
  }

  /**
   * Whether `run` fences all tables of the old cluster, because the table's writer is too old to notice the takeover of
   * one.
   */
  fencesWholeCluster({ properties, commitCount, checkpoint }: IcebergTable): boolean {
    const isChecked = properties[OWNER_CHECK_PROPERTY] === String(commitCount)
    return this.#folder !== undefined && !isChecked && checkpoint.clusterId !== this.target.clusterId
  }

  /**
   * Fences the earlier writers: afterwards, they begin no commit or deletion that affects the table. In the built-in
   * catalog, it writes a marker object that names the new owner. If the writer is too old to look for that, it also
   * takes the old cluster's lease on the warehouse. In an external catalog, it commits a topic id that no writer has.
   */
  async fence(): Promise<void> {
    const { cluster, signal } = this.#options
    const { clusterId, topicId } = this.target
    const { store } = this.#warehouse
    if (this.#folder !== undefined) {
      await this.#ownership().take(clusterId)
      const table = await this.#load()
      if (!this.fencesWholeCluster(table)) return
      const leases = new ObjectFolder(store, table.checkpoint.clusterId)
      const markers = await listLeaseMarkers(leases)
      const id = Buffer.from(cluster.env.random.bytes(8)).toString('hex')
      // Skip one generation, because the holder may be renewing at this moment.
      return void (await publishLeaseMarker(leases, { generation: newestGeneration(markers) + 2, ids: [id] }, markers))
    }
    const delay = { firstMs: 20, maxMs: 500, jitter: wideJitter(cluster.env.random) }
    const loop = new RetryLoop(cluster.env, { delay, timeoutMs: CONFLICTS_MS_MAX, signal })
    do {
      const table = await this.#load()
      if (this.#isFor(table, topicId + TAKEOVER_SUFFIX)) return
      const outcome = await table.commit(ownerChange(table, { clusterId, topicId: topicId + TAKEOVER_SUFFIX }))
      if (outcome.kind !== 'committed') continue
      // The commit has changed no row and no offset.
      if (table.snapshotId === this.#plan!.table.snapshotId) this.#plan = this.#plan!.on(outcome.table)
      return
    } while (await loop.again())
    throw new Failure('the catalog has accepted no commit; check it, and stop the old writer if it still runs')
  }

  /** Makes one attempt. Returns false after a conflict or an unknown outcome. */
  async #commit(): Promise<boolean> {
    const { topicId, clusterId } = this.target
    const table = await this.#load()
    if (this.#folder === undefined) {
      if (this.#isFor(table, topicId)) return true
      if (!this.#isFor(table, topicId + TAKEOVER_SUFFIX)) {
        throw new Failure(`the cluster ${table.checkpoint.clusterId} is taking the table over too`)
      }
    }
    const plan = await this.#planOn(table)
    const change = await buildTakeoverChange(plan, { ...this.#changeOptions(), clusterId })
    return (await table.commit(change)).kind === 'committed'
  }

  /** Compares the table with the log, unless this version has been compared. */
  async #planOn(table: IcebergTable): Promise<TakeoverPlan> {
    const known = this.#plan
    if (known?.table.uuid === table.uuid && known.table.snapshotId === table.snapshotId) return known.on(table)
    // A tuning setting affects only the files' speed or size, so ignoring it does no harm.
    const unsupported = table.unsupportedSettings.filter(({ isTuning }) => !isTuning)
    if (unsupported.length > 0)
      throw new Failure(`${unsupportedSettingsText(unsupported)}. ${UNSUPPORTED_SETTINGS_REMEDY}`)
    const plan = await TakeoverPlan.of(table, this.target, this.#options)
    const needsChoice = plan.rowsOf('lost') > 0 && plan.partitionsWith('mayHaveTransactions').length > 0
    if (needsChoice && this.#options.lostRows === undefined) {
      throw new Failure(
        `the table has ${plan.rowsOf('lost')} rows whose records the topic has lost, and they may come from transactions. An ` +
          'exactly-once pipeline writes such records again, but a row does not tell who wrote it. Add --lost-rows remove if a ' +
          'pipeline writes the topic, or --lost-rows keep if the rows are the only copy',
      )
    }
    await checkChangeable(plan, this.#changeOptions())
    return (this.#plan = plan)
  }

  #changeOptions() {
    return { ...this.#options, ...this.target, lostRows: this.#options.lostRows ?? 'keep' }
  }

  #isFor({ checkpoint }: IcebergTable, topicId: string): boolean {
    return checkpoint.clusterId === this.target.clusterId && checkpoint.topicId === topicId
  }

  async #isOwned(table: IcebergTable): Promise<boolean> {
    const { topicId, record } = this.target
    if (!this.#isFor(table, topicId) || record?.report.problem?.kind === DIVERGED) return false
    if (this.#folder === undefined) return true
    return record?.folder === this.#folder && new TableOwnership(this.#warehouse.store, record).isHeld()
  }

  #ownership(): TableOwnership {
    return new TableOwnership(this.#warehouse.store, { folder: this.#folder!, tableId: this.#tableId })
  }

  async #load(): Promise<IcebergTable> {
    const { cluster, externalCatalog, topic, signal } = this.#options
    const [warehouse, folder, { env }] = [this.#warehouse, this.#folder, cluster]
    signal.throwIfAborted()
    if (folder === undefined) {
      const catalog = new RestCatalog({ client: externalCatalog!.client, warehouse, folder: '', topic })
      const table = await IcebergTable.load({ catalog, warehouse, env })
      if (table !== undefined) return table
      throw new Failure(`the catalog ${externalCatalog!.url} has no table for ${topic}; check its namespace`)
    }
    const version = await loadLatestVersion(warehouse, folder)
    if (version?.metadata.location !== warehouse.urlOf(folder)) {
      throw new Failure(
        `${warehouse.urlOf(folder)} is not where the table was written, and Iceberg stores absolute paths`,
      )
    }
    const options = { warehouse, folder, pointer: this.#pointer(folder), random: env.random, owner: this.#ownership() }
    const context: TableContext = { catalog: new BuiltInCatalog(options), warehouse, env }
    return IcebergTable.of(context, version)
  }

  /** Returns a metadata pointer whose swap makes the controller register the table in `folder` as the topic's table. */
  #pointer(folder: string): MetadataPointer {
    const { topicId, record } = this.target
    return {
      read: () => Promise.reject(new Error('a takeover finds the latest version by listing')),
      swap: async ({ metadataName, checkpoint }) => {
        const isAdopted = await adoptIcebergTable(this.#options.cluster, {
          topicId,
          tableId: this.#tableId,
          folder,
          replaces: record?.tableId ?? null,
          metadata: metadataName.slice(folder.length + 1),
          offsets: offsetsOf(checkpoint),
        })
        if (isAdopted) return 'committed'
        throw new Failure(
          "the topic or its table has changed meanwhile, or the controller's version can't take tables over",
        )
      },
    }
  }
}
