// The bugs that the scale simulation must find.

import { PASS_LIMITS } from '#foundation/env/turns.ts'
import { GRACE_STEP } from '#log/peers/grace.ts'
import { OwnStalls } from '#log/peers/liveness/own-stalls.ts'
import { ELECTION_LIMITS } from '#log/replication/election-queue.ts'
import { SCHEDULER_LIMITS } from '#log/replication/group-scheduler.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'

export const SCALE_BUGS: readonly Bug[] = [
  {
    name: 'elections-unpaced',
    what: 'every election starts as soon as it is due, and every pass over the groups takes one turn',
    plant() {
      const limits: Record<string, number>[] = [ELECTION_LIMITS, SCHEDULER_LIMITS, PASS_LIMITS, GRACE_STEP]
      const before = limits.map((limit) => ({ ...limit }))
      for (const limit of limits) for (const name of Object.keys(limit)) limit[name] = 1_000_000
      return () => limits.forEach((limit, i) => Object.assign(limit, before[i]))
    },
  },
  {
    name: 'own-stalls-ignored',
    what: 'a node that has just stalled itself waits no longer for a silent peer',
    plant: () => replaceMethod(OwnStalls.prototype, 'tick', () => undefined),
  },
]
