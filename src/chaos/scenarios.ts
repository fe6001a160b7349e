// All scenarios, in the order in which they are listed.

import type { Scenario } from './scenario.ts'
import { cascade } from './scenarios/cascade.ts'
import { corruption } from './scenarios/corruption.ts'
import { disaster } from './scenarios/disaster.ts'
import { diskFull } from './scenarios/disk-full.ts'
import { exactlyOnce } from './scenarios/exactly-once.ts'
import { grow } from './scenarios/grow.ts'
import { leaderKill } from './scenarios/leader-kill.ts'
import { mixed } from './scenarios/mixed.ts'
import { networkSplit } from './scenarios/partition.ts'
import { pause } from './scenarios/pause.ts'
import { reassignScenario } from './scenarios/reassign.ts'
import { restartStorm } from './scenarios/restart-storm.ts'
import { rolling } from './scenarios/rolling.ts'
import { shrink } from './scenarios/shrink.ts'
import { simultaneous } from './scenarios/simultaneous.ts'

export const scenarios: readonly Scenario[] = [
  leaderKill,
  cascade,
  simultaneous,
  rolling,
  pause,
  networkSplit,
  diskFull,
  corruption,
  restartStorm,
  disaster,
  exactlyOnce,
  grow,
  shrink,
  reassignScenario,
  mixed,
]
