// The pinned workloads, in the order in which they are run.

import { commitsWorkload } from './commits.ts'
import { backlogWorkload, tailWorkload } from './consume.ts'
import { keyedWorkload } from './keyed.ts'
import { batchWorkloads, connectWorkload, manyProducersWorkload } from './produce.ts'
import type { PinnedWorkload } from './workload.ts'

export const pinnedWorkloads: readonly PinnedWorkload[] = [
  ...batchWorkloads,
  manyProducersWorkload,
  connectWorkload,
  backlogWorkload,
  tailWorkload,
  commitsWorkload,
  keyedWorkload,
]
