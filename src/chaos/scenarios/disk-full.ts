// Fills the disk of the node that leads the most partitions.

import { everythingAcknowledged, writesContinue } from '../expectations.ts'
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
    const leader = stage.busiest()
    await stage.phase('disk full', writesContinue, async () => {
      await stage.break('fill-disk', leader)
      await stage.rest(4_000)
    })
    await stage.phase('disk space freed', writesContinue, async () => {
      await stage.mend(leader)
      await stage.waitForFullIsr()
      await stage.rest(1_000)
    })
  },
}
