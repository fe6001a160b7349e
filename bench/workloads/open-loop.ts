// W3: end-to-end latency at a steady rate, set to a percentage of the slowest system's maximum throughput. A system may still fall
// behind, because batches are smaller at a steady rate.

import { type LoadDriverOptions, type LoadDriverResult, runLoadDriver } from '../clients/driver.ts'
import type { BenchMetricValues } from '../figures.ts'
import type { BenchCluster } from '../stage.ts'
import { type NodeCount, workloadName, type Workload } from './workload.ts'

const PARTITIONS = 100
const RECORD_BYTES = 1000
const CLIENTS = 4
const SHARES = [30, 70]
const PATIENCE_SECONDS = 10

export function openLoopWorkloads(nodes: NodeCount): Workload[] {
  const what = `${PARTITIONS} partitions, 1 KB records, ${CLIENTS} producers, ${CLIENTS} consumers`
  const most = workloadName(nodes, 'w3-most')
  return [
    {
      name: most,
      what: `${what}, unthrottled`,
      nodes,
      headline: 'recordsPerSecond',
      run: async (stage) => {
        const { driven, costs } = await runOpenLoop(stage, {})
        const { recordsPerSecond, readPerSecond } = driven
        return { recordsPerSecond: Math.min(recordsPerSecond, readPerSecond), ...costs }
      },
    },
    ...SHARES.map((share): Workload => ({
      name: workloadName(nodes, `w3-${share}`),
      what: `${what}, at ${share}% of the slowest system's rate in ${most}; end-to-end latency from the scheduled send time`,
      nodes,
      headline: 'p99Ms',
      run: async (stage) => {
        const rate = Math.floor((stage.options.slowest(most, 'recordsPerSecond') * share) / 100)
        const { driven, costs } = await runOpenLoop(stage, { rate, patience: PATIENCE_SECONDS })
        const { p50Ms, p99Ms, p999Ms } = driven.endToEnd
        const { recordsPerSecond, givenUp } = driven
        return { p50Ms, p99Ms, p999Ms, recordsPerSecond, givenUp, ...costs }
      },
    })),
  ]
}

async function runOpenLoop(
  stage: BenchCluster,
  pace: Pick<LoadDriverOptions, 'rate' | 'patience'>,
): Promise<{ readonly driven: LoadDriverResult; readonly costs: BenchMetricValues }> {
  const { warmupSeconds, seconds } = stage.options
  await stage.open()
  await stage.createTopic('bench', PARTITIONS)
  const { result: driven, costs } = await stage.measured(() =>
    runLoadDriver({
      bootstrap: stage.bootstrap,
      topic: 'bench',
      partitions: PARTITIONS,
      producers: CLIENTS,
      consumers: CLIENTS,
      recordBytes: RECORD_BYTES,
      warmupSeconds,
      seconds,
      ...pace,
      settings: ['producer.acks=all', 'producer.linger.ms=5'],
    }),
  )
  return { driven, costs: { ...costs, ...stage.perRecord(costs, driven.acknowledged) } }
}
