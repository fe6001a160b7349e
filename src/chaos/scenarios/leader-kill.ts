// Kills the node that leads the most partitions, under load.

import { everythingAcknowledged, writesContinue } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

export const leaderKillScenario: Scenario = {
  name: 'leader-kill',
  what: 'Kills the node that leads the most partitions while records are produced, then restarts it.',
  roundMs: 7_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(stage.chance.between(1_000, 2_000)))
    const leader = stage.busiest()
    await stage.phase('leader killed', writesContinue, async () => {
      await stage.break('kill', leader)
      await stage.rest(stage.chance.between(2_000, 3_000))
    })
    await stage.phase('node restarted', writesContinue, async () => {
      await stage.mend(leader)
      await stage.waitForFullIsr()
      await stage.rest(1_000)
    })
  },
}
