// Tens of thousands of partitions on nodes with a finite CPU. The cluster is filled, loses one node, loses all, restarts node by
// node, and stalls. No running node may be declared down, every partition must accept a write after each step, and the cluster must go
// quiet.

import type { CpuProfile } from '#foundation/env/sim/cpu-profile.ts'
import { requireQuiet } from '../../invariants/quiet.ts'
import type { Feature } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { SCALE_BUGS } from './bugs.ts'
import { limitCpus } from './costs.ts'
import { DownWatch } from './down-watch.ts'
import { scaleLimits } from './limits.ts'
import { MODELLED_PARTITIONS, partitionsOf, weightOf, withDefaults } from './plan.ts'
import { BulkWriter } from './writer.ts'

/** The time limit of each step, with its writes. */
const STEP_MS_MAX = 400_000
/** The time for moving leaderships back and for writebacks, after the last step. */
const SETTLING_MS = 90_000
/** Longer than a node with this many replicas may be silent while its peers run smoothly. */
const STALL_MS = 5_000
/** A step is given up after this many wrong declarations, because simulating a storm is slow. */
const STORM_DOWNS = 40
/** The part of each second that the CPU of a quiet node may be busy. */
const QUIET_CPU_SHARE_MAX = 0.1

export const scale: Feature = {
  name: 'scale',
  bugs: SCALE_BUGS,
  wants: (spec) => ({ nodes: Math.max(3, spec.nodes ?? 3) }),
  plan: withDefaults,
  create(world) {
    world.instrument(scaleLimits(weightOf(world.spec)))
    const scenario = new ScaleScenario(world)
    return { runsToEnd: true, checksQuiet: true, check: () => scenario.run() }
  },
}

class ScaleScenario {
  readonly #world: World
  readonly #cpus: ReadonlyMap<number, CpuProfile>
  readonly #downs: DownWatch
  readonly #writer: BulkWriter

  constructor(world: World) {
    this.#world = world
    this.#cpus = limitCpus(world)
    this.#downs = new DownWatch(world)
    this.#writer = new BulkWriter(world)
  }

  async run(): Promise<void> {
    const world = this.#world
    const { nodes } = world.cluster
    const chance = world.simulation.chance.split('scale')
    const victim = chance.pick(nodes)
    const steps: Record<string, () => Promise<unknown> | void> = {
      create: () => this.#untilServing().then(() => this.#writer.createTopics()),
      'kill one': () => victim.kill(Infinity),
      'restart it': () => {
        if (this.#downs.right === 0) throw new Error('no node has logged that the killed one is down')
        victim.boot()
        return this.#untilServing()
      },
      'kill all': () => {
        for (const node of nodes) node.kill(chance.between(100, 3_000))
        return this.#untilServing()
      },
      'rolling restart': async () => {
        for (const node of nodes) await node.stop().then(() => this.#untilServing())
      },
      'stall all, then each': async () => {
        for (const stalled of [nodes, ...nodes.map((node) => [node])]) {
          for (const { host } of stalled) host.pause()
          await world.sleep(STALL_MS)
          for (const { host } of stalled) host.resume()
          await world.sleep(1_000)
        }
      },
    }
    world.note(`${partitionsOf(world.spec)} partitions stand for ${MODELLED_PARTITIONS}`)
    for (const [name, begin] of Object.entries(steps)) {
      if (!(await this.#step(name, begin))) return
      // Sometimes the next step meets a cluster that is still catching up, and sometimes one that is writing back.
      await world.simulation.run({ untilMs: world.nowMs + chance.pick([0, 2_000, 12_000]) })
      this.#endStep(name)
    }
    await this.#requireQuiet()
  }

  #untilServing(): Promise<void> {
    return this.#world.until(() => this.#world.cluster.isServing, 100)
  }

  /** Takes the step and writes to every partition. Returns false if that ends in a storm, or not in time. */
  async #step(name: string, begin: () => Promise<unknown> | void): Promise<boolean> {
    const world = this.#world
    const beganMs = world.nowMs
    let isOver = false
    const done = Promise.resolve(begin())
      .then(() => this.#writer.writeAll())
      .finally(() => (isOver = true))
    world.featureFaults += 1
    const until = (): boolean => isOver || this.#downs.wrong.length >= STORM_DOWNS
    await world.simulation.run({ untilMs: beganMs + STEP_MS_MAX, until })
    const tookMs = Math.round(world.nowMs - beganMs)
    if (isOver) {
      await done
      world.note(`${name}: every partition is written after ${tookMs} ms`)
      return true
    }
    this.#endStep(name)
    const state = `${world.cluster.up.length} nodes serve, and ${this.#writer.unwritten.size} partitions await the write`
    world.report({ name: 'no-progress', where: name, text: `after ${tookMs} ms, ${state}` })
    return false
  }

  /** Reports the running nodes that were declared down since the previous step, and notes where the CPU time went. */
  #endStep(name: string): void {
    const wrong = this.#downs.wrong.splice(0)
    const [longest] = [...this.#cpus.values()].map(({ longestTurn }) => longestTurn).toSorted((a, b) => b.ms - a.ms)
    if (wrong.length > 0) {
      const text = `${wrong.length} times; first, ${wrong[0]}; the longest turn took ${String(longest)}`
      this.#world.report({ name: 'wrongly-down', where: name, text })
    }
    for (const [id, cpu] of this.#cpus) {
      this.#world.note(`  node ${id}: CPU ${String(cpu.total)}; longest turn ${String(cpu.longestTurn)}`)
      cpu.reset()
    }
  }

  async #requireQuiet(): Promise<void> {
    const world = this.#world
    const sampledMs = new Map<number, number>()
    const busyCpus = (sampleMs: number): string[] =>
      [...this.#cpus].flatMap(([id, { total }]) => {
        const share = (total.ms - (sampledMs.get(id) ?? 0)) / sampleMs
        sampledMs.set(id, total.ms)
        return share > QUIET_CPU_SHARE_MAX ? `node ${id} used ${Math.round(100 * share)}% of its CPU` : []
      })
    await requireQuiet(world, { settlingMs: SETTLING_MS, otherActivity: busyCpus })
    this.#endStep('going quiet')
  }
}
