// The scenarios, in the order in which they run.

import type { Scenario } from './scenario.ts'
import { planeScenario } from './plane/scenario.ts'
import { deleteAllPodsScenario } from './scenarios/all-gone.ts'
import { networkPartitionScenario } from './scenarios/cut-off.ts'
import { drain } from './scenarios/drain.ts'
import { link } from './scenarios/link.ts'
import { diskLost, machineLost } from './scenarios/machine-lost.ts'
import { restartOrderScenario } from './scenarios/orders.ts'
import { podLifecycleScenario } from './scenarios/pod-life.ts'
import { rollingRestartScenario } from './scenarios/rolling.ts'
import { scaling, scalingAfterUpgrade } from './scenarios/scaling.ts'
import { securedUpgrade } from './scenarios/secured-upgrade.ts'
import { scenarioOf } from './scenarios/shaking.ts'
import { shards } from './scenarios/shards.ts'
import { upgrades } from './scenarios/upgrade.ts'
import { volumeLost } from './scenarios/volume-lost.ts'

export const scenarios: readonly Scenario[] = [
  planeScenario,
  scenarioOf(podLifecycleScenario),
  scenarioOf(rollingRestartScenario),
  scenarioOf(deleteAllPodsScenario),
  scenarioOf(restartOrderScenario),
  ...upgrades.map(scenarioOf),
  securedUpgrade,
  scenarioOf(volumeLost),
  scenarioOf(scaling),
  ...scalingAfterUpgrade.map(scenarioOf),
  scenarioOf(shards),
  link,
  drain,
  machineLost,
  diskLost,
  networkPartitionScenario,
]
