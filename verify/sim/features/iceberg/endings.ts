// How an Iceberg seed ends: every table catches up and is checked, and in some seeds a log then loses records that its table holds.

import { isDeepStrictEqual } from 'node:util'
import type { IcebergTableState } from '#foundation/base/features/iceberg-table.ts'
import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { IcebergTable } from '#side-processes/iceberg/table/table.ts'
import { TableContexts } from '#side-processes/iceberg/writer/table-contexts.ts'
import { reportedGapsOf } from '#side-processes/iceberg/writer/table-gaps.ts'
import type { SecondaryCluster } from '../../cluster/side-cluster.ts'
import type { TableHistory, TopicTruth } from './history.ts'
import type { Lakehouse } from './lakehouse.ts'
import { FRAGILE } from './plan.ts'
import type { Workload } from './workload.ts'

export const ENDING_MS_MAX = 200_000
const SETTLE_MS = 30_000
const POLL_MS = 500

export type TruthReader = (topic: string, partitionCount: number) => Promise<TopicTruth>

export class Ending {
  readonly #lake: Lakehouse
  readonly #history: TableHistory
  readonly #readTruth: TruthReader

  constructor(lake: Lakehouse, history: TableHistory, readTruth: TruthReader) {
    this.#lake = lake
    this.#history = history
    this.#readTruth = readTruth
  }

  /** Waits until every table has caught up, stops the writers, and checks the tables' histories. */
  async settle(): Promise<void> {
    const lake = this.#lake
    // A writer may have been killed between its last commit and its report, which the table's next writer then makes.
    const obstacle = await this.#until(async () => (await this.#obstacle()) ?? this.#unreported())
    for (const process of lake.writers) {
      await lake.stopWriter(process)
      const left = process.converter.liveFiles
      if (left > 0) lake.report('table-stuck', process.host.name, `it has left ${left} scratch files`)
    }
    const truths = new Map<string, TopicTruth>()
    for (const { name: topic, topicId, partitionCount } of (await lake.insist(() => describeIceberg(lake.client)))
      .topics) {
      truths.set(topic, await this.#readTruth(topic, partitionCount))
      const difference = obstacle === undefined ? await this.#misreport((await this.#tableOf(topicId))!) : undefined
      if (difference !== undefined) lake.report('table-differs', topic, difference)
    }
    await this.#history.check(truths)
    if (obstacle !== undefined) lake.report('table-stuck', 'after the faults', obstacle)
  }

  async #obstacle(): Promise<string | undefined> {
    const { client } = this.#lake
    for (const { name: topic, topicId, partitionCount } of (await describeIceberg(client)).topics) {
      const table = await this.#tableOf(topicId)
      if (table === undefined) return `${topic} has no table`
      if (table.report.problem !== null) return `${topic}: ${table.report.problem.message}`
      const wanted = Array.from({ length: partitionCount }, (_, partition) => ({
        topic,
        partition,
        at: 'end' as const,
      }))
      for (const { partition, offset } of await findOffsets(client, wanted)) {
        const reached = table.offsets.get(partition) ?? 0
        if (reached !== offset) return `the table of ${topic} is at ${reached} of ${offset} in partition ${partition}`
      }
    }
    return undefined
  }

  async #unreported(): Promise<string | undefined> {
    for (const { name: topic, topicId } of (await describeIceberg(this.#lake.client)).topics) {
      const difference = await this.#misreport((await this.#tableOf(topicId))!)
      if (difference !== undefined) return `${topic}: ${difference}`
    }
    return undefined
  }

  /** The status must say what the table says. Returns the difference. */
  async #misreport(state: IcebergTableState): Promise<string | undefined> {
    const { client: cluster, warehouse } = this.#lake
    const contexts = new TableContexts({
      cluster,
      openWarehouse: () => warehouse.storeOf(cluster.env, () => undefined),
    })
    const table = (await IcebergTable.load(await contexts.of(state)))!
    const expected = { ...state.report, ...reportedGapsOf(table.properties) }
    if (isDeepStrictEqual({ ...state.report }, expected)) return undefined
    return `the status is ${JSON.stringify(state.report)}, not ${JSON.stringify(expected)}`
  }

  /** Destroys a partition's only replica, and reuses its offsets. The table must stop unchanged, and start again after a drop. */
  async loseLog(cluster: SecondaryCluster, workload: Workload): Promise<void> {
    const lake = this.#lake
    const { client, chance } = lake
    const { topicId, partitions } = (await client.refresh([FRAGILE])).topics[0]!
    const before = (await this.#tableOf(topicId))!
    const end = before.offsets.get(0)!
    if (end === 0) return
    const isWriterDown = chance.chance(0.7)
    if (!isWriterDown) lake.startWriter()
    await cluster.loseDisk(partitions[0]!.replicas[0]!)
    const committed = workload.history.committedIn(FRAGILE, 0)
    committed.clear()
    // With more records than before, the offsets alone do not show the loss.
    await workload.writeAfterLoss(FRAGILE, chance.pick([1, end, end + 2, end + 2]))
    if (isWriterDown) lake.startWriter()
    const running = await this.#until(async () => {
      const { problem } = (await this.#tableOf(topicId))!.report
      return problem?.isStopped === true ? undefined : `the table did not stop: ${JSON.stringify(problem)}`
    })
    const reached = (await this.#tableOf(topicId))!.offsets.get(0)
    const fault = reached === end ? running : `the table went on from offset ${end} to ${reached}`
    if (fault !== undefined) return lake.report('divergence-missed', FRAGILE, fault)
    lake.world.count('tables stopped')
    await lake.dropTable(FRAGILE)
    await this.settle()
  }

  async #tableOf(topicId: string): Promise<IcebergTableState | undefined> {
    return (await this.#lake.insist(() => describeIceberg(this.#lake.client, { topicId }))).tables[0]
  }

  /** Returns the obstacle that is left when the time is up. */
  async #until(obstacle: () => Promise<string | undefined>): Promise<string | undefined> {
    const { world } = this.#lake
    for (const endMs = world.nowMs + SETTLE_MS; ; await world.sleep(POLL_MS)) {
      const found = await this.#lake.insist(obstacle)
      if (found === undefined || world.nowMs >= endMs) return found
    }
  }
}
