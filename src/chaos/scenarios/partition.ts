// Cuts the busiest leader off from its peers: both ways, then outbound only, then inbound only. Clients can still reach the leader.

import { everythingAcknowledged, writesContinue } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

const cuts = { 'cut-off': 'leader isolated', mute: 'outbound blocked', deafen: 'inbound blocked' } as const

export const leaderIsolationScenario: Scenario = {
  name: 'partition',
  what: 'Isolates the node that leads the most partitions from the other nodes: in both directions, outbound only, then inbound only.',
  proxied: true,
  roundMs: 16_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(1_000))
    for (const how of ['cut-off', 'mute', 'deafen'] as const) {
      const leader = stage.busiest()
      await stage.phase(cuts[how], writesContinue, async () => {
        await stage.break(how, leader)
        await stage.rest(stage.chance.between(2_000, 3_000))
      })
      await stage.phase('network restored', writesContinue, async () => {
        await stage.mend(leader)
        await stage.waitForFullIsr()
        await stage.rest(500)
      })
    }
  },
}
