// Pauses the busiest leader, which later resumes without knowing that it has lost leadership.

import { everythingAcknowledged, writesContinue } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

export const pauseScenario: Scenario = {
  name: 'pause',
  what: 'Pauses the node that leads the most partitions (SIGSTOP), and resumes it after other nodes have taken over.',
  roundMs: 8_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(1_000))
    const leader = stage.busiest()
    await stage.phase('leader paused', writesContinue, async () => {
      await stage.break('pause', leader)
      await stage.rest(stage.chance.between(2_500, 4_000))
    })
    await stage.phase('node resumed', writesContinue, async () => {
      await stage.mend(leader)
      await stage.waitForFullIsr()
      await stage.rest(1_000)
    })
  },
}
