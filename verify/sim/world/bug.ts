// A planted bug: a defect that is put into the product for one seed, to show that the simulation finds it.

import type { Prng } from '#foundation/env/sim/prng.ts'
import type { Simulation } from '#foundation/env/sim/simulation.ts'
import type { NodeEnvWrapper } from '../cluster/node.ts'
import type { SeedConstraints } from './feature.ts'
import type { World } from './world.ts'

export interface Bug {
  readonly name: string
  readonly what: string
  /** Plants the bug by wrapping the environment of each node of the main cluster. */
  readonly wrap?: (chance: Prng, simulation: Simulation) => NodeEnvWrapper
  /** Plants the bug in the product's classes, for all nodes. Returns a function that removes it. */
  readonly plant?: (chance: Prng) => () => void
  /** The cluster size that the bug needs, if it does not show at every size. */
  readonly nodes?: number
  /** Set if the last release must run alongside the current one. Only the current build has the bug. */
  readonly builds?: 'two'
  readonly needs?: SeedConstraints
  /** Starts faults that a plan would draw too rarely, at the beginning of the fault phase. They are also injected with `--fixed`. */
  readonly provoke?: (world: World) => Promise<unknown> | void
  /** Set if the `short` profile ends too early to show the bug. */
  readonly mode?: 'full'
}
