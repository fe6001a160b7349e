// A rolling restart, first with graceful shutdowns as in an upgrade, and then with SIGKILL.

import { everythingAcknowledged, writesContinue } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

const AWAY_MS = 700

export const rollingScenario: Scenario = {
  name: 'rolling',
  what: 'Performs a rolling restart, first with controlled shutdowns, then with SIGKILL.',
  roundMs: 16_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(1_000))
    for (const how of ['stop', 'kill'] as const) {
      const name = how === 'stop' ? 'each stopped in turn' : 'each killed in turn'
      await stage.phase(name, writesContinue, async () => {
        for (const node of stage.shuffled()) {
          await stage.break(how, node)
          await stage.rest(AWAY_MS)
          await stage.mend(node)
          await stage.waitForFullIsr()
        }
      })
    }
  },
}
