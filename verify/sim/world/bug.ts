// Errors planted between the node and its ports, to show that the simulation finds them.

import type { Prng } from '../../../src/env/sim/prng.ts'
import type { Simulation } from '../../../src/env/sim/simulation.ts'
import type { ReleasedVersion } from '../../../harness/released/releases.ts'
import { DISK_BUGS } from '../features/replication/bugs/disk.ts'
import { BATCHING_BUGS } from '../features/replication/bugs/batching.ts'
import { CONSENSUS_BUGS } from '../features/replication/bugs/consensus.ts'
import { DAMAGE_BUGS } from '../features/replication/bugs/damage.ts'
import { FETCH_BUGS } from '../features/replication/bugs/fetch.ts'
import { INSTALL_BUGS } from '../features/replication/bugs/installs.ts'
import { LEVEL_BUGS } from '../features/replication/bugs/levels.ts'
import { MEMORY_BUGS } from '../features/replication/bugs/memory.ts'
import { NAME_BUGS } from '../features/replication/bugs/dns.ts'
import { SEQUENCE_BUGS } from '../features/replication/bugs/sequences.ts'
import { STOPPING_BUGS } from '../features/replication/bugs/shutdown.ts'
import { TIER_BUGS } from '../features/tiering/bugs.ts'
import { WIRE_BUGS } from '../features/replication/bugs/wire.ts'
import { IDENTITY_BUGS } from '../features/replication/bugs/identity.ts'
import { GROUP_BUGS } from '../features/queues/bugs.ts'
import type { GroupKind } from '../features/consumers/run.ts'
import { LINK_BUGS } from '../features/link/bugs.ts'
import type { LinkConditions } from '../features/link/plan.ts'
import { MEMBERSHIP_BUGS } from '../features/membership/bugs.ts'
import type { MoveStep, Scenario } from '../features/membership/plan.ts'
import type { EnvWrap } from '../cluster/node.ts'
import { OPERATOR_BUGS } from '../features/operators/bugs.ts'
import type { OperatorConditions } from '../features/operators/plan.ts'
import type { Conditions } from '../cluster/plan.ts'
import { REGISTRY_BUGS } from '../features/registry/bugs.ts'
import type { OwnMode } from '../runner/summary.ts'
import { TRANSACTION_BUGS } from '../features/transactions/bugs.ts'

export interface Bug {
  readonly name: string
  readonly what: string
  /** Between the node and its ports. */
  readonly wrap?: (chance: Prng, simulation: Simulation) => EnvWrap
  /** In the product's own objects, of all nodes; what it returns takes it out again. */
  readonly plant?: (chance: Prng) => () => void
  /** Where one node can't show it. */
  readonly nodes?: number
  /** Where it takes the released build beside today's, which alone has the error. */
  readonly builds?: ReleasedVersion
  readonly needs?: Conditions
  readonly operatorNeeds?: OperatorConditions
  readonly linkNeeds?: LinkConditions
  /** The kind of group that shows it, in the group simulation. */
  readonly group?: GroupKind
  /** The scenario that shows it, in the membership simulation. */
  readonly scenario?: Scenario
  /** The steps of a move at which its faults are aimed. */
  readonly steps?: readonly MoveStep[]
  /** Whether it needs markers to be compacted away within a second. */
  readonly compactsEagerly?: true
  /** Where a short seed can't show it. */
  readonly mode?: 'full' | OwnMode
}

export const BUGS: readonly Bug[] = [
  ...DISK_BUGS,
  ...WIRE_BUGS,
  ...CONSENSUS_BUGS,
  ...BATCHING_BUGS,
  ...IDENTITY_BUGS,
  ...INSTALL_BUGS,
  ...DAMAGE_BUGS,
  ...LEVEL_BUGS,
  ...SEQUENCE_BUGS,
  ...FETCH_BUGS,
  ...STOPPING_BUGS,
  ...TIER_BUGS,
  ...NAME_BUGS,
  ...MEMORY_BUGS,
  ...OPERATOR_BUGS,
  ...TRANSACTION_BUGS,
  ...GROUP_BUGS,
  ...MEMBERSHIP_BUGS,
  ...REGISTRY_BUGS,
  ...LINK_BUGS,
]
