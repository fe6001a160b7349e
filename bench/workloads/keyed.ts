// The typical service workload: keyed records at a steady rate. Keys spread the records over all partitions, so a batch holds only a
// few, and the cost per append dominates the cost per byte.

import { startKeyedClient } from '../clients/keyed.ts'
import type { BenchMetricValues } from '../figures.ts'
import type { BenchCluster } from '../stage.ts'
import type { Workload } from './workload.ts'

const TOPIC = 'bench'
/** JIT compilers warm up by call count, so these low rates need a longer warm-up. */
const WARMUP_FACTOR = 3
const SETTLE_SECONDS = 2

export const keyedWorkloads: readonly Workload[] = [100, 1000].map((partitions) => ({
  name: `keyed-${partitions}`,
  what:
    `${partitions.toLocaleString('en')} partitions, keyed 1 KB records at 2,000 and then 10,000 records/s, ` +
    `Java's clients on their defaults; end-to-end latency`,
  nodes: 3,
  isUnfairToKafka: true,
  headline: 'serverCpuUsPerRecord',
  run: (stage) => runKeyed(stage, partitions),
}))

async function runKeyed(stage: BenchCluster, partitions: number): Promise<BenchMetricValues> {
  await stage.open()
  await stage.createTopic(TOPIC, partitions)
  const { warmupSeconds, seconds } = stage.options
  const client = await startKeyedClient(stage, TOPIC)
  const low = await client.round({ recordsPerSecond: 2000, warmupSeconds: WARMUP_FACTOR * warmupSeconds, seconds })
  const high = await client.round({ recordsPerSecond: 10_000, warmupSeconds: SETTLE_SECONDS, seconds })
  await client.close()
  return {
    serverCpuUsPerRecord: low.cpuUsPerRecord,
    p50Ms: low.p50Ms,
    p99Ms: low.p99Ms,
    higherRateCpuUsPerRecord: high.cpuUsPerRecord,
    higherRateP50Ms: high.p50Ms,
    higherRateP99Ms: high.p99Ms,
    peakMegabytes: high.peakMegabytes,
  }
}
