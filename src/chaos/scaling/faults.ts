// The fault of the scaling scenarios: a node dies while replicas move.

import type { ScenarioStage } from '../stage.ts'

/** Kills one of the nodes at a random step of the moves that have just begun, and restarts it. */
export async function killDuringMoves(stage: ScenarioStage, nodes = stage.ids): Promise<void> {
  const node = stage.chance.pick(nodes)
  await stage.rest(stage.chance.between(0, 60))
  await stage.operator.noteMoves()
  await stage.break('kill', node)
  await stage.rest(stage.chance.between(300, 1_500))
  await stage.mend(node)
}

/** As `killDuringMoves`; resolves when the moves have finished and all replicas are in sync. */
export async function finishDespiteKill(stage: ScenarioStage): Promise<void> {
  await killDuringMoves(stage)
  await stage.operator.finishMoves()
  await stage.waitForFullIsr()
}
