// Membership changes: an operator adds and removes nodes and moves partitions, while the invariants of voter changes are checked.

import { RaftGroup } from '#log/replication/group/group.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { Feature, FeatureHooks, FeatureTopic } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { watchReplicaDeletions } from './deletions.ts'
import { watchTombstoneRetention } from './kept-tombstones.ts'
import { replicaKillCounterName, PROBE_PARTITION } from './new-replica-dies.ts'
import { Operator } from './operator.ts'
import { REASSIGNMENT_STEP_NAMES, planMembership, type Scenario, scenarioOf, planOverridesFor } from './plan.ts'
import { QuorumInvariantChecker } from './quorum-watch.ts'
import { SCENARIO_RUNNERS } from './scenarios.ts'
import { checkMembers, describeNonConvergence } from './convergence.ts'
import { MEMBERSHIP_BUGS } from './bugs.ts'
import type { Problem } from '../../world/problems.ts'

const CHECK_MS = 100
/** How long the remaining joins and removals may take after the faults have ended. */
const CHANGES_MS_MAX = 30_000
/**
 * How long the clients keep running after the faults, by scenario. It keeps the final power cut from disturbing a write pause
 * measurement.
 */
const BUSY_MS_MAX: Partial<Record<Scenario, number>> = { 'new-replica-dies': 15_000 }

export const membership: Feature = {
  name: 'membership',
  bugs: MEMBERSHIP_BUGS,
  runsBesideRelease: true,
  moments: [...REASSIGNMENT_STEP_NAMES, ...REASSIGNMENT_STEP_NAMES, 'replica deleted', 'end', 'produce done'],
  counters: [
    'reassignments',
    'cancelled reassignments',
    'retargeted reassignments',
    'changed replication factors',
    'voter changes',
    'repeated joint epochs',
    'deleted replicas',
    'trims after a voter change',
    'joins',
    'removed live nodes',
    'removed dead nodes',
    'removed founders',
    'removed controllers',
    'cancelled removals',
    'failed mounts',
  ],
  wants: planOverridesFor,
  plan: planMembership,
  create(world) {
    const watch = new QuorumInvariantChecker(world)
    world.instrument(watchLogStarts(watch), watchTombstoneRetention(world), ...watchReplicaDeletions(world, watch))
    if (world.spec.needs.scenario === undefined) for (const name of COUNTERS_OF_ALL_SCENARIOS) world.count(name, 0)
    return new MembershipWorkload(world, scenarioOf(world.spec), watch)
  },
}

/** Coverage counters that are required only when a run includes every scenario. */
const COUNTERS_OF_ALL_SCENARIOS = [
  'single nodes grown to three',
  'failed mounts of a sole founder',
  'returns to unknown members',
  'healings after a voter change',
  'log resets below a held commit',
  'balanced clusters',
  ...REASSIGNMENT_STEP_NAMES.map(replicaKillCounterName),
]

function watchLogStarts(watch: QuorumInvariantChecker): () => void {
  return replaceMethod(RaftGroup.prototype, 'advanceLogStart', async (self, original, [offset]) => {
    const { term } = self.raft
    const isConfirmed = await original(offset)
    if (isConfirmed) watch.logStartConfirmed(self, term, offset)
    return isConfirmed
  })
}

class MembershipWorkload implements FeatureHooks {
  readonly topics: readonly FeatureTopic[]
  readonly #world: World
  readonly #scenario: Scenario
  readonly #operator: Operator
  readonly #watch: QuorumInvariantChecker
  #played: Promise<unknown> = Promise.resolve()

  constructor(world: World, scenario: Scenario, watch: QuorumInvariantChecker) {
    this.#world = world
    this.#scenario = scenario
    this.#operator = new Operator(world)
    this.#watch = watch
    this.#watch.listeners.push((step, node) => world.reach(step, node))
    world.invariants.watches.push(this.#watch)
    this.topics = scenario === 'new-replica-dies' ? [{ name: PROBE_PARTITION.topic, partitions: 1 }] : []
    world.note(`scenario: ${scenario}`)
  }

  start(): void {
    this.#checkRegularly()
  }

  disturb(): void {
    const operator = this.#operator
    this.#played = operator.awaitMetadata().then(() => SCENARIO_RUNNERS[this.#scenario](operator, this.#watch))
  }

  /**
   * Waits briefly for the scenario. It does not wait for a long one, because keeping the clients running costs most of a seed's CPU
   * time.
   */
  async heal(): Promise<void> {
    const busy = Promise.race([this.#played, this.#world.sleep(BUSY_MS_MAX[this.#scenario] ?? 0)])
    await this.#world.stage(busy, this.#operatorIsStuck, Infinity)
  }

  async check(): Promise<void> {
    const world = this.#world
    if (!(await world.stage(this.#played, this.#operatorIsStuck, CHANGES_MS_MAX))) return
    const settle = (): Promise<boolean> =>
      world.stage(
        world.until(() => describeNonConvergence(world) === undefined),
        () => this.#stuck(describeNonConvergence(world) ?? 'it settled too late'),
      )
    if (!(await settle()) || this.#scenario !== 'grow') return
    if (await world.stage(this.#operator.failFounderMount(), this.#operatorIsStuck)) await settle()
  }

  #stuck(text: string): Problem {
    return { name: 'change-stuck', where: this.#scenario, text }
  }

  readonly #operatorIsStuck = (): Problem => this.#stuck(`the operator waits for ${this.#operator.waitsFor}`)

  #checkRegularly(): void {
    const world = this.#world
    world.cluster.tiers?.check(world.cluster.isAlive)
    checkMembers(world)
    world.simulation.after(CHECK_MS, () => this.#checkRegularly())
  }
}
