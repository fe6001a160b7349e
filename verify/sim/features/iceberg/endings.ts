// How an Iceberg seed ends: every table catches up and is checked, and in some seeds a log then loses records that its table holds.

import { isDeepStrictEqual } from 'node:util'
import type { IcebergTableState } from '../../../../src/base/iceberg-table.ts'
import { describeIceberg } from '../../../../src/client/admin/iceberg.ts'
import { findOffsets } from '../../../../src/client/partition-offsets.ts'
import { IcebergTable } from '../../../../src/iceberg/table/table.ts'
import { TableContexts } from '../../../../src/iceberg/writer/table-contexts.ts'
import { reportedLedgerOf } from '../../../../src/iceberg/writer/table-ledger.ts'
import { dumpLog, type LogDump } from '../../../../src/server/testing/linked.ts'
import type { TableHistory } from './history.ts'
import type { Lakehouse } from './lakehouse.ts'
import { FRAGILE, ORDERS } from './plan.ts'
import type { Workload } from './workload.ts'

const SETTLE_MS = 30_000
const POLL_MS = 500

export class Ending {
  readonly #lake: Lakehouse
  readonly #workload: Workload
  readonly #history: TableHistory

  constructor(lake: Lakehouse, workload: Workload, history: TableHistory) {
    this.#lake = lake
    this.#workload = workload
    this.#history = history
  }

  async run(): Promise<void> {
    await this.#workload.stop()
    await this.#settle()
    if (this.#lake.plan.losesLog && this.#lake.world.problems.length === 0) await this.#loseLog()
  }

  /** Waits until every table has caught up, stops the writers, and checks the tables' histories. */
  async #settle(): Promise<void> {
    const lake = this.#lake
    const obstacle = await this.#until(() => this.#obstacle())
    for (const process of lake.writers) {
      await lake.stopWriter(process)
      const left = process.converter.liveFiles
      if (left > 0) lake.report('table-stuck', process.host.name, `it has left ${left} scratch files`)
    }
    const logs = new Map<string, LogDump[]>()
    for (const { name: topic, topicId, partitionCount } of (await lake.insist(() => describeIceberg(lake.client)))
      .topics) {
      const dumps: LogDump[] = []
      for (let partition = 0; partition < partitionCount; partition++) {
        dumps.push(await lake.insist(() => dumpLog(lake.client, { topic, partition }, 'read_committed')))
      }
      logs.set(topic, dumps)
      if (obstacle === undefined) await this.#checkReport((await this.#tableOf(topicId))!)
    }
    lake.world.count('offsets expired after their commit', logs.get(ORDERS)![0]!.start)
    await this.#history.check({ ledger: this.#workload.ledger, logs })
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

  /** The status must say what the table says. */
  async #checkReport(state: IcebergTableState): Promise<void> {
    const { client: cluster, warehouse } = this.#lake
    const contexts = new TableContexts({
      cluster,
      openWarehouse: () => warehouse.storeOf(cluster.env, () => undefined),
    })
    const table = (await IcebergTable.load(await contexts.of(state)))!
    const expected = { ...state.report, ...reportedLedgerOf(table.properties) }
    if (isDeepStrictEqual({ ...state.report }, expected)) return
    this.#lake.report(
      'table-differs',
      state.topic,
      `the status is ${JSON.stringify(state.report)}, not ${JSON.stringify(expected)}`,
    )
  }

  /** Destroys a partition's only replica, and reuses its offsets. The table must stop unchanged, and start again after a drop. */
  async #loseLog(): Promise<void> {
    const lake = this.#lake
    const { client, chance, cluster } = lake
    const { topicId, partitions } = (await client.refresh([FRAGILE])).topics[0]!
    const before = (await this.#tableOf(topicId))!
    const end = before.offsets.get(0)!
    if (end === 0) return
    const isWriterDown = chance.chance(0.7)
    if (!isWriterDown) lake.startWriter()
    await cluster.loseDisk(partitions[0]!.replicas[0]!)
    const committed = this.#workload.ledger.committedIn(FRAGILE, 0)
    committed.clear()
    // With more records than before, the offsets alone do not show the loss.
    await this.#workload.writeAfterLoss(FRAGILE, chance.pick([1, end, end + 2, end + 2]))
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
    await this.#settle()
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
