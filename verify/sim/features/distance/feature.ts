// Lasting distance: every round trip between two nodes takes up to 450 ms. Elections, moves and copies must work as among near nodes.

import type { Feature, FeatureHooks } from '../../world/feature.ts'
import { SteadyLoad, TOPIC } from '../sick/load.ts'
import { DISTANCE_BUGS } from './bugs.ts'
import { DISTANCE_SCENARIOS, distanceScenarioOf, withOnlyDistance } from './plan.ts'
import { DistanceScenarios } from './scenarios.ts'

export const distance: Feature = {
  name: 'distance',
  bugs: DISTANCE_BUGS,
  counters: DISTANCE_SCENARIOS,
  // Three replicas, and a node to move one to.
  wants: () => ({ nodes: 4 }),
  plan: withOnlyDistance,
  create(world): FeatureHooks {
    const load = new SteadyLoad(world)
    let producing = Promise.resolve()
    return {
      topics: [{ name: TOPIC, partitions: load.places.length }],
      start() {
        producing = world.spawn('producer', (client) => load.run(client))
      },
      disturb: () =>
        world.spawn('operator', (client) => new DistanceScenarios(client, load).run(distanceScenarioOf(world.spec))),
      check: () =>
        world.stage(
          producing.then(() => world.spawn('reader', (client) => load.check(client))),
          'the final read',
        ),
    }
  },
}
