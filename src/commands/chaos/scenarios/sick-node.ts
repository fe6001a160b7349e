// Gives one node at a time a sickness. The cluster must demote the node, name the cause, and serve clients as before.
// An episode tests one sickness, from its onset to the node's recovery.

import { type Sickness, SICKNESSES } from '#foundation/env/sickness.ts'
import { everythingAcknowledged } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'
import { EPISODE_MS, runEpisode } from '../sick/episode.ts'

/** The load runs this long before the first measurement, so that cold code does not inflate the healthy p99. */
const WARM_UP_MS = 5_000

export function sickNodeScenario(sicknesses: readonly Sickness[] = SICKNESSES): Scenario {
  return {
    name: 'sick-node',
    what: 'Gives one node a hung or failing disk, a slow CPU, bad links or repeated freezes, and checks that it is demoted.',
    // The nodes reach each other through proxies, which inject the network faults.
    proxied: true,
    sickDisks: true,
    // With records of this size, the load exceeds the rate of a narrow link.
    recordBytes: 2_000,
    roundMs: sicknesses.length * EPISODE_MS,
    prepare(processes) {
      // With a small cache of recent batches, a consumer of the oldest records makes the node read its disk.
      for (const id of processes.ids) processes.configure(id, ['--set', `chronik.tail.cache.bytes=${1 << 20}`])
    },
    async run(stage) {
      await stage.phase('warming up', everythingAcknowledged, () => stage.rest(WARM_UP_MS))
      let waiting = stage.shuffled()
      for (const sickness of sicknesses) {
        // The nodes take turns, but only a leader's sickness tests anything.
        const leaders = new Set(stage.partitions.map((partition) => stage.monitor.leader(partition)))
        const node = waiting.find((id) => leaders.has(id)) ?? stage.busiest()
        waiting = [...waiting.filter((id) => id !== node), node]
        await runEpisode(stage, sickness, node)
      }
    },
  }
}
