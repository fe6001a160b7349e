// The scenarios, in the order in which they run.

import type { Scenario } from './scenario.ts'
import { planeScenario } from './plane/scenario.ts'
import { allGone } from './scenarios/all-gone.ts'
import { cutOff } from './scenarios/cut-off.ts'
import { drain } from './scenarios/drain.ts'
import { link } from './scenarios/link.ts'
import { diskLost, machineLost } from './scenarios/machine-lost.ts'
import { orders } from './scenarios/orders.ts'
import { podLife } from './scenarios/pod-life.ts'
import { rolling } from './scenarios/rolling.ts'
import { scaling, scalingAfterUpgrade } from './scenarios/scaling.ts'
import { securedUpgrade } from './scenarios/secured-upgrade.ts'
import { scenarioOf } from './scenarios/shaking.ts'
import { shards } from './scenarios/shards.ts'
import { upgrades } from './scenarios/upgrade.ts'
import { volumeLost } from './scenarios/volume-lost.ts'

export const scenarios: readonly Scenario[] = [
  planeScenario,
  scenarioOf(podLife),
  scenarioOf(rolling),
  scenarioOf(allGone),
  scenarioOf(orders),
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
  cutOff,
]
