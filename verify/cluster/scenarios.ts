// All scenarios, and the selection that CI runs.

import type { ClientName } from '../../harness/load/clients.ts'
import type { FailureScenario } from './failure-scenario.ts'
import { killAllNodesScenario, killMajorityScenario } from './scenarios/at-once.ts'
import { cascadingFailureScenario } from './scenarios/cascade.ts'
import { networkPartition, pausedLeader } from './scenarios/cut-off.ts'
import { singleReplicaDownScenario, deadReplicas } from './scenarios/dead-replicas.ts'
import { fullDisks } from './scenarios/full-disks.ts'
import { idempotence } from './scenarios/idempotence.ts'
import { journalDamage } from './scenarios/journal-damage.ts'
import { leaderKill } from './scenarios/leader-kill.ts'
import { rollingKill, rollingRestart } from './scenarios/rolling.ts'
import { enableSecurityScenario } from './scenarios/securing.ts'
import { controlledShutdown } from './scenarios/told-to-stop.ts'
import { upgrade } from './scenarios/upgrade.ts'

export const scenarios: readonly FailureScenario[] = [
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
  enableSecurityScenario,
]

/** One run of a scenario on a cluster of its own. */
export interface Job {
  readonly scenario: FailureScenario
  /** These clients run concurrently. */
  readonly clients: readonly ClientName[]
  readonly nodes: number
  readonly repeat: number
}

/** The selection for `--short`. It takes about two minutes on two cores, and needs no released build. */
export const ciScenarioSelection: readonly Job[] = [
  { scenario: leaderKill, clients: ['java'], nodes: 3, repeat: 2 },
  { scenario: cascadingFailureScenario, clients: ['librdkafka'], nodes: 3, repeat: 1 },
  { scenario: killAllNodesScenario, clients: ['kcat'], nodes: 3, repeat: 1 },
  { scenario: pausedLeader, clients: ['chronik'], nodes: 3, repeat: 1 },
  { scenario: networkPartition, clients: ['chronik'], nodes: 3, repeat: 1 },
  { scenario: deadReplicas, clients: ['chronik'], nodes: 5, repeat: 1 },
  { scenario: rollingRestart, clients: ['librdkafka'], nodes: 3, repeat: 1 },
  { scenario: idempotence, clients: ['librdkafka-newest'], nodes: 3, repeat: 2 },
]
