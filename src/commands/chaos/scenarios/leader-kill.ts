// Kills the node that leads the most partitions, under load.

import { everythingAcknowledged } from '../expectations.ts'
import { failLeader, recoverAndRest } from '../fault-steps.ts'
import type { Scenario } from '../scenario.ts'

export const leaderKillScenario: Scenario = {
  name: 'leader-kill',
  what: 'Kills the node that leads the most partitions while records are produced, then restarts it.',
  roundMs: 7_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(stage.chance.between(1_000, 2_000)))
    await failLeader(stage, 'kill', stage.busiest(), {
      during: () => stage.rest(stage.chance.between(2_000, 3_000)),
      recovery: recoverAndRest(stage, 1_000),
    })
  },
}
