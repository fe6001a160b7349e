// Reassigns every partition to random nodes and kills a node meanwhile. Then does so again, changing the targets
// midway. `stage.operator` scales the cluster and moves partitions with an operator's commands.

import { everythingAcknowledged, writesContinue } from '../expectations.ts'
import { killAndAwaitReassignment } from '../scaling/faults.ts'
import { SCALING_EXTRA_NODES_MAX, type Scenario } from '../scenario.ts'
import type { ScenarioContext } from '../scenario-context.ts'

export const reassignScenario: Scenario = {
  name: 'reassign',
  what: 'Moves every partition to random nodes, changes the targets of running moves, and kills nodes meanwhile.',
  // The number of nodes with which the cluster starts.
  founders: (nodes) => nodes + SCALING_EXTRA_NODES_MAX,
  roundMs: 9_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(1_000))
    await stage.phase('partitions moved', writesContinue, async () => {
      await beginRandomMoves(stage)
      await killAndAwaitReassignment(stage)
    })
    await stage.phase('targets changed', writesContinue, async () => {
      await beginRandomMoves(stage)
      await stage.rest(stage.chance.between(0, 100))
      await beginRandomMoves(stage)
      await killAndAwaitReassignment(stage)
    })
  },
}

function beginRandomMoves(stage: ScenarioContext): Promise<void> {
  const { partitions, replicas } = stage.operator.options
  const targets = Array.from({ length: partitions }, () => stage.shuffled().slice(0, replicas))
  return stage.operator.beginReassignment(targets)
}
