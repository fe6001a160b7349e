// The operator's script for each scenario. Faults and other actions run concurrently (`steps.ts`).

import { addTopic } from './actions.ts'
import type { BackupJob } from './backup-job.ts'
import { DEFAULT_RETENTION_MS, planTopic, type Scenario, SCENARIO_START_MS } from './plan.ts'
import { LongLivedProducer } from './producer.ts'
import { restore } from './restore.ts'
import type { TrackedCluster } from './site.ts'
import type { OperatorClusters } from './deployment.ts'

export interface ScenarioActors {
  readonly deployment: OperatorClusters
  readonly primary: TrackedCluster
  readonly job: BackupJob
  readonly producers: LongLivedProducer[]
}

export const OPERATOR_SCENARIO_RUNNERS: Readonly<Record<Scenario, (cast: ScenarioActors) => Promise<void>>> = {
  steady: untilBackedUp,
  rebuild,
  migrate,
}

async function untilBackedUp({ deployment, job }: ScenarioActors): Promise<void> {
  await deployment.world.sleep(SCENARIO_START_MS)
  await deployment.until(() => job.reportedMs >= 0)
}

async function rebuild(cast: ScenarioActors): Promise<void> {
  const { deployment, primary, job, producers } = cast
  const chance = deployment.world.simulation.chance.split('rebuild')
  await untilBackedUp(cast)
  primary.destroy()
  deployment.world.note('the primary cluster is lost')
  await deployment.world.sleep(chance.between(200, 1_000))
  job.kill()
  const target = addTarget(deployment, 'rebuilt', primary.options.hostPrefix)
  job.site = target
  for (const survivor of producers) survivor.site = target
  if (chance.chance(0.7)) await putToUse(cast, target)
  await deployment.until(() => target.cluster.isServing)
  const runs = job.runs + chance.pick([0, 2, 3])
  await deployment.until(() => job.runs >= runs)
  job.stop()
  await restore(deployment, { source: primary, target, topics: undefined, reportedMs: job.reportedMs })
}

async function migrate(cast: ScenarioActors): Promise<void> {
  const { deployment, primary, job } = cast
  const chance = deployment.world.simulation.chance.split('migrate')
  const target = addTarget(deployment, 'second', 'second')
  await Promise.all([putToUse(cast, target), untilBackedUp(cast)])
  const topics = [chance.pick([...primary.topics.keys()])]
  await restore(deployment, { source: primary, target, topics, reportedMs: job.reportedMs })
}

function addTarget(deployment: OperatorClusters, name: string, hostPrefix: string): TrackedCluster {
  const nodes = deployment.plan.targetNodes
  const site = deployment.addSite({ name, hostPrefix, nodes, retentionMs: DEFAULT_RETENTION_MS })
  site.supervise()
  return site
}

/** Gives the cluster its own topic, and a producer that obtains its producer id there before the restore. */
async function putToUse({ deployment, producers }: ScenarioActors, site: TrackedCluster): Promise<void> {
  const topic = planTopic(deployment.world.simulation.chance.split('events'), 'events')
  await addTopic(deployment, site, { ...topic, partitions: 1 })
  producers.push(new LongLivedProducer(deployment, 'early-producer', site))
  await deployment.world.sleep(300)
}
