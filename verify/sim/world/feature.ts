// Runs one seed of a workload: topics, clients under faults, perhaps an upgrade, the healing, and the workload's own last checks.

import { createTopic, type NewTopic } from '../../../src/client/admin/topics.ts'
import { KafkaError } from '../../../src/client/client-error.ts'
import type { Prng } from '../../../src/env/sim/prng.ts'
import { Simulation } from '../../../src/env/sim/simulation.ts'
import { OutgoingInstalls } from '../../../src/replication/catch-up/outgoing-installs.ts'
import { loadProducts } from '../cluster/builds.ts'
import { type Problem, textOf } from './problems.ts'
import { replace } from './replace.ts'
import type { SeedOptions, SeedResult } from '../runner/summary.ts'
import { requireLatestLevel, upgradeAll } from '../faults/upgrades.ts'
import { type Client, unlessTransient } from '../client/client.ts'
import { planWorkload, servesWorkloads, type WorkloadNeeds, type WorkloadPlan } from '../cluster/aimed-plan.ts'
import { WorkloadWorld } from './world.ts'

export interface Workload {
  readonly topics: readonly NewTopic[]
  /** Starts the clients. The cluster may still be of the released build. */
  start(): void
  /** Called when the faults begin. */
  disturb?(): void
  /** After the healing: requires progress, ends the clients and checks what they saw. */
  finish(): Promise<void>
}

export interface WorkloadKind extends WorkloadNeeds {
  /** Every counter that a long run must reach, beside the common ones. */
  readonly counters: readonly string[]
  /** Instead of `planWorkload`. */
  plan?(chance: Prng): WorkloadPlan
  /** Changes the product's classes for one seed, and returns what undoes that. */
  instrument?(world: WorkloadWorld): readonly (() => void)[]
  create(world: WorkloadWorld): Workload
}

/** For each stage that must end by itself. */
export const STAGE_MS_MAX = 20_000
const COUNTERS = ['aimed faults', 'delayed requests', 'trims', 'installs', 'tiered segments']

export async function runWorkload(options: SeedOptions, kind: WorkloadKind): Promise<SeedResult> {
  const { seed, log, bug, without } = options
  const simulation = new Simulation(seed, log === undefined ? {} : { log })
  const chance = simulation.chance.split('plan')
  const whole = kind.plan?.(chance) ?? planWorkload(chance, options, kind)
  const isKept = ({ index }: { readonly index: number }): boolean => without?.has(index) !== true
  const plan = { ...whole, faults: whole.faults.filter(isKept), aimed: whole.aimed.filter(isKept) }
  const products = await loadProducts(plan.release)
  const bugChance = simulation.chance.split('bug')
  const wrap = bug?.wrap?.(bugChance, simulation) ?? ((env) => env)
  const world = new WorkloadWorld(simulation, plan, products, wrap)
  for (const name of [...kind.counters, ...COUNTERS]) world.count(name, 0)
  const undo = [countInstalls(world), ...(kind.instrument?.(world) ?? []), bug?.plant?.(bugChance)]
  try {
    await play(world, kind.create(world))
  } catch (error) {
    world.report({ name: 'node-failed', where: 'the simulation', text: textOf(error) })
  }
  for (const one of undo.toReversed()) one?.()
  const { machines, faults } = world.rig
  return {
    seed,
    problems: world.problems,
    coverage: world.coverage,
    virtualMs: simulation.nowMs,
    operations: world.requests,
    acknowledged: world.acknowledged,
    faults: faults.struck.length,
    planned: [...plan.faults, ...plan.aimed],
    story: [...world.story, ...faults.struck.map((fault) => `fault: ${fault}`)],
    starts: machines.reduce((sum, { starts }) => sum + starts, 0),
    traceHash: simulation.traceHash,
  }
}

async function play(world: WorkloadWorld, workload: Workload): Promise<void> {
  const { simulation, plan } = world
  const { nodes, faults, leaders, wayBack } = world.rig
  world.note(`builds: ${nodes.map(({ build }) => build).join(', ')}`)
  for (const node of nodes) node.watch()
  const created = world.spawn('setup', async (client) => {
    await world.until(() => nodes.every(({ isUp }) => isUp))
    await Promise.all(workload.topics.map((topic) => create(client, topic)))
  })
  if (!(await world.stage(created, STAGE_MS_MAX, stuck('the setup')))) return

  world.phase = 'working'
  workload.start()
  const upgrade = async (): Promise<void> => {
    await upgradeAll({ simulation, nodes: world.rig.nodes, leaders })
    world.count('upgraded clusters')
  }
  const staysMixed = servesWorkloads(plan.release)
  if (plan.builds !== undefined && !staysMixed) await upgrade()
  faults.schedule(plan.faults, plan.victim)
  world.arm(plan.aimed)
  workload.disturb?.()
  if (!(await world.stage(world.sleep(plan.durationMs), Infinity, stuck('the timeline')))) return

  world.phase = 'healed'
  world.note('the faults end')
  faults.heal()
  if (staysMixed) await upgrade()
  if (plan.builds !== undefined) await requireLatestLevel({ world, nodes: world.rig.nodes })
  await workload.finish()
  wayBack.check((problem) => world.report(problem))
  world.count('tiered segments', world.rig.tiers?.segments ?? 0)
}

/** Returns what ends the counting. */
function countInstalls(world: WorkloadWorld): () => void {
  return replace(OutgoingInstalls.prototype, 'find', (_self, original, args) => {
    world.count('installs')
    return original(...args)
  })
}

export function stuck(where: string): () => Problem {
  return () => ({ name: 'stuck', where, text: `not done within ${STAGE_MS_MAX} ms` })
}

async function create(client: Client, topic: NewTopic): Promise<void> {
  const replicationFactor = Math.min(3, client.world.plan.nodes)
  try {
    while (!(await unlessTransient(createTopic(client.cluster, { ...topic, replicationFactor })))) {
      await client.backOff()
    }
  } catch (error) {
    if (!(error instanceof KafkaError) || error.error !== 'TOPIC_ALREADY_EXISTS') throw error
  }
}
