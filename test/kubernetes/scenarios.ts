// The scenarios, in the order in which they run.

import type { Scenario } from './scenario.ts'
import { clusterSelfTestScenario } from './plane/scenario.ts'
import { deleteAllPodsScenario } from './scenarios/all-gone.ts'
import { networkPartitionScenario } from './scenarios/cut-off.ts'
import { drainScenario } from './scenarios/drain.ts'
import { clusterLinkScenario } from './scenarios/link.ts'
import { diskLost, machineLost } from './scenarios/machine-lost.ts'
import { restartOrderScenario } from './scenarios/orders.ts'
import { podLifecycleScenario } from './scenarios/pod-life.ts'
import { rollingRestartScenario } from './scenarios/rolling.ts'
import { scalingScenario, scalingAfterUpgrade } from './scenarios/scaling.ts'
import { securedUpgrade } from './scenarios/secured-upgrade.ts'
import { toKubeScenario } from './scenarios/shaking.ts'
import { shardsScenario } from './scenarios/shards.ts'
import { upgrades } from './scenarios/upgrade.ts'
import { volumeLost } from './scenarios/volume-lost.ts'

export const scenarios: readonly Scenario[] = [
  clusterSelfTestScenario,
  toKubeScenario(podLifecycleScenario),
  toKubeScenario(rollingRestartScenario),
  toKubeScenario(deleteAllPodsScenario),
  toKubeScenario(restartOrderScenario),
  ...upgrades.map(toKubeScenario),
  securedUpgrade,
  toKubeScenario(volumeLost),
  toKubeScenario(scalingScenario),
  ...scalingAfterUpgrade.map(toKubeScenario),
  toKubeScenario(shardsScenario),
  clusterLinkScenario,
  drainScenario,
  machineLost,
  diskLost,
  networkPartitionScenario,
]
