// W12: a thousand members of a group with the consumer protocol (KIP-848), which join, leave and restart.

import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { ended } from '../../src/chaos/processes/process.ts'
import { compiledGo } from '../clients/compiled.ts'
import { type Figures, median } from '../figures.ts'
import type { Stage } from '../stage.ts'
import type { Workload } from './workload.ts'

const MEMBERS = 1000
const TIMEOUT_MS = 900_000
/** A rebalance waits for one member's next heartbeat, so a single one says little. */
const LEAVES = 3

type Step = (command: string) => Promise<Figures>

export const churn: Workload = {
  name: 'w12',
  what: `${MEMBERS} members of a KIP-848 group, with one partition each; one leaves; then one in ten restarts per minute`,
  nodes: 1,
  headline: 'rebalanceMs',
  run: async (stage) => {
    const program = await compiledGo('churn')
    await stage.open()
    await stage.createTopic('churn', MEMBERS)
    const child = spawn(program, [stage.bootstrap, 'churn', String(MEMBERS)], {
      stdio: ['pipe', 'pipe', 'inherit'],
      timeout: TIMEOUT_MS,
    })
    const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
    const step: Step = async (command) => {
      child.stdin.write(`${command}\n`)
      const answer = await answers.next()
      if (answer.done === true) throw new Error(`the members ended during "${command}"`)
      return JSON.parse(answer.value) as Figures
    }
    try {
      const joined = await step('join')
      const left = await leaves(stage, step)
      const restarted = await step(`restart ${stage.options.seconds}`)
      return { ...joined, ...left, ...restarted }
    } finally {
      child.kill('SIGKILL')
      await ended(child)
    }
  },
}

async function leaves(stage: Stage, step: Step): Promise<Figures> {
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
