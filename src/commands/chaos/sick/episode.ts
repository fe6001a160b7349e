// One episode of `chronik chaos sick-node`. It measures the healthy cluster, and gives one node a sickness. It then
// checks that the node is demoted and that clients are served, heals the node, and waits for its recovery. A flapping
// node freezes repeatedly. The backlog is the oldest records of each partition.
//
// A node's `causes` are the health problems that the cluster's status names for it.

import { poll } from '#foundation/env/retry.ts'
import { DUTY_CYCLES, type Sickness } from '#foundation/env/sickness.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import { everythingAcknowledged, writesContinue } from '../expectations.ts'
import { realClockAndTimers } from '#commands/testbed/processes/process.ts'
import type { SicknessResult } from '../report-data.ts'
import { formatPreciseDuration } from '../report/words.ts'
import { NotRecovered } from '../run-errors.ts'
import type { ScenarioContext } from '../scenario-context.ts'
import { watchDemotions } from './demotion-watch.ts'
import { formatNodeCauses, fetchNodeStatuses, fetchReadiness, type NodeHealthStatus } from './health.ts'
import { CLIENT_MS_MAX, type LatencyWindow, p99LimitMs, unmetRequirements } from './requirements.ts'
import { measureLatency, timeBacklogRead, timeNewClient } from './probes.ts'

/** The time that the cluster has to react. */
const REACTION_MS = 30_000
const WINDOW_MS = 10_000
const FLAP_MS = DUTY_CYCLES.flapping.pausedMs + DUTY_CYCLES.flapping.runningMs
/** A flapping node is checked between its second and third freeze, and the latency window includes a freeze. */
const FLAPPING = { reactionMs: 2 * FLAP_MS - 5_000, windowMs: FLAP_MS }
/** A node that was demoted several times waits longer each time before it leads again. */
const RECOVERY_MS_MAX = 600_000
const POLL_MS = 500

export const EPISODE_MS = 80_000

type Observations = Omit<SicknessResult, 'sickness' | 'node' | 'demotedMs' | 'recoveredMs'>

/**
 * Gives `node` the sickness, checks the cluster, heals the node, and waits until it leads again. Records the result in
 * the report.
 */
export async function runEpisode(stage: ScenarioContext, sickness: Sickness, node: number): Promise<void> {
  const healthy = new Map([...stage.local.processes.http].filter(([id]) => id !== node))
  let demotedAtMs: number | undefined
  const onStatus = (nodes: readonly NodeHealthStatus[]): void => {
    if (nodes.find(({ nodeId }) => nodeId === node)?.health?.isDemoted === true) demotedAtMs ??= nowMs()
  }
  const onProblem = (text: string): void => stage.problem(`In the test of ${sickness} on node ${node}: ${text}`)
  await watchDemotions({ healthy, onStatus, onProblem }, async () => {
    const before = await stage.phase('healthy', everythingAcknowledged, () => measureLatency(stage, WINDOW_MS))
    if (demotedAtMs !== undefined) onProblem(`Node ${node} was demoted before it was sick`)
    const onsetMs = nowMs()
    const observed = await observeSickness(stage, sickness, node, before)
    const demotedMs = demotedAtMs === undefined ? null : Math.round(demotedAtMs - onsetMs)
    const result: SicknessResult = { sickness, node, ...observed, demotedMs, recoveredMs: null }
    for (const text of unmetRequirements(result)) stage.problem(text)
    let recoveredMs: number | null = null
    try {
      recoveredMs = await stage.phase('node healed', writesContinue, () => heal(stage, node))
    } finally {
      stage.recordSickness({ ...result, recoveredMs })
    }
  })
}

async function observeSickness(
  stage: ScenarioContext,
  sickness: Sickness,
  node: number,
  healthy: LatencyWindow,
): Promise<Observations> {
  const { reactionMs, windowMs } = sickness === 'flapping' ? FLAPPING : { reactionMs: REACTION_MS, windowMs: WINDOW_MS }
  const seen = await stage.phase(`${sickness}: onset`, writesContinue, async () => {
    await stage.break(sickness, node)
    // This consumer meets the sickness before the cluster has reacted, and must get its records once it has.
    void stage.startTask(async () => {
      if ((await timeBacklogRead(stage, node, reactionMs + CLIENT_MS_MAX)) !== null) return
      stage.problem(`With ${sickness} on node ${node}, a consumer that began at the onset never got the backlog`)
    })
    await stage.rest(reactionMs)
    const [status, readyStatus = null, newClientMs, backlogMs] = await Promise.all([
      statusOf(stage, node),
      fetchReadiness(stage.local.processes.http.get(node)!),
      timeNewClient(stage, node),
      timeBacklogRead(stage, node, CLIENT_MS_MAX),
    ])
    const { isDemoted = false, causes = [] } = status.health ?? {}
    if (isDemoted) stage.note(`node ${node} is demoted (${formatNodeCauses(status)})`)
    const { leaders } = status
    return { isDemoted, causes: causes.map(({ cause }) => cause), leaders, readyStatus, newClientMs, backlogMs }
  })
  const sick = await stage.phase(`${sickness}: measured`, writesContinue, () => measureLatency(stage, windowMs))
  const limitMs = Math.round(p99LimitMs(healthy, sick) * 10) / 10
  return { ...seen, healthyP99Ms: healthy.p99Ms, p99Ms: sick.p99Ms, limitMs }
}

/** Returns the time until the node is in sync and ready, has no causes, and leads again. Throws `NotRecovered`. */
async function heal(stage: ScenarioContext, node: number): Promise<number> {
  const healedMs = nowMs()
  await stage.recover(node)
  const limits = { delay: POLL_MS, timeoutMs: RECOVERY_MS_MAX, signal: stage.signal }
  const until = (missing: string | undefined): boolean => missing === undefined
  const missing = await poll(realClockAndTimers, { ...limits, until }, () => whatIsMissing(stage, node))
  if (missing === undefined) return Math.round(nowMs() - healedMs)
  await stage.rest(0) // throws if the run was interrupted
  throw new NotRecovered(`${formatPreciseDuration(RECOVERY_MS_MAX)} after it was healed, node ${node} ${missing}.`)
}

async function whatIsMissing(stage: ScenarioContext, node: number): Promise<string | undefined> {
  const status = await statusOf(stage, node)
  const { isDemoted = false, causes = [] } = status.health ?? {}
  if (isDemoted || causes.length > 0) return `was still not healthy (${formatNodeCauses(status)})`
  if ((await fetchReadiness(stage.local.processes.http.get(node)!)) !== 200) return 'was not ready'
  return stage.partitions.some((partition) => stage.monitor.leader(partition) === node) ? undefined : 'led no partition'
}

/** The node's status as another node reports it. */
async function statusOf(stage: ScenarioContext, node: number): Promise<NodeHealthStatus> {
  const other = stage.ids.find((id) => id !== node)!
  const nodes = await fetchNodeStatuses(stage.local.processes.http.get(other)!)
  const status = nodes?.find(({ nodeId }) => nodeId === node)
  if (status === undefined) throw new NotRecovered(`Node ${other} did not report the status of node ${node}.`)
  return status
}
