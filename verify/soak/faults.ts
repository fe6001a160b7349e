// Injects one fault after another, and lets the cluster come to rest after each.

import { appendFileSync } from 'node:fs'
import path from 'node:path'
import { sleep } from '#commands/testbed/processes/process.ts'
import { sickenProcess } from '#commands/chaos/sick/sicken-process.ts'
import { readBack } from './clients.ts'
import type { Soaked } from './data-checks.ts'
import type { Fault, FaultPlan } from './fault-plan.ts'
import { observeUntilRest } from './observer.ts'
import { describeRest, judgeRest, QUIET_MS_MAX, type Rest, seconds } from './quiet.ts'
import type { ResourceMeter } from './resources.ts'

const DOWN_MS = 20_000
/** Long enough for a demotion, and for three freezes of a flapping node. */
const SICK_MS = 40_000
/** After the last fault, the cluster is observed for at least this long. */
const LAST_WATCH_MS = QUIET_MS_MAX + 30_000

/** Resolves at the end of the fault, with the start of the node if it was killed. */
async function inject({ cluster: { nodes } }: Soaked, { node, kind }: Fault): Promise<{ starting?: Promise<number> }> {
  if (kind === 'kill') {
    await nodes.kill(node)
    await sleep(DOWN_MS)
    return { starting: nodes.start(node) }
  }
  const heal = sickenProcess(nodes, node, kind)
  await sleep(SICK_MS)
  heal()
  return {}
}

/** Reads the tiered topic from its beginning, and returns the problems. */
async function rereadTieredTopic({ workload }: Soaked): Promise<string[]> {
  const startMs = Date.now()
  const [audit] = await readBack(workload.context, [workload.tiered.history])
  return audit!.finish(startMs)
}

/** The last fault is the one after which the cluster comes to rest beyond `durationMs`. */
export async function runFaults(
  soaked: Soaked,
  plan: FaultPlan,
  meter: ResourceMeter,
  durationMs: number,
): Promise<void> {
  const { directory, cluster, report } = soaked
  const endMs = performance.now() + durationMs
  const rests: Rest[] = []
  const problems: string[] = []
  let watchedMs = 0
  const runOne = async (fault: Fault): Promise<void> => {
    meter.sample() // a kill would take the node's peak with it
    const { starting } = await inject(soaked, fault)
    const isEnough = (atMs: number): boolean => atMs >= LAST_WATCH_MS || performance.now() < endMs
    const [observations] = await Promise.all([observeUntilRest(cluster, isEnough), starting])
    appendFileSync(path.join(directory, 'observations.jsonl'), `${JSON.stringify({ ...fault, observations })}\n`)
    rests.push(judgeRest(observations))
    report.say(`fault ${rests.length}: ${[describeRest(rests.at(-1)!), ...rests.at(-1)!.problems].join('; ')}`)
    watchedMs = observations.at(-1)!.atMs
  }
  do {
    const fault = plan.next()
    report.say(`fault ${rests.length + 1}: ${fault.kind} on node ${fault.node}`)
    const [found] = await Promise.all([rereadTieredTopic(soaked), runOne(fault)])
    problems.push(...found)
  } while (performance.now() < endMs || watchedMs < LAST_WATCH_MS)
  report.check('tiered reads during faults', `${rests.length} faults`, problems)
  const last = rests.at(-1)!
  const slowest = seconds(Math.max(...rests.map(({ quietMs }) => quietMs)))
  report.check('quiet after the last fault', `${describeRest(last)}; the slowest of all took ${slowest}`, last.problems)
}
