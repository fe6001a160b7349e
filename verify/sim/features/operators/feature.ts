// Runs one seed of the operator simulation: clusters, producers, a backup job and a scenario, under faults; then the last audits.

import { Simulation } from '../../../../src/env/sim/simulation.ts'
import { S3Client } from '../../../../src/objects/s3-client.ts'
import { textOf } from '../../world/problems.ts'
import { replace } from '../../world/replace.ts'
import { healStore } from '../../faults/store-faults.ts'
import type { SeedOptions, SeedResult } from '../../runner/summary.ts'
import { addTopic } from './actions.ts'
import { auditContinuously, auditEverything, auditFences } from './audit.ts'
import { BackupJob } from './backup-job.ts'
import { planOperators, type Step, TIMELINE_MS } from './plan.ts'
import { LiveProducer } from './producer.ts'
import { type Cast, SCENARIO_RUNS } from './scenarios.ts'
import { takeStep } from './steps.ts'
import { OperatorWorld } from './deployment.ts'

/** For each stage of a seed that must end by itself. */
const STAGE_MS_MAX = 80_000
/** Producers go on for so long after the scenario. */
const AFTERWARDS_MS = 1_000

export async function runOperatorSeed(options: SeedOptions): Promise<SeedResult> {
  const { seed, log, bug } = options
  const simulation = new Simulation(seed, log === undefined ? {} : { log })
  const conditions = { ...bug?.operatorNeeds, nodes: options.nodes }
  const plan = planOperators(simulation.chance.split('plan'), conditions)
  const world = new OperatorWorld(simulation, plan)
  const planned = plan.steps.filter(({ index }) => options.without?.has(index) !== true)
  const undo = [bug?.plant?.(simulation.chance.split('bug')), shrinkUploadParts(plan.uploadPartBytes)]
  try {
    await play(world, planned)
  } catch (error) {
    world.report({ name: 'node-failed', where: 'the simulation', text: textOf(error) })
  }
  for (const one of undo.toReversed()) one?.()
  return {
    seed,
    planned,
    problems: world.problems,
    story: world.story,
    operations: world.commands,
    acknowledged: world.acknowledged,
    faults: planned.length,
    starts: world.sites.reduce((sum, { starts }) => sum + starts, 0),
    traceHash: simulation.traceHash,
    virtualMs: simulation.nowMs,
  }
}

async function play(world: OperatorWorld, steps: readonly Step[]): Promise<void> {
  const { simulation, plan, store } = world
  world.note(`scenario ${plan.scenario}, ${plan.nodes} nodes, ${plan.targetNodes} in the target`)
  const rangeAs200 = plan.rangesWith200 ? 1 : 0
  store.faults.rangeAs200 = rangeAs200
  const primary = world.addSite({ name: 'primary', hostPrefix: 'primary', nodes: plan.nodes, retentionMs: -1 })
  primary.supervise()
  const created = Promise.all(plan.topics.map((topic) => addTopic(world, primary, topic)))
  if (!(await stage(world, 'the setup', created))) return

  const job = new BackupJob(world, primary)
  const producers = [1, 2].map((i) => new LiveProducer(world, `producer-${i}`, primary))
  const cast: Cast = { world, primary, job, producers }
  const jobDone = job.run()
  void auditContinuously(world)
  const scenario = Promise.all([SCENARIO_RUNS[plan.scenario](cast), ...steps.map((step) => takeStep(cast, step))])
  if (!(await stage(world, 'the timeline', world.sleep(TIMELINE_MS)))) return

  world.phase = 'healed'
  healStore(store)
  store.faults.rangeAs200 = rangeAs200
  simulation.network.heal()
  const settled = scenario.then(() => world.sleep(AFTERWARDS_MS))
  if (!(await stage(world, `the scenario ${plan.scenario}`, settled))) return

  world.phase = 'over'
  job.stop()
  const ended = Promise.all([jobDone, ...producers.map(({ done }) => done)])
  if (!(await stage(world, 'the clients', ended))) return
  if (plan.lastCut) {
    for (const site of world.liveSites) for (const id of site.cluster.ids) site.crash(id, 'cut', 0)
  }
  const audited = auditEverything(world).then(() => auditFences(world))
  await stage(world, 'the last audit', audited)
}

/** A node's part size has no config; the backup's client, which has a prefix, is given its own. Returns what undoes this. */
function shrinkUploadParts(partBytes: number): () => void {
  return replace(S3Client.prototype, 'trySend', (self, original, args) => {
    if (self.options.prefix === '') Object.assign(self.options, { partBytes })
    return original(...args)
  })
}

/** False: something was found, which ends the seed. */
async function stage(world: OperatorWorld, what: string, work: Promise<unknown>): Promise<boolean> {
  const { simulation, problems } = world
  let isOver = false
  void work.then(() => (isOver = true))
  const until = (): boolean => isOver || problems.length > 0
  await simulation.run({ untilMs: simulation.nowMs + STAGE_MS_MAX, until })
  if (!until()) world.report({ name: 'stuck', where: what, text: `last: ${world.story.at(-1)}` })
  return problems.length === 0
}
