// Runs one seed of the link simulation: a link follows a busy source while it and the nodes of both clusters fail, and then an ending.

import { Simulation } from '../../../../src/env/sim/simulation.ts'
import { describeLinks } from '../../../../src/link/link-state.ts'
import { textOf } from '../../world/problems.ts'
import type { SeedOptions, SeedResult } from '../../runner/summary.ts'
import { ENDING_RUNS } from './endings.ts'
import { type LinkFault, planLink } from './plan.ts'
import { Workload } from './workload.ts'
import { LinkWorld } from './pair.ts'

const SEED_MS_MAX = 240_000

export async function runLinkSeed({ seed, log, bug, nodes, without }: SeedOptions): Promise<SeedResult> {
  const simulation = new Simulation(seed, log === undefined ? {} : { log })
  const plan = planLink(simulation.chance.split('plan'), nodes, bug?.linkNeeds)
  const world = new LinkWorld(simulation, plan)
  const planned = plan.faults.filter(({ index }) => without?.has(index) !== true)
  const undo = bug?.plant?.(simulation.chance.split('bug'))
  let isOver = false
  play(world, planned).then(
    () => (isOver = true),
    (error: unknown) => world.report('client-failed', 'the scenario', textOf(error)),
  )
  const until = (): boolean => isOver || world.problems.length > 0
  try {
    await simulation.run({ untilMs: SEED_MS_MAX, until })
    if (!until()) world.report('stuck', plan.ending, `last: ${world.story.at(-1)}`)
  } catch (error) {
    world.report('node-failed', 'the simulation', textOf(error))
  }
  undo?.()
  const { problems, story, coverage, starts, acknowledged, processes: operations } = world
  return {
    seed,
    planned,
    problems,
    story,
    coverage,
    starts,
    acknowledged,
    operations,
    faults: planned.length,
    traceHash: simulation.traceHash,
    virtualMs: simulation.nowMs,
  }
}

async function play(world: LinkWorld, faults: readonly LinkFault[]): Promise<void> {
  const { plan } = world
  world.note(JSON.stringify({ ...plan, faults: faults.length }))
  world.supervise()
  await world.untilServing()
  const workload = new Workload(world)
  await workload.start()
  world.restartLink(world.chance.below(3_000))
  await Promise.all(faults.map((fault) => world.inject(fault)))
  await world.untilServing()
  world.note(`the ending begins: ${plan.ending}`)
  await ENDING_RUNS[plan.ending](world, workload)
  for (const { partitions } of await describeLinks(world.to)) {
    for (const { missed } of partitions.values()) world.coverage['offsets missed'] += missed
  }
}
