// In this `chronik chaos` scenario, a single node grows to `--nodes` nodes and then by two more, with a kill during
// each change. `stage.operator` scales the cluster and moves partitions with an operator's commands.

import { everythingAcknowledged, writesContinue } from '../expectations.ts'
import { killAndAwaitReassignment } from '../scaling/faults.ts'
import { SCALING_EXTRA_NODES_MAX, type Scenario } from '../scenario.ts'
import type { ScenarioContext } from '../scenario-context.ts'

export const growScenario: Scenario = {
  name: 'grow',
  what: 'Grows a single node into a cluster, adds two more nodes and balances, with kills while replicas move.',
  // The number of nodes with which the cluster starts.
  founders: () => 1,
  roundMs: 15_000,
  async run(stage) {
    const { operator } = stage
    const { nodes, replicas } = operator.options
    if (stage.ids.length > 1) await stage.phase('back to one node', writesContinue, () => shrinkToOne(stage))
    await stage.phase('one node', everythingAcknowledged, () => stage.rest(1_000))
    // Writes may stall in this phase, because a partition with a single replica is unavailable while its node is down.
    await stage.phase(`growing to ${nodes} nodes`, everythingAcknowledged, async () => {
      await operator.growTo(nodes)
      await operator.beginReplicationFactor(replicas)
      await killAndAwaitReassignment(stage)
    })
    await stage.phase(`growing to ${nodes + SCALING_EXTRA_NODES_MAX} nodes`, writesContinue, async () => {
      await operator.growTo(nodes + SCALING_EXTRA_NODES_MAX)
      await operator.beginBalance()
      await killAndAwaitReassignment(stage)
    })
  },
}

async function shrinkToOne(stage: ScenarioContext): Promise<void> {
  await stage.operator.beginReplicationFactor(1)
  await stage.operator.finishMoves()
  for (const node of stage.shuffled().slice(1)) await stage.operator.remove(node)
}
