// The scenarios, in the order in which they run.

import type { Scenario } from './scenario.ts'
import { clusterSelfTestScenario } from './plane/scenario.ts'
import { deleteAllPodsScenario } from './scenarios/all-gone.ts'
import { networkPartitionScenario } from './scenarios/cut-off.ts'
import { drainScenario } from './scenarios/drain.ts'
import { clusterLinkScenario } from './scenarios/link.ts'
import { diskLostScenario, machineLostScenario } from './scenarios/machine-lost.ts'
import { neededVoterScenario } from './scenarios/needed-voter.ts'
import { restartOrderScenario } from './scenarios/orders.ts'
import { podLifecycleScenario } from './scenarios/pod-life.ts'
import { rollingRestartScenario } from './scenarios/rolling.ts'
import { scalingScenario, scalingAfterUpgradeScenario } from './scenarios/scaling.ts'
import { securedUpgradeScenario } from './scenarios/secured-upgrade.ts'
import { toKubeScenario } from './scenarios/shaking.ts'
import { shardsScenario } from './scenarios/shards.ts'
import { imageUpgradeScenario } from './scenarios/upgrade.ts'
import { volumeLostScenario } from './scenarios/volume-lost.ts'

export const scenarios: readonly Scenario[] = [
  clusterSelfTestScenario,
  toKubeScenario(podLifecycleScenario),
  toKubeScenario(rollingRestartScenario),
  toKubeScenario(neededVoterScenario),
  toKubeScenario(deleteAllPodsScenario),
  toKubeScenario(restartOrderScenario),
  toKubeScenario(imageUpgradeScenario),
  securedUpgradeScenario,
  toKubeScenario(volumeLostScenario),
  toKubeScenario(scalingScenario),
  toKubeScenario(scalingAfterUpgradeScenario),
  toKubeScenario(shardsScenario),
  clusterLinkScenario,
  drainScenario,
  machineLostScenario,
  diskLostScenario,
  networkPartitionScenario,
]
