// Kills several nodes simultaneously: first a majority, then all of them.

import { writesContinue, writesMayStall, nothingAcknowledged } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

export const simultaneousKillScenario: Scenario = {
  name: 'simultaneous',
  what: 'Kills a majority of the nodes at once, and later all of them; restarts them each time.',
  roundMs: 11_000,
  async run(stage) {
    await stage.phase('all nodes up', writesContinue, () => stage.rest(1_000))
    const many = stage.shuffled().slice(0, stage.majority)
    await stage.phase('majority killed', writesMayStall, () => stage.break('kill', ...many))
    await stage.phase('no majority', nothingAcknowledged, () => stage.rest(2_000))
    await stage.phase('majority restarted', writesContinue, async () => {
      await stage.mend()
      await stage.waitForFullIsr()
      await stage.rest(1_000)
    })
    await stage.phase('all killed and restarted', writesContinue, async () => {
      await stage.break('kill', ...stage.ids)
      await stage.mend()
      await stage.waitForFullIsr()
      await stage.rest(1_000)
    })
  },
}
