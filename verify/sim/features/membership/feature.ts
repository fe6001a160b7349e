// The membership simulation: nodes join and leave and partitions move, under the clients, faults and checks of the transaction simulation.

import { RaftGroup } from '../../../../src/replication/group/group.ts'
import { replace } from '../../world/replace.ts'
import type { SeedOptions, SeedResult } from '../../runner/summary.ts'
import { forbidOrphans } from '../transactions/marker-faults.ts'
import { transactionNeeds, TransactionWorkload } from '../transactions/feature.ts'
import { runWorkload, STAGE_MS_MAX, type Workload } from '../../world/feature.ts'
import type { WorkloadWorld } from '../../world/world.ts'
import { watchDeletions } from './deletions.ts'
import { watchKeptTombstones } from './kept-tombstones.ts'
import { killedAt, PROBE } from './new-replica-dies.ts'
import { Operator } from './operator.ts'
import { MOVE_STEPS, planMembership, type Scenario, scenarioOf } from './plan.ts'
import { QuorumWatch } from './quorum-watch.ts'
import { SCENARIO_PLAYS } from './scenarios.ts'
import { checkMembers, isAlive, unsettled } from './convergence.ts'

const CHECK_MS = 100
/** A scenario may have several joins and removals left when the faults end. */
const CHANGES_MS_MAX = 30_000
/** How long after the faults the clients wait for a scenario. The last power cut must not hit the one that measures a pause. */
const BUSY_MS_MAX: Partial<Record<Scenario, number>> = { 'new-replica-dies': 15_000 }

const COUNTERS = [
  ...['joins', 'single nodes grown to three', 'failed mounts', 'returns to unknown members'],
  ...['removed live nodes', 'removed dead nodes', 'removed founders', 'removed controllers'],
  ...['cancelled removals', 'reassignments', 'cancelled reassignments', 'retargeted reassignments'],
  ...['changed replication factors', 'voter changes', 'repeated joint epochs', 'deleted replicas'],
  ...['healings after a voter change', 'trims after a voter change', 'log resets below a held commit'],
  ...['balanced clusters', 'reassignments tried below the level', 'failed mounts of a sole founder'],
  ...MOVE_STEPS.map(killedAt),
]

export function runMembershipSeed(options: SeedOptions): Promise<SeedResult> {
  const needs = transactionNeeds(options)
  let watch: QuorumWatch
  return runWorkload(options, {
    ...needs,
    counters: COUNTERS,
    plan: (chance) => planMembership(chance, options, needs),
    instrument: (world) => {
      watch = new QuorumWatch(world)
      return [forbidOrphans(world), watchLogStarts(watch), watchKeptTombstones(world), ...watchDeletions(world, watch)]
    },
    create: (world) => new MembershipWorkload(world, scenarioOf(options), watch),
  })
}

function watchLogStarts(watch: QuorumWatch): () => void {
  return replace(RaftGroup.prototype, 'advanceLogStart', async (self, original, [offset]) => {
    const { term } = self.raft
    const isConfirmed = await original(offset)
    if (isConfirmed) watch.logStartConfirmed(self, term, offset)
    return isConfirmed
  })
}

class MembershipWorkload implements Workload {
  readonly topics: Workload['topics']
  readonly #world: WorkloadWorld
  readonly #scenario: Scenario
  readonly #clients: Workload
  readonly #operator: Operator
  readonly #watch: QuorumWatch
  #played: Promise<unknown> = Promise.resolve()

  constructor(world: WorkloadWorld, scenario: Scenario, watch: QuorumWatch) {
    this.#world = world
    this.#scenario = scenario
    this.#clients = new TransactionWorkload(world)
    this.#operator = new Operator(world)
    this.#watch = watch
    this.#watch.listeners.push((step, node) => world.reach(step, node))
    world.invariants.watches.push(this.#watch)
    const probes = scenario === 'new-replica-dies' ? [{ name: PROBE.topic, partitions: 1 }] : []
    this.topics = [...this.#clients.topics, ...probes]
    world.note(`scenario: ${scenario}`)
  }

  start(): void {
    this.#clients.start()
    this.#checkRegularly()
    if (this.#world.plan.builds !== undefined) void this.#operator.moveBelowLevel()
  }

  disturb(): void {
    const operator = this.#operator
    this.#played = operator.awaitLevel().then(() => SCENARIO_PLAYS[this.#scenario](operator, this.#watch))
  }

  async finish(): Promise<void> {
    const world = this.#world
    const late = (text: () => string) => () => ({ name: 'change-stuck', where: this.#scenario, text: text() }) as const
    const waitsFor = late(() => `the operator waits for ${this.#operator.waitsFor}`)
    // Clients cost most of a seed's CPU time, so they do not wait for a long scenario to end.
    const busy = Promise.race([this.#played, world.sleep(BUSY_MS_MAX[this.#scenario] ?? 0)])
    if (!(await world.stage(busy, Infinity, waitsFor))) return
    await this.#clients.finish()
    if (!(await world.stage(this.#played, CHANGES_MS_MAX, waitsFor))) return
    const settle = (): Promise<boolean> =>
      world.stage(
        world.until(() => unsettled(world) === undefined),
        STAGE_MS_MAX,
        late(() => unsettled(world) ?? 'it settled too late'),
      )
    if (!(await settle()) || this.#scenario !== 'grow') return
    if (await world.stage(this.#operator.failFounderMount(), STAGE_MS_MAX, waitsFor)) await settle()
  }

  #checkRegularly(): void {
    const world = this.#world
    world.rig.tiers?.check(isAlive(world))
    checkMembers(world)
    world.simulation.after(CHECK_MS, () => this.#checkRegularly())
  }
}
