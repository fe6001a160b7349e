// Fault injection for the scaling scenarios: kills a node during partition reassignment.

import type { ScenarioStage } from '../stage.ts'

/** Kills a random node shortly after a reassignment has begun, then restarts the node. */
export async function killDuringMoves(stage: ScenarioStage, nodes = stage.ids): Promise<void> {
  const node = stage.chance.pick(nodes)
  await stage.rest(stage.chance.between(0, 60))
  await stage.operator.noteMoves()
  await stage.break('kill', node)
  await stage.rest(stage.chance.between(300, 1_500))
  await stage.mend(node)
}

/** Runs `killDuringMoves`, then waits until the reassignments have finished and all replicas are in sync. */
export async function finishDespiteKill(stage: ScenarioStage): Promise<void> {
  await killDuringMoves(stage)
  await stage.operator.finishMoves()
  await stage.waitForFullIsr()
}
