// Kills the nodes one by one until none is left, producing after each kill, and then restarts them all.

import { killOneByOne } from '../fault-steps.ts'
import type { Scenario } from '../scenario.ts'

const SEND_MS = 1_000

export const cascadeScenario: Scenario = {
  name: 'cascade',
  what: 'Kills the nodes one by one until none is left, produces after each kill, then restarts them all.',
  // The scenario sends records itself, instead of running under a continuous load.
  stepwise: true,
  // Long enough for a failover on a busy machine. Records sent without a majority fail after this timeout.
  deliveryMs: 6_000,
  roundMs: 24_000,
  run: (stage) =>
    killOneByOne(
      stage,
      () => stage.send(SEND_MS),
      () => stage.recover(),
    ),
}
