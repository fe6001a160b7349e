// All scenarios, and the selection that CI runs.

import type { ClientName } from '../../harness/load/clients.ts'
import type { Scenario } from './scenario.ts'
import { allAtOnce, majorityAtOnce } from './scenarios/at-once.ts'
import { cascade } from './scenarios/cascade.ts'
import { networkPartition, pausedLeader } from './scenarios/cut-off.ts'
import { loneReplica, deadReplicas } from './scenarios/dead-replicas.ts'
import { fullDisks } from './scenarios/full-disks.ts'
import { idempotence } from './scenarios/idempotence.ts'
import { journalDamage } from './scenarios/journal-damage.ts'
import { leaderKill } from './scenarios/leader-kill.ts'
import { rollingKill } from './scenarios/rolling.ts'
import { rollingRestart } from './scenarios/rolling-restart.ts'
import { securing } from './scenarios/securing.ts'
import { controlledShutdown } from './scenarios/told-to-stop.ts'
import { upgrade, upgradeFromFirst, upgradeFromSecond } from './scenarios/upgrade.ts'

export const scenarios: readonly Scenario[] = [
  leaderKill,
  cascade,
  majorityAtOnce,
  allAtOnce,
  rollingKill,
  rollingRestart,
  controlledShutdown,
  pausedLeader,
  networkPartition,
  loneReplica,
  deadReplicas,
  journalDamage,
  fullDisks,
  idempotence,
  upgrade,
  upgradeFromSecond,
  upgradeFromFirst,
  securing,
]

interface Selected {
  readonly scenario: Scenario
  readonly clients: readonly ClientName[]
  readonly nodes: number
  readonly repeat: number
}

/** The selection for `--short`. It takes under six minutes on two cores. */
export const shortSelection: readonly Selected[] = [
  { scenario: leaderKill, clients: ['librdkafka'], nodes: 3, repeat: 3 },
  { scenario: leaderKill, clients: ['java'], nodes: 3, repeat: 3 },
  { scenario: cascade, clients: ['librdkafka'], nodes: 3, repeat: 1 },
  { scenario: cascade, clients: ['kcat'], nodes: 3, repeat: 1 },
  { scenario: rollingRestart, clients: ['librdkafka'], nodes: 3, repeat: 1 },
  { scenario: allAtOnce, clients: ['chronik'], nodes: 3, repeat: 5 },
  { scenario: pausedLeader, clients: ['chronik'], nodes: 3, repeat: 2 },
  { scenario: networkPartition, clients: ['chronik'], nodes: 3, repeat: 1 },
  { scenario: deadReplicas, clients: ['chronik'], nodes: 5, repeat: 1 },
  { scenario: idempotence, clients: ['librdkafka-newest'], nodes: 3, repeat: 5 },
  { scenario: upgrade, clients: ['librdkafka'], nodes: 3, repeat: 1 },
  { scenario: securing, clients: ['librdkafka'], nodes: 3, repeat: 1 },
]
