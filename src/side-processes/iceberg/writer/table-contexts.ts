// Opens the warehouse and the catalog of an Iceberg table, from its entry in the cluster's metadata. The entry also
// describes the table's claim.

import { Failure } from '#foundation/base/failure.ts'
import type { IcebergTableRecord } from '#foundation/base/features/iceberg-table.ts'
import { commitIcebergTable, describeIceberg } from '#clients/client/admin/iceberg.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { BuiltInCatalog, type MetadataPointer } from '../catalog/built-in-catalog.ts'
import { RestCatalog } from '../catalog/rest/rest-catalog.ts'
import { TableOwnership } from '../catalog/table-owner.ts'
import type { TableCheckpoint } from '../table/checkpoint.ts'
import type { TableContext } from '../table/table.ts'
import { Warehouse } from '../table/warehouse.ts'
import type { WriterOptions } from './writer-types.ts'

/** The table has been dropped, or another writer has claimed it. */
export class ClaimLost extends Error {
  override readonly name = 'ClaimLost'
}

export const offsetsOf = ({ partitions }: TableCheckpoint) =>
  Array.from(partitions, ([partition, { nextOffset }]) => ({ partition, offset: nextOffset }))

/** Throws Failure unless a command was given the catalog that has the table. */
export function requireCatalogOf(
  { topic, catalog }: IcebergTableRecord,
  catalogOptions: WriterOptions['externalCatalog'],
): void {
  if (catalog === (catalogOptions?.url ?? null)) return
  const remedy =
    catalog === null ? 'the built-in catalog: omit --catalog' : `an external catalog: give --catalog ${catalog}`
  throw new Failure(`the table of ${topic} is in ${remedy}`)
}

export class TableContexts {
  readonly #options: Pick<WriterOptions, 'cluster' | 'openWarehouse' | 'externalCatalog'>
  readonly #warehouses = new Map<string, Promise<Warehouse>>()

  constructor(options: Pick<WriterOptions, 'cluster' | 'openWarehouse' | 'externalCatalog'>) {
    this.#options = options
  }

  /** Commits through the result are made under the record's generation. Throws what `openWarehouse` throws. */
  async of(record: IcebergTableRecord): Promise<TableContext> {
    const { cluster, externalCatalog } = this.#options
    const { env } = cluster
    const { folder, topic } = record
    const warehouse = await this.#warehouseAt(record.warehouse)
    const builtIn = {
      pointer: new ControllerPointer(cluster, record),
      owner: new TableOwnership(warehouse.store, record),
    }
    const catalog =
      externalCatalog === undefined
        ? new BuiltInCatalog({ warehouse, folder, ...builtIn, random: env.random })
        : new RestCatalog({ client: externalCatalog.client, warehouse, folder, topic })
    return { catalog, warehouse, env }
  }

  #warehouseAt(address: string): Promise<Warehouse> {
    const known = this.#warehouses.get(address)
    if (known !== undefined) return known
    const opening = (async () => new Warehouse(address, await this.#options.openWarehouse(address)))()
    this.#warehouses.set(address, opening)
    opening.catch(() => this.#warehouses.delete(address))
    return opening
  }
}

/** The built-in catalog's pointer to a table's current metadata, which the controller changes by compare-and-swap. */
export class ControllerPointer implements MetadataPointer {
  readonly #cluster: Cluster
  readonly #record: IcebergTableRecord
  readonly #prefix: string

  constructor(cluster: Cluster, record: IcebergTableRecord) {
    this.#cluster = cluster
    this.#record = record
    this.#prefix = `${record.folder}/`
  }

  async read(): Promise<string | undefined> {
    const { topicId, tableId, topic } = this.#record
    const { tables } = await describeIceberg(this.#cluster, { topicId })
    const table = tables.find((table) => table.tableId === tableId)
    if (table === undefined) throw new ClaimLost(`the table of ${topic} has been dropped`)
    return table.metadata === null ? undefined : this.#prefix + table.metadata
  }

  /** Throws ClaimLost, in which case nothing was committed. */
  async swap({ replaces, metadataName, checkpoint }: Parameters<MetadataPointer['swap']>[0]) {
    const outcome = await commitIcebergTable(this.#cluster, this.#record, {
      replaces: replaces?.slice(this.#prefix.length) ?? null,
      metadata: metadataName.slice(this.#prefix.length),
      offsets: offsetsOf(checkpoint),
    })
    if (outcome === 'fenced') throw new ClaimLost(`the table of ${this.#record.topic} is no longer this writer's`)
    return outcome
  }
}
