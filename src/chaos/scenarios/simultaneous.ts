// Kills several nodes simultaneously: first a majority, then all of them.

import { goesOn, mayWait, nothingAcknowledged } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

export const simultaneous: Scenario = {
  name: 'simultaneous',
  what: 'Kills a majority of the nodes at once, and later all of them; restarts them each time.',
  roundMs: 11_000,
  async run(stage) {
    await stage.phase('all nodes up', goesOn, () => stage.rest(1_000))
    const many = stage.shuffled().slice(0, stage.majority)
    await stage.phase('majority killed', mayWait, () => stage.break('kill', ...many))
    await stage.phase('no majority', nothingAcknowledged, () => stage.rest(2_000))
    await stage.phase('majority restarted', goesOn, async () => {
      await stage.mend()
      await stage.whole()
      await stage.rest(1_000)
    })
    await stage.phase('all killed and restarted', goesOn, async () => {
      await stage.break('kill', ...stage.ids)
      await stage.mend()
      await stage.whole()
      await stage.rest(1_000)
    })
  },
}
