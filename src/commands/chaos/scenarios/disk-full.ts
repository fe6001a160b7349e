// A `chronik chaos` scenario that fills the disk of the node that leads the most partitions.

import { everythingAcknowledged } from '../expectations.ts'
import { failLeader, recoverAndRest } from '../fault-steps.ts'
import type { Scenario } from '../scenario.ts'

export const diskFullScenario: Scenario = {
  name: 'disk-full',
  what: 'Fills the disk (a small dedicated file system) of the node that leads the most partitions, then frees the space.',
  smallDisks: true,
  // Use large records, because small ones would fit into the preallocated journal and never hit the full disk.
  recordBytes: 16_000,
  roundMs: 10_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(1_500))
    await failLeader(stage, 'fill-disk', stage.busiest(), {
      during: () => stage.rest(4_000),
      recovery: recoverAndRest(stage, 1_000),
    })
  },
}
