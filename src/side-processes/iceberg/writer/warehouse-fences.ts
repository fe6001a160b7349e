// One fence for each warehouse that an Iceberg writer uses. A fence checks and renews the cluster's lease on the
// warehouse, which keeps a clone of the cluster from changing the original's tables.

import { changeWarehouseLease, describeIceberg } from '#clients/client/admin/iceberg.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ObjectFolder } from '#foundation/objects/object-folder.ts'
import { WarehouseFence } from '../maintenance/warehouse-fence.ts'
import type { Warehouse } from '../table/warehouse.ts'

export class WarehouseFences {
  readonly #cluster: Cluster
  readonly #renewMs: number
  readonly #fences = new Map<Warehouse, WarehouseFence>()

  constructor(cluster: Cluster, renewMs: number) {
    this.#cluster = cluster
    this.#renewMs = renewMs
  }

  of(warehouse: Warehouse, clusterId: string): WarehouseFence {
    const cluster = this.#cluster
    return this.#fences.getOrInsertComputed(
      warehouse,
      () =>
        new WarehouseFence({
          env: cluster.env,
          store: new ObjectFolder(warehouse.store, clusterId),
          renewMs: this.#renewMs,
          record: {
            read: async () => {
              const { warehouseLease, isCopy } = await describeIceberg(cluster)
              return { lease: warehouseLease, isCopy }
            },
            change: (change) => changeWarehouseLease(cluster, change),
          },
        }),
    )
  }

  /**
   * Renews the leases that are due. It never fails: each table also asks its fence before it is written, and reports
   * the failure.
   */
  async keepAlive(): Promise<void> {
    await Promise.allSettled(Array.from(this.#fences.values(), (fence) => fence.keepAlive()))
  }
}
