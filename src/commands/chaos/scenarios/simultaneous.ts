// A scenario of `chronik chaos` that kills several nodes simultaneously: first a majority, then all of them.

import { writesContinue } from '../expectations.ts'
import { killMajority, recoverAndRest, takeAllDown } from '../fault-steps.ts'
import type { Scenario } from '../scenario.ts'

export const simultaneousKillScenario: Scenario = {
  name: 'simultaneous',
  what: 'Kills a majority of the nodes at once, and later all of them; restarts them each time.',
  roundMs: 11_000,
  async run(stage) {
    await stage.phase('all nodes up', writesContinue, () => stage.rest(1_000))
    await killMajority(stage, recoverAndRest(stage, 1_000))
    await takeAllDown(stage, 'kill', recoverAndRest(stage, 1_000))
  },
}
