// The typical service workload: keyed records at a steady rate. Keys spread the records over all partitions, so a batch holds only a
// few, and the cost per append dominates the cost per byte.

import { startJavaClient } from '../clients/java-client.ts'
import type { BenchMetricValues } from '../figures.ts'
import type { BenchCluster } from '../stage.ts'
import type { Workload } from './workload.ts'

const TOPIC = 'bench'
const RECORDS_PER_SECOND = [2000, 10_000]
/** JIT compilers warm up by call count, so these low rates need a longer warm-up. */
const WARMUP_FACTOR = 3
/** Disables the client JVM's optimizing compiler, whose CPU use would slow down the servers on the same machine. */
const CLIENT_JVM = ['-XX:TieredStopAtLevel=1']

export const keyedWorkloads: readonly Workload[] = [100, 1000].map((partitions) => ({
  name: `keyed-${partitions}`,
  what:
    `${partitions.toLocaleString('en')} partitions, keyed 1 KB records at 2,000 and then 10,000 records/s, ` +
    `Java's clients on their defaults; end-to-end latency`,
  nodes: 3,
  headline: 'serverCpuUsPerRecord',
  run: (stage) => runKeyed(stage, partitions),
}))

async function runKeyed(stage: BenchCluster, partitions: number): Promise<BenchMetricValues> {
  await stage.open()
  await stage.createTopic(TOPIC, partitions)
  const { warmupSeconds, seconds } = stage.options
  const numbers = [WARMUP_FACTOR * warmupSeconds, seconds, ...RECORDS_PER_SECOND]
  const client = await startJavaClient('Keyed', [stage.bootstrap, TOPIC, ...numbers], { jvmFlags: CLIENT_JVM })
  const measureRate = async () => {
    await client.lineStarting('measuring')
    const { result, costs } = await stage.measured(() => client.lineStarting('{'))
    const measured = JSON.parse(result) as Record<'p50Ms' | 'p99Ms' | 'records', number>
    return { ...measured, ...costs, cpuUs: (costs.serverCpuSeconds * 1e6) / measured.records }
  }
  const low = await measureRate()
  const high = await measureRate()
  await client.program.ended
  return {
    serverCpuUsPerRecord: low.cpuUs,
    p50Ms: low.p50Ms,
    p99Ms: low.p99Ms,
    higherRateCpuUsPerRecord: high.cpuUs,
    higherRateP50Ms: high.p50Ms,
    higherRateP99Ms: high.p99Ms,
    peakMegabytes: high.peakMegabytes,
  }
}
