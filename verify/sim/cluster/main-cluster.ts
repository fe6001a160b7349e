// The nodes of one simulated cluster, with the checks that watch them from inside and the means to inject faults.

import type { Simulation } from '../../../src/env/sim/simulation.ts'
import { SimS3 } from '../../../src/objects/testing/sim-s3.ts'
import type { Products } from './builds.ts'
import { Departures } from '../invariants/controlled-shutdown.ts'
import { Faults, type FaultTargets } from '../faults/injector.ts'
import type { Invariants } from '../invariants/raft.ts'
import { type EnvWrap, SimNode } from './node.ts'
import type { Plan } from './plan.ts'
import type { Problem } from '../world/problems.ts'
import { TierWatch } from '../invariants/tiered-storage.ts'
import { WayBack } from '../invariants/downgrade.ts'

export interface RigOptions extends Pick<FaultTargets, 'clients' | 'crashClient'> {
  readonly simulation: Simulation
  readonly plan: Plan
  readonly products: Products
  readonly wrap: EnvWrap
  readonly invariants: Invariants
  readonly report: (problem: Problem) => void
}

export interface Rig {
  /** The nodes that are in service now. The founders start with `watch()`. */
  readonly nodes: readonly SimNode[]
  /** Also spares and retired nodes. The index is the node id minus 1. */
  readonly machines: readonly SimNode[]
  readonly faults: Faults
  readonly tiers: TierWatch | undefined
  readonly wayBack: WayBack
  /** Ids of the nodes that lead something. */
  readonly leaders: () => number[]
}

export function buildRig({ clients, crashClient, ...options }: RigOptions): Rig {
  const { simulation, plan, invariants, report } = options
  const wayBack = new WayBack(simulation, () => machines, plan.release?.level ?? Infinity)
  const store = plan.tiering && new SimS3(simulation)
  const tiers = store && new TierWatch(store, invariants, report)
  const departures = new Departures({
    nodes: plan.nodes,
    waitMs: plan.stopWaitMs,
    report,
    nowMs: () => simulation.nowMs,
  })
  const machines: readonly SimNode[] = Array.from(
    { length: plan.nodes + (plan.spares ?? 0) },
    (_, i) => new SimNode({ id: i + 1, ...options, wayBack, tiers, departures }),
  )
  const leaders = (): number[] => invariants.leaders((id, start) => machines[id - 1]?.runs(start) === true)
  const inService = (): SimNode[] => machines.filter(({ service }) => service === 'in')
  const faults = new Faults(
    {
      simulation,
      store,
      clients,
      crashClient,
      leaders,
      get nodes() {
        return inService()
      },
    },
    simulation.chance.split('faults'),
  )
  return {
    machines,
    faults,
    tiers,
    wayBack,
    leaders,
    get nodes() {
      return inService()
    },
  }
}
