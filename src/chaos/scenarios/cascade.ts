// Kills the nodes one by one until none is left, producing after each kill, and then restarts them all.

import { everythingAcknowledged, writesContinue, nothingAcknowledged } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

const SEND_MS = 1_000

export const cascadeScenario: Scenario = {
  name: 'cascade',
  what: 'Kills the nodes one by one until none is left, produces after each kill, then restarts them all.',
  stepwise: true,
  // Long enough for a failover on a busy machine. Records sent without a majority fail after this timeout.
  deliveryMs: 6_000,
  roundMs: 24_000,
  async run(stage) {
    const all = stage.ids.length
    const send = () => stage.send(SEND_MS)
    await stage.phase(`${all} of ${all} nodes up`, everythingAcknowledged, send)
    for (const [i, node] of stage.shuffled().entries()) {
      const left = all - i - 1
      await stage.break('kill', node)
      const expected = left >= stage.majority ? writesContinue : nothingAcknowledged
      await stage.phase(`${left} of ${all} nodes up`, expected, send)
    }
    await stage.mend()
    await stage.waitForFullIsr()
    await stage.phase('all nodes restarted', everythingAcknowledged, send)
  },
}
