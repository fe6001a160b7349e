// A planted bug: a defect that is put into the product for one seed, to show that the simulation finds it.

import type { Prng } from '../../../src/env/sim/prng.ts'
import type { Simulation } from '../../../src/env/sim/simulation.ts'
import type { ReleasedVersion } from '../../../harness/released/releases.ts'
import type { EnvWrap } from '../cluster/node.ts'
import type { Needs } from './feature.ts'

export interface Bug {
  readonly name: string
  readonly what: string
  /** Plants it between the main cluster's nodes and their ports. */
  readonly wrap?: (chance: Prng, simulation: Simulation) => EnvWrap
  /** Plants it in the product's classes, for all nodes. Returns what removes it. */
  readonly plant?: (chance: Prng) => () => void
  /** The cluster size that shows it, if not every size does. */
  readonly nodes?: number
  /** The released build that must run beside today's. Only today's build has the bug. */
  readonly builds?: ReleasedVersion
  readonly needs?: Needs
  /** The profile `short` ends too early to show it. */
  readonly mode?: 'full'
}
