// The course of each scenario, as the operator lives it. Faults and the other actions strike at the same time (`steps.ts`).

import { addTopic } from './actions.ts'
import type { BackupJob } from './backup-job.ts'
import { planTopic, type Scenario, SCENARIO_AT_MS } from './plan.ts'
import { LiveProducer } from './producer.ts'
import { restore } from './restore.ts'
import type { Site } from './site.ts'
import type { OperatorWorld } from './deployment.ts'

export interface Cast {
  readonly world: OperatorWorld
  readonly primary: Site
  readonly job: BackupJob
  readonly producers: LiveProducer[]
}

/** Kafka's default, which a new cluster has unless its operator remembers the old config files. */
const DEFAULT_RETENTION_MS = 7 * 24 * 3_600_000

export const SCENARIO_RUNS: Readonly<Record<Scenario, (cast: Cast) => Promise<void>>> = {
  steady: untilBackedUp,
  rebuild,
  migrate,
}

async function untilBackedUp({ world, job }: Cast): Promise<void> {
  await world.sleep(SCENARIO_AT_MS)
  await world.until(() => job.reportedMs >= 0)
}

async function rebuild(cast: Cast): Promise<void> {
  const { world, primary, job, producers } = cast
  const chance = world.simulation.chance.split('rebuild')
  await untilBackedUp(cast)
  primary.destroy()
  world.note('the primary cluster is lost')
  await world.sleep(chance.between(200, 1_000))
  job.kill()
  const target = addTarget(world, 'rebuilt', primary.options.hostPrefix)
  job.site = target
  for (const survivor of producers) survivor.site = target
  if (chance.chance(0.7)) await putToUse(cast, target)
  await world.until(() => target.isServing)
  const runs = job.runs + chance.pick([0, 2, 3])
  await world.until(() => job.runs >= runs)
  job.stop()
  await restore(world, { source: primary, target, topics: undefined, reportedMs: job.reportedMs })
}

async function migrate(cast: Cast): Promise<void> {
  const { world, primary, job } = cast
  const chance = world.simulation.chance.split('migrate')
  const target = addTarget(world, 'second', 'second')
  await Promise.all([putToUse(cast, target), untilBackedUp(cast)])
  const topics = [chance.pick([...primary.topics.keys()])]
  await restore(world, { source: primary, target, topics, reportedMs: job.reportedMs })
}

function addTarget(world: OperatorWorld, name: string, hostPrefix: string): Site {
  const nodes = world.plan.targetNodes
  const site = world.addSite({ name, hostPrefix, nodes, retentionMs: DEFAULT_RETENTION_MS })
  site.supervise()
  return site
}

/** The cluster gets a topic of its own, and a producer that takes its producer id from it before the restore. */
async function putToUse({ world, producers }: Cast, site: Site): Promise<void> {
  const topic = planTopic(world.simulation.chance.split('events'), 'events')
  await addTopic(world, site, { ...topic, partitions: 1 })
  producers.push(new LiveProducer(world, 'early-producer', site))
  await world.sleep(300)
}
