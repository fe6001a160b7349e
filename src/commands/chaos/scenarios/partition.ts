// Cuts the busiest leader off from its peers: both ways, then outbound only, then inbound only. Clients can still reach
// the leader.
//
// `proxied` puts proxies between the nodes, so that their links can be cut. `roundMs` is the approximate duration of
// one call of `run`.

import { everythingAcknowledged } from '../expectations.ts'
import { failLeader, NETWORK_CUTS, recoverAndRest } from '../fault-steps.ts'
import type { Scenario } from '../scenario.ts'

export const leaderIsolationScenario: Scenario = {
  name: 'partition',
  what: 'Isolates the node that leads the most partitions from the other nodes: in both directions, outbound only, then inbound only.',
  proxied: true,
  roundMs: 16_000,
  async run(stage) {
    await stage.phase('all nodes up', everythingAcknowledged, () => stage.rest(1_000))
    for (const how of NETWORK_CUTS) {
      await failLeader(stage, how, stage.busiest(), {
        during: () => stage.rest(stage.chance.between(2_000, 3_000)),
        recovery: recoverAndRest(stage, 500),
      })
    }
  },
}
