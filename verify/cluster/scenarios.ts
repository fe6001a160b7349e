// All scenarios, and the selection that CI runs.

import type { ClientName } from '../../harness/load/clients.ts'
import type { Scenario } from './scenario.ts'
import { killAllNodesScenario, killMajorityScenario } from './scenarios/at-once.ts'
import { cascadingFailureScenario } from './scenarios/cascade.ts'
import { networkPartition, pausedLeader } from './scenarios/cut-off.ts'
import { singleReplicaDownScenario, deadReplicas } from './scenarios/dead-replicas.ts'
import { fullDisks } from './scenarios/full-disks.ts'
import { idempotence } from './scenarios/idempotence.ts'
import { journalDamage } from './scenarios/journal-damage.ts'
import { leaderKill } from './scenarios/leader-kill.ts'
import { rollingKill } from './scenarios/rolling.ts'
import { rollingRestart } from './scenarios/rolling-restart.ts'
import { enableSecurityScenario } from './scenarios/securing.ts'
import { controlledShutdown } from './scenarios/told-to-stop.ts'
import { upgrade, upgradeFromRelease01, upgradeFromRelease02 } from './scenarios/upgrade.ts'

export const scenarios: readonly Scenario[] = [
  leaderKill,
  cascadingFailureScenario,
  killMajorityScenario,
  killAllNodesScenario,
  rollingKill,
  rollingRestart,
  controlledShutdown,
  pausedLeader,
  networkPartition,
  singleReplicaDownScenario,
  deadReplicas,
  journalDamage,
  fullDisks,
  idempotence,
  upgrade,
  upgradeFromRelease02,
  upgradeFromRelease01,
  enableSecurityScenario,
]

interface Selected {
  readonly scenario: Scenario
  readonly clients: readonly ClientName[]
  readonly nodes: number
  readonly repeat: number
}

/** The selection for `--short`. It takes under six minutes on two cores. */
export const ciScenarioSelection: readonly Selected[] = [
  { scenario: leaderKill, clients: ['librdkafka'], nodes: 3, repeat: 3 },
  { scenario: leaderKill, clients: ['java'], nodes: 3, repeat: 3 },
  { scenario: cascadingFailureScenario, clients: ['librdkafka'], nodes: 3, repeat: 1 },
  { scenario: cascadingFailureScenario, clients: ['kcat'], nodes: 3, repeat: 1 },
  { scenario: rollingRestart, clients: ['librdkafka'], nodes: 3, repeat: 1 },
  { scenario: killAllNodesScenario, clients: ['chronik'], nodes: 3, repeat: 5 },
  { scenario: pausedLeader, clients: ['chronik'], nodes: 3, repeat: 2 },
  { scenario: networkPartition, clients: ['chronik'], nodes: 3, repeat: 1 },
  { scenario: deadReplicas, clients: ['chronik'], nodes: 5, repeat: 1 },
  { scenario: idempotence, clients: ['librdkafka-newest'], nodes: 3, repeat: 5 },
  { scenario: upgrade, clients: ['librdkafka'], nodes: 3, repeat: 1 },
  { scenario: enableSecurityScenario, clients: ['librdkafka'], nodes: 3, repeat: 1 },
]
