// Pauses the busiest leader, which later resumes without knowing that it has lost leadership.

import { everythingAcknowledged } from '../expectations.ts'
import { failLeader, recoverAndRest } from '../fault-steps.ts'
import type { Scenario } from '../scenario.ts'

export const pauseScenario: Scenario = {
  name: 'pause',
  what: 'Pauses the node that leads the most partitions (SIGSTOP), and resumes it after other nodes have taken over.',
  roundMs: 8_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(1_000))
    await failLeader(stage, 'pause', stage.busiest(), {
      during: () => stage.rest(stage.chance.between(2_500, 4_000)),
      recovery: recoverAndRest(stage, 1_000),
    })
  },
}
