// Runs an Iceberg table's maintenance (merges, snapshot expiry and deletion) between the writer's appends. Both commit
// under the same claim.

import type { IcebergTopic } from '#clients/client/admin/iceberg.ts'
import { TableOwnership } from '../../catalog/table-owner.ts'
import { storedBody } from '../../convert/stored-body.ts'
import type { DeletionFence } from '../../maintenance/deletion-queue.ts'
import { TableMaintenance } from '../../maintenance/table-maintenance.ts'
import type { DataFile, DataFileRef } from '../../table/data-file.ts'
import type { IcebergTable } from '../../table/table.ts'
import { uploadDataFiles } from './commit-draft.ts'
import type { TableCommitter } from './table-committer.ts'
import type { TableServices } from './table-services.ts'

export class TableUpkeep {
  readonly #services: TableServices
  readonly #committer: TableCommitter
  readonly #maintenance: TableMaintenance
  /** On the monotonic clock. */
  #ranAtMs = -Infinity

  /** `fence` checks the warehouse's lease, which keeps a clone of the cluster from deleting the original's files. */
  constructor(services: TableServices, committer: TableCommitter, fence: DeletionFence) {
    this.#services = services
    this.#committer = committer
    this.#maintenance = new TableMaintenance({
      env: { clock: services.cluster.env.clock, log: services.log.child({ topic: committer.claim.topic }) },
      limits: services.maintenanceLimits,
      fence,
      mergeFiles: (table, inputs) => this.#merge(table, inputs),
    })
  }

  /** Whether a run is due although nothing has been committed. */
  get isDue(): boolean {
    const { cluster, limits } = this.#services
    return cluster.env.clock.monotonicMs() - this.#ranAtMs >= limits.maintenanceMs
  }

  /** Why a step keeps failing, if one does. `run` goes on without such a step, and does not throw. */
  get failure(): Error | undefined {
    return this.#maintenance.failure
  }

  /** Call when the warehouse works again, so that the steps that its outage has failed are not reported any longer. */
  resume(): void {
    this.#maintenance.resume()
    this.#ranAtMs = -Infinity
  }

  /** Throws what loading and committing throw. */
  async run({ snapshotRetentionMs, retentionMs }: IcebergTopic): Promise<void> {
    const { cluster, counts } = this.#services
    const committer = this.#committer
    try {
      // Even an idle table must notice that its owner has changed a setting, or that another cluster has taken it over.
      if (this.isDue && !committer.context.catalog.isExclusive) committer.table = undefined
      else if (this.isDue) await new TableOwnership(committer.context.warehouse.store, committer.claim).check()
      const table = await committer.load()
      // A run that is not due follows a commit, which has made this check.
      if (table === undefined || (this.isDue && !(await committer.isIntact(table)))) return
      const { generation } = committer.claim
      committer.table = undefined
      const done = await this.#maintenance.run(table, { generation, snapshotRetentionMs, retentionMs })
      committer.table = done.table
      counts.mergedFiles += done.mergedFiles
      counts.deletedObjects += done.deletedObjects
    } finally {
      this.#ranAtMs = cluster.env.clock.monotonicMs()
    }
  }

  async #merge(table: IcebergTable, inputs: readonly DataFileRef[]): Promise<DataFile> {
    const { store } = table.context.warehouse
    const merged = await this.#services.converter.merge({
      schema: table.schema,
      day: inputs[0]!.day,
      recordCount: inputs.reduce((sum, { recordCount }) => sum + recordCount, 0),
      files: inputs.map(({ name, bytes }) => storedBody(store, name, bytes)),
    })
    return (await uploadDataFiles(table, store, [merged]))[0]!
  }
}
