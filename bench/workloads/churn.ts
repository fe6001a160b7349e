// W12: a thousand members of a group with the consumer protocol (KIP-848), which join, leave and restart.

import path from 'node:path'
import { goProgram } from '../../harness/install/compile.ts'
import { Program } from '../../harness/program.ts'
import { type BenchMetricValues, median } from '../figures.ts'
import type { BenchCluster } from '../stage.ts'
import type { Workload } from './workload.ts'

const MEMBERS = 1000
const TIMEOUT_MS = 900_000
/** How many member departures to measure. One sample is too noisy, because a rebalance waits for a member's next heartbeat. */
const LEAVES = 3

type Step = (command: string) => Promise<BenchMetricValues>

export const groupChurnWorkload: Workload = {
  name: 'w12',
  what: `${MEMBERS} members of a KIP-848 group, with one partition each; one leaves; then one in ten restarts per minute`,
  nodes: 1,
  headline: 'rebalanceMs',
  run: async (stage) => {
    const program = await goProgram('churn', path.join(import.meta.dirname, '../clients/churn')).build()
    await stage.open()
    await stage.createTopic('churn', MEMBERS)
    const members = new Program(program, [stage.bootstrap, 'churn', String(MEMBERS)], {
      echo: true,
      timeout: TIMEOUT_MS,
    })
    const nextLine = members.lineReader()
    const step: Step = async (command) => {
      members.write(`${command}\n`)
      return JSON.parse(await nextLine()) as BenchMetricValues
    }
    try {
      const joined = await step('join')
      const left = await leaves(stage, step)
      const restarted = await step(`restart ${stage.options.seconds}`)
      return { ...joined, ...left, ...restarted }
    } finally {
      await members.kill()
    }
  },
}

async function leaves(stage: BenchCluster, step: Step): Promise<BenchMetricValues> {
  const times: number[] = []
  const cpu: number[] = []
  for (let i = 0; i < LEAVES; i++) {
    const { result, costs } = await stage.measured(async () => {
      const left = await step('leave')
      await step('rejoin')
      return left
    })
    times.push(result.rebalanceMs ?? NaN)
    cpu.push(costs.serverCpuSeconds * 1000)
  }
  return { rebalanceMs: median(times), rebalanceCpuMs: median(cpu) }
}
