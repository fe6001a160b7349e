// A rolling restart, first with graceful shutdowns as in an upgrade, and then with SIGKILL.

import { everythingAcknowledged } from '../expectations.ts'
import { restartEachInTurn } from '../fault-steps.ts'
import type { Scenario } from '../scenario.ts'

export const rollingScenario: Scenario = {
  name: 'rolling',
  what: 'Performs a rolling restart, first with controlled shutdowns, then with SIGKILL.',
  roundMs: 16_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(1_000))
    await restartEachInTurn(stage, 'stop')
    await restartEachInTurn(stage, 'kill')
  },
}
