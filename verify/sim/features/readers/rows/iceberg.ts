// An Iceberg writer, whose copy is the topic's current table.

import { describeIceberg } from '#clients/client/admin/iceberg.ts'
import { describeTopics } from '#clients/client/admin/topics.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { NO_SCHEMAS } from '#node/server/testing/iceberg-writers.ts'
import { IcebergTable } from '#side-processes/iceberg/table/table.ts'
import { MemoryConverter, memoryRowsOf } from '#side-processes/iceberg/testing/memory-converter.ts'
import { MemoryObjectStore } from '#side-processes/iceberg/testing/memory-table.ts'
import { IcebergWriter } from '#side-processes/iceberg/writer/iceberg-writer.ts'
import { TableContexts } from '#side-processes/iceberg/writer/table-contexts.ts'
import { isLateStart } from '#foundation/base/features/iceberg-table.ts'
import { WHOLE_TOPIC } from '../account.ts'
import { textOf, TOPIC } from '../fetch.ts'
import { ALWAYS_EXACT, atEveryLoss, type ReaderRow } from '../row.ts'

export const iceberg: ReaderRow = {
  kind: 'reader',
  name: 'Iceberg writer',
  cells: { ...ALWAYS_EXACT, trimmed: 'tells', ...atEveryLoss('stops') },
  lives: ['running', 'paused', 'stopped'],
  topicConfigs: { 'chronik.iceberg.mode': 'raw', 'chronik.iceberg.commit.ms': '1000' },
  prepare({ site, id, account }) {
    const store = new MemoryObjectStore(site.operator.env.clock)
    const openWarehouse = () => store
    const countMissed = account.missedCounter()
    const readTable = async (cluster: Cluster): Promise<void> => {
      const [topic] = await describeTopics(cluster, [TOPIC])
      const [state] = (await describeIceberg(cluster, { topicId: topic!.topicId })).tables
      const { problem, missedOffsets = 0, gaps = [] } = state?.report ?? {}
      // After a rollback of the metadata, the warehouse's lease may be another copy's, which needs an operator too.
      account.stopped(new Map(problem?.isStopped || problem?.kind === 'fenced' ? [[WHOLE_TOPIC, problem.message]] : []))
      countMissed(gaps.filter(isLateStart).reduce((sum, { to }) => sum + to, missedOffsets))
      const table = state && (await IcebergTable.load(await new TableContexts({ cluster, openWarehouse }).of(state)))
      const { files = [] } = (await table?.dataFiles()) ?? {}
      const rows = files.flatMap(({ name }) => memoryRowsOf(store.objects.get(name)!.bytes))
      account.holds(rows.map(({ partition, offset, value }) => ({ partition, offset, value: textOf(value) })))
    }
    return () => {
      const { host, env, client } = site.boot(id)
      const parts = { cluster: client, log: env.log, converter: new MemoryConverter(), registry: NO_SCHEMAS }
      const writer = new IcebergWriter({ ...parts, name: id, openWarehouse, limits: { discoveryMs: 500 } })
      const ended = site.watch(id, writer.run())
      return { host, look: () => site.retry(readTable), stop: () => (writer.stop(), ended) }
    }
  },
}
