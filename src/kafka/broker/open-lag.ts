// Assembles the parts that measure the progress of groups (`src/kafka/lag`).

import { lagBytesMaxOf, type MemoryBudget } from '#foundation/base/memory-budget.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { BacklogReader } from '#kafka/lag/backlog-reader.ts'
import { LagMonitor, type LagMonitorOptions } from '#kafka/lag/lag-monitor.ts'
import { LeaderProbes, type LeaderProbesOptions } from '#kafka/lag/leader-probes.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Services } from './services.ts'

export function openLagMonitor(
  options: Pick<LagMonitorOptions, 'env' | 'groups'> &
    Pick<LeaderProbesOptions, 'host' | 'calls'> & {
      readonly controller: Pick<MetadataView, 'image' | 'onChange'>
      readonly memory: MemoryBudget
      readonly metrics?: Metrics | undefined
    },
  { partitions, share }: Services,
  { activity, throttledClients }: Pick<LeaderProbesOptions, 'activity' | 'throttledClients'>,
): LagMonitor {
  const reader = new BacklogReader(options.env, partitions, activity)
  const probes = new LeaderProbes({ ...options, reader, activity, throttledClients })
  const monitor = new LagMonitor({ ...options, share, probes, bytesMax: lagBytesMaxOf(options.memory.bytes).groups })
  options.controller.onChange((change) => monitor.onMetadataChange(change))
  options.metrics?.read(
    'gauge',
    { name: 'chronik_lag_history_bytes', help: 'Memory of append times and group progress' },
    () => activity.bytes + monitor.bytes,
  )
  return monitor
}
