// Runs one seed: plans the main cluster, creates the features, and takes them through the timeline together. The seed decides
// everything, so the same seed gives the same trace.

import { createTopic, type NewTopic } from '#clients/client/admin/topics.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { SnapshotSender } from '#log/replication/catch-up/snapshot-sender.ts'
import { type Client, ignoreTransientError } from '../client/client.ts'
import { loadServerBuilds } from '../cluster/builds.ts'
import { requireLatestFeatureLevel, upgradeAll } from '../faults/upgrades.ts'
import { scale } from '../features/scale/feature.ts'
import { requireQuiet } from '../invariants/quiet.ts'
import type { Bug } from '../world/bug.ts'
import type { FeatureHooks } from '../world/feature.ts'
import { formatErrorStack } from '../world/problems.ts'
import { replaceMethod } from '../world/replace.ts'
import { hasSmallBatches, shrinkBatches } from '../world/small-batches.ts'
import { World } from '../world/world.ts'
import { planSeed } from './plan-seed.ts'
import { matchesFinding, type SeedOptions, type SeedResult } from './summary.ts'

/** How much longer than planned the fault phase may last while features finish their own faults. */
const OVERTIME_MS_MAX = 80_000

export async function runSeed(options: SeedOptions): Promise<SeedResult> {
  const { seed, log, without } = options
  const bug = options.fixed === true ? undefined : options.bug
  const simulation = new Simulation(seed, log === undefined ? {} : { log })
  const { spec, plan, features, counters } = planSeed(simulation.chance.split('plan'), options)
  const world = new World({ simulation, spec, plan, without, products: await loadServerBuilds(plan) })
  const { cluster } = world
  for (const name of counters) world.count(name, 0)
  if (options.endsAt !== undefined) endAtFinding(world, options.endsAt)
  try {
    const bugChance = simulation.chance.split('bug')
    if (bug?.wrap !== undefined) cluster.wraps.push(bug.wrap(bugChance, simulation))
    if (counters.includes('installs')) world.instrument(countInstalls(world))
    if (hasSmallBatches(seed) && !features.includes(scale)) world.instrument(shrinkBatches())
    const runs = features.map((feature) => feature.create(world))
    if (options.bug?.provoke !== undefined) runs.push({ disturb: () => provoke(world, options.bug!) })
    if (bug?.plant !== undefined) world.instrument(bug.plant(bugChance))
    // Report any error from the run as a finding. Errors in planting the bug were thrown earlier and do not count.
    await play(world, runs).catch((error: unknown) => {
      world.report({ name: 'node-failed', where: 'the simulation', text: formatErrorStack(error) })
    })
  } finally {
    world.restore()
  }
  const { problems, coverage, operations, acknowledged, planned } = world
  return {
    problems,
    coverage,
    operations,
    acknowledged,
    planned,
    story: [...world.story, ...cluster.faults.struck.map((fault) => `fault: ${fault}`)],
    faults: cluster.faults.struck.length + world.featureFaults,
    starts: cluster.machines.reduce((sum, { starts }) => sum + starts, world.starts),
    traceHash: simulation.traceHash,
    virtualMs: simulation.nowMs,
  }
}

/** Makes the first matching problem the last one, and ends the run by throwing from the next event. */
function endAtFinding(world: World, finding: RegExp): void {
  let isFound = false
  const report = world.report.bind(world)
  world.report = (problem) => {
    // The checks that run while the error unwinds see an incomplete history, so their reports mean nothing.
    if (isFound) return
    report(problem)
    isFound = world.problems.includes(problem) && matchesFinding(problem, finding)
    if (!isFound) return
    world.simulation.after(0, () => {
      throw new Error('the run has reached its finding')
    })
  }
}

function provoke(world: World, bug: Bug): Promise<unknown> | void {
  world.note(`fault: the conditions of ${bug.name}`)
  world.featureFaults += 1
  return bug.provoke?.(world)
}

async function play(world: World, runs: readonly FeatureHooks[]): Promise<void> {
  const { simulation, plan, cluster } = world
  const runsToEnd = runs.some((run) => run.runsToEnd)
  const isOver = (): boolean => world.problems.length > 0 && !runsToEnd
  const inTurn = async (hook: 'heal' | 'recover' | 'check' | 'audit'): Promise<void> => {
    for (const run of runs) if (!isOver()) await run[hook]?.()
  }
  if (!(await world.stage(setUp(world, runs), 'the setup'))) return

  world.phase = 'working'
  for (const run of runs) run.start?.()
  world.scheduleFaults()
  const timeline = Promise.all([...runs.map(async (run) => run.disturb?.()), world.sleep(plan.durationMs)])
  const withinMs = plan.durationMs + OVERTIME_MS_MAX
  if (runsToEnd) await simulation.settle(timeline, { withinMs })
  else if (!(await world.stage(timeline, 'the timeline', withinMs))) return

  world.phase = 'healed'
  world.note('the faults end')
  if (world.hasCluster) cluster.faults.heal()
  if (plan.builds !== undefined) await upgradeAll(world)
  if (plan.builds !== undefined && plan.needsLatestLevel) await requireLatestFeatureLevel(world)
  await inTurn('heal')
  await inTurn('recover')

  world.phase = 'ending'
  await inTurn('check')
  cluster.downgrades.check((problem) => world.report(problem))
  if (cluster.tiers !== undefined) world.count('tiered segments', cluster.tiers.segments)
  await inTurn('audit')
  if (world.problems.length === 0 && !runs.some((run) => run.checksQuiet)) await requireQuiet(world)
}

async function setUp(world: World, runs: readonly FeatureHooks[]): Promise<void> {
  const { cluster, topics } = world
  topics.push(...runs.flatMap((run) => run.topics ?? []))
  world.groups.push(...runs.flatMap((run) => run.groups ?? []))
  for (const { name } of topics) world.claimedTopics.add(name)
  if (world.hasCluster) world.note(`builds: ${cluster.nodes.map(({ build }) => build).join(', ')}`)
  for (const node of cluster.nodes) node.watch()
  if (topics.length > 0) {
    await world.spawn('setup', async (client) => {
      await world.until(() => cluster.isServing)
      await Promise.all(topics.map((topic) => create(client, topic)))
    })
  }
  await Promise.all(runs.map(async (run) => run.setUp?.()))
}

async function create(client: Client, topic: NewTopic): Promise<void> {
  const replicationFactor = Math.min(3, client.world.plan.nodes)
  try {
    while (!(await ignoreTransientError(createTopic(client.cluster, { ...topic, replicationFactor })))) {
      await client.backOff()
    }
  } catch (error) {
    if (!(error instanceof KafkaError) || error.error !== 'TOPIC_ALREADY_EXISTS') throw error
  }
}

function countInstalls(world: World): () => void {
  return replaceMethod(SnapshotSender.prototype, 'find', (_self, original, args) => {
    world.count('installs')
    return original(...args)
  })
}
