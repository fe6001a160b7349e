// Exports what the cluster survives. Only the controller computes it, because that takes a pass over all partitions.

import type { Metrics } from '../../base/metrics/registry.ts'
import type { Timers } from '../../env/env.ts'
import type { ClusterAdmin } from '../cluster-admin.ts'
import { visitPartitions } from './loss-model.ts'
import { SurvivalTally } from './survival-tally.ts'

export function declareSurvivalMetrics(metrics: Metrics, admin: ClusterAdmin, timers: Timers): void {
  let latest: ReturnType<SurvivalTally['result']> | undefined
  const compute = async (): Promise<typeof latest> => {
    const { nodeId, controller } = admin.view()
    if (controller.leader !== nodeId) return undefined
    const tally = new SurvivalTally(admin)
    await visitPartitions(admin, timers, (topic, partition) => tally.add(topic, partition))
    return tally.result()
  }
  metrics.beforeReading(async () => void (latest = await compute()))
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_spare_nodes',
      help: 'How many more nodes, whichever they are, can fail while every partition stays writable; only on the controller',
      labels: [],
    },
    () => (latest === undefined ? [] : [{ labels: [], value: latest.spareNodes }]),
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_survives_rack_loss',
      help: 'Whether the metadata log and every partition would be writable without the rack: 1 or 0; only on the controller',
      labels: ['rack'],
    },
    () => latest?.survival.racks.map(({ rack, survives }) => ({ labels: [rack], value: Number(survives) })) ?? [],
  )
}
