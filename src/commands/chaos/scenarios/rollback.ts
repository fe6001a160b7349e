// Restarts a node from an older copy of its data directory, as after reverting a VM snapshot, without telling it so.
// The node has then forgotten votes and acknowledged records. The cluster must detect and report that (law R16 in
// docs/laws.md).
//
// `WITNESS_WAIT_MS` is how long a starting node waits for peers that may know of its rollback.

import { createTopic } from '#clients/client/admin/topics.ts'
import { WITNESS_WAIT_MS } from '#log/peers/history/rollback-guard.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import { nothingAcknowledged, writesContinue, writesMayStall } from '../expectations.ts'
import { NotRecovered } from '../run-errors.ts'
import type { ScenarioContext } from '../scenario-context.ts'
import type { Scenario } from '../scenario.ts'
import { fetchReadiness } from '../sick/health.ts'
import { waitForStatus, waitUntilHealthy, waitUntilResolved } from '../status-waits.ts'

/** Has one partition on each node, which the report of that node's rollback must name. */
const UNREPLICATED_TOPIC = 'unreplicated'
/** How long the load writes what the node will forget. Peers record a node's progress within about 0.2 s. */
const FORGOTTEN_MS = 2_000
/** SIGSTOP lets the system calls in progress finish, and a snapshot must show one instant. */
const QUIESCE_MS = 500
/** Enough for a node that has missed its rollback to give up on the absent peers and win elections. */
const ELECTION_CHANCE_MS = WITNESS_WAIT_MS + 3_000
const REPORT_MS_MAX = 15_000

export const rollbackScenario: Scenario = {
  name: 'rollback',
  what: 'Reverts a node to a disk snapshot, also while only lagging nodes are up; the cluster must report it and lose nothing.',
  // `run` is called once, and carries out the rounds of `--repeat` itself.
  ownRounds: true,
  roundMs: 30_000,
  refuses({ nodes, replicas, external }) {
    if (external !== undefined)
      return "rollback replaces a node's files, so it starts its own cluster: omit --bootstrap"
    return replicas === nodes ? undefined : 'rollback needs a replica on every node: omit --replicas'
  },
  async run(stage) {
    const topic = { name: UNREPLICATED_TOPIC, assignment: stage.ids.map((id) => [id]) }
    await withClusterAt(stage.env, stage.local.processes.bootstrap(), (cluster) => createTopic(cluster, topic))
    await waitUntilHealthy(stage)
    await stage.repeat(async () => {
      await rollBackBesideLaggingNodes(stage)
      await rollBackOneNode(stage)
    })
    stage.confirm('The status of every node reported each rollback, with the single-replica partition that it affected')
  },
}

/**
 * The reverted node and the lagging ones are a majority that lacks acknowledged records, so they must wait for the
 * others.
 */
async function rollBackBesideLaggingNodes(stage: ScenarioContext): Promise<void> {
  const startedMs = Date.now()
  const [node = 1, ...others] = stage.shuffled()
  const [lagging, intact] = [others.slice(0, stage.majority - 1), others.slice(stage.majority - 1)]
  await takeSnapshot(stage, node, 'pause')
  await stage.phase('minority falls behind', writesContinue, async () => {
    await stage.break('kill', ...lagging)
    await stage.rest(FORGOTTEN_MS)
  })
  await stage.totalOutage(async () => {
    await stage.phase('all down, one rolled back', writesMayStall, async () => {
      await stage.break('kill', ...intact)
      await stage.break('roll-back', node)
    })
    const downMs = nowMs()
    // These nodes may not serve clients until the intact ones return.
    const stale = [node, ...lagging]
    const starts = stale.map((id) => stage.restartInBackground(id))
    await stage.phase('only stale nodes up', STALE_NODES_WAIT, async () => {
      for (const id of stale) await waitForHttp(stage, id)
      await stage.rest(ELECTION_CHANCE_MS)
      // Waiting for a recovery would be pointless, because only an operator can join nodes that have diverged.
      if (stage.driver.deliveries.some(({ sentMs, outcome }) => sentMs > downMs && outcome === 'ok')) {
        throw new NotRecovered(`Node ${node} was rolled back, and formed a majority with lagging nodes.`)
      }
    })
    await stage.phase('intact nodes restarted', writesContinue, async () => {
      await Promise.all([stage.mend(), ...starts])
      await recoverAndCheckReport(stage, node, startedMs)
    })
  })
}

const STALE_NODES_WAIT = {
  ...nothingAcknowledged,
  text: 'The rolled-back node does not vote: nothing is acknowledged.',
}

async function rollBackOneNode(stage: ScenarioContext): Promise<void> {
  const startedMs = Date.now()
  const node = stage.busiest()
  await takeSnapshot(stage, node, 'kill')
  await stage.phase('one node rolled back', writesContinue, async () => {
    await stage.break('roll-back', node)
    await stage.mend(node)
    await recoverAndCheckReport(stage, node, startedMs)
  })
}

/**
 * A copy of a paused node makes it forget the rest of that process's lifetime. A copy of a killed node makes it forget
 * that the next process ever started.
 */
function takeSnapshot(stage: ScenarioContext, node: number, how: 'pause' | 'kill'): Promise<void> {
  return stage.phase('snapshot taken', writesContinue, async () => {
    await stage.break(how, node)
    await stage.rest(QUIESCE_MS)
    await stage.local.takeSnapshot(node)
    await stage.recover(node)
    await waitUntilHealthy(stage)
    await stage.rest(FORGOTTEN_MS)
  })
}

function waitForHttp(stage: ScenarioContext, node: number): Promise<void> {
  const address = stage.local.processes.http.get(node)!
  return waitUntilResolved(stage, async () =>
    (await fetchReadiness(address)) === undefined ? `node ${node} had not started` : undefined,
  )
}

/** A report stays in the status for a day, so only those from `sinceMs` on count. */
async function recoverAndCheckReport(stage: ScenarioContext, node: number, sinceMs: number): Promise<void> {
  await stage.waitForFullIsr()
  await waitUntilHealthy(stage)
  const expected = `${UNREPLICATED_TOPIC}-${stage.ids.indexOf(node)}`
  await waitForStatus(
    stage,
    ({ nodes }) => {
      const reported = nodes.filter(({ rollback }) => rollback !== undefined && rollback.detectedAtMs >= sinceMs)
      const wrong = reported.find(({ nodeId }) => nodeId !== node)
      if (wrong !== undefined) return `node ${wrong.nodeId} was wrongly reported as rolled back`
      const rollback = reported[0]?.rollback
      if (rollback === undefined) return `the rollback of node ${node} was not reported`
      // The shortened partitions are those that lost records for good, because they have no other replica.
      const named = rollback.shortened?.partitions.map(({ topic, partition }) => `${topic}-${partition}`) ?? []
      return named.join() === expected
        ? undefined
        : `the rollback report named [${named.join()}] instead of ${expected}`
    },
    REPORT_MS_MAX,
  )
  stage.note(`every node reports the rollback of node ${node}`)
}
