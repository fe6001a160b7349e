// The metrics of which node and rack failures the cluster survives. Only the controller computes them, because that
// takes a pass over all partitions.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ClusterAdmin } from '../cluster-admin.ts'
import { type SurvivalVerdict, tallySurvival } from './survival-tally.ts'

/** How long a result is reused, which keeps the passes below about 1% of a core however often the node is scraped. */
const REUSE_MS_PER_PARTITION = 1

export function declareSurvivalMetrics(
  metrics: Metrics,
  admin: ClusterAdmin,
  { clock, timers }: Pick<Env, 'clock' | 'timers'>,
): void {
  let latest: SurvivalVerdict | undefined
  let reuseUntilMs = 0
  const compute = async (): Promise<typeof latest> => {
    const { nodeId, controller } = admin.view()
    if (controller.leader !== nodeId) return undefined
    if (latest !== undefined && clock.monotonicMs() < reuseUntilMs) return latest
    let count = 0
    const { verdict } = await tallySurvival(admin, timers, () => count++)
    reuseUntilMs = clock.monotonicMs() + count * REUSE_MS_PER_PARTITION
    return verdict
  }
  metrics.beforeReading(async () => void (latest = await compute()))
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_spare_nodes',
      help:
        'How many more nodes, whichever they are, can fail while every partition stays writable; only on the ' +
        'controller',
      labels: [],
    },
    () => (latest === undefined ? [] : [{ labels: [], value: latest.spareNodes }]),
  )
  metrics.readEach(
    'gauge',
    {
      name: 'chronik_survives_rack_loss',
      help:
        'Whether the metadata log and every partition would be writable without the rack: 1 or 0; only on the ' +
        'controller',
      labels: ['rack'],
    },
    () => latest?.survival.racks.map(({ rack, survives }) => ({ labels: [rack], value: Number(survives) })) ?? [],
  )
}
