// Test support: a table in memory with its maintenance.

import assert from 'node:assert/strict'
import type { MaintenanceLimits } from '../maintenance/limits.ts'
import { type MaintenanceSettings, TableMaintenance } from '../maintenance/table-maintenance.ts'
import { TABLE_DAY_MS } from '../table/layout.ts'
import type { IcebergTable } from '../table/table.ts'
import { MemoryTable } from './memory-table.ts'

export class MaintainedTable extends MemoryTable {
  settings: MaintenanceSettings = { generation: 1, snapshotRetentionMs: TABLE_DAY_MS, retentionMs: -1 }
  holdsLease = true
  /** How far the writer's clock is ahead of the warehouse's. */
  clockLeadMs = 0
  rewrittenRows = 0
  maintenance: TableMaintenance
  readonly #limits: Partial<MaintenanceLimits>

  constructor(limits: Partial<MaintenanceLimits> = {}) {
    super()
    this.#limits = limits
    this.maintenance = this.newMaintenance()
  }

  /** The maintenance of a new process. */
  newMaintenance(): TableMaintenance {
    return new TableMaintenance({
      env: this.env,
      limits: this.#limits,
      fence: {
        mayDelete: () => Promise.resolve(this.holdsLease),
        warehouseNowMs: () => this.time.nowMs() - this.clockLeadMs,
      },
      mergeFiles: async (table, inputs) => {
        const rows = await this.rowsIn(inputs)
        this.rewrittenRows += rows.length
        return this.upload(table, rows, inputs[0]!.day)
      },
    })
  }

  /** Lets time pass, and then runs maintenance once. */
  async maintain(table: IcebergTable, afterMs = 0): Promise<IcebergTable> {
    this.time.stall(afterMs)
    return (await this.maintenance.run(table, this.settings)).table ?? assert.fail('the commit failed')
  }

  /** Runs maintenance once an hour. */
  async idle(table: IcebergTable, hours: number): Promise<IcebergTable> {
    let current = table
    for (let hour = 0; hour < hours; hour++) current = await this.maintain(current, 3_600_000)
    return current
  }

  async neededNames(table: IcebergTable): Promise<string[]> {
    const names = new Set([this.warehouse.nameOf(table.version.metadataUrl)])
    for (const snapshot of table.ancestry) {
      names.add(this.warehouse.nameOf(snapshot['manifest-list']))
      for (const manifest of await table.manifestStore.readList(snapshot)) {
        names.add(this.warehouse.nameOf(manifest.manifest_path))
      }
      for (const { name } of (await table.dataFiles(snapshot['snapshot-id'])).files) names.add(name)
    }
    return [...names].sort()
  }

  get storedNames(): string[] {
    return [...this.store.objects.keys()].sort()
  }
}
