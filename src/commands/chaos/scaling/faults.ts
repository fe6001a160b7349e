// Fault injection for the scaling scenarios: kills a node during partition reassignment. `stage.operator` scales the
// cluster and moves partitions with an operator's commands.

import type { ScenarioContext } from '../scenario-context.ts'

/** Kills a random node shortly after a reassignment has begun, then restarts the node. */
export async function killDuringReassignment(stage: ScenarioContext, nodes = stage.ids): Promise<void> {
  const node = stage.chance.pick(nodes)
  await stage.rest(stage.chance.between(0, 60))
  // Show the user how many partitions are being reassigned when the kill strikes.
  await stage.operator.noteMoves()
  await stage.break('kill', node)
  await stage.rest(stage.chance.between(300, 1_500))
  await stage.mend(node)
}

/** Runs `killDuringReassignment`, then waits until the reassignments have finished and all replicas are in sync. */
export async function killAndAwaitReassignment(stage: ScenarioContext): Promise<void> {
  await killDuringReassignment(stage)
  await stage.operator.finishMoves()
  await stage.waitForFullIsr()
}
