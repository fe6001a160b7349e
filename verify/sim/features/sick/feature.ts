// Sick nodes: a node hangs, crawls or flaps without dying. The cluster must demote it, and serve clients while the sickness lasts.

import type { Feature, FeatureHooks } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { SICK_BUGS } from './bugs.ts'
import { ACL_CONFIGS, DENIED_TOPIC, requireDeniedTopic } from './denied-topic.ts'
import { SteadyLoad, TOPIC } from './load.ts'
import { clusterSizeOf, isSickness, SICK_SCENARIOS, sickScenarioOf, withoutOtherFaults } from './plan.ts'
import { SickScenarios } from './scenarios.ts'
import { requireService } from './service.ts'
import { TIMER_CONFIGS } from './timers.ts'
import { describeHealth, VerdictWatch } from './verdict-watch.ts'

/** How long after its healing a node may stay demoted. A node that has flapped waits longest. */
const RECOVERY_MS_MAX = 600_000
const SERVICE_MS = 30_000

export const sick: Feature = {
  name: 'sick',
  bugs: SICK_BUGS,
  counters: [...SICK_SCENARIOS, 'demotions', 'served clients', 'denied requests', 'coordinator moves', 'expiries'],
  // A sick node is judged against its peers, so a single node has no verdict to check.
  wants: (spec) => ({ nodes: Math.max(3, spec.nodes ?? clusterSizeOf(spec)) }),
  configs: () => ({ ...ACL_CONFIGS, ...TIMER_CONFIGS, 'transaction.state.log.num.partitions': '1' }),
  plan: withoutOtherFaults,
  create(world): FeatureHooks {
    const load = new SteadyLoad(world)
    const watch = new VerdictWatch(world)
    const scenarios = new SickScenarios(world, load, watch)
    const scenario = sickScenarioOf(world.spec)
    return {
      topics: [
        { name: TOPIC, partitions: load.places.length },
        { name: DENIED_TOPIC, partitions: 1 },
      ],
      async setUp() {
        await world.spawn('backlog-writer', (client) => load.writeBacklog(client))
        await requireService(world, load, SERVICE_MS)
      },
      start() {
        void watch.run()
        scenarios.clients.push(world.spawn('producer', (client) => load.run(client)))
      },
      disturb: () => scenarios.run(scenario),
      async recover() {
        const served = Promise.all([requireService(world, load, SERVICE_MS), ...scenarios.clients])
        if (!(await world.stage(served, 'the clients', 2 * SERVICE_MS))) return
        await requireRecovery(world, isSickness(scenario) ? watch.sick : [])
      },
      async check() {
        requireDeniedTopic(world)
        if (world.plan.lastCut) for (const node of world.cluster.nodes) node.powerCut()
        await world.stage(
          world.spawn('reader', (client) => load.check(client)),
          'the final read',
        )
      },
    }
  },
}

/** Waits until no status names a cause, and until the nodes in `mustLead` have got a leadership of the topic back. */
async function requireRecovery(world: World, mustLead: Iterable<number>): Promise<void> {
  const healedMs = world.nowMs
  const missing = (): string[] =>
    world.cluster.nodes.flatMap(({ id, admin }) => {
      if (admin === undefined) return `node ${id} is down`
      const leaders = admin.partitionsOf(TOPIC).map(({ leader }) => leader)
      const unhealthy = admin
        .view()
        .nodes.filter(({ health }) => health?.isDemoted !== false || health.causes.length > 0)
      const idle = [...mustLead].filter((node) => !leaders.includes(node))
      return [...unhealthy.map(describeHealth), ...idle.map((node) => `node ${node} leads no partition`)]
    })
  const recovered = world.until(() => missing().length === 0, 500)
  const late = () => ({ name: 'not-recovered', where: 'the cluster', text: missing()[0]! }) as const
  if (await world.stage(recovered, late, RECOVERY_MS_MAX)) {
    world.note(`recovered after ${Math.round(world.nowMs - healedMs)} ms`)
  }
}
