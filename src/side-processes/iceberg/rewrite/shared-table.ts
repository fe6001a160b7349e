// Access to an Iceberg table for `chronik iceberg rewrite`, while the table's writer process may be appending to it.
// Unlike the writer, a rewrite needs no claim, because it moves no Kafka offset. Each of its commits names the version
// that it replaces, and is built again if the writer was first. Every load checks the warehouse lease, so that a clone
// of the cluster changes nothing.

import { Failure } from '#foundation/base/failure.ts'
import { ICEBERG_UNCLAIMED, type IcebergTableState } from '#foundation/base/features/iceberg-table.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import { RetryLoop, wideJitter } from '#foundation/env/retry.ts'
import { REWRITE_ID_PROPERTY } from '../maintenance/erasure.ts'
import type { WarehouseFence } from '../maintenance/warehouse-fence.ts'
import { MANIFEST_DATA_CONTENT, liveFileCountOf } from '../table/manifests/manifest-schemas.ts'
import { unsupportedSettingsText, UNSUPPORTED_SETTINGS_REMEDY } from '../table/owner-settings.ts'
import { IcebergTable, type TableChange, type TableContext } from '../table/table.ts'
import { isMissingObject } from '../table/warehouse.ts'
import { TableContexts } from '../writer/table-contexts.ts'
import { WarehouseFences } from '../writer/warehouse-fences.ts'
import { WRITER_LIMITS, type WriterOptions } from '../writer/writer-types.ts'

export interface SharedTableOptions extends Pick<WriterOptions, 'cluster' | 'openWarehouse' | 'externalCatalog'> {
  readonly state: IcebergTableState
  readonly clusterId: string
  readonly signal: AbortSignal
  /** An override for the simulation. */
  readonly warehouseLeaseMs?: number
}

/** What a commit changes. The rest stays as it is. */
export type PartialChange = Partial<Omit<TableChange, 'checkpoint'>>

const COMMIT_MS_MAX = 120_000

/** Its methods throw Failure, ClaimLost, and the errors of the catalog, the warehouse and the client. */
export class SharedTable {
  readonly fence: WarehouseFence
  readonly options: SharedTableOptions
  readonly #context: TableContext
  #uuid: string | undefined

  private constructor(options: SharedTableOptions, context: TableContext) {
    const { cluster, clusterId, warehouseLeaseMs = WRITER_LIMITS.warehouseLeaseMs } = options
    this.fence = new WarehouseFences(cluster, warehouseLeaseMs).of(context.warehouse, clusterId)
    this.options = options
    this.#context = context
  }

  static async open(options: SharedTableOptions): Promise<SharedTable> {
    const context = await new TableContexts(options).of({ ...options.state, generation: ICEBERG_UNCLAIMED })
    return new SharedTable(options, context)
  }

  /** Runs `use` on the current version. If that has lost a file to a deletion meanwhile, runs it on the next. */
  async withCurrent<T>(use: (table: IcebergTable) => Promise<T>): Promise<T> {
    for (let table = await this.#load(); ;) {
      try {
        await this.#checkRewritable(table)
        return await use(table)
      } catch (error) {
        if (!isMissingObject(error)) throw error
        const { snapshotId } = table
        table = await this.#load()
        if (table.snapshotId === snapshotId) throw error
      }
    }
  }

  /**
   * Commits what `changeOf` returns for the current version, and returns a version that has the commit. Returns
   * undefined if `changeOf` does, or if the added files have been declared orphans. `changeOf` may be called
   * repeatedly.
   */
  async commit(
    changeOf: (table: IcebergTable) => Promise<PartialChange | undefined>,
  ): Promise<IcebergTable | undefined> {
    const { cluster, signal } = this.options
    const { env } = cluster
    // The id shows the outcome of a commit whose response was lost.
    const id = Buffer.from(env.random.bytes(8)).toString('hex')
    const delay = { firstMs: 20, maxMs: 500, jitter: wideJitter(env.random) }
    const loop = new RetryLoop(env, { delay, timeoutMs: COMMIT_MS_MAX, timeoutFrom: 'first-failure', signal })
    do {
      const outcome = await this.withCurrent(async (table) => {
        if (table.properties[REWRITE_ID_PROPERTY] === id) return { kind: 'committed', table } as const
        const change = await changeOf(table)
        if (change === undefined) return undefined
        return table.commit({
          operation: 'replace',
          addedFiles: [],
          removedFiles: new Set(),
          rewrittenManifests: new Set(),
          expiredSnapshotIds: [],
          oldestPendingCommit: table.state.oldestPendingCommit,
          schema: table.schema,
          ...change,
          checkpoint: table.checkpoint,
          properties: { ...change.properties, [REWRITE_ID_PROPERTY]: id },
        })
      })
      // `stale` means that the added files were written for so old a commit that they may have been deleted as orphans.
      if (outcome === undefined || outcome.kind === 'stale') return undefined
      if (outcome.kind === 'committed') return outcome.table
    } while (await loop.again())
    signal.throwIfAborted()
    throw new Failure(
      `no commit has succeeded for ${COMMIT_MS_MAX / 1000} s; check the catalog, or raise chronik.iceberg.commit.ms`,
    )
  }

  async hasWriter(): Promise<boolean> {
    const { cluster, state } = this.options
    const { tables, topics, writers } = await describeIceberg(cluster, { topicId: state.topicId })
    const isWritten = ({ writerId, report }: IcebergTableState): boolean =>
      writers.includes(writerId ?? '') && report.problem?.isStopped !== true
    return topics.length > 0 && tables.some(isWritten)
  }

  /** Throws Failure if another copy of the cluster has the warehouse. */
  async keepLease(): Promise<void> {
    const lease = await this.fence.keepAlive()
    if (lease.state === 'fenced') throw new Failure(`${lease.reason} ${lease.remedy}`)
  }

  async #load(): Promise<IcebergTable> {
    const { state, clusterId, signal } = this.options
    signal.throwIfAborted()
    await this.keepLease()
    const table = await IcebergTable.load(this.#context)
    if (table === undefined) throw new Failure('the catalog does not have the table; "chronik iceberg status" says why')
    // The checkpoint, in the table's properties, names the cluster, topic and offsets from which it was written.
    const { checkpoint, uuid } = table
    if (checkpoint.clusterId !== clusterId || checkpoint.topicId !== state.topicId || uuid !== (this.#uuid ??= uuid)) {
      throw new Failure(`the catalog's table was not written from this topic ${state.topic}, or has been replaced`)
    }
    return table
  }

  /** Replacing a file would bring back the rows that another engine's delete files hide. */
  async #checkRewritable(table: IcebergTable): Promise<void> {
    // A tuning setting affects only the files' speed or size, so ignoring it does no harm.
    const unsupported = table.unsupportedSettings.filter(({ isTuning }) => !isTuning)
    if (unsupported.length > 0)
      throw new Failure(`${unsupportedSettingsText(unsupported)}. ${UNSUPPORTED_SETTINGS_REMEDY}`)
    const isForeign = (await table.manifests()).some(
      (manifest) =>
        liveFileCountOf(manifest) > 0 &&
        (manifest.content !== MANIFEST_DATA_CONTENT ||
          table.manifestStore.ownNameOf(manifest.manifest_path) === undefined),
    )
    if (!isForeign) return
    throw new Failure(
      "another engine has rewritten the table's files or deleted rows, so only an engine can change them; " +
        'to erase keys, run DELETE FROM the table WHERE _kafka_key IN (…) there',
    )
  }
}
