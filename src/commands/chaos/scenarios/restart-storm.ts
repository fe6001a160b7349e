// Kills nodes again shortly after they restart: during startup, during an election or while they catch up.

import { writesContinue, writesMayStall } from '../expectations.ts'
import { recoverAndRest } from '../fault-steps.ts'
import type { Scenario } from '../scenario.ts'

const KILLS = 14

export const restartStormScenario: Scenario = {
  name: 'restart-storm',
  what: 'Kills nodes repeatedly at short intervals, including while they start or catch up.',
  roundMs: 14_000,
  async run(stage) {
    await stage.phase('storm', writesMayStall, async () => {
      for (let i = 0; i < KILLS; i++) {
        const node = stage.chance.pick(stage.ids)
        await stage.break('kill', node)
        await stage.rest(stage.chance.between(20, 300))
        void stage.restartInBackground(node)
        await stage.rest(stage.chance.between(50, 900))
      }
    })
    await stage.phase('recovery', writesContinue, recoverAndRest(stage, 1_500))
  },
}
