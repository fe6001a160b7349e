// The simulated cluster that all features of a seed share, together with its invariant checkers and its fault injector.

import assert from 'node:assert/strict'
import { Cluster } from '#clients/client/cluster.ts'
import type { Env } from '#foundation/env/env.ts'
import type { SimHost } from '#foundation/env/sim/sim-host.ts'
import { FaultInjector } from '../faults/injector.ts'
import { ShutdownInvariantChecker } from '../invariants/controlled-shutdown.ts'
import { DowngradeChecker } from '../invariants/downgrade.ts'
import { TieringInvariantChecker } from '../invariants/tiered-storage.ts'
import { watchUnknownFrames } from '../invariants/unknown-frames.ts'
import type { Problem } from '../world/problems.ts'
import type { World } from '../world/world.ts'
import { LAST_RELEASE } from '../../../harness/released/releases.ts'
import type { ServerBuilds, RunningNode } from './builds.ts'
import type { ClusterHandle } from './handle.ts'
import { type NodeEnvWrapper, NODE_PORT, SimNode } from './node.ts'

type ClientOptions = Omit<ConstructorParameters<typeof Cluster>[1], 'bootstrap'>

export class MainCluster implements ClusterHandle {
  /** All nodes, including spares and retired ones. The index is the node id minus 1. */
  readonly machines: readonly SimNode[]
  readonly faults: FaultInjector
  readonly tiers: TieringInvariantChecker | undefined
  readonly downgrades: DowngradeChecker
  /** Wrappers around each node's environment, innermost first. */
  readonly wraps: NodeEnvWrapper[] = []
  readonly #world: World

  constructor(world: World, products: ServerBuilds) {
    const { simulation, plan, invariants } = world
    const report = (problem: Problem): void => world.report(problem)
    const store = plan.tiering && world.store
    this.#world = world
    this.downgrades = new DowngradeChecker(
      simulation,
      () => this.machines,
      plan.builds === undefined ? Infinity : LAST_RELEASE.level,
    )
    this.tiers = store && new TieringInvariantChecker(store, invariants, report)
    const shutdowns = new ShutdownInvariantChecker({
      nodes: plan.nodes,
      waitMs: plan.stopWaitMs,
      report,
      nowMs: () => world.nowMs,
    })
    const wrap: NodeEnvWrapper = (env, id) =>
      watchUnknownFrames(
        this.wraps.reduce((inner, one) => one(inner, id), env),
        (text) => report({ name: 'node-failed', where: `node ${id}`, text }),
      )
    const { tiers, downgrades } = this
    const options = { simulation, plan, products, wrap, invariants, tiers, downgrades, shutdowns, report }
    const length = plan.nodes + (plan.spares ?? 0)
    this.machines = Array.from({ length }, (_, i) => new SimNode({ ...options, id: i + 1 }))
    const inService = (): readonly SimNode[] => this.nodes
    this.faults = new FaultInjector(
      {
        simulation,
        store,
        clients: () => [...world.exposed.keys()],
        crashClient: (name) => world.crash(name),
        leaders: this.leaders,
        get nodes() {
          return inService()
        },
      },
      simulation.chance.split('faults'),
    )
  }

  /** The nodes that are in service now. */
  get nodes(): readonly SimNode[] {
    return this.machines.filter(({ service }) => service === 'in')
  }

  /** The ids of the nodes in service, except a wiped node, which the cluster rejects. */
  get ids(): readonly number[] {
    return this.nodes.filter(({ wiped }) => !wiped).map(({ id }) => id)
  }

  get up(): readonly number[] {
    return this.nodes.filter(({ isUp }) => isUp).map(({ id }) => id)
  }

  get isServing(): boolean {
    return this.nodes.every(({ isUp, wiped }) => isUp || wiped)
  }

  /** Whether the node's process with this start number is still running. */
  readonly isAlive = (id: number, start: number): boolean => this.machines[id - 1]?.runs(start) === true

  /** The ids of the nodes that lead at least one Raft group. */
  readonly leaders = (): number[] => this.#world.invariants.leaders(this.isAlive)

  host(id: number): SimHost {
    return this.machines[id - 1]!.host
  }

  node(id: number): RunningNode {
    const { running } = this.machines[id - 1]!
    assert.ok(running !== undefined, `node ${id} does not run`)
    return running
  }

  client(env: Env, options: ClientOptions): Cluster {
    const bootstrap = this.machines.map(({ host }) => ({ host: host.name, port: NODE_PORT }))
    return new Cluster(env, { bootstrap, rack: this.#world.plan.clientRack, ...options })
  }

  crash(id: number, how: 'kill' | 'cut', downMs: number): void {
    const node = this.machines[id - 1]!
    if (how === 'cut') node.powerCut(downMs)
    else node.kill(downMs)
  }
}
